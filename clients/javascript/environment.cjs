// Points the application's own AWS clients at a cluster, and restores the environment later.

'use strict'

const { mkdtempSync, rmSync } = require('node:fs')
const { tmpdir } = require('node:os')
const { join } = require('node:path')
const { MeridianError, runJson } = require('./command.cjs')
const { realProcess, shared } = require('./shared.cjs')

/** @typedef {Record<string, string | undefined>} Variables `undefined` means unset. */
/** @typedef {{ set: Record<string, string>, unset: string[], real_aws?: Printed }} Printed What `meridian env` prints. */

/**
 * Oldest first. They may end in any order.
 * @type {{ values: Variables, previous: Variables }[]}
 */
const overrides = []

/**
 * @param {Variables} target
 * @param {string} name
 * @param {string | undefined} value
 */
function assign(target, name, value) {
  if (value === undefined) delete target[name]
  else target[name] = value
}

/** The environment without what this package has changed in it. */
function userEnvironment() {
  const environment = { ...process.env }
  for (const { values, previous } of overrides.toReversed()) {
    for (const [name, value] of Object.entries(values)) {
      if (environment[name] === value) assign(environment, name, previous[name])
    }
  }
  return environment
}

/** The credentials of the environment, unless this package has put them there. */
function userCredentials() {
  const user = userEnvironment()
  const source = user.AWS_ACCESS_KEY_ID === process.env.AWS_ACCESS_KEY_ID ? process.env : user
  const { AWS_ACCESS_KEY_ID: accessKeyId, AWS_SECRET_ACCESS_KEY: secretAccessKey } = source
  if (!accessKeyId || !secretAccessKey) return undefined
  return { accessKeyId, secretAccessKey, sessionToken: source.AWS_SESSION_TOKEN }
}

/**
 * @param {Printed} printed
 * @param {boolean} realAws
 * @returns {Variables}
 */
function variablesOf(printed, realAws) {
  const changes = realAws ? printed.real_aws : printed
  if (!changes) throw new MeridianError('the real-AWS option needs a newer `meridian` program')
  return { ...Object.fromEntries(changes.unset.map((name) => [name, undefined])), ...changes.set }
}

/** A new private directory, which is removed when this process exits. */
function temporaryDirectory() {
  const directory = shared('directory', () => {
    const created = mkdtempSync(join(tmpdir(), 'meridian-'))
    realProcess.once('exit', () => rmSync(created, { recursive: true, force: true }))
    return created
  })
  return mkdtempSync(join(directory, 'files-'))
}

/** @type {Map<string, Printed>} */
const cached = new Map()

/**
 * Runs `meridian env`: once for a cluster, and again if the user's AWS settings have changed.
 * @param {string} endpoint
 * @param {string} region
 */
async function variablesFor(endpoint, region) {
  const user = userEnvironment()
  const inputs = Object.entries(user).filter(([name]) => /^(AWS_|HOME$|NO_PROXY$)/i.test(name))
  const key = JSON.stringify([endpoint, region, inputs.sort()])
  let variables = cached.get(key)
  if (!variables) {
    const flags = [`--endpoint=${endpoint}`, `--region=${region}`, `--directory=${temporaryDirectory()}`]
    variables = /** @type {Printed} */ (await runJson(['env', ...flags], user))
    cached.set(key, variables)
  }
  return variables
}

/**
 * Sets variables, and returns the function that restores them.
 * @param {Variables} values
 */
function override(values) {
  const previous = Object.fromEntries(Object.keys(values).map((name) => [name, process.env[name]]))
  const entry = { values, previous }
  overrides.push(entry)
  for (const [name, value] of Object.entries(values)) assign(process.env, name, value)
  return () => {
    const at = overrides.indexOf(entry)
    overrides.splice(at, 1)
    for (const [name, value] of Object.entries(previous)) {
      const heir = overrides.slice(at).find((later) => name in later.values)
      if (heir) heir.previous[name] = value
      else assign(process.env, name, value)
    }
  }
}

module.exports = { override, temporaryDirectory, userCredentials, userEnvironment, variablesFor, variablesOf }
