// Classifies a value that the application returned, without running any of the user's code.
"use strict";

const { types } = require("node:util");

const MAX_DEPTH = 4;
const MAX_VALUES = 2000;
const MAX_TEXT = 10_000;
const FAILURE_NAME = /(^|_)(err|errors?|failed|failures?|skipped|exceptions?)(_|$)/;
const SETTING_NAME = /(^|_)(max|on|ignore|handlers?)(_|$)/;
const SUCCESS_NAME = /^(is_)?(ok|success|successful|succeeded)$/;
const STATUS_NAME = /(status|code)$/;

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
  const words = typeof key === "string" ? key.replace(/(?<=[a-z])(?=[A-Z])|\W/g, "_") : "";
  const name = words.toLowerCase();
  if (FAILURE_NAME.test(name) && !SETTING_NAME.test(name) && !isEmpty(value)) return true;
  if (value === false) return SUCCESS_NAME.test(name);
  if (typeof value === "number") {
    return STATUS_NAME.test(name) && (value === 429 || (value >= 500 && value < 512));
  }
  if (typeof value === "string") {
    if (STATUS_NAME.test(name) && /^(error|failed|failure|skipped)$/i.test(value)) return true;
    return errorTexts.some((it) => value.slice(0, MAX_TEXT).includes(it));
  }
  if (!Array.isArray(value) || value.length !== 2) return false;
  const [first, second] = members(value).map(([, it]) => it);
  return (first ?? false) === false && typeof second === "string" && second !== "";
}

/**
 * @param {unknown} value
 * @returns {boolean}
 */
function isEmpty(value) {
  if (!value || typeof value !== "object") return !value || typeof value === "function";
  // An instance of a class may have private members.
  const isLiteral = !Object.getPrototypeOf(Object.getPrototypeOf(value) ?? value);
  const isCollection = Array.isArray(value) || types.isSet(value) || types.isMap(value);
  return (isLiteral || isCollection) && members(value).length === 0;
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
  return names.map((it) => [it, Object.getOwnPropertyDescriptor(value, it)?.value]);
}

module.exports = { classify };
