// The package loads with `require` and with `import`.

import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { createRequire } from 'node:module'
import { test } from 'node:test'
import * as imported from 'meridian-kms'

const require = createRequire(import.meta.url)

test('require and import give the same classes', () => {
  assert.deepEqual(Object.keys(imported), ['Cluster', 'MeridianError'])
  assert.deepEqual({ ...require('meridian-kms') }, { ...imported })
})

test('require works where it cannot load ES modules, as in jest', () => {
  const flags = process.features.require_module ? ['--no-experimental-require-module'] : []
  const script = `typeof require(${JSON.stringify(require.resolve('meridian-kms'))}).Cluster.start`
  const { stdout, stderr } = spawnSync(process.execPath, [...flags, '--print', script], { encoding: 'utf8' })
  assert.equal(stdout, 'function\n', stderr)
})
