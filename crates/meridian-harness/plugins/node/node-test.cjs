// Reports and selects the tests of node:test, through its internal Test class. Suites, hooks and
// the root are instances of that class too. Subtests count as part of their top-level test.
"use strict";

const { wrap } = require("./patch.cjs");
const { checkNodeVersion } = require("./runners.cjs");
const { TestNode, hasSelection } = require("./selection.cjs");
const { TestRun, currentContext, phaseOfHook } = require("./test-run.cjs");

const METHODS = ["addReadySubtest", "createSubtest", "fail", "run", "runHook", "runInAsyncScope"];

/** @typedef {any} Test */
/** @typedef {InstanceType<typeof TestNode>} TestNode */
/** @typedef {InstanceType<typeof TestRun>} TestRun */

/** @type {Map<string, TestNode>} */
const files = new Map();
/** @type {WeakMap<Test, TestNode>} */
const nodes = new WeakMap();
/** @type {WeakMap<Test, TestRun>} */
const runs = new WeakMap();
/** @type {WeakSet<Test>} Tests that could not start, mostly because a `before` hook failed. */
const blocked = new WeakSet();

/** @param {any} testClass */
function patchTestClass({ prototype }) {
  if (!checkNodeVersion(METHODS.every((name) => typeof prototype[name] === "function"))) return;

  wrap(prototype, "createSubtest", (create) => {
    const test = create();
    if (topLevelTest(test) === test) nodeOf(test);
    return test;
  });
  wrap(prototype, "run", (run, test) => {
    if (test.hookType) return runSharedHook(run, test);
    if (test.constructor.name === "FileTest") return runFile(run, test);
    return topLevelTest(test) === test ? runTest(run, test) : run();
  });
  wrap(prototype, "runHook", (runHooks, owner, [kind]) => {
    const test = topLevelTest(owner);
    const isPhase = test ? test === owner && kind === "after" : kind.endsWith("Each");
    if (isPhase) currentContext()?.run.enter(phaseOfHook(kind), kind);
    return runHooks();
  });
  // This calls the user's function, in the async context in which it was declared.
  wrap(prototype, "runInAsyncScope", (call, test, args) => {
    const run = runOf(test);
    if (!run) return call();
    if (topLevelTest(test) === test && !test.skipped) run.enter("body");
    const callback = args[0];
    /** @type {(this: unknown, ...values: unknown[]) => unknown} */
    args[0] = function (...values) {
      return run.within(() => Reflect.apply(callback, this, values), test.fn.name);
    };
    return call();
  });
  wrap(prototype, "fail", (fail, test, [error]) => {
    const run = runOf(test);
    if (run && !run.phase) blocked.add(test);
    if (!test.isTodo) run?.recordError(unwrapped(error), hasTimedOut(test, error));
    return fail();
  });
  // At this call the outcome is final, and the next test has not started.
  wrap(prototype, "addReadySubtest", (add, _, [test]) => {
    if (topLevelTest(test) === test && !test.filtered && nodeOf(test).isSelected) {
      const run = runs.get(test) ?? new TestRun(nodeOf(test));
      runs.set(test, run);
      run.end(outcomeOf(test, run));
    }
    return add();
  });
}

/**
 * The outermost `test()` around this one, or itself.
 * @param {Test} test
 * @returns {Test | undefined}
 */
function topLevelTest(test) {
  if (!test?.parent) return undefined;
  return topLevelTest(test.parent) ?? (test.constructor.name === "Test" ? test : undefined);
}

/**
 * @param {Test} test The root, a suite or a top-level test.
 * @param {string} [file]
 * @returns {TestNode}
 */
function nodeOf(test, file = test.entryFile ?? process.argv[1] ?? "[eval]") {
  if (!test.parent) {
    // Without process isolation, all files share one root.
    const node = files.get(file) ?? TestNode.ofFile(file);
    files.set(file, node);
    return node;
  }
  const node = nodes.get(test) ?? nodeOf(test.parent, file).addChild(test.name);
  nodes.set(test, node);
  return node;
}

/**
 * @param {Test} test
 * @returns {TestRun | undefined}
 */
function runOf(test) {
  return test.hookType ? currentContext()?.run : runs.get(topLevelTest(test));
}

/**
 * In the parent process of `node --test`, the function of a test starts the process of one file.
 * @param {() => Promise<void>} proceed
 * @param {Test} test
 */
function runFile(proceed, test) {
  if (hasSelection) {
    if (!TestNode.ofFile(test.loc?.file ?? test.name).containsSelected()) skip(test);
    // A few tests cannot reach the coverage that is demanded of all.
    for (const name of ["lineCoverage", "branchCoverage", "functionCoverage"]) {
      if (test.config?.[name]) test.config[name] = 0;
    }
  }
  return proceed();
}

/**
 * @param {() => Promise<void>} proceed
 * @param {Test} test
 */
function runTest(proceed, test) {
  const node = nodeOf(test);
  if (!node.isSelected) {
    skip(test);
    return proceed();
  }
  const run = new TestRun(node);
  runs.set(test, run);
  return run.within(proceed);
}

/**
 * Reports a `before` or `after` hook of a suite or file. Other hooks belong to a test.
 * @param {() => Promise<void>} proceed
 * @param {Test} hook
 */
function runSharedHook(proceed, hook) {
  const owner = hook.parentTest;
  if (!owner || topLevelTest(owner) || hook.hookType.endsWith("Each")) return proceed();
  const isInFileOfItsOwn = !owner.parent && owner.config?.isolation === "none";
  const node = nodeOf(owner, isInFileOfItsOwn ? hook.loc?.file : undefined);
  // Without process isolation, a hook of the root serves the tests of all files.
  if (!isInFileOfItsOwn && !node.containsSelected()) {
    hook.fn = () => {};
    return proceed();
  }
  const run = new TestRun(node, { shared: true });
  run.enter(phaseOfHook(hook.hookType), hook.hookType);
  return run.within(proceed).finally(() => run.end(hook.error ? "failed" : "passed"));
}

/** @param {Test} test */
function skip(test) {
  Object.assign(test, { fn: () => {}, skipped: true, expectedAssertions: undefined });
}

/**
 * @param {Test} test
 * @param {TestRun} run
 * @returns {"passed" | "failed" | "skipped"}
 */
function outcomeOf(test, run) {
  if (!run.phase || blocked.has(test) || test.isTodo) return "skipped";
  if (test.passed) return test.skipped ? "skipped" : "passed";
  run.recordError(unwrapped(test.error), false, "body");
  return "failed";
}

/**
 * @param {any} error
 * @returns {unknown} What the test threw, without the runner's wrapper.
 */
function unwrapped(error) {
  return error?.code === "ERR_TEST_FAILURE" ? unwrapped(error.cause ?? error.message) : error;
}

/**
 * @param {Test} test
 * @param {any} error
 * @returns {boolean} Whether the timeout of the test, or of a suite around it, caused the error.
 */
function hasTimedOut(test, error) {
  if (error?.failureType === "cancelledByParent" && test.parent) {
    return hasTimedOut(test.parent, test.parent.error);
  }
  return error?.failureType === "testTimeoutFailure";
}

module.exports = { patchTestClass };
