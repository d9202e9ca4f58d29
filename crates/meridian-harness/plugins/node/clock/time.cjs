// Adds the skipped time to the clocks that the application reads.
"use strict";

const os = require("node:os");
const { performance } = require("node:perf_hooks");
const vm = require("node:vm");
const { wrap } = require("../patch.cjs");
const { callerKeepsRealTime } = require("./callers.cjs");

const NS_PER_MS = 1_000_000n;
const NS_PER_S = 1_000_000_000n;
const realUnixMs = Date.now;
const realMonotonicMs = performance.now.bind(performance);
const realMonotonicNs = process.hrtime.bigint;

/** After this many reads by the application in one callback, `Date.now()` is in a loop. */
const READS_OF_A_LOOP = 32;

let skippedMs = 0;
let applicationReads = 0;

/**
 * @param {number} totalMs
 * @returns {boolean} Whether time has jumped.
 */
function setSkipped(totalMs) {
  const hasJumped = totalMs > skippedMs;
  if (hasJumped) skippedMs = totalMs;
  return hasJumped;
}

/** @returns {number} The application's monotonic clock. */
function monotonicMs() {
  return realMonotonicMs() + skippedMs;
}

/**
 * @param {number} time Of `monotonicMs`.
 * @returns {number} Rounded up, also for the fraction that `Date.now` drops.
 */
function toUnixMs(time) {
  return Math.ceil(time - realMonotonicMs()) + realUnixMs() + 1;
}

/** @returns {number} */
function offsetMs() {
  return skippedMs === 0 || callerKeepsRealTime() ? 0 : skippedMs;
}

/**
 * A stack trace takes 50 times as long as the clock, so a loop stops taking them. A tool or signer
 * that can follow it in the same callback uses another clock, or a saved `now` without a receiver.
 * @this {unknown}
 * @returns {number}
 */
function now() {
  if (!this) return realUnixMs() + offsetMs();
  const offset = applicationReads < READS_OF_A_LOOP ? offsetMs() : skippedMs;
  applicationReads = offset > 0 ? applicationReads + 1 : 0;
  return realUnixMs() + offset;
}

/** For the start of each callback and microtask. */
function forgetCaller() {
  applicationReads = 0;
}

/**
 * @param {DateConstructor} RealDate
 * @returns {DateConstructor} Its dates have the same prototype, so `instanceof` still works.
 */
function patchDate(RealDate) {
  const patched = new Proxy(RealDate, {
    apply: () => new RealDate(now()).toString(),
    construct: (target, args, subclass) =>
      Reflect.construct(target, args.length > 0 ? args : [now()], subclass),
  });
  RealDate.now = now;
  RealDate.prototype.constructor = patched;
  return patched;
}

/**
 * @param {[number, number]} [start]
 * @returns {[number, number]}
 */
function hrtime(start = [0, 0]) {
  const ns = bigint() - BigInt(start[0]) * NS_PER_S - BigInt(start[1]);
  return [Number(ns / NS_PER_S), Number(ns % NS_PER_S)];
}

/** @returns {bigint} */
function bigint() {
  return realMonotonicNs() + BigInt(offsetMs()) * NS_PER_MS;
}

/** @param {any} Now `Temporal.Now`, if it exists. */
function patchTemporal(Now) {
  // Contexts can share it, and a polyfill already follows `Date`.
  if (!String(Now?.plainDateISO).includes("[native code]")) return;
  for (const name of ["instant", "zonedDateTimeISO"]) {
    wrap(Now, name, (real) => real().add({ milliseconds: offsetMs() }));
  }
  const { zonedDateTimeISO } = Now;
  for (const part of ["Date", "DateTime", "Time"]) {
    Now[`plain${part}ISO`] = (/** @type {unknown} */ zone) =>
      zonedDateTimeISO(zone)[`toPlain${part}`]();
  }
}

/** Marks and measures read the clock only if they are given no time. */
function patchPerformance() {
  const prototype = Object.getPrototypeOf(performance);
  wrap(prototype, "now", (real) => real() + offsetMs());
  wrap(prototype, "mark", (mark, _, args) => {
    if (offsetMs()) args[1] = { ...args[1], startTime: args[1]?.startTime ?? monotonicMs() };
    return mark();
  });
  wrap(prototype, "measure", (measure, _, args) => {
    const { start, end, duration } = args[1] ?? {};
    if (!offsetMs() || (end ?? duration) !== undefined) return measure();
    if (start === undefined) args[2] ??= monotonicMs();
    else args[1] = { ...args[1], end: monotonicMs() };
    return measure();
  });
}

function patchClocks() {
  globalThis.Date = patchDate(Date);
  patchTemporal(Object(globalThis).Temporal?.Now);
  process.hrtime = Object.assign(hrtime, { bigint });
  for (const it of [os, process]) wrap(it, "uptime", (real) => real() + offsetMs() / 1000);
  patchPerformance();
  // Each context has its own Date. jest creates one for each test file.
  wrap(vm, "createContext", (create) => {
    const context = create();
    if (!Object.hasOwn(context, "Date") || vm.runInContext("this", context) === context) {
      const value = patchDate(vm.runInContext("Date", context));
      Reflect.defineProperty(context, "Date", { value, configurable: true, writable: true });
    }
    patchTemporal(vm.runInContext("this.Temporal?.Now", context));
    return context;
  });
}

module.exports = { forgetCaller, monotonicMs, patchClocks, setSkipped, toUnixMs };
