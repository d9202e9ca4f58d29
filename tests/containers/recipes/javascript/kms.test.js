// Meridian with Testcontainers for Node.js.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { KMS } from '@aws-sdk/client-kms'
import { LocalstackContainer } from '@testcontainers/localstack'
import { GenericContainer, Wait } from 'testcontainers'

const credentials = { accessKeyId: 'test', secretAccessKey: 'test' }

test('a replica decrypts', async (t) => {
  const container = await new GenericContainer('meridian')
    .withExposedPorts(4599)
    .withWaitStrategy(Wait.forHttp('/health', 4599))
    .start()
  t.after(() => container.stop())
  const endpoint = `http://${container.getHost()}:${container.getMappedPort(4599)}`
  const [us, eu] = ['us-east-1', 'eu-west-1'].map((region) => new KMS({ region, endpoint, credentials }))

  const { KeyId } = (await us.createKey({ MultiRegion: true })).KeyMetadata
  await us.replicateKey({ KeyId, ReplicaRegion: 'eu-west-1' })
  const { CiphertextBlob } = await us.encrypt({ KeyId, Plaintext: Buffer.from('hello') })
  const { Plaintext } = await eu.decrypt({ CiphertextBlob })
  assert.equal(Buffer.from(Plaintext).toString(), 'hello')
})

test('in place of LocalStack', async (t) => {
  const localstack = await new LocalstackContainer('meridian-localstack:latest').start()
  t.after(() => localstack.stop())
  const kms = new KMS({ region: 'us-east-1', endpoint: localstack.getConnectionUri(), credentials })

  const { KeyId } = (await kms.createKey({})).KeyMetadata
  const { output } = await localstack.exec(['awslocal', 'kms', 'list-keys'])
  assert.ok(output.includes(KeyId), output)
})
