// Ways to intercept the code of a test runner or the SDK.
"use strict";

/** @typedef {(proceed: () => any, self: any, args: any[]) => any} Interceptor */

/**
 * A function whose calls go through the interceptor, which may change `args` before it proceeds.
 * A proxy keeps the name, length and kind of the function, by which runners decide how to call it.
 * @param {Function} original
 * @param {Interceptor} interceptor
 * @returns {Function}
 */
function intercepted(original, interceptor) {
  return new Proxy(original, {
    apply: (target, self, args) => interceptor(() => Reflect.apply(target, self, args), self, args),
  });
}

/**
 * Intercepts a method. A missing method, such as an optional callback, counts as an empty one.
 * @param {any} object
 * @param {string} name
 * @param {Interceptor} interceptor
 */
function wrap(object, name, interceptor) {
  object[name] = intercepted(object[name] ?? (() => {}), interceptor);
}

/**
 * Calls the listener with each object that inherits from the prototype, when that object is first
 * assigned this property.
 * @param {object} prototype
 * @param {string} name
 * @param {(object: any) => void} listener
 * @returns {() => void} A function that stops it.
 */
function onAssignment(prototype, name, listener) {
  Object.defineProperty(prototype, name, {
    configurable: true,
    set(value) {
      const property = { value, configurable: true, enumerable: true, writable: true };
      Reflect.defineProperty(this, name, property);
      listener(this);
    },
  });
  return () => void Reflect.deleteProperty(prototype, name);
}

module.exports = { intercepted, onAssignment, wrap };
