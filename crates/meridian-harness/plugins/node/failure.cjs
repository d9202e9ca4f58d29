// The `message` and `details` of a failed test.
"use strict";

const { inspect, stripVTControlCharacters } = require("node:util");

const MESSAGE_LENGTH = 300;
const DETAILS_LENGTH = 8000;
const MAX_ERRORS = 20;

/**
 * The error and its causes, outermost first. Errors from jest's sandbox fail `instanceof`.
 * @param {unknown} outermost
 * @returns {any[]}
 */
function withCauses(outermost) {
  /** @type {Set<any>} */
  const errors = new Set([outermost]);
  for (const error of errors) {
    const members = Array.isArray(error?.errors) ? error.errors : [];
    // assert.ifError and assert.rejects keep the error that they did not expect in `actual`.
    const unexpected = error?.actual?.stack ? error.actual : undefined;
    for (const cause of [error?.cause, unexpected, ...members]) {
      if (cause !== undefined && cause !== null && errors.size < MAX_ERRORS) errors.add(cause);
    }
  }
  return [...errors];
}

/**
 * @param {any} error
 * @returns {string}
 */
function nameAndMessage(error) {
  if (typeof error?.message !== "string") {
    return stripVTControlCharacters(typeof error === "string" ? error : inspect(error));
  }
  return stripVTControlCharacters(`${error.name ?? "Error"}: ${error.message}`).trim();
}

/**
 * @param {string} text
 * @param {number} length
 * @returns {string}
 */
function shortened(text, length) {
  return text.length > length ? `${text.slice(0, length - 1)}…` : text;
}

/**
 * @param {unknown} error Whatever the test threw.
 * @returns {{message: string, details: string}}
 */
function describeFailure(error) {
  try {
    const errors = withCauses(error);
    // Each error gets an equal share, so that a long message does not push out the causes.
    const share = Math.floor(DETAILS_LENGTH / errors.length) - 1;
    const lines = errors.map((it, index) => {
      const requestId = it?.$metadata?.requestId;
      const suffix = requestId ? shortened(` (request ID ${requestId})`, share / 2) : "";
      const text = (index > 0 ? "Caused by " : "") + nameAndMessage(it);
      return shortened(text, share - suffix.length) + suffix;
    });
    const message = shortened(nameAndMessage(error).replace(/\s+/g, " "), MESSAGE_LENGTH);
    return { message, details: lines.join("\n") };
  } catch {
    // A getter of the error has thrown.
    const message = "The test threw a value that cannot be printed";
    return { message, details: message };
  }
}

module.exports = { describeFailure, withCauses };
