// Requests to the HTTP routes of a cluster, and of `meridian test`.

'use strict'

const http = require('node:http')
const https = require('node:https')
const { text } = require('node:stream/consumers')
const { MeridianError } = require('./command.cjs')
const { userCredentials } = require('./environment.cjs')
const { signed } = require('./signing.cjs')

/**
 * Sends a JSON document, and returns the response's. It is signed if the environment has
 * credentials; most clusters do not check them.
 * @param {string} method
 * @param {string} url
 * @param {unknown} [document]
 * @param {number[]} accept Statuses besides 2xx that are not errors.
 * @returns {Promise<any>}
 */
async function send(method, url, document, accept = []) {
  const body = JSON.stringify(document)
  const credentials = userCredentials()
  const signature = credentials && (await signed(credentials, { method, url, region: 'us-east-1', body }))
  const length = Buffer.byteLength(body ?? '')
  const headers = { ...signature, 'content-type': 'application/json', 'content-length': length }
  /** @type {http.IncomingMessage} */
  const response = await new Promise((resolve, reject) => {
    const { request } = url.startsWith('https:') ? https : http
    // The global agent, and `fetch`, may be set up to use HTTP_PROXY.
    request(url, { method, headers, agent: false }, resolve).on('error', reject).end(body)
  })
  const [status, said] = [response.statusCode ?? 0, await text(response)]
  if (status < 300 || accept.includes(status)) return JSON.parse(said || 'null')
  throw new MeridianError(errorOf(said) ?? `${method} ${url}: HTTP ${status} ${said}`)
}

/** @param {string} body */
function errorOf(body) {
  try {
    return JSON.parse(body).error
  } catch {
    return undefined
  }
}

module.exports = { send }
