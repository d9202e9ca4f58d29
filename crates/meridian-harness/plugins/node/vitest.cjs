// Reports and selects the tests of vitest, through the runner object in each worker.
"use strict";

const { createRequire } = require("node:module");
const { pathToFileURL } = require("node:url");
const { intercepted, wrap } = require("./patch.cjs");
const { checkVersion, hasPlugin, reportUnsupported } = require("./runners.cjs");
const { TestNode, hasSelection } = require("./selection.cjs");
const { callSites } = require("./stack.cjs");
const { TestRun, phaseOfHook } = require("./test-run.cjs");

/** @typedef {InstanceType<typeof TestNode>} TestNode */
/** @typedef {InstanceType<typeof TestRun>} TestRun */
/** @typedef {any} Task A file, suite or test. */
/** @typedef {{getFn: (test: Task) => Function, getHooks: (suite: Task) => any}} Accessors */

/** @type {Map<Task, TestRun>} The selected tests that have not ended. */
const runs = new Map();
/** @type {Set<Task>} Those of them that have started. */
const started = new Set();
/** @type {{resolvingModules?: Set<string>} | undefined} */
let workerState;

/** @returns {boolean} Whether this worker may wait for the main process to compile a module. */
function mayBeImporting() {
  if (workerState) return Boolean(workerState.resolvingModules?.size);
  // The VM pools have their runner in another context, where the plugin does not find it.
  return Boolean(process.env.VITEST) && process.execArgv.includes("--experimental-vm-modules");
}

/**
 * Keeps vitest from starting a worker for a file without a selected test. Reports the VM pools, in
 * whose workers the plugin does not find the runner.
 * @param {any} specifications The object that finds the test files, in the main process.
 */
function patchFileSearch(specifications) {
  const { vitest } = specifications;
  if (!hasPlugin("vitest", () => vitest)) return;
  wrap(specifications, "getRelevantTestSpecifications", async (find) => {
    /** @type {{moduleId: string, pool?: string}[]} */
    const files = await find();
    for (const { pool } of files) {
      if (pool === "vmThreads" || pool === "vmForks") reportUnsupported(`vitest --pool=${pool}`);
    }
    if (!hasSelection) return files;
    // A few tests cannot reach the coverage that is demanded of all.
    const coverage = vitest.coverageProvider?.options;
    if (coverage) coverage.thresholds = undefined;
    const selected = files.filter((it) => TestNode.ofFile(it.moduleId).containsSelected());
    // vitest fails without any file. The worker skips the one that is left.
    return selected.length > 0 ? selected : files.slice(0, 1);
  });
}

/** @param {any} runner The object to which vitest has just added `onCollected`. */
function patchRunner(runner) {
  // A runner with `runSuite`, as for benchmarks, does not call the functions below.
  if (typeof runner.importFile !== "function" || runner.runSuite) return;
  const caller = callSites()
    .map((site) => site.getFileName() ?? "")
    .find((file) => /[\\/]vitest[\\/]dist[\\/]/.test(file));
  if (!caller) return;
  const requireInVitest = createRequire(caller);
  if (!checkVersion("vitest", () => requireInVitest("vitest/package.json"))) return;

  workerState = runner.workerState;
  wrap(runner, "importFile", (load, _, [path, source]) => {
    if (source !== "collect" || TestNode.ofFile(path).containsSelected()) return load();
    runner.config.passWithNoTests = true;
  });
  let isReporting = false;
  wrap(runner, "onCollected", async (proceed, _, [files]) => {
    const accessors = await findAccessors(runner, requireInVitest);
    if (accessors) {
      if (!isReporting) reportTests(runner, accessors);
      isReporting = true;
      for (const file of files) prepareSuite(file, TestNode.ofFile(file.filepath), accessors);
    }
    return proceed();
  });
}

/**
 * @param {any} runner
 * @param {NodeJS.Require} requireInVitest
 * @returns {Promise<Accessors | undefined>}
 */
async function findAccessors(runner, requireInVitest) {
  const { getTestFn, getSuiteHooks } = runner.constructor;
  if (getTestFn && getSuiteHooks) return { getFn: getTestFn, getHooks: getSuiteHooks };
  // Before vitest 4.1, only this package has them.
  try {
    return await import(pathToFileURL(requireInVitest.resolve("@vitest/runner")).href);
  } catch {
    return undefined;
  }
}

/**
 * @param {Task} suite
 * @param {TestNode} node
 * @param {Accessors} accessors
 */
