// Reports and selects the tests of jest, through the events of jest-circus.
"use strict";

const { intercepted, wrap } = require("./patch.cjs");
const { checkVersion, hasPlugin } = require("./runners.cjs");
const { patchClient } = require("./sdk.cjs");
const { TestNode, hasSelection } = require("./selection.cjs");
const { parentTest } = require("./settings.cjs");
const { TestRun, phaseOfHook, processes } = require("./test-run.cjs");

const SDK_CLIENT = /^@(smithy|aws-sdk)\/(smithy-client|core\/client)$/;

/** @typedef {InstanceType<typeof TestNode>} TestNode */
/** @typedef {InstanceType<typeof TestRun>} TestRun */

/**
 * @param {string} name One of jest's packages.
 * @param {string} directory
 * @param {{exports: any}} entry Its entry point, which has just been loaded.
 */
function patchPackage(name, directory, entry) {
  // A custom reporter may depend on packages of another jest than the one that runs the tests.
  const check = name === "jest-runtime" ? checkVersion : hasPlugin;
  if (!check("jest", () => require(`${directory}/package.json`))) return;
  const api = entry.exports;
  if (name === "jest-runtime" && api.default?.prototype?.requireModule) {
    // Tests load the SDK through jest's own module system.
    wrap(api.default.prototype, "requireModule", (load, _, [, request]) => {
      const loaded = load();
      if (SDK_CLIENT.test(request)) patchClient(loaded);
      if (request === "./client-interceptors") require("./grpc.cjs").addInterceptor(loaded);
      return loaded;
    });
  } else if (name === "jest-circus" && parentTest === undefined) {
    if (typeof api === "function") entry.exports = intercepted(api, runFile);
    else if (api.default?.name === "jestAdapter") wrap(api, "default", runFile);
  } else if (name === "jest-runner" && hasSelection && api.default?.prototype?.runTests) {
    wrap(api.default.prototype, "runTests", runSelectedFiles);
  } else if (name === "@jest/reporters" && hasSelection && api.CoverageReporter) {
    // A few tests cannot reach the coverage that is demanded of all.
    wrap(api.CoverageReporter.prototype, "_checkThreshold", () => {});
  }
}

/** @type {import("./patch.cjs").Interceptor} */
function runSelectedFiles(proceed, _, args) {
  /** @type {{path: string}[]} */
  const files = args[0];
  args[0] = files.filter((it) => TestNode.ofFile(it.path).containsSelected());
  // jest starts no workers for a single file, but it has decided that before the filter.
  if (args[0].length <= 1) args[2] = { ...args[2], serial: true };
  return proceed();
}

/** @type {import("./patch.cjs").Interceptor} */
async function runFile(proceed, _, [, , environment, , path]) {
  const file = new TestFile(path, environment.global);
  wrap(environment, "handleTestEvent", (handle, _environment, [event, state]) => {
    // A custom environment comes first, since it may skip a test or change its errors.
    const handled = handle();
    if (typeof handled?.then === "function") return handled.then(() => file.handle(event, state));
    return file.handle(event, state);
  });
  const sandboxProcess = environment.global.process;
  processes.add(sandboxProcess);
  try {
    return await proceed();
  } finally {
    processes.delete(sandboxProcess);
  }
}

class TestFile {
  /** @type {Map<object, TestNode>} The selected tests. */
  nodes = new Map();
  /** @type {Map<object, TestRun>} The tests and shared hooks that have not ended. */
  runs = new Map();
  /** @type {Set<object>} The tests that jest has announced, until they end. */
  started = new Set();
  /** @type {Set<object>} The tests that do not run because a `beforeAll` hook failed. */
  blocked = new Set();

  /**
   * @param {string} path
   * @param {any} sandbox The global object of the tests.
   */
  constructor(path, sandbox) {
    this.node = TestNode.ofFile(path);
    this.sandbox = sandbox;
  }

