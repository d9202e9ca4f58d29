// The entry point, for `node --require`. ../README.md has the protocol.
//
// Every Node process of the command loads this file, npm too. So it only watches for a test runner
// or the AWS SDK, and loads the rest of the plugin when one appears. Only the clock starts at
// once, since any program may set a timeout for a child that calls KMS.
"use strict";

const { AsyncResource } = require("node:async_hooks");
const Module = require("node:module");
const { isMainThread } = require("node:worker_threads");
const { onAssignment, wrap } = require("./patch.cjs");
const settings = require("./settings.cjs");

const { clockDirectory, eventsFile, isVersion3, parentTest } = settings;

const SDK_CLIENT =
  /\/@(smithy|aws-sdk)\/(smithy-client\/dist-cjs|core\/dist-cjs\/submodules\/client)\/index\.js$/;
const GRPC_INTERCEPTORS = "/@grpc/grpc-js/build/src/client-interceptors.js";
const JEST_PACKAGE =
  /^(.*\/(jest-circus|jest-runner|jest-runtime|@jest\/reporters))\/(build\/)?(index|runner)\.js$/;
const MOCHA = /\/mocha\/lib\/mocha\.c?js$/;
// These run tests without a command of their own.
const UNSUPPORTED_LIBRARY = /\/node_modules\/(jest-jasmine2|tap|tape)\/(?!node_modules\/|package)/;
const LAUNCHER = /\/(npm|npx|pnpm|yarn|corepack|jest|vitest)(-cli)?(\.[cm]?js)?$/;

function followClock() {
  if (clockDirectory) require("./clock/event-loop.cjs").followClock(clockDirectory);
}

/** @returns {boolean} Whether this process usually leaves the application's code to others. */
function isLauncher() {
  const startsTestFiles = process.execArgv.includes("--test") && !process.env.NODE_TEST_CONTEXT;
  return isMainThread && (startsTestFiles || LAUNCHER.test(process.argv[1] ?? ""));
}

function watchModules() {
  wrap(Module.prototype, "load", (load, module, [filename]) => {
    const result = load();
    const path = String(filename).replaceAll("\\", "/");
    // A launcher runs a global setup itself, and jest may also run the tests.
    if (SDK_CLIENT.test(path) || path.includes("/jest-environment-")) followClock();
    if (SDK_CLIENT.test(path)) require("./sdk.cjs").patchClient(module.exports);
    if (path.endsWith(GRPC_INTERCEPTORS)) {
      followClock();
      require("./grpc.cjs").addInterceptor(module.exports);
    }
    const jest = JEST_PACKAGE.exec(path);
    if (jest) require("./jest.cjs").patchPackage(jest[2], jest[1], module);
    const isMocha = parentTest === undefined && MOCHA.test(path);
    if (isMocha && !isVersion3) require("./mocha.cjs").patchMocha(module.exports);
    const unsupported = UNSUPPORTED_LIBRARY.exec(path);
    if (unsupported) require("./runners.cjs").reportUnsupported(unsupported[1]);
    return result;
  });
}

function watchNodeTest() {
  // node:test does not export its Test class, an AsyncResource whose constructor sets `waitingOn`.
  // An async hook would find it too, but would slow down every promise of every process.
  const stop = onAssignment(AsyncResource.prototype, "waitingOn", (test) => {
    if (test.constructor.name !== "Test") return;
    stop();
    require("./node-test.cjs").patchTestClass(test.constructor);
  });
}

function watchVitest() {
  // vitest consists of ES modules, which cannot be patched as they load. Its objects are found by
  // properties that it adds to them.
  if (process.env.VITEST) {
    onAssignment(Object.prototype, "onCollected", require("./vitest.cjs").patchRunner);
  } else if (eventsFile && /\bvitest(\.mjs)?$/.test(process.argv[1] ?? "")) {
    const stop = onAssignment(Object.prototype, "vitest", (owner) => {
      if (!owner.getRelevantTestSpecifications) return;
      stop();
      require("./vitest.cjs").patchFileSearch(owner);
    });
  }
}

/** A script of package.json may replace NODE_OPTIONS. bin/node adds the plugin again. */
function wrapNodeCommand() {
  const { PATH } = process.env;
  const directory = `${__dirname}/bin`;
  if (PATH && !PATH.split(":").includes(directory)) process.env.PATH = `${directory}:${PATH}`;
}

// The clock also has to know when a test ends.
if (eventsFile || clockDirectory) {
  if (!isLauncher()) followClock();
  if (!isVersion3) wrapNodeCommand();
  watchModules();
  if (parentTest === undefined) {
    if (eventsFile && isMainThread) require("./runners.cjs").checkCommand();
    watchNodeTest();
    watchVitest();
  }
}
