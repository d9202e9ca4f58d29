// The open calls of grpc-js. They stand for its sockets and timers, which the clock ignores.
"use strict";

const { leakCheck, recordGrpcIo } = require("./last-io.cjs");

/** @type {Set<{stream?: string, received: number, isLeaked: () => boolean}>} */
const openCalls = new Set();
let isTracking = false;

/**
 * @param {string | undefined} invocation Only a call of KMS has one.
 * @param {boolean} isStream
 * @returns {Record<string, (value: unknown, next: Function) => void>} A listener for the call.
 */
function trackCall(invocation, isStream) {
  const call = { stream: isStream ? invocation : undefined, received: 0, isLeaked: leakCheck() };
  openCalls.add(call);
  const recordIo = recordGrpcIo(invocation);
  return {
    onReceiveMessage(message, next) {
      call.received += 1;
      recordIo();
      next(message);
    },
    onReceiveStatus(status, next) {
      openCalls.delete(call);
      recordIo();
      next(status);
    },
  };
}

function startTracking() {
  isTracking = true;
}

/** @returns {boolean} False if the interceptor does not fit the application's grpc-js. */
function tracksGrpcCalls() {
  return isTracking;
}

/** @returns {boolean} Whether any call is open that is no WatchKeySet stream. */
function hasOpenGrpcRequest() {
  return [...openCalls].some((it) => !it.stream);
}

/** @returns {[string, number][]} The invocation ID of each stream, and its messages so far. */
function awaitedStreams() {
  const awaited = [...openCalls].filter((it) => it.stream && !it.isLeaked());
  return awaited.map((it) => [String(it.stream), it.received]);
}

module.exports = { awaitedStreams, hasOpenGrpcRequest, startTracking, trackCall, tracksGrpcCalls };
