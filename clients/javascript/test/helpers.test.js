// A clean cluster for each test, the application's own clients, and the helpers.

import assert from 'node:assert/strict'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { Cluster } from 'meridian-kms'

const { KMS } = createRequire(import.meta.url)('@aws-sdk/client-kms')

const [US, EU] = ['us-east-1', 'eu-west-1']
const DAY_MS = 86_400_000
const Plaintext = Buffer.from('hello')

async function clusterOf(t, options) {
  const meridian = await Cluster.forTest(options)
  t.after(() => meridian.stop())
  return meridian
}

/** A client as the application makes it. It sends nothing anywhere but to the cluster. */
function ownClient(meridian, options = { region: US }) {
  const kms = new KMS({ ...options, maxAttempts: 1 })
  const check = (next) => (args) => {
    const { protocol, hostname, port } = args.request
    assert.equal(`${protocol}//${hostname}:${port}`, meridian.endpoint)
    return next(args)
  }
  kms.middlewareStack.add(check, { step: 'finalizeRequest' })
  return kms
}

for (const attempt of [1, 2]) {
  test(`test ${attempt} creates the same alias`, async (t) => {
    const kms = ownClient(await clusterOf(t))
    const { KeyMetadata } = await kms.createKey({})
    await kms.createAlias({ AliasName: 'alias/orders', TargetKeyId: KeyMetadata.KeyId })
  })
}

test('forTest reuses a process that is idle, and restores the environment in any order', async () => {
  const before = { ...process.env }
  const [first, second] = [await Cluster.forTest(), await Cluster.forTest()]
  assert.notEqual(first.endpoint, second.endpoint)
  await first.stop()
  assert.equal(process.env.AWS_ENDPOINT_URL, second.endpoint)
  const third = await Cluster.forTest()
  assert.equal(third.endpoint, first.endpoint)
  await third.stop()
  await second.stop()
  assert.deepEqual({ ...process.env }, before)
})

test('a profile has test credentials, unless realAws is set', async (t) => {
  const directory = mkdtempSync(join(tmpdir(), 'meridian-test-'))
  const file = join(directory, 'credentials')
  writeFileSync(file, '[prod]\naws_access_key_id = AKIAMADEUP\naws_secret_access_key = made-up\n')
  const before = process.env.AWS_SHARED_CREDENTIALS_FILE
  process.env.AWS_SHARED_CREDENTIALS_FILE = file
  t.after(() => {
    if (before === undefined) delete process.env.AWS_SHARED_CREDENTIALS_FILE
    else process.env.AWS_SHARED_CREDENTIALS_FILE = before
    rmSync(directory, { recursive: true })
  })
  for (const [realAws, accessKeyId] of [[false, 'test'], [true, 'AKIAMADEUP']]) {
    const meridian = await Cluster.forTest({ realAws })
    try {
      const kms = ownClient(meridian, { region: US, profile: 'prod' })
      assert.equal((await kms.config.credentials()).accessKeyId, accessKeyId)
      await kms.listKeys({})
    } finally {
      await meridian.stop()
    }
  }
})

test('a reset returns to the seed', async (t) => {
  const meridian = await clusterOf(t, { regions: [US], seedFile: new URL('seed.yaml', import.meta.url) })
  const kms = ownClient(meridian)
  const { CiphertextBlob } = await kms.encrypt({ KeyId: 'alias/seeded', Plaintext })
  await kms.createKey({})
  await meridian.reset()
  assert.equal((await kms.listKeys({})).Keys.length, 1)
  assert.ok(Plaintext.equals((await kms.decrypt({ CiphertextBlob })).Plaintext))
})

test('the clock moves in all regions or in one', async (t) => {
  const meridian = await clusterOf(t)
  const before = await meridian.now()
  await meridian.advanceClock(2 * DAY_MS)
  await meridian.advanceClock(DAY_MS, EU)
  const days = async (region) => Math.round(((await meridian.now(region)) - before) / DAY_MS)
  assert.deepEqual([await days(US), await days(EU)], [2, 3])
  await assert.rejects(meridian.advanceClock(500), /whole seconds/)
})

test('a key has the given material in its regions', async (t) => {
  const meridian = await clusterOf(t)
  const KeyId = await meridian.createImportedKey({ regions: [EU, US], alias: 'pay', material: Buffer.alloc(32) })
  const [eu, us] = [ownClient(meridian, { region: EU }), ownClient(meridian)]
  const { KeyMetadata } = await us.describeKey({ KeyId: 'alias/pay' })
  assert.deepEqual([KeyMetadata.KeyId, KeyMetadata.Origin], [KeyId, 'EXTERNAL'])
  const { CiphertextBlob } = await eu.encrypt({ KeyId, Plaintext })
  assert.ok(Plaintext.equals((await us.decrypt({ CiphertextBlob })).Plaintext))
  await assert.rejects(meridian.createImportedKey({ material: Plaintext }), /holds 5 bytes/)
})

test('the gRPC target is a host and a port', async (t) => {
  const meridian = await clusterOf(t)
  assert.equal(`http://${meridian.grpcTarget}`, meridian.endpoint)
  assert.equal(process.env.MERIDIAN_GRPC_TARGET, meridian.grpcTarget)
  assert.equal(new Cluster('https://localhost/', [US]).grpcTarget, 'localhost:443')
})
