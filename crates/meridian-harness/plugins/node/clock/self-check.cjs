// Checks the internals of Node.js that the clock relies on, before anything is patched.
"use strict";

const { realSetTimeout } = require("../settings.cjs");

const OF_TIMER = ["_destroyed", "_idlePrev", "_idleTimeout", "_onTimeout", "_repeat", "_timerArgs"];
const OF_PROCESS = ["_getActiveHandles", "_getActiveRequests", "getActiveResourcesInfo"];

/** @returns {string | undefined} Why this process cannot follow the skipped time. */
function checkRuntime() {
  const timer = realSetTimeout(() => {}).close();
  const absent = OF_TIMER.find((it) => !(it in timer)) ?? OF_PROCESS.find((it) => !(it in process));
  if (absent) return `Node.js ${process.versions.node} has no ${absent}`;
  return Object.isFrozen(Date) ? "the built-in objects of Node.js are frozen" : undefined;
}

module.exports = { checkRuntime };
