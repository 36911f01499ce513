// Does a follower come back whose disk is the smallest, and is filled by the cluster's own records? It must stop copying while it has
// room for its journals, start again on that disk, and be in sync once retention has deleted the records. Needs root.
//
//   node scripts/verify/full-follower.mjs [--keep]
import { mkdirSync, statfsSync, symlinkSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { apis, produceRecords } from '../../dist/client/index.js'
import { killBrokers } from './lib/broker.mjs'
import { ask, createTopic, partitionsBy, untilInSync } from './lib/cluster-admin.mjs'
import { LoopDisk, loopDisksMissing } from './lib/loop-disk.mjs'
import { STRESS_SETTINGS, TestCluster } from './lib/test-cluster.mjs'
import { megabytes, verify } from './lib/verify.mjs'

const SMALL = 3
const DISK_BYTES = 80 << 20
const VALUE = Buffer.alloc(400_000, 'x')
const RECORDS = 300
const RESTARTS = 3
const REQUEST_MS_MAX = 60_000
const TOPIC = 2
const SET = 0
const SETTINGS = { ...STRESS_SETTINGS, 'log.retention.check.interval.ms': 500, 'log.initial.task.delay.ms': 500 }

await verify('full-follower', {}, async (_, { directory, check, say }) => {
  const missing = loopDisksMissing()
  if (missing !== null) return say(`left out: ${missing}`)
  const disk = new LoopDisk(directory, 'ext4', DISK_BYTES)
  const freeBytes = () => statfsSync(disk.path).bavail * statfsSync(disk.path).bsize
  try {
    mkdirSync(join(disk.path, 'data'))
    symlinkSync(join(disk.path, 'data'), join(directory, `node-${SMALL}`))
    const cluster = await TestCluster.start(directory, SETTINGS)
    await createTopic(cluster, 1, 'orders', [cluster.ids])
    await untilInSync(cluster, 1, ['orders'])
    const client = await cluster.connect(1, REQUEST_MS_MAX)
    for (let i = 0; i < RECORDS; i++) await produceRecords(client, 'orders', 0, [{ value: VALUE }])
    client.close()
    const [{ inSync }] = await partitionsBy(cluster, 1, 'orders')
    check(!inSync.includes(SMALL), `the others have taken ${megabytes(RECORDS * VALUE.length)} without node ${SMALL}`)

    const left = []
    for (let i = 0; i < RESTARTS; i++) {
      await cluster.kill(SMALL)
      await cluster.start(SMALL)
      await sleep(2000)
      left.push(freeBytes())
    }
    check(
      left[0] - left.at(-1) < VALUE.length,
      `it starts again and copies nothing: ${left.map(megabytes).join(', ')} are free`,
    )

    const configs = [{ name: 'retention.ms', configOperation: SET, value: '1000' }]
    const resources = [{ resourceType: TOPIC, resourceName: 'orders', configs }]
    await ask(cluster, 1, apis.incrementalAlterConfigs, { resources, validateOnly: false })
    await untilInSync(cluster, 1, ['orders'])
    check(freeBytes() > DISK_BYTES / 2, `after retention it is in sync, and ${megabytes(freeBytes())} are free`)
  } finally {
    await killBrokers()
    await disk.remove()
  }
})