function prepareSuite(suite, node, accessors) {
  // A file that failed to load must still fail.
  if (!node.containsSelected() && !suite.result) suite.mode = "skip";
  const hooks = accessors.getHooks(suite) ?? {};
  for (const kind of ["beforeAll", "afterAll", "beforeEach", "afterEach"]) {
    /** @type {Function[]} */
    const list = hooks[kind] ?? [];
    hooks[kind] = list.map((hook) =>
      intercepted(hook, (call, _, [context]) => {
        const owner = kind.endsWith("All") ? node : runs.get(context?.task);
        return owner ? runHook(call, owner, phaseOfHook(kind), kind) : call();
      }),
    );
  }
  for (const task of suite.tasks) {
    const child = node.addChild(task.name);
    if (task.type === "suite") prepareSuite(task, child, accessors);
    else if (child.isSelected) runs.set(task, new TestRun(child));
    else task.mode = "skip";
  }
}

/**
 * @param {() => unknown} call
 * @param {TestRun | TestNode} owner A test, or the suite of a shared hook.
 * @param {import("./test-run.cjs").Phase} phase
 * @param {string} kind
 * @returns {Promise<unknown>}
 */
async function runHook(call, owner, phase, kind) {
  endSkippedTests();
  const run = owner instanceof TestRun ? owner : new TestRun(owner, { shared: true });
  run.enter(phase, kind);
  try {
    const result = await recordingErrors(run, call);
    if (phase === "teardown" || typeof result !== "function") return result;
    // A set-up hook may return its own teardown.
    return intercepted(result, (cleanUp) => runHook(cleanUp, owner, "teardown", kind));
  } finally {
    if (run.shared) run.end(run.failure ? "failed" : "passed");
  }
}

/**
 * vitest keeps only a serialized copy of an error, and does not say in which phase it was thrown.
 * @param {TestRun} run
 * @param {() => unknown} call
 * @returns {Promise<unknown>}
 */
async function recordingErrors(run, call) {
  try {
    return await run.within(call);
  } catch (error) {
    const { message } = Object(error);
    run.recordError(error, /^(Test|Hook) timed out in \d+ms/.test(message));
    throw error;
  }
}

/**
 * @param {any} runner
 * @param {Accessors} accessors
 */
function reportTests(runner, { getFn }) {
  wrap(runner, "onBeforeRunTask", async (proceed, _, [test]) => {
    await proceed();
    started.add(test);
    endSkippedTests();
    runs.get(test)?.enter("setup");
  });
  wrap(runner, "onBeforeTryTask", (proceed, _, [test, attempt]) => {
    // The fault is used up, so the retry proves nothing.
    if (attempt?.retry > 0 && !test.fails) runs.get(test)?.fail();
    return proceed();
  });
  const hasOwnWayToRun = Boolean(runner.runTask);
  wrap(runner, "runTask", (proceed, _, [test]) => {
    const call = hasOwnWayToRun ? proceed : () => getFn(test)();
    const run = runs.get(test);
    run?.enter("body");
    return run ? recordingErrors(run, call) : call();
  });
  wrap(runner, "onTaskFinished", (proceed, _, [test]) => {
    recordResult(test);
    runs.get(test)?.enter("teardown");
    return proceed();
  });
  wrap(runner, "onAfterRunTask", (proceed, _, [test]) => {
    recordResult(test);
    const { state } = test.result;
    end(test, state === "pass" ? "passed" : state === "fail" ? "failed" : "skipped");
    return proceed();
  });
  wrap(runner, "onAfterRunFiles", (proceed) => {
    for (const test of runs.keys()) end(test, "skipped");
    return proceed();
  });
}

/**
 * Finds the errors that no callback threw, such as that of `expect.soft`.
 * @param {Task} test
 */
function recordResult(test) {
  if (test.result?.state !== "fail") return;
  runs.get(test)?.recordError(test.result.errors?.at(-1), false);
}

/** vitest has no callback for the end of a skipped test. */
function endSkippedTests() {
  for (const test of started) {
    if (test.mode === "skip" || test.mode === "todo") end(test, "skipped");
  }
}

/**
 * @param {Task} test
 * @param {"passed" | "failed" | "skipped"} outcome
 */
function end(test, outcome) {
  runs.get(test)?.end(outcome);
  runs.delete(test);
  started.delete(test);
}

module.exports = { mayBeImporting, patchFileSearch, patchRunner };
