// Adds an interceptor to each call of grpc-js. It writes the `call` events, and tells the clock which
// calls are open.
"use strict";

const { randomUUID } = require("node:crypto");
const { writeEvent } = require("./events.cjs");
const { wrap } = require("./patch.cjs");
const { clockDirectory, eventsFile, parentTest } = require("./settings.cjs");
const { framesIn } = require("./stack.cjs");
const { currentContext } = require("./test-run.cjs");

const clockCalls = clockDirectory ? require("./clock/grpc-calls.cjs") : undefined;

const KMS_METHOD = /^\/meridian\.v1\.(KeyManagement|KeySets)\//;
const INVOCATION_ID = "amz-sdk-invocation-id";
/** The first of these that is not empty applies. */
const INTERCEPTOR_LISTS = [
  "callInterceptors",
  "callInterceptorProviders",
  "clientInterceptorProviders",
];

/** @type {WeakSet<object>} */
const patched = new WeakSet();

/** @param {any} exports Of grpc-js's module `client-interceptors`. */
function addInterceptor(exports) {
  if (!exports?.getInterceptingCall || !exports.InterceptingCall || patched.has(exports)) return;
  patched.add(exports);
  clockCalls?.startTracking();
  wrap(exports, "getInterceptingCall", (proceed, _, args) => {
    const [lists, method] = args;
    const requester = { start: starter(method) };
    const interceptor = (/** @type {object} */ options, /** @type {Function} */ nextCall) =>
      new exports.InterceptingCall(nextCall(options), requester);
    const name = INTERCEPTOR_LISTS.find((it) => lists[it].length > 0) ?? "clientInterceptors";
    // As the last one, it also sees each retry of the application's own interceptors.
    const added = name.endsWith("Providers") ? () => interceptor : interceptor;
    args[0] = { ...lists, [name]: [...lists[name], added] };
    return proceed();
  });
}

/**
 * Takes the stack now, because an earlier interceptor may start the call later.
 * @param {{path: string, responseStream: boolean}} method
 * @returns {(metadata: any, listener: object, next: Function) => void}
 */
function starter({ path, responseStream }) {
  const isKms = KMS_METHOD.test(path);
  const context = currentContext();
  const stack = isKms && eventsFile ? framesIn(context) : [];
  return (ownMetadata, _, next) => {
    const metadata = ownMetadata.clone();
    const [ownId] = metadata.get(INVOCATION_ID);
    const invocation = isKms ? (ownId ?? `grpc-${randomUUID()}`) : undefined;
    if (invocation) {
      metadata.set(INVOCATION_ID, invocation);
      const test = context?.run.node.id ?? (parentTest || undefined);
      writeEvent({ event: "call", invocation, test, stack, has_new_stack: true });
    }
    next(metadata, clockCalls?.trackCall(invocation, responseStream) ?? {});
  };
}

module.exports = { addInterceptor };
