// State that exists once in a process. jest loads this package again for each test file, with new
// globals and a copy of `process` that never emits 'exit'.

'use strict'

const { runInThisContext } = require('node:vm')

const realGlobals = runInThisContext('globalThis')

/** @type {NodeJS.Process} */
const realProcess = realGlobals.process

/**
 * The value with this name, which the first caller creates.
 * @template T
 * @param {string} name
 * @param {() => T} create
 * @returns {T}
 */
function shared(name, create) {
  return (realGlobals[Symbol.for(`${__dirname}:${name}`)] ??= create())
}

module.exports = { realProcess, shared }
