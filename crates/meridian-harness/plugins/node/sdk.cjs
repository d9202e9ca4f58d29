// Writes the `call` events of the AWS SDK for JavaScript v3, and skips its backoff.
"use strict";

const { AsyncLocalStorage } = require("node:async_hooks");
const { recordRequest, watchEntry } = require("./cache-hits.cjs");
const { connectionErrors } = require("./category.cjs");
const { takeMilliseconds, takeRetryFile, writeEvent } = require("./events.cjs");
const { onAssignment, wrap } = require("./patch.cjs");
const { TestNode } = require("./selection.cjs");
const { clockDirectory, eventsFile, parentTest, realSetTimeout } = require("./settings.cjs");
const { callSites, framesIn } = require("./stack.cjs");
const { currentContext } = require("./test-run.cjs");
const { hasKnownTimeouts, timeoutError, timeoutOf } = require("./timeout.cjs");

const SERVICES = new Set(["KMS", "STS", "IAM"]);
const DEFAULT_BACKOFF = "DefaultRetryBackoffStrategy";
const RETRY_MODULE = /[\\/]@(smithy|aws-sdk)[\\/](\w+-retry|core[\\/].*[\\/]retry)[\\/]/;

/**
 * @typedef {object} Call
 * @property {any} client
 * @property {unknown} options Of `send`.
 * @property {import("./test-run.cjs").Context} [context]
 * @property {import("./stack.cjs").Frame[]} stack
 * @property {string} [invocation]
 * @property {string} [fault] The text of the last attempt's retry file.
 */

/** @type {WeakMap<object, string>} For a client, the `file::function` that created it. */
const creators = new WeakMap();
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
  if (!eventsFile) return;
  const prototype = exports?.Client?.prototype;
  if (typeof prototype?.send !== "function" || !isFirstSight(prototype)) return;
  recordCreators(exports);
  wrap(prototype, "send", (send, client, [, options]) => {
    const isReported = SERVICES.has(client?.config?.serviceId) && client.middlewareStack?.add;
    if (!isReported) return send();
    if (isFirstSight(client)) {
      // This step is inside the retry middleware, which sets the invocation ID.
      client.middlewareStack.add(reportAttempts, { step: "deserialize", priority: "high" });
      skipBackoff(client.config);
    }
    const context = currentContext();
    const frames = framesIn(context);
    // A credential provider calls STS on behalf of the call that needs the credentials.
    const stack = frames.length > 0 ? frames : (calls.getStore()?.stack ?? []);
    recordRequest(stack);
    return calls.run({ client, options, context, stack }, send);
  });
}

/** @param {any} exports Of the module that defines `Client`. */
function recordCreators(exports) {
  /** @param {object} client */
  const record = (client) => {
    const [frame] = framesIn(undefined);
    if (frame) creators.set(client, `${TestNode.ofFile(frame.file).id}::${frame.function}`);
    return client;
  };
  const recording = new Proxy(exports.Client, {
    construct: (target, args, subclass) => record(Reflect.construct(target, args, subclass)),
  });
  // The exports of older versions are read-only.
  if (!Reflect.set(exports, "Client", recording)) {
    onAssignment(exports.Client.prototype, "middlewareStack", record);
  }
}

/**
 * A middleware of the SDK.
 * @param {(args: any) => Promise<unknown>} next
 * @returns {(args: any) => Promise<unknown>}
 */
function reportAttempts(next) {
  return async (args) => {
    const call = calls.getStore();
    const invocation = args.request?.headers?.["amz-sdk-invocation-id"];
    if (!call || !invocation) return next(args);
    const { client, context, options, stack } = call;
    const timeout = await timeoutOf(client.config.requestHandler, options);
    if (invocation !== call.invocation) {
      call.invocation = invocation;
      const hasClock = Boolean(clockDirectory) && require("./clock/event-loop.cjs").followsClock();
      const caches = whyCacheHitsAreUnseen(context);
      writeEvent({
        event: "call",
        invocation,
        test: context?.run.node.id ?? (parentTest || undefined),
        stack,
        client: await describeClient(client, timeout?.ms),
        can_time_out: timeout !== undefined,
        timeout_ms: timeout && Math.floor(timeout.ms),
        has_clock: hasClock && hasKnownTimeouts(client.config.requestHandler),
        sees_cache_hits: hasClock && !caches,
        missing: caches && { caches },
      });
    }
    try {
      const result = await next(args).finally(() => delayResponse(invocation, options));
      const idleMs = takeMilliseconds(invocation, "idle");
      if (idleMs && context) watchEntry({ invocation, idleMs, run: context.run }, stack);
      return result;
    } catch (error) {
      call.fault = takeRetryFile(invocation);
      throw failAttempt(call, error, timeout);
    }
  };
}

