// Finds a cluster: a new process, one that is reset and reused, one that `meridian test` lends, or
// the one that MERIDIAN_ENDPOINT names.

'use strict'

const { createHash } = require('node:crypto')
const { readFileSync } = require('node:fs')
const { ClusterProcess, MeridianError } = require('./command.cjs')
const { userEnvironment } = require('./environment.cjs')
const { shared } = require('./shared.cjs')
const { send } = require('./transport.cjs')

const REGIONS = ['us-east-1', 'eu-west-1', 'ap-southeast-2']
const IDLE_PROCESSES_MAX = 4

/**
 * @typedef {InstanceType<typeof ClusterProcess>} Running
 *
 * @typedef {object} Wanted
 * @property {readonly string[]} [regions]
 * @property {string} [seedFile] An absolute path.
 * @property {string} [endpoint]
 * @property {boolean} [reuse]
 *
 * @typedef {object} Lease
 * @property {string} endpoint
 * @property {readonly string[]} regions
 * @property {import('./environment.cjs').Printed} [variables]
 * @property {boolean} [neverReset]
 * @property {() => Promise<unknown>} [release]
 */

/**
 * The least recently used one first.
 * @type {{ key: string, running: Running }[]}
 */
const idle = shared('idle', () => [])

/**
 * @param {Wanted} wanted
 * @returns {Promise<Lease>}
 */
async function acquire({ regions, seedFile, endpoint, reuse }) {
  if (endpoint && seedFile) {
    throw new MeridianError('a cluster that is already running cannot be given a seed file')
  }
  if (endpoint) return { endpoint, regions: regions ?? REGIONS }
  const { MERIDIAN_HARNESS: harness, MERIDIAN_ENDPOINT: named } = userEnvironment()
  // `endpoint: null` or `''` asks for a process of its own, whatever the environment says.
  if (endpoint === undefined) {
    if (harness) return fromHarness(harness, { regions, seedFile })
    if (named && !seedFile) return { endpoint: named, regions: regions ?? REGIONS, neverReset: true }
  }
  const key = reuse && JSON.stringify([regions, seedFile && digestOf(seedFile)])
  const running = (key && (await resetIdle(key))) || (await ClusterProcess.start({ regions, seedFile }))
  const release = () => (key ? keepIdle(key, running) : running.stop())
  return { endpoint: running.endpoint, regions: regions ?? running.regions, release }
}

/**
 * @param {string} harness
 * @param {Wanted} wanted
 * @returns {Promise<Lease>}
 */
async function fromHarness(harness, { regions, seedFile }) {
  const lease = await send('POST', `${harness}/clusters?pid=${process.pid}`, { regions, seed_file: seedFile })
  return {
    endpoint: lease.endpoint,
    regions: lease.regions,
    variables: lease.environment,
    release: () => send('DELETE', `${harness}/clusters/${lease.id}`),
  }
}

/** @param {string} file */
function digestOf(file) {
  return createHash('sha256').update(readFileSync(file)).digest('hex')
}

/** @param {string} key */
async function resetIdle(key) {
  const at = idle.findIndex((it) => it.key === key)
  if (at < 0) return undefined
  const [{ running }] = idle.splice(at, 1)
  if (!running.isRunning) return undefined
  running.keepAlive(true)
  try {
    await send('POST', `${running.endpoint}/reset`)
    return running
  } catch {
    // Its seed may enforce credentials that we do not have. A new process is clean, too.
    await running.stop()
    return undefined
  }
}

/**
 * @param {string} key
 * @param {Running} running
 */
async function keepIdle(key, running) {
  if (!running.isRunning) return
  running.keepAlive(false)
  idle.push({ key, running })
  if (idle.length > IDLE_PROCESSES_MAX) await idle.shift()?.running.stop()
}

module.exports = { acquire }