  /**
   * @param {any} event
   * @param {any} state
   */
  handle({ name, test, hook, error }, state) {
    switch (name) {
      case "run_start":
        return this.prepareBlock(state.rootDescribeBlock, this.node);
      case "test_start":
        this.started.add(test);
        if (test.errors.length > 0) this.blocked.add(test);
        return;
      case "hook_success":
      case "hook_failure":
        if (name === "hook_failure") this.recordError(this.runs.get(test ?? hook), error);
        if (!test) this.end(hook, name === "hook_failure" ? "failed" : "passed");
        return;
      case "test_fn_failure":
        return this.recordError(this.runs.get(test), error);
      case "test_skip":
      case "test_todo":
        return this.end(test, "skipped");
      case "test_done":
        return this.end(test, this.outcomeOf(test));
    }
  }

  /**
   * jest itself leaves out the hooks of a block whose tests are all skipped.
   * @param {any} block
   * @param {TestNode} node
   */
  prepareBlock(block, node) {
    for (const hook of block.hooks) {
      // jest adds a hook of its own, which is the only one from outside the sandbox.
      if (hook.fn instanceof Function) continue;
      wrap(hook, "fn", (call) => {
        const isShared = hook.type.endsWith("All");
        if (isShared) this.runs.set(hook, new TestRun(node, { shared: true }));
        const run = isShared ? this.runs.get(hook) : this.runOf(this.currentTest());
        run?.enter(phaseOfHook(hook.type), hook.type);
        return run ? run.within(call, hook.fn.name) : call();
      });
    }
    for (const child of block.children) {
      const childNode = node.addChild(child.name);
      if (child.type === "describeBlock") this.prepareBlock(child, childNode);
      else if (childNode.isSelected) this.prepareTest(child, childNode);
      else child.mode = "skip";
    }
  }

  /**
   * @param {any} test
   * @param {TestNode} node
   */
  prepareTest(test, node) {
    this.nodes.set(test, node);
    if (typeof test.fn !== "function") return;
    const { name } = test.fn;
    // Not on an event, because jest 29 calls concurrent tests long before it announces them.
    wrap(test, "fn", (call) => {
      const run = this.runOf(test);
      run?.enter("body");
      return run ? run.within(call, name) : call();
    });
  }

  /** @returns {object | undefined} The test for which a `beforeEach` or `afterEach` hook runs. */
  currentTest() {
    const expectState = this.sandbox[Symbol.for("$$jest-matchers-object")]?.state;
    if (expectState?.currentTestIdentity) return expectState.currentTestIdentity();
    return this.started.size === 1 ? [...this.started][0] : undefined;
  }

  /**
   * @param {any} test
   * @returns {TestRun | undefined}
   */
  runOf(test) {
    const node = this.nodes.get(test);
    if (node && !this.runs.has(test)) this.runs.set(test, new TestRun(node));
    return this.runs.get(test);
  }

  /**
   * @param {TestRun | undefined} run
   * @param {unknown} error
   */
  recordError(run, error) {
    run?.recordError(error, typeof error === "string" && error.startsWith("Exceeded timeout of"));
  }

  /**
   * @param {any} test
   * @returns {"passed" | "failed" | "skipped"}
   */
  outcomeOf(test) {
    if (test.errors.length === 0) return "passed";
    if (this.blocked.has(test)) return "skipped";
    // Some errors have no event, such as that of `expect.assertions`.
    this.runOf(test)?.recordError([test.errors[0]].flat().find(Boolean), false, "body");
    return "failed";
  }

  /**
   * @param {object} testOrHook
   * @param {"passed" | "failed" | "skipped"} outcome
   */
  end(testOrHook, outcome) {
    this.runOf(testOrHook)?.end(outcome);
    this.runs.delete(testOrHook);
    this.started.delete(testOrHook);
    this.blocked.delete(testOrHook);
  }
}

module.exports = { patchPackage };
