// The `category` and `returned` of a failed test. Errors from jest's sandbox fail `instanceof`,
// so types are compared by name.
"use strict";

const { types } = require("node:util");
const { withCauses } = require("./failure.cjs");
const { throwingFile } = require("./stack.cjs");
const { classify } = require("./values.cjs");

const PROGRAMMING_ERRORS = ["TypeError", "ReferenceError", "RangeError"];
const DEADLINE_ERRORS = ["AbortError", "TimeoutError"];
const ABOUT_ERRORS = ["rejects", "throws", "doesNotReject", "doesNotThrow", "ifError"];

/** @type {WeakSet<object>} The errors of the SDK's HTTP handler. */
const connectionErrors = new WeakSet();

/**
 * @param {any} error
 * @param {string} testFile
 * @returns {string}
 */
function categoryOf(error, testFile) {
  const names = [error.name, error.constructor?.name];
  const isAssertion = names.some((it) => String(it).endsWith("AssertionError"));
  if (isAssertion || "matcherResult" in error || "showDiff" in error) return "assertion";
  // The runtime's own errors have no cause.
  if (PROGRAMMING_ERRORS.includes(error.name) && !error.cause) {
    return throwingFile(error) === testFile ? "assertion" : "crash";
  }
  for (const cause of withCauses(error)) {
    if (connectionErrors.has(cause)) return "connection";
    if (DEADLINE_ERRORS.includes(cause.name)) return "deadline";
  }
  return "error";
}

/**
 * @param {any} assertion
 * @param {string[]} errorTexts
 * @returns {string | undefined}
 */
function returnedTo(assertion, errorTexts) {
  // vitest's `resolves` keeps the rejection as the cause.
  if (types.isNativeError(assertion.cause)) return "raised";
  if (ABOUT_ERRORS.includes(assertion.operator)) return assertion.actual ? "raised" : undefined;
  const result = assertion.matcherResult ?? assertion;
  const hasValue = "actual" in result && assertion.operator !== "fail";
  return hasValue ? classify(result.actual, errorTexts) : undefined;
}

/**
 * @param {unknown} error Whatever the test threw.
 * @param {string} testFile
 * @param {string[]} errorTexts The codes and messages of the test's requests that failed.
 * @returns {{category: string, returned?: string}}
 */
function categorize(error, testFile, errorTexts) {
  try {
    const category = categoryOf(Object(error), testFile);
    if (errorTexts.length === 0) return { category };
    const returned = category === "assertion" ? returnedTo(error, errorTexts) : "raised";
    return { category, returned };
  } catch {
    // A getter of the error has thrown.
    return { category: "error" };
  }
}

module.exports = { categorize, connectionErrors };
