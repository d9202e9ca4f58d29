// The class `Cluster`. index.d.cts documents it.

'use strict'

const { rmSync, writeFileSync } = require('node:fs')
const { join, resolve } = require('node:path')
const { fileURLToPath } = require('node:url')
const { MeridianError, ProgramNotFound, runJson } = require('./command.cjs')
const { override, temporaryDirectory, variablesFor, variablesOf } = require('./environment.cjs')
const { acquire } = require('./pool.cjs')
const { send } = require('./transport.cjs')

const CREDENTIALS = { accessKeyId: 'test', secretAccessKey: 'test' }
// Under aws-worst a replica takes 3 minutes, and each write can stay invisible for 5.
const KEY_TIMEOUT_MS = 20 * 60_000

/**
 * @typedef {import('./index.cjs').Options} Options
 * @typedef {import('./index.cjs').Some} Some
 * @typedef {import('./index.cjs').Fault} Fault
 */

class Cluster {
  /** @type {Partial<import('./pool.cjs').Lease> | undefined} */
  #lease
  /** @type {(() => void) | undefined} */
  #restoreEnvironment

  /**
   * @param {string} endpoint
   * @param {readonly string[]} regions
   */
  constructor(endpoint, regions) {
    this.endpoint = endpoint.replace(/\/$/, '')
    this.regions = regions
  }

  /** @param {Options & { reuse?: boolean }} options */
  static async start({ seedFile, realAws = false, ...wanted } = {}) {
    seedFile &&= seedFile instanceof URL ? fileURLToPath(seedFile) : resolve(seedFile)
    const lease = await acquire({ ...wanted, seedFile })
    const cluster = new Cluster(lease.endpoint, lease.regions)
    cluster.#lease = lease
    try {
      cluster.#restoreEnvironment = override(await cluster.#variables(realAws))
    } catch (error) {
      await cluster.stop()
      throw error
    }
    return cluster
  }

  /** @param {Options} [options] */
  static forTest(options) {
    return Cluster.start({ ...options, reuse: true })
  }

  get grpcTarget() {
    const { protocol, hostname, port } = new URL(this.endpoint)
    return `${hostname}:${port || (protocol === 'https:' ? 443 : 80)}`
  }

