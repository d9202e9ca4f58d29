// test_built_packages.py runs two copies of this file with an unconfigured jest.

const { appendFileSync } = require('node:fs')
const { KMS } = require('@aws-sdk/client-kms')
const { afterEach, beforeEach, expect, test } = require('@jest/globals')
const { Cluster, MeridianError } = require('meridian-kms')

const TIMEOUT_MS = 60_000

let meridian
beforeEach(async () => {
  meridian = await Cluster.forTest()
  appendFileSync('endpoints', `${meridian.endpoint}\n`)
}, TIMEOUT_MS)
afterEach(() => meridian.stop())

test(
  'data outlives its region',
  async () => {
    const KeyId = await meridian.createImportedKey({ regions: ['us-east-1', 'eu-west-1'], alias: 'orders' })
    const [us, eu] = [new KMS({ region: 'us-east-1' }), new KMS({ region: 'eu-west-1' })]
    const { CiphertextBlob } = await us.encrypt({ KeyId, Plaintext: Buffer.from('hello') })
    const { Plaintext } = await meridian.during(meridian.crash('us-east-1'), () => eu.decrypt({ CiphertextBlob }))
    expect(Buffer.from(Plaintext).toString()).toBe('hello')
    await expect(meridian.now('nowhere')).rejects.toBeInstanceOf(MeridianError)
  },
  TIMEOUT_MS,
)
