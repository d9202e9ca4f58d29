// Writes the `call` events of the AWS SDK for JavaScript v3, and skips its backoff.
"use strict";

const { AsyncLocalStorage } = require("node:async_hooks");
const { mayRetryAtOnce, writeEvent } = require("./events.cjs");
const { wrap } = require("./patch.cjs");
const { parentTest } = require("./settings.cjs");
const { projectFrames } = require("./stack.cjs");
const { currentContext } = require("./test-run.cjs");

const SERVICES = new Set(["KMS", "STS", "IAM"]);
const DEFAULT_BACKOFF = "DefaultRetryBackoffStrategy";

/** @typedef {{test?: string, stack: import("./stack.cjs").Frame[], invocation?: string}} Call */

/** @type {AsyncLocalStorage<Call>} */
const calls = new AsyncLocalStorage();
/** @type {WeakSet<object>} */
const patched = new WeakSet();

/**
 * @param {object} object
 * @returns {boolean}
 */
function isFirstSight(object) {
  return !patched.has(object) && Boolean(patched.add(object));
}

/**
 * Patches the base class of all clients. The stack is taken in `send`, because a caller that does
 * not await the result is no longer on the stack when the request leaves.
 * @param {any} exports Of the module that defines `Client`.
 */
function patchClient(exports) {
  const prototype = exports?.Client?.prototype;
  if (typeof prototype?.send !== "function" || !isFirstSight(prototype)) return;
  wrap(prototype, "send", (send, client) => {
    const isReported = SERVICES.has(client?.config?.serviceId) && client.middlewareStack?.add;
    if (!isReported) return send();
    if (isFirstSight(client)) {
      // This step is inside the retry middleware, which sets the invocation ID.
      client.middlewareStack.add(reportCall, { step: "deserialize", priority: "low" });
      skipBackoff(client.config);
    }
    return calls.run(describeCall(), send);
  });
}

/** @returns {Call} */
function describeCall() {
  const context = currentContext();
  const test = context?.run.node.id ?? (parentTest || undefined);
  try {
    const stack = projectFrames(context?.run.node.file, context?.callbackName);
    // A credential provider calls STS on behalf of the call that needs the credentials.
    return { test, stack: stack.length > 0 ? stack : (calls.getStore()?.stack ?? []) };
  } catch {
    // The program has frozen Error, or its stack formatter has thrown.
    return { test, stack: [] };
  }
}

/**
 * A middleware of the SDK.
 * @param {(args: any) => Promise<unknown>} next
 * @returns {(args: any) => Promise<unknown>}
 */
function reportCall(next) {
  return (args) => {
    const call = calls.getStore();
    const invocation = args.request?.headers?.["amz-sdk-invocation-id"];
    if (call && invocation && invocation !== call.invocation) {
      call.invocation = invocation;
      writeEvent({ event: "call", invocation, test: call.test, stack: call.stack });
    }
    return next(args);
  };
}

/**
 * Removes the SDK's default delay after an injected error. The application's own backoff is kept.
 * @param {any} config Of a client.
 */
function skipBackoff(config) {
  if (typeof config.retryStrategy !== "function") return;
  wrap(config, "retryStrategy", async (provide) => {
    const strategy = await provide();
    const standard = strategy?.standardRetryStrategy ?? strategy;
    const backoff = standard?.retryBackoffStrategy;
    // In older versions of the SDK the default backoff is a plain object.
    const isDefault =
      standard?.constructor?.name === "StandardRetryStrategy" &&
      backoff?.constructor?.name === ("baseDelay" in standard ? DEFAULT_BACKOFF : "Object");
    if (isDefault && isFirstSight(backoff)) {
      // Clients of other services may share the strategy.
      wrap(backoff, "computeNextBackoffDelay", (compute) => {
        const invocation = calls.getStore()?.invocation;
        return invocation && mayRetryAtOnce(invocation) ? 0 : compute();
      });
    }
    return strategy;
  });
}

module.exports = { patchClient };
