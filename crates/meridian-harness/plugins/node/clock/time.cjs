// Adds the skipped time to the clocks that the application reads.
"use strict";

const { performance } = require("node:perf_hooks");
const vm = require("node:vm");
const { wrap } = require("../patch.cjs");
const { callerKeepsRealTime } = require("./callers.cjs");

const NS_PER_MS = 1_000_000n;
const NS_PER_S = 1_000_000_000n;
const realUnixMs = Date.now;
const realMonotonicMs = performance.now.bind(performance);
const realMonotonicNs = process.hrtime.bigint;

let skippedMs = 0;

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
 * @param {DateConstructor} RealDate
 * @returns {DateConstructor} Its dates have the same prototype, so `instanceof` still works.
 */
function patchDate(RealDate) {
  const now = () => realUnixMs() + offsetMs();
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

function patchClocks() {
  globalThis.Date = patchDate(Date);
  process.hrtime = Object.assign(hrtime, { bigint });
  wrap(process, "uptime", (real) => real() + offsetMs() / 1000);
  wrap(Object.getPrototypeOf(performance), "now", (real) => real() + offsetMs());
  // Each context has its own Date. jest creates one for each test file.
  wrap(vm, "createContext", (create) => {
    const context = create();
    if (!Object.hasOwn(context, "Date") || vm.runInContext("this", context) === context) {
      const value = patchDate(vm.runInContext("Date", context));
      Reflect.defineProperty(context, "Date", { value, configurable: true, writable: true });
    }
    return context;
  });
}

module.exports = { monotonicMs, patchClocks, setSkipped, toUnixMs };
