// Loads signing.js for CommonJS. That file is an ES module because the console imports it in the
// browser, and jest can neither `require` nor `import()` one without configuration.

'use strict'

const { readFileSync } = require('node:fs')
const { compileFunction } = require('node:vm')

const filename = require.resolve('./signing.js')
const source = readFileSync(filename, 'utf8').replaceAll(/^export /gm, '')

/** @type {typeof import('./signing.js').signed} */
const signed = compileFunction(`'use strict';${source}\nreturn signed`, [], { filename })()

module.exports = { signed }
