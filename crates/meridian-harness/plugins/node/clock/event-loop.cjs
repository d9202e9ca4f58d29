// Reports to the harness whether this event loop runs or waits.
"use strict";

const { AsyncResource, createHook, executionAsyncResource } = require("node:async_hooks");
const childProcess = require("node:child_process");
const { syncBuiltinESMExports } = require("node:module");
const { wrap } = require("../patch.cjs");
const { realSetTimeout } = require("../settings.cjs");
const { currentCaller } = require("./callers.cjs");
const { Connection } = require("./connection.cjs");
const { awaitedStreams, tracksGrpcCalls } = require("./grpc-calls.cjs");
const lastIo = require("./last-io.cjs");
const { addResource, childPids, finishJob, hasPendingIo, isIdle } = require("./pending.cjs");
const { checkRuntime } = require("./self-check.cjs");
const { forgetCaller, patchClocks, setSkipped, toUnixMs } = require("./time.cjs");
const timers = require("./timers.cjs");

/** @type {InstanceType<typeof Connection>} */
let connection;
/**
 * Runs after the other callbacks. An immediate would either keep the process alive or, without a
 * reference, wait for the next event.
 * @type {import("./timers.cjs").Timer}
 */
let idleCheck;
let isCheckScheduled = true;
/** @type {WeakSet<object>} The resources that the event loop calls, unlike microtasks and ticks. */
const eventSources = new WeakSet();

/** @returns {import("./connection.cjs").Wait | undefined} Nothing if time must not jump. */
function currentWait() {
  if (!isIdle()) return undefined;
  const scheduled = timers.scheduledTimers();
  const awaited = scheduled.map(([timer]) => lastIo.awaitedBy(timer));
  if (awaited.some((it) => it.kind === "other")) return undefined;
  return {
    until_ms: scheduled.length > 0 ? toUnixMs(scheduled[0][1]) : undefined,
    requests: [...new Set(awaited.flatMap((it) => (it.kind === "kms" ? [it.invocation] : [])))],
    streams: Object.fromEntries(awaitedStreams()),
    children: childPids(),
  };
}

function reportIfWaiting() {
  const wait = currentWait();
  isCheckScheduled = false;
  if (wait) connection.reportWaiting(wait);
}

/** @type {import("../patch.cjs").Interceptor} */
function runSynchronousChild(proceed, _, args) {
  if (currentCaller() === "application") lastIo.recordSynchronousIo();
  // Its timeout is not a Timeout object, so it cannot be shortened.
  const hasTimeout = args.some((it) => it?.timeout > 0);
  const awaitsIo = timers.scheduledTimers().some(([it]) => lastIo.awaitedBy(it).kind === "other");
  if (hasTimeout || awaitsIo || hasPendingIo() || childPids().length > 0) return proceed();
  // Node does not tell the child's ID. That of this process stands for any descendant.
  connection.reportWaiting({ children: [process.pid] });
  try {
    return proceed();
  } finally {
    connection.reportRunning();
  }
}

function onActivity() {
  if (isCheckScheduled) return;
  isCheckScheduled = true;
  connection.reportRunning();
  timers.reschedule(idleCheck, 0);
}

/**
 * @param {number} _id
 * @param {string} type
 * @param {number} _triggerId
 * @param {any} resource
 */
function init(_id, type, _triggerId, resource) {
  if (resource === idleCheck) return;
  onActivity();
  if (type === "PROMISE" || type === "TickObject" || resource instanceof AsyncResource) return;
  eventSources.add(resource);
  const caller = currentCaller();
  if (caller === "tool" || (caller === "grpc" && tracksGrpcCalls())) return;
  if (type === "Timeout") {
    timers.addTimer(resource);
    lastIo.recordTimer(resource);
  } else {
    addResource(resource, type);
    lastIo.recordResource(resource, type, caller !== undefined);
  }
}

function before() {
  forgetCaller();
  /** @type {any} */
  const resource = executionAsyncResource();
  if (resource === idleCheck || resource === connection.handle) return;
  onActivity();
  if (!eventSources.has(resource)) return;
  if (resource._repeat) timers.restartTimer(resource);
  finishJob(resource);
  lastIo.enterCallback(resource);
}

/**
 * Makes this thread follow the skipped time. Later calls do nothing.
 * @param {string} directory The value of MERIDIAN_CLOCK.
 */
function followClock(directory) {
  if (connection) return;
  const problem = checkRuntime();
  const onSkipped = (/** @type {number} */ ms) => setSkipped(ms) && timers.shortenTimers();
  connection = new Connection(directory, onSkipped, problem);
  // After a problem the connection stays `running`, so time does not jump while this process exists.
  if (problem || !connection.isOpen) return;
  idleCheck = Object(realSetTimeout(reportIfWaiting).unref());
  patchClocks();
  timers.watchRefresh();
  lastIo.watchIo();
  for (const name of ["execSync", "execFileSync", "spawnSync"]) {
    wrap(childProcess, name, runSynchronousChild);
  }
  syncBuiltinESMExports();
  createHook({ init, before }).enable();
}

/** @param {number} ms */
function passIdleTime(ms) {
  connection.passIdleTime(ms);
  timers.runDueTimers();
}

/** @returns {boolean} */
function followsClock() {
  return idleCheck !== undefined;
}

module.exports = { followClock, followsClock, passIdleTime };