/**
 * @param {Call["context"]} context
 * @returns {string | undefined}
 */
function whyCacheHitsAreUnseen(context) {
  if (!process.features.inspector) return "this build of Node.js has no inspector";
  return context ? undefined : "they are requested outside the test's process or async context";
}

/**
 * The harness leaves a delay to the plugin, which can skip it.
 * @param {string} invocation
 * @param {any} options Of `send`.
 */
async function delayResponse(invocation, options) {
  const ms = takeMilliseconds(invocation, "delay");
  if (!ms) return;
  await new Promise((resolve) => {
    realSetTimeout(resolve, ms);
    options?.abortSignal?.addEventListener?.("abort", resolve, { once: true });
  });
  if (!options?.abortSignal?.aborted) return;
  writeEvent({ event: "cancel", invocation });
  throw Object.assign(new Error("Request aborted"), { name: "AbortError" });
}

/**
 * @param {any} client
 * @param {number | undefined} timeoutMs
 * @returns {Promise<string>}
 */
async function describeClient(client, timeoutMs) {
  // An application's own strategy overrides `maxAttempts`.
  const strategy = await client.config.retryStrategy?.();
  const attempts = await (strategy?.maxAttemptsProvider?.() ?? client.config.maxAttempts?.());
  const timeout = timeoutMs ? `${timeoutMs / 1000}s` : "none";
  return `${creators.get(client) ?? "unknown"} attempts=${attempts} timeout=${timeout}`;
}

/**
 * @param {Call} call
 * @param {any} thrown
 * @param {import("./timeout.cjs").Timeout | undefined} timeout
 * @returns {unknown} The error for the SDK's retry loop.
 */
function failAttempt({ client, context, fault }, thrown, timeout) {
  const hasNoResponse = !thrown?.$metadata && thrown?.name !== "AbortError";
  const isConnection = hasNoResponse && (thrown?.code || thrown?.name === "TimeoutError");
  let error = thrown;
  if (fault !== undefined) {
    // In jest the SDK has its own global object.
    const { constructor: SdkFunction } = client.constructor;
    const realm = SdkFunction === Function ? globalThis : SdkFunction("return globalThis")();
    bypassFakeTimers(realm);
    if (isConnection && fault === "timeout" && timeout) {
      error = timeoutError(timeout, realm);
    } else if (isConnection && !(thrown instanceof realm.Error)) {
      // There it would not take Node's error for an Error, as it does in production.
      error = Object.assign(new realm.Error(thrown.message), thrown);
    }
  }
  if (isConnection) connectionErrors.add(error);
  for (const text of [error?.name, error?.code, error?.message]) {
    if (text && typeof text === "string" && text !== "Error") context?.run.errorTexts.add(text);
  }
  return error;
}

/**
 * Gives the SDK a real timer for its retry after a test fault. A test does not expect that retry,
 * and would never advance its fake timers for it.
 * @param {typeof globalThis} realm
 */
function bypassFakeTimers(realm) {
  if (realm.setTimeout === realSetTimeout || patched.has(realm.setTimeout)) return;
  wrap(realm, "setTimeout", (fake, _, [callback, delay]) => {
    if (calls.getStore()?.fault === undefined) return fake();
    const files = callSites().map((it) => it.getFileName() ?? "");
    const caller = files.find((it) => !it.startsWith(__dirname)) ?? "";
    return RETRY_MODULE.test(caller) ? realSetTimeout(callback, delay) : fake();
  });
  patched.add(realm.setTimeout);
}

/**
 * Removes the SDK's default delay after an injected error. The application's own backoff is kept.
 * The clock cannot replace this: in a replay in real time, or with an open database connection,
 * the delay would exceed the test's timeout.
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
      wrap(backoff, "computeNextBackoffDelay", (compute) =>
        calls.getStore()?.fault === undefined ? compute() : 0,
      );
    }
    // In the adaptive mode, one throttle would slow down all later requests of the client.
    if (strategy?.rateLimiter && isFirstSight(strategy.rateLimiter)) {
      wrap(strategy.rateLimiter, "updateClientSendingRate", (update) => {
        if (calls.getStore()?.fault === undefined) update();
      });
    }
    return strategy;
  });
}

module.exports = { patchClient };
