// Classifies a value that the application returned, without running any of the user's code.
// ../python/meridian_values.py has the same rules. tests/applications/value_cases.py tests both.
"use strict";

const { types } = require("node:util");

const MAX_DEPTH = 4;
const MAX_VALUES = 2000;
const MAX_TEXT = 10_000;
const WORD_BOUNDARY = /(?<=[a-z])(?=[A-Z])|\W/g;
const FAILURE_WORD = /^(err|errors?|failed|failures?|skipped|exceptions?)$/i;
const SETTING_NAME = /(^|_)(max|on|ignore|handlers?)(_|$)/;
const SUCCESS_NAME = /^(is_)?(ok|success|successful|succeeded)$/;
// Most codes, such as a postal code, say nothing about the outcome of a call.
const STATUS_NAME = /(status|(^|status|(^|_)(http|response|result|return))_?code)$/;
// What a response keeps of its origin has members with names such as `errors`.
const ORIGIN_NAME = /^_*(request|client)_*$/;

/** @typedef {[name: unknown, value: unknown]} Member */

/**
 * @param {unknown} value
 * @param {string[]} errorTexts The codes and messages of the requests that failed.
 * @returns {string}
 */
function classify(value, errorTexts) {
  if (value === null || value === undefined) return "nothing";
  if (value === false) return "false";
  if (types.isProxy(value)) return "other";
  // A function may return its status by itself.
  /** @type {Member[]} */
  let level = [["status", value]];
  for (let depth = 0; depth <= MAX_DEPTH; depth += 1) {
    if (level.some((it) => isFailure(it, errorTexts))) return "failure";
    /** @type {Member[]} */
    const next = [];
    for (const [, it] of level) if (next.length < MAX_VALUES) next.push(...members(it));
    level = next;
  }
  if (["boolean", "number", "bigint"].includes(typeof value)) return "plain";
  if (typeof value !== "object") return "other";
  const isBytes = ArrayBuffer.isView(value) || types.isAnyArrayBuffer(value);
  const isList = Array.isArray(value) || types.isSet(value);
  return isBytes || isList || isEmpty(value) ? "plain" : "other";
}

/**
 * @param {Member} member
 * @param {string[]} errorTexts
 * @returns {boolean}
 */
function isFailure([key, value], errorTexts) {
  if (types.isProxy(value)) return false;
  if (types.isNativeError(value)) return true;
  const separated = typeof key === "string" ? key.replace(WORD_BOUNDARY, "_") : "";
  const words = separated.toLowerCase().split("_").filter(Boolean);
  const name = words.join("_");
  const namesFailure = words.some((it) => FAILURE_WORD.test(it)) && !SETTING_NAME.test(name);
  if (namesFailure && !isEmpty(value)) return true;
  if (value === false) return SUCCESS_NAME.test(name);
  if (Array.isArray(value)) return isFailureTuple(value);
  const text = textOf(value);
  if (STATUS_NAME.test(name) && (isErrorStatus(value) || FAILURE_WORD.test(text))) return true;
  return errorTexts.some((it) => text !== "" && text.includes(it));
}

/**
 * No result with a message, or a body with an error status and perhaps headers.
 * @param {unknown[]} array
 * @returns {boolean}
 */
function isFailureTuple(array) {
  if (array.length !== 2 && array.length !== 3) return false;
  const pair = [0, 1].map((it) => Object.getOwnPropertyDescriptor(array, it)?.value);
  const hasMessage = array.length === 2 && typeof pair[1] === "string" && pair[1] !== "";
  if ((pair[0] ?? false) === false && hasMessage) return true;
  // Two numbers are counts or sizes.
  return pair.some(isErrorStatus) && !pair.every((it) => typeof it === "number");
}

/**
 * @param {unknown} value
 * @returns {boolean}
 */
function isErrorStatus(value) {
  if (typeof value !== "number" || !Number.isInteger(value)) return false;
  return value === 429 || (value >= 500 && value < 512);
}

/**
 * @param {unknown} value
 * @returns {string} The beginning of a string or of bytes. Empty for other values.
 */
function textOf(value) {
  if (typeof value === "string") return value.slice(0, MAX_TEXT);
  if (!types.isUint8Array(value)) return "";
  let text = "";
  // A subclass can override every method and `length`, but not an index.
  while (text.length < MAX_TEXT && text.length in value) {
    text += String.fromCharCode(value[text.length]);
  }
  return text;
}

/**
 * @param {object} value
 * @returns {boolean} False for an instance of a class.
 */
function isLiteral(value) {
  return !Object.getPrototypeOf(Object.getPrototypeOf(value) ?? value);
}

/**
 * @param {unknown} value
 * @returns {boolean}
 */
function isEmpty(value) {
  if (!value || typeof value !== "object") return !value || typeof value === "function";
  if (types.isUint8Array(value)) return !(0 in value);
  const isCollection = Array.isArray(value) || types.isSet(value) || types.isMap(value);
  // An instance of a class may have private members.
  return (isLiteral(value) || isCollection) && members(value).length === 0;
}

/**
 * @param {unknown} value
 * @returns {Member[]} A getter counts as undefined.
 */
function members(value) {
  if (!value || typeof value !== "object") return [];
  if (types.isProxy(value) || ArrayBuffer.isView(value)) return [];
  if (types.isMap(value)) return [...Map.prototype.entries.call(value)].slice(0, MAX_VALUES);
  if (types.isSet(value)) return members([...Set.prototype.values.call(value)]);
  const names = Object.keys(value).slice(0, MAX_VALUES);
  const kept = isLiteral(value) ? names : names.filter((it) => !ORIGIN_NAME.test(it));
  return kept.map((it) => [it, Object.getOwnPropertyDescriptor(value, it)?.value]);
}

module.exports = { classify };
