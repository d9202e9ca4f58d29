// See client_programs.py.

import { createInterface } from 'node:readline'
import { Cluster, MeridianError } from '../../../clients/javascript/index.js'

const faults = new Map()
let meridian

function keep(fault) {
  faults.set(fault.id, fault)
  return fault.id
}

const CALLS = {
  async start({ regions, seed_file: seedFile, real_aws: realAws }) {
    meridian = await Cluster.forTest({ regions, seedFile, realAws })
    return { endpoint: meridian.endpoint, regions: meridian.regions, grpc_target: meridian.grpcTarget }
  },
  stop: () => meridian.stop(),
  getenv: ({ name }) => process.env[name],
  reset: () => meridian.reset(),
  now: async ({ region }) => (await meridian.now(region)) / 1000,
  skip_time: ({ ms }) => meridian.skipTime(ms),
  advance_clock: ({ ms, region }) => meridian.advanceClock(ms, region),
  create_imported_key: ({ regions, alias, material, ms }) =>
    meridian.createImportedKey({ regions, alias, material: material && Buffer.from(material), timeoutMs: ms }),
  wait_until_regions_agree: ({ ms }) => meridian.waitUntilRegionsAgree(ms),
  cut: ({ regions }) => meridian.cut(...regions).then(keep),
  crash: ({ region }) => meridian.crash(region).then(keep),
  refuse: ({ region, ...calls }) => meridian.refuse(region, calls).then(keep),
  lose_answers: ({ region, ...calls }) => meridian.loseAnswers(region, calls).then(keep),
  stale: ({ region, ms }) => meridian.stale(region, ms).then(keep),
  fault: ({ body }) => meridian.fault(body).then(keep),
  heal_fault: ({ name }) => faults.get(name).heal(),
  heal: () => meridian.heal(),
  set_profile: ({ name }) => meridian.setProfile(name),
  request: ({ method, path, body }) => meridian.request(method, path, body),
}

for await (const line of createInterface(process.stdin)) {
  const { call, ...values } = JSON.parse(line)
  try {
    console.log(JSON.stringify({ value: await CALLS[call](values) }))
  } catch (error) {
    if (!(error instanceof MeridianError)) throw error
    console.log(JSON.stringify({ error: error.message }))
  }
}
await meridian?.stop()