  /** @param {boolean} realAws */
  async #variables(realAws) {
    try {
      const variables = this.#lease?.variables ?? (await variablesFor(this.endpoint, this.regions[0]))
      return variablesOf(variables, realAws)
    } catch (error) {
      // A cluster that runs elsewhere needs no program here.
      if (!(error instanceof ProgramNotFound)) throw error
      if (!realAws) process.emitWarning(`your real AWS credentials stay in effect: ${error.message}`)
      const { endpoint, grpcTarget } = this
      return { AWS_ENDPOINT_URL_KMS: endpoint, MERIDIAN_ENDPOINT: endpoint, MERIDIAN_GRPC_TARGET: grpcTarget }
    }
  }

  async stop() {
    const release = this.#lease?.release
    this.#restoreEnvironment?.()
    this.#restoreEnvironment = undefined
    this.#lease = { ...this.#lease, release: undefined }
    await release?.()
  }

  [Symbol.asyncDispose]() {
    return this.stop()
  }

  config(region = this.regions[0]) {
    return { region, endpoint: this.endpoint, credentials: CREDENTIALS }
  }

  async reset() {
    if (this.#lease?.neverReset) {
      throw new MeridianError(
        'a test cannot reset the shared cluster at MERIDIAN_ENDPOINT: unset the variable, or run `meridian reset`',
      )
    }
    await this.request('POST', '/reset')
  }

  async now(region = this.regions[0]) {
    /** @type {{ regions: { region: string, now: string }[] }} */
    const { regions } = await this.request('GET', '/clock')
    const clock = regions.find((it) => it.region === region)
    if (!clock) throw new MeridianError(`the cluster has no region ${region}`)
    return new Date(clock.now)
  }

  /** @param {number} ms */
  async skipTime(ms) {
    if (!Number.isFinite(ms) || ms < 0) {
      throw new MeridianError(`cannot skip ${ms}: the duration must be zero or more milliseconds`)
    }
    const { incomplete } = await this.request('POST', '/clock/skip', { milliseconds: Math.ceil(ms) })
    if (incomplete) throw new MeridianError(`the time was skipped, but a region has not caught up: ${incomplete}`)
  }

  /**
   * @param {number} ms
   * @param {string} [region]
   */
  async advanceClock(ms, region) {
    if (!(ms >= 0 && ms % 1000 === 0)) {
      throw new MeridianError(`the clock only advances by whole seconds, not by ${ms} ms`)
    }
    await this.request('POST', '/clock/advance', { seconds: ms / 1000, region })
  }

  /** @param {{ regions?: readonly string[], alias?: string, material?: Uint8Array, timeoutMs?: number }} key */
  async createImportedKey({ regions = this.regions, alias, material, timeoutMs = KEY_TIMEOUT_MS } = {}) {
    const [primary, ...replicas] = regions
    const flags = [`--endpoint=${this.endpoint}`, '--output=json', `--region=${primary}`]
    flags.push('--origin=external', '--multi-region', ...replicas.map((it) => `--replicate-to=${it}`))
    flags.push(`--timeout=${Math.round(timeoutMs)}ms`)
    if (alias) flags.push(`--alias=${alias}`)
    // Node.js gives a child a socket as its standard input, which cannot be opened as /dev/stdin.
    const file = material && join(temporaryDirectory(), 'material')
    try {
      if (file) writeFileSync(file, material, { mode: 0o600 })
      const env = { ...process.env, MERIDIAN_CLIENT: 'fixture' }
      return (await runJson(['key', 'create', ...flags, `--material=${file ?? 'random'}`], env)).key_id
    } finally {
      if (file) rmSync(file, { force: true })
    }
  }

  async waitUntilRegionsAgree(timeoutMs = 30_000) {
    const { converged, reason } = await this.request('GET', `/convergence?timeout_ms=${Math.round(timeoutMs)}`)
    if (!converged) throw new MeridianError(`regions are not in sync after ${timeoutMs} ms: ${reason}`)
  }

  /** @param {object} fault */
  async fault(fault) {
    const { id } = await this.request('POST', '/chaos/faults', fault)
    const heal = () => this.request('DELETE', `/chaos/faults/${encodeURIComponent(id)}`, undefined, [200, 404])
    return { id, heal, [Symbol.asyncDispose]: heal }
  }

  /**
   * @param {string} one
   * @param {string} other
   */
  cut(one, other) {
    return this.fault({ link: { from: one, to: other, both_directions: true }, cut: {} })
  }

  /** @param {string} region */
  crash(region) {
    return this.fault({ ...regionOrNode(region), crash: {} })
  }

  /**
   * @param {string} region
   * @param {Some & { code?: string }} some
   */
  refuse(region, { code = 'ThrottlingException', operation, first } = {}) {
    return this.fault({ calls: { region, operation }, refuse: { code }, first })
  }

  /**
   * @param {string} region
   * @param {Some} some
   */
  loseAnswers(region, { operation, first } = {}) {
    return this.fault({ calls: { region, operation }, lose: {}, first })
  }

  /**
   * @param {string} region
   * @param {number} byMs
   */
  stale(region, byMs) {
    return this.fault({ ...regionOrNode(region), stale: { by_ms: byMs } })
  }

  /**
   * @template T
   * @param {Promise<Fault>} fault
   * @param {() => T | Promise<T>} work
   */
  async during(fault, work) {
    const { heal } = await fault
    try {
      return await work()
    } finally {
      await heal()
    }
  }

  /** @param {string} name */
  setProfile(name) {
    return this.request('PUT', `/chaos/profile/${encodeURIComponent(name)}`)
  }

  heal() {
    return this.request('DELETE', '/chaos/faults')
  }

  /**
   * @param {string} method
   * @param {string} path
   * @param {unknown} [document]
   * @param {number[]} [accept]
   */
  request(method, path, document, accept) {
    return send(method, this.endpoint + path, document, accept)
  }
}

/** @param {string} name */
function regionOrNode(name) {
  return name.includes('/') ? { node: name } : { region: name }
}

module.exports = { Cluster, MeridianError }
