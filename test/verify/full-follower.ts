// Does a follower recover whose disk is the smallest, and is filled by the cluster's records? It must stop fetching
// while it still has room for its journals, restart on that disk, and rejoin the ISR once retention has deleted the
// records.
//
//   npm run verify -- full-follower [--small] [--keep]     needs root
import { statfsSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import { throwIfError } from '../../src/client/client.ts'
import { alterTopic, Client } from '../kit/client.ts'
import { startCluster } from '../kit/cluster.ts'
import { STRESS_SETTINGS } from '../kit/settings.ts'
import { withDisks } from './failover/disks.ts'
import { createTopic, partitionsBy, untilInSync } from './lib/cluster-admin.ts'
import { append, recordBatch } from './lib/records.ts'
import { megabytes, verify } from './lib/verify.ts'

const FOLLOWER = 3
const DISK_BYTES = 80 << 20
const VALUE = Buffer.alloc(400_000, 'x')
const RECORDS = 300
const SETTINGS = { ...STRESS_SETTINGS, 'log.retention.check.interval.ms': 500, 'log.initial.task.delay.ms': 500 }

await verify('full-follower', {}, ({ small }, { directory, check }) =>
  withDisks(directory, [FOLLOWER], DISK_BYTES, async ([disk]) => {
    const freeBytes = () => statfsSync(disk!.path).bavail * statfsSync(disk!.path).bsize
    const cluster = await startCluster(directory, { settings: SETTINGS })
    await createTopic(cluster, 1, 'orders', [cluster.ids])
    await untilInSync(cluster, 1, ['orders'])
    const client = await Client.connect(cluster.portOf(1))
    for (let i = 0; i < RECORDS; i++) await append(client, 'orders', [[0, recordBatch([VALUE])]], { timeoutMs: 60_000 })
    const { isrNodes } = (await partitionsBy(cluster, 1, 'orders'))[0]!
    check(!isrNodes.includes(FOLLOWER), `the others have accepted ${megabytes(RECORDS * VALUE.length)} without it`)

    const restart = async () => {
      await cluster.kill(FOLLOWER)
      await cluster.start(FOLLOWER)
      await sleep(2000)
    }
    // The first start on the full disk ends two shards, and fetches into their reserve. The next one drains that.
    await restart()
    const free: number[] = []
    for (let i = 0; i < (small ? 2 : 3); i++) {
      await restart()
      free.push(freeBytes())
    }
    check(free[0]! - free.at(-1)! < VALUE.length, `it restarts and fetches nothing: ${free.map(megabytes)} are free`)

    throwIfError(await alterTopic(client, 'orders', { 'retention.ms': 1000 }))
    await untilInSync(cluster, 1, ['orders'])
    check(freeBytes() > DISK_BYTES / 2, `after retention it is in the ISR, and ${megabytes(freeBytes())} are free`)
  }),
)
