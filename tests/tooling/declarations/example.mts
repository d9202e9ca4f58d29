// Uses the package as a TypeScript project does. tests/lint compiles this; nothing runs it.

import { Cluster, MeridianError, type Fault, type Options } from 'meridian-kms'

const [us, eu] = ['us-east-1', 'eu-west-1']
const options: Options = { regions: [us, eu], seedFile: new URL('seed.yaml', import.meta.url) }
await using meridian = await Cluster.forTest(options)

export const keyId: string = await meridian.createImportedKey({ material: Buffer.alloc(32) })
export const accessKeyId: string = meridian.config(eu).credentials.accessKeyId
export const now: Date = await meridian.during(meridian.crash(us), () => meridian.now(eu))

try {
  await using fault: Fault = await meridian.refuse(us, { operation: 'Encrypt', first: 2 })
  console.log(fault.id)
  await meridian.waitUntilRegionsAgree()
} catch (error) {
  if (error instanceof MeridianError) console.error(error.message)
}

// @ts-expect-error: no such profile
await meridian.setProfile('slow')
// @ts-expect-error: a duration is a number of milliseconds
await meridian.advanceClock('1d')
// @ts-expect-error: no such option
await Cluster.start({ region: us })
