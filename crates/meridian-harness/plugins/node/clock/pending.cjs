// Finds what can wake the event loop, apart from timers.
"use strict";

const { ChildProcess } = require("node:child_process");
const net = require("node:net");
const { isPromise } = require("node:util/types");
const { MessagePort, isMainThread } = require("node:worker_threads");
const { wrap } = require("../patch.cjs");
const { mayBeImporting } = require("../vitest.cjs");
const { awaitedStreams, hasOpenGrpcRequest } = require("./grpc-calls.cjs");

const KEEPS_ALIVE = ["Timeout", "ProcessWrap", "MessagePort"];
/** These do no work, or Node lists them while they do. Any other type runs until its callback. */
const OBSERVABLE_TYPES = [
  /^(FILEHANDLE|FS|GET|HTTP|JS|PIPE|SIGINT|SIGNAL|TCP|TLS|TTY|UDP)[A-Z2]*$/,
  /^(BLOBREADER|DIRHANDLE|DNSCHANNEL|ELDHISTOGRAM|HEAPSNAPSHOT|Immediate|MESSAGEPORT)$/,
  /^(SHUTDOWNWRAP|STATWATCHER|STREAMPIPE|WORKER|WRITEWRAP|ZLIB)$/,
];
const CRYPTO_JOB = /^(?!HTTP).*REQUEST$/;
/** @type {{_getActiveHandles: () => any[], _getActiveRequests: () => object[]}} */
const { _getActiveHandles: activeHandles, _getActiveRequests: activeRequests } = Object(process);

/** @type {WeakSet<object>} */
const applicationResources = new WeakSet();
/** @type {Map<any, string>} Thread pool work and child processes, by type, until their callback. */
const jobs = new Map();
/** @type {Set<WeakRef<any>>} Worker threads and zlib streams, which have many callbacks. */
const workers = new Set();

/**
 * @param {object} resource A new one that is not a tool's.
 * @param {string} type
 */
function addResource(resource, type) {
  applicationResources.add(resource);
  // Node.js 26 gives this type also to jobs that it does not list, such as reading a whole file.
  const isFileJob = type === "FSREQCALLBACK" && resource.constructor.name !== "FSReqCallback";
  if (isFileJob || !OBSERVABLE_TYPES.some((it) => it.test(type))) jobs.set(resource, type);
  if (CRYPTO_JOB.test(type)) {
    wrap(resource, "run", (run) => {
      // A synchronous job returns its result or throws, and has no callback.
      jobs.delete(resource);
      const result = run();
      if (result === undefined || isPromise(result)) jobs.set(resource, type);
      return result;
    });
  }
  if (type === "WORKER" || type === "ZLIB") workers.add(new WeakRef(resource));
}

/** @param {object} resource The one whose callback starts. */
function finishJob(resource) {
  jobs.delete(resource);
}

/** @returns {number[]} The application's child processes, also those without a reference. */
function childPids() {
  return [...jobs].filter(([, type]) => type === "PROCESSWRAP").map(([handle]) => handle.pid);
}

/** @returns {boolean} */
function hasWorkInOtherThread() {
  for (const [job, type] of jobs) {
    // A failed spawn has no callback.
    if (type === "PROCESSWRAP" && !job.pid) jobs.delete(job);
  }
  for (const reference of workers) {
    const worker = reference.deref();
    if (!worker) workers.delete(reference);
    // A zlib stream has a buffer while it works on it.
    else if (worker.hasRef?.() || worker.buffer) return true;
  }
  return jobs.size > childPids().length || activeRequests().length > 0;
}

/**
 * Whether the socket's other end is in this process, with no data in transit. That is how a test
 * calls the server that it has started.
 * @param {net.Socket} socket
 * @param {net.Socket[]} sockets
 * @returns {boolean}
 */
function isIdleWithinProcess(socket, sockets) {
  const { localPort, remotePort } = socket;
  const peer = sockets.find((it) => it.localPort === remotePort && it.remotePort === localPort);
  if (remotePort === undefined || !peer || socket.writableEnded) return false;
  return peer.bytesRead === socket.bytesWritten && peer.bytesWritten === socket.bytesRead;
}

/**
 * The harness does not know about a message, a signal or output in transit.
 * @param {ChildProcess} child
 * @returns {boolean}
 */
function communicatesWith(child) {
  // `exec` and `execFile` only collect the output until the child exits.
  const ownListeners = child.listeners("close").some((it) => it.name === "exithandler") ? 1 : 0;
  const readsOutput = child.stdio.some(
    (it) => it && it.listenerCount("data") + it.listenerCount("readable") > ownListeners,
  );
  return child.connected || child.killed || readsOutput;
}

/**
 * Any open connection counts, because an idle one looks like one that awaits a notification. HTTP
 * agents remove the reference from their idle sockets, so those are not listed.
 * @returns {boolean}
 */
function canReceiveFromOutside() {
  const handles = activeHandles().filter((it) => applicationResources.has(it._handle ?? it));
  const sockets = handles.filter((it) => it instanceof net.Socket);
  const childPipes = handles.flatMap((it) => (it instanceof ChildProcess ? it.stdio : []));
  return handles.some((it) => {
    if (it instanceof ChildProcess) return communicatesWith(it);
    if (it instanceof MessagePort || it._isStdio || childPipes.includes(it)) return false;
    if (it.fd === 0) return it._handle?.reading;
    if (it instanceof net.Server) return !sockets.some((socket) => Object(socket).server === it);
    return !(it instanceof net.Socket && isIdleWithinProcess(it, sockets));
  });
}

/** @returns {boolean} */
function hasPendingIo() {
  if (hasOpenGrpcRequest()) return true;
  return hasWorkInOtherThread() || canReceiveFromOutside() || mayBeImporting();
}

/** @returns {boolean} Whether only a timer, a stream, a child or a tool can wake the event loop. */
function isIdle() {
  if (hasPendingIo()) return false;
  const resources = process.getActiveResourcesInfo();
  if (resources.includes("Immediate")) return false;
  if (awaitedStreams().length > 0) return true;
  // Time must not jump to the parent's timeout while this process is about to exit.
  return !isMainThread || process.connected || resources.some((it) => KEEPS_ALIVE.includes(it));
}

module.exports = { addResource, childPids, finishJob, hasPendingIo, isIdle };
