// The frames of the project's own code on the current stack.
"use strict";

const path = require("node:path");
const { fileURLToPath } = require("node:url");

const MAX_FRAMES = 32;
// Libraries such as the Encryption SDK put many frames between the project and the SDK.
const CAPTURED_FRAMES = 200;
const LOCATION = /^\s*at (?:async )?(?:.*? \((?=\/|file:|\w:\\))?(.+?):(\d+):\d+\)?$/m;
const VITEST = /[\\/]node_modules[\\/](@vitest[\\/]runner|vitest)[\\/]/;

/** @typedef {{file: string, line: number, function: string, in_test: boolean}} Frame */

/** @type {WeakMap<Frame, NodeJS.CallSite>} It has the position in the compiled code. */
const callSiteOf = new WeakMap();

/** @returns {NodeJS.CallSite[]} Innermost first. */
function callSites() {
  const { prepareStackTrace, stackTraceLimit } = Error;
  try {
    Error.stackTraceLimit = CAPTURED_FRAMES;
    Error.prepareStackTrace = (_, sites) => sites;
    const sites = new Error().stack;
    return Array.isArray(sites) ? sites : [];
  } finally {
    Error.prepareStackTrace = prepareStackTrace;
    Error.stackTraceLimit = stackTraceLimit;
  }
}

/**
 * Asks the installed stack formatter, which has the source maps of the runner or of Node itself.
 * @param {NodeJS.CallSite} site
 * @param {string} loadedFile
 * @returns {{file: string, line: number}}
 */
function sourceLocation(site, loadedFile) {
  const formatted = String(Error.prepareStackTrace?.(new Error(), [site]));
  const match = LOCATION.exec(formatted);
  if (!match) return { file: loadedFile, line: site.getLineNumber() ?? 0 };
  return { file: path.resolve(path.dirname(loadedFile), pathOf(match[1])), line: Number(match[2]) };
}

/**
 * @param {string | null | undefined} location A path or URL.
 * @returns {string}
 */
function pathOf(location) {
  return location?.startsWith("file:") ? fileURLToPath(location) : (location ?? "");
}

/**
 * @param {string} file
 * @returns {boolean}
 */
function isProjectFile(file) {
  const isLibrary = /[\\/]node_modules[\\/]/.test(file);
  return path.isAbsolute(file) && !isLibrary && path.dirname(file) !== __dirname;
}

/**
 * @param {string | undefined} testFile
 * @param {string | undefined} callbackName The name of the function given to the test or hook.
 * @returns {Frame[]} Innermost first.
 */
function projectFrames(testFile, callbackName) {
  const sites = callSites();
  /** @type {Frame[]} */
  const frames = [];
  for (const [index, site] of sites.entries()) {
    const loadedFile = pathOf(site.getFileName());
    if (!isProjectFile(loadedFile)) continue;
    const { file, line } = sourceLocation(site, loadedFile);
    if (!isProjectFile(file)) continue;
    // Not from the formatter, because source maps often get the names of functions wrong.
    const name = site.getFunctionName();
    // vitest hides the callbacks in wrappers, so they are recognised by their caller.
    const caller = sites[index + 1];
    const isCalledByVitest = caller && !caller.isAsync() && VITEST.test(caller.getFileName() ?? "");
    const isCallback = !name || name === callbackName || Boolean(isCalledByVitest);
    frames.push({
      file,
      line,
      function: name || "<anonymous>",
      in_test: isCallback && (loadedFile === testFile || file === testFile),
    });
    callSiteOf.set(frames[frames.length - 1], site);
  }
  // Without its middle, a deep stack still has the test and the function that it called.
  frames.splice(MAX_FRAMES - 4, frames.length - MAX_FRAMES);
  return frames;
}

/**
 * @param {import("./test-run.cjs").Context | undefined} context
 * @returns {Frame[]}
 */
function framesIn(context) {
  try {
    return projectFrames(context?.run.node.file, context?.callbackName);
  } catch {
    // The program has frozen Error, or its stack formatter has thrown.
    return [];
  }
}

/**
 * @param {Error} error
 * @returns {string | undefined} The file of the innermost project frame in its stack.
 */
function throwingFile(error) {
  const lines = String(error.stack).split("\n");
  return lines.map((it) => pathOf(LOCATION.exec(it)?.[1])).find(isProjectFile);
}

module.exports = { callSiteOf, callSites, framesIn, projectFrames, throwingFile };
