// See fixture_drivers.py.

import { text } from 'node:stream/consumers'
import { Cluster } from '../../../clients/javascript/index.js'

const meridian = await Cluster.start()
console.log('ready')
await text(process.stdin)
console.log(await meridian.createImportedKey({ alias: 'orders' }))
await meridian.stop()
