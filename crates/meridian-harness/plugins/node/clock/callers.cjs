// Tells the application from its tools, such as the test runner, by the files on the stack.
// They share a process and its globals, but only the application follows the skipped time.
"use strict";

const path = require("node:path");
const vm = require("node:vm");

const PLUGIN = `${path.dirname(__dirname)}/`;
const TOOL_PACKAGES = packages(
  "jest-(circus|cli|haste-map|jasmine2|message-util|resolve|runner|runtime|snapshot|util|worker)",
  "@jest/(console|core|reporters|transform)",
  "vitest|vite|vite-node|tinypool|@vitest/(runner|snapshot|coverage-\\w+)",
  "mocha|workerpool",
  "@babel/core|esbuild|rolldown|rollup|ts-node|tsx|(@cspotcode/)?source-map-support",
);
const NODE_TOOLS = /^node:internal\/(test_runner\/(?!mock)|modules\/|source_map\/)/;
// `vi.waitFor`, `expect.poll` and the fake timers work for the test.
const VITEST_HELPERS = /\/vitest\/dist\/chunks\/(vi|test)\./;
/** These only pass on a call. */
const WRAPPERS = packages("graceful-fs|jest-mock|jsdom|tinyspy|@vitest/(spy|utils)");
const PLUGIN_WRAPPERS = /^(clock\/|patch\.cjs|sdk\.cjs|grpc\.cjs)/;
const GRPC_CLIENT = /\/@grpc\/grpc-js\/build\/src\/(?!server)/;
const SIGNERS = packages(
  "@(smithy|aws-sdk)/(signature-v4[\\w-]*|middleware-signing|core/.*/httpAuthSchemes)",
  "aws4|aws4fetch",
);
// Enough to get past the frames of Node, and few because each one takes time.
const FRAMES_FOR_RESOURCE = 24;
const FRAMES_FOR_CLOCK = 8;

/**
 * Has its own context, since the application may have changed or frozen `Error`.
 * @type {(limit: number) => string[]} Innermost first.
 */
const filesOnStack = vm.runInNewContext(
  `Error.prepareStackTrace = (_, sites) => sites.map((it) => it.getFileName() ?? "");
  (limit) => {
    Error.stackTraceLimit = limit;
    const { stack } = new Error();
    return Array.isArray(stack) ? stack : [];
  }`,
  {},
  __filename,
);

/** @typedef {"application" | "tool" | "signer" | "grpc"} Caller */

/** @type {Map<string, Caller | undefined>} */
const callersByFile = new Map();

/**
 * @param {string[]} patterns
 * @returns {RegExp}
 */
function packages(...patterns) {
  return new RegExp(`/node_modules/(${patterns.join("|")})/`);
}

/**
 * @param {string} file
 * @returns {Caller | undefined} Nothing if the next frame decides.
 */
function classify(file) {
  if (NODE_TOOLS.test(file)) return "tool";
  if (!file || file.startsWith("node:") || WRAPPERS.test(file)) return undefined;
  if (file.startsWith(PLUGIN)) {
    return PLUGIN_WRAPPERS.test(file.slice(PLUGIN.length)) ? undefined : "tool";
  }
  if (GRPC_CLIENT.test(file)) return "grpc";
  if (SIGNERS.test(file)) return "signer";
  return TOOL_PACKAGES.test(file) && !VITEST_HELPERS.test(file) ? "tool" : "application";
}

/**
 * @param {number} [limit]
 * @returns {Caller | undefined} Nothing if only Node itself is on the stack.
 */
function currentCaller(limit = FRAMES_FOR_RESOURCE) {
  for (const file of filesOnStack(limit)) {
    if (!callersByFile.has(file)) callersByFile.set(file, classify(file));
    const caller = callersByFile.get(file);
    if (caller) return caller;
  }
  return undefined;
}

/**
 * Signatures keep real time, because other AWS services refuse one from the future.
 * @returns {boolean}
 */
function callerKeepsRealTime() {
  const caller = currentCaller(FRAMES_FOR_CLOCK);
  return caller === "tool" || caller === "signer";
}

module.exports = { callerKeepsRealTime, currentCaller };
