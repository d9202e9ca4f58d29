// Writes the `enter` and `end` events, and knows which test the current code belongs to.
"use strict";

const { AsyncLocalStorage, createHook } = require("node:async_hooks");
const { categorize } = require("./category.cjs");
const { writeEvent } = require("./events.cjs");
const { describeFailure } = require("./failure.cjs");
const { wrap } = require("./patch.cjs");

/** @typedef {"setup" | "body" | "teardown"} Phase */
/** @typedef {{run: TestRun, callbackName?: string}} Context */

/** @type {AsyncLocalStorage<Context>} */
const contexts = new AsyncLocalStorage();
/** @type {Set<TestRun>} */
const running = new Set();
/** @type {Set<{env: NodeJS.ProcessEnv}>} jest adds the `process` of its sandbox. */
const processes = new Set([process]);
/** @type {WeakMap<object, TestRun>} For an error that nothing handled, the test that caused it. */
const unhandledErrors = new WeakMap();
// Concurrent tests share the environment, so it has to follow the one whose code runs.
const exportOnEveryCallback = createHook({ before: exportTestId });
let startedCount = 0;

/** One execution of a test, or of a hook that tests share. */
class TestRun {
  /** @type {Phase | undefined} */
  phase;
  /** @type {string | undefined} */
  fixture;
  /** @type {Record<string, unknown> | undefined} The members of a failed `end` event. */
  failure;
  /** @type {Set<string>} The codes and messages of its requests that failed. */
  errorTexts = new Set();
  hasFailed = false;
  /** Whether the runner has blamed it for the unhandled error of another test. */
  isInterrupted = false;
  hasEnded = false;

  /**
   * @param {{id: string, file: string}} node
   * @param {{shared?: boolean}} [options]
   */
  constructor(node, options) {
    this.node = node;
    this.shared = options?.shared;
  }

  /**
   * @param {Phase} phase
   * @param {string} [fixture]
   */
  enter(phase, fixture) {
    if (this.hasEnded || (phase === this.phase && fixture === this.fixture)) return;
    if (!this.phase) startedCount += 1;
    this.phase = phase;
    this.fixture = fixture;
    running.add(this);
    onRunningChanged();
    writeEvent({ event: "enter", test: this.node.id, phase, fixture, shared: this.shared });
  }

  /**
   * Attributes everything that the action starts to this test.
   * @template T
   * @param {() => T} action
   * @param {string} [callbackName] The name of the user's function that the action calls.
   * @returns {T}
   */
  within(action, callbackName) {
    return contexts.run({ run: this, callbackName }, () => {
      exportTestId();
      return action();
    });
  }

  /**
   * Keeps the first error. Whether the test has failed is for the runner to say.
   * @param {unknown} error
   * @param {boolean} timedOut
   * @param {Phase} [phase]
   */
  recordError(error, timedOut, phase = this.phase ?? "setup") {
    this.isInterrupted ||= (unhandledErrors.get(Object(error)) ?? this) !== this;
    if (this.failure || this.isInterrupted) return;
    const kind = timedOut
      ? { category: "deadline" }
      : categorize(error, this.node.file, [...this.errorTexts]);
    this.failure = { phase, ...describeFailure(error), timed_out: timedOut, ...kind };
  }

  /** Makes the recorded error final, even if the runner retries the test or has let it pass. */
  fail() {
    if (this.hasFailed || !this.failure) return;
    this.hasFailed = true;
    if (this.hasEnded) this.writeEnd("failed");
  }

  /** @param {"passed" | "failed" | "skipped"} outcome */
  end(outcome) {
    if (this.hasEnded) return;
    if (!this.phase) this.enter("setup");
    this.hasEnded = true;
    running.delete(this);
    onRunningChanged();
    if (this.hasFailed) this.writeEnd("failed");
    else this.writeEnd(this.isInterrupted && !this.failure ? "skipped" : outcome);
  }

  /** @param {string} outcome */
  writeEnd(outcome) {
    const failure = outcome === "failed" ? this.failure : undefined;
    writeEvent({ event: "end", test: this.node.id, outcome, ...failure });
  }
}

/**
 * Runners blame the test that happens to run, or none. Only a test with a failed request is
 * failed here, since a suite may tolerate unhandled errors that have nothing to do with KMS.
 * @param {unknown} error
 * @param {boolean} isRejection
 */
function failCausingTest(error, isRejection) {
  const run = [contexts.getStore()?.run, currentContext()?.run].find((it) => it?.errorTexts.size);
  if (!run || unhandledErrors.has(Object(error))) return;
  unhandledErrors.set(Object(error), run);
  if (!run.failure) {
    const kind = categorize(error, run.node.file, [...run.errorTexts]);
    const { message, details } = describeFailure(error);
    run.failure = {
      phase: run.shared ? run.phase : "body",
      message: `${isRejection ? "Unhandled rejection" : "Uncaught exception"}: ${message}`,
      details,
      timed_out: false,
      // In production it ends the process, unless it is from a callback of the test itself.
      ...(kind.category === "assertion" ? kind : { category: "crash" }),
    };
  }
  run.fail();
}

// A listener for rejections would keep them from ending the process.
wrap(process, "emit", (emit, _, [name, error]) => {
  if (name === "unhandledRejection") failCausingTest(error, true);
  if (name === "uncaughtExceptionMonitor") failCausingTest(error, false);
  if (name === "exit") for (const run of running) if (run.hasFailed) run.end("failed");
  return emit();
});

function onRunningChanged() {
  if (running.size > 1) exportOnEveryCallback.enable();
  else exportOnEveryCallback.disable();
  exportTestId();
}

/** Sets MERIDIAN_TEST_ID for child processes. */
function exportTestId() {
  const id = running.size > 0 ? (currentContext()?.run.node.id ?? "") : undefined;
  for (const { env } of processes) {
    if (id === undefined) Reflect.deleteProperty(env, "MERIDIAN_TEST_ID");
    else if (env.MERIDIAN_TEST_ID !== id) Reflect.set(env, "MERIDIAN_TEST_ID", id);
  }
}

/** @returns {Context | undefined} */
function currentContext() {
  const context = contexts.getStore();
  // A server that an earlier test or hook has started works for the test that runs now.
  if (context && !context.run.hasEnded) return context;
  return running.size === 1 ? { run: [...running][0] } : undefined;
}

/** @returns {number} How many tests and shared hooks have started. */
function startedRuns() {
  return startedCount;
}

/**
 * @param {string} hookKind Such as `beforeEach` or `after`.
 * @returns {Phase}
 */
function phaseOfHook(hookKind) {
  return hookKind.startsWith("before") ? "setup" : "teardown";
}

module.exports = { TestRun, currentContext, phaseOfHook, processes, startedRuns };
