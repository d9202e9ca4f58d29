// Reports and selects the tests of mocha, through the events of its Runner.
"use strict";

const { wrap } = require("./patch.cjs");
const { checkVersion } = require("./runners.cjs");
const { TestNode, hasSelection } = require("./selection.cjs");
const { isVersion4 } = require("./settings.cjs");
const { projectFrames } = require("./stack.cjs");
const { TestRun, phaseOfHook } = require("./test-run.cjs");

// A suite's lists of hooks, and the names under which users know them.
const HOOKS = {
  _beforeAll: "before",
  _beforeEach: "beforeEach",
  _afterEach: "afterEach",
  _afterAll: "after",
};

/** @typedef {InstanceType<typeof TestNode>} TestNode */
/** @typedef {InstanceType<typeof TestRun>} TestRun */

/** @type {WeakMap<object, string | undefined>} mocha does not know the file of a root hook. */
const hookFiles = new WeakMap();

/** @param {any} Mocha */
function patchMocha(Mocha) {
  if (!checkVersion("mocha", () => Mocha.prototype)) return;
  // Such a scenario was saved when these versions counted as one test.
  if (isVersion4 && Number.parseInt(Mocha.prototype.version, 10) >= 12) return;
  wrap(Mocha.Suite.prototype, "_createHook", (create, suite) => {
    const hook = create();
    if (suite.root) hookFiles.set(hook, projectFrames(undefined, undefined)[0]?.file);
    return hook;
  });
  // With --parallel, only the workers call this method.
  wrap(Mocha.Runner.prototype, "run", (run, runner) => {
    new Reporter().listenTo(runner);
    return run();
  });
}

class Reporter {
  /** @type {Map<string, TestNode>} */
  files = new Map();
  /** @type {Map<object, TestNode>} The selected tests. */
  nodes = new Map();
  /** @type {Map<object, TestRun>} Those that have started. */
  runs = new Map();
  /** @type {TestRun | undefined} No event follows a test's last hook, so the next step ends it. */
  current;
  /** @type {"passed" | "failed" | "skipped"} */
  outcome = "skipped";
  /** mocha runs a selected root hook only if it has a test to run. */
  needsAnyTest = false;

  /** @param {any} runner */
  listenTo(runner) {
    /** @type {(test: any, error: any) => void} */
    const fail = (test, error) => {
      const run = this.runs.get(test.retriedTest?.() ?? test) ?? this.current;
      run?.recordError(error, error?.code === "ERR_MOCHA_TIMEOUT");
      run?.fail();
    };
    // Not on its event, by which time mocha has rewritten the error's stack.
    wrap(runner, "fail", (proceed, _, [test, error]) => {
      if (!test.isPending()) fail(test, error);
      return proceed();
    });
    runner.prependListener("retry", fail);
    runner.on("start", () => this.prepareSuite(runner.suite, undefined));
    runner.on("test", (/** @type {any} */ test) => this.startTest(test.retriedTest() ?? test));
    runner.on("pass", () => (this.outcome = "passed"));
    runner.on("suite end", () => this.switchTo(undefined));
    runner.prependListener("end", () => {
      this.switchTo(undefined);
      for (const [test, node] of this.nodes) {
        if (!this.runs.has(test)) new TestRun(node).end("skipped");
      }
    });
  }

  /** @param {object} test */
  startTest(test) {
    const node = this.nodes.get(test);
    const run = this.runs.get(test) ?? (node && new TestRun(node));
    if (run !== this.current) this.switchTo(run);
    if (run) this.runs.set(test, run);
    run?.enter("setup");
  }

  /** @param {TestRun | undefined} next */
  switchTo(next) {
    this.current?.end(this.outcome);
    this.current = next;
    this.outcome = next?.shared ? "passed" : "skipped";
  }

  /**
   * @param {string} [file] The hooks of a root hook plugin have none.
   * @returns {TestNode}
   */
  nodeOfFile(file = "") {
    const node =
      this.files.get(file) ?? (file ? TestNode.ofFile(file) : new TestNode("<root hooks>", ""));
    this.files.set(file, node);
    return node;
  }

  /**
   * mocha itself leaves out the hooks of a suite without tests.
   * @param {any} suite
   * @param {TestNode | undefined} node The root suite, which all files share, has none.
   */
  prepareSuite(suite, node) {
    // A run has faults for many tests, so one failure must not end it.
    if (hasSelection) suite.bail(false);
    for (const [list, kind] of Object.entries(HOOKS)) {
      for (const hook of suite[list]) {
        const isShared = list.endsWith("All");
        const owner = node ?? this.nodeOfFile(hookFiles.get(hook));
        this.needsAnyTest ||= isShared && !node && owner.isSelected;
        this.attribute(hook, () => {
          if (isShared) this.switchTo(new TestRun(owner, { shared: true }));
          this.current?.enter(phaseOfHook(kind), kind);
        });
      }
    }
    /** @param {any} child */
    const add = (child) => (node ?? this.nodeOfFile(child.file)).addChild(child.title);
    for (const test of suite.tests) {
      const testNode = add(test);
      if (!testNode.isSelected && !this.needsAnyTest) continue;
      this.needsAnyTest = false;
      this.nodes.set(test, testNode);
      this.attribute(test, () => this.current?.enter("body"));
    }
    suite.tests = suite.tests.filter((/** @type {object} */ it) => this.nodes.has(it));
    for (const child of suite.suites) this.prepareSuite(child, add(child));
  }

  /**
   * @param {any} runnable A test or a hook.
   * @param {() => void} enter
   */
  attribute(runnable, enter) {
    if (typeof runnable.fn !== "function") return;
    const { name } = runnable.fn;
    wrap(runnable, "fn", (call) => {
      enter();
      return this.current ? this.current.within(call, name) : call();
    });
  }
}

module.exports = { patchMocha };
