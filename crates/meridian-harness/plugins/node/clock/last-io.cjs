// Knows the last I/O before each timer, which says what that timer waits for.
//
// AsyncLocalStorage cannot do that, since a value does not get from a function to the one that
// awaits it. Here a value lasts for one callback of the event loop, with all its microtasks.
"use strict";

const { subscribe } = require("node:diagnostics_channel");
const { errorMonitor } = require("node:events");
const fs = require("node:fs");
const { wrap } = require("../patch.cjs");
const { currentContext, startedRuns } = require("../test-run.cjs");
const { currentCaller } = require("./callers.cjs");

const SIGNED_FOR_CLUSTER = /\/(kms|sts|iam)\/aws4_request/;
const NETWORK = /^(TCP|TLS|UDP|HTTP)/;
const LOCAL_IO = /^(FS|FILEHANDLE|DIRHANDLE|STATWATCHER|PIPE|PROCESS|TTY|GET|QUERY|MESSAGE|WORKER)/;
const FILE_READS = ["access", "exists", "fstat", "lstat", "read", "readdir", "readFile", "stat"];
/** A longer series of sleeps polls something that no hook reports, such as an embedded database. */
const SLEEPS_PER_REQUEST = 3;

/**
 * @typedef {{kind: "none"}
 *   | {kind: "other", isInTest: boolean}
 *   | {kind: "kms", invocation: string, sleeps: number}} Io
 */
/** @typedef {import("./timers.cjs").Timer} Timer */

/** @type {Io} */
const NONE = { kind: "none" };
/** @type {WeakMap<object, Io>} What the callbacks of each async resource start with. */
const ioByResource = new WeakMap();
/** @type {WeakMap<Timer, () => boolean>} Whether a timer has outlived the test that set it. */
const leakChecks = new WeakMap();
/** @type {Io} */
let lastIo = NONE;
/** @type {Timer | undefined} The interval whose callback runs. It waits for what that polls. */
let interval;

/** @returns {Io} */
function otherIo() {
  return { kind: "other", isInTest: currentContext() !== undefined };
}

function recordSynchronousIo() {
  lastIo = otherIo();
  recordStartOfIo();
}

function recordStartOfIo() {
  if (interval) ioByResource.set(interval, otherIo());
}

/** @param {Timer} timer */
function recordTimer(timer) {
  const run = currentContext()?.run;
  // Compilers and libraries read files while a test file loads.
  const isFromLoading = run && lastIo.kind === "other" && !lastIo.isInTest;
  ioByResource.set(timer, isFromLoading ? NONE : lastIo);
  leakChecks.set(timer, leakCheck());
}

/** @returns {() => boolean} Whether what begins now has outlived its test. */
function leakCheck() {
  const run = currentContext()?.run;
  const started = startedRuns();
  return () => (run ? run.hasEnded : startedRuns() > started);
}

/**
 * Records the start of a gRPC call.
 * @param {string | undefined} invocation Only a call of KMS has one.
 * @returns {() => void} A function that records a response.
 */
function recordGrpcIo(invocation) {
  const poller = interval;
  const record = () => {
    lastIo = invocation ? { kind: "kms", invocation, sleeps: 0 } : otherIo();
    if (poller) recordTimer(poller);
  };
  record();
  return record;
}

/**
 * @param {object} resource A new one that is not a tool's.
 * @param {string} type
 * @param {boolean} hasCaller Otherwise Node continues an operation, such as an import.
 */
function recordResource(resource, type, hasCaller) {
  const isIo = NETWORK.test(type) || (hasCaller && LOCAL_IO.test(type));
  ioByResource.set(resource, isIo ? otherIo() : lastIo);
  if (isIo) recordStartOfIo();
  // The child's timeout comes next, and the harness knows what the child waits for.
  if (type === "PROCESSWRAP") lastIo = NONE;
}

/** @param {any} resource The one whose callback starts. */
function enterCallback(resource) {
  // A tool's callback continues the tests where they were.
  lastIo = ioByResource.get(resource) ?? lastIo;
  const isTimer = leakChecks.has(resource);
  if (isTimer && lastIo.kind === "kms") {
    const sleeps = lastIo.sleeps + 1;
    lastIo = sleeps < SLEEPS_PER_REQUEST ? { ...lastIo, sleeps } : NONE;
  }
  interval = isTimer && resource._repeat ? resource : undefined;
  if (interval) ioByResource.set(interval, NONE);
}

/**
 * @param {Timer} timer
 * @returns {Io}
 */
function awaitedBy(timer) {
  const io = ioByResource.get(timer) ?? NONE;
  // Nobody waits for a leaked timer. Time would jump to it whenever the runner is between tests.
  const isLeaked = io.kind === "kms" && leakChecks.get(timer)?.();
  return timer.hasRef() && !isLeaked ? io : NONE;
}

/** @param {import("node:http").ClientRequest} request */
function watchRequest(request) {
  const invocation = request.getHeader("amz-sdk-invocation-id");
  const authorization = String(request.getHeader("authorization"));
  if (typeof invocation !== "string" || !SIGNED_FOR_CLUSTER.test(authorization)) return;
  const poller = interval;
  const record = () => {
    lastIo = { kind: "kms", invocation, sleeps: 0 };
    if (poller) recordTimer(poller);
  };
  request.on(errorMonitor, record);
  request.prependListener("response", (response) => response.prependListener("end", record));
}

/** Watches the I/O that async hooks do not describe. */
function watchIo() {
  // Unlike a middleware, this also finds the requests of a bundled SDK.
  subscribe("http.client.request.start", (message) => watchRequest(Object(message).request));
  subscribe("undici:request:create", recordStartOfIo);
  /** @type {import("../patch.cjs").Interceptor} */
  const record = (proceed) => {
    if (currentCaller() === "application") recordSynchronousIo();
    return proceed();
  };
  for (const name of FILE_READS) wrap(fs, `${name}Sync`, record);
  // Signal 0 polls a process.
  wrap(process, "kill", record);
}

module.exports = {
  awaitedBy,
  enterCallback,
  leakCheck,
  recordGrpcIo,
  recordResource,
  recordSynchronousIo,
  recordTimer,
  watchIo,
};
