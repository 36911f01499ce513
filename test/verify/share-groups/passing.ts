// Ready records pass a backlog's waiting ones, on three nodes. The usual rate is that of a group that ignores delays,
// on the same backlog. The workers accept offsets without decoding their records, so that the rates are the broker's
// and not their own.

import { AcknowledgeType } from '../../../src/base/model/acknowledge-type.ts'
import { alterShareOffsets } from '../../../src/client/admin/share-groups.ts'
import { throwIfError } from '../../../src/client/client.ts'
import { batchOf, produceBatch } from '../../../src/client/records.ts'
import type { SharePartitionRequest } from '../../../src/client/share-requests.ts'
import { metadataOf } from '../../kit/admin.ts'
import { type Cluster, startCluster } from '../../kit/cluster.ts'
import type { NodeSettings } from '../../kit/settings.ts'
import { allOf, ShareSession } from '../../kit/share-client.ts'
import { retry } from '../../kit/until.ts'
import { coordinatorOf, createTopic, leadersBy } from '../lib/cluster-admin.ts'
import { cpuSeconds } from '../lib/usage.ts'
import type { Report } from '../lib/verify.ts'
import { configureGroup, STATE_TOPIC, shareSettings } from './queue.ts'
import { TOPIC } from './worker.ts'

const DAY_MS = 86_400_000
const BATCH_RECORDS = 500
/** The keys of ready records repeat after this many batches. */
const DISTINCT_BATCHES = 100
const WORKERS = 4
const SILENT_MS_MAX = 120_000
const DELAYS = { 'millrace.share.delay.max.ms': DAY_MS }
const NO_DELAYS = { 'millrace.share.delay.max.ms': 0 }

export async function passing({ directory, say, check }: Report, records: number, isSmall: boolean): Promise<void> {
  const count = BATCH_RECORDS * Math.ceil(records / BATCH_RECORDS)
  const settings = { ...shareSettings(3), 'group.share.record.lock.duration.ms': 60_000 }
  const cluster = await startCluster(directory, { ids: [1, 2, 3], settings, launch: () => ({ shards: 2 }) })
  for (const topic of [TOPIC, STATE_TOPIC]) await createTopic(cluster, 1, topic, [[1, 2, 3]])
  await produce(cluster, 0, count)
  const isReady = (offset: number) => offset % 10 !== 0
  const rateOf = async (group: string, configs: NodeSettings, isWanted: (offset: number) => boolean) => {
    await createGroup(cluster, group, configs)
    const cpuOf = () => cluster.ids.reduce((sum, id) => sum + cpuSeconds(cluster.processOf(id).pid), 0)
    const before = cpuOf()
    const { rate } = await drain(cluster, group, 0, count, isWanted)
    say(`${group}: the brokers have used ${(cpuOf() - before).toFixed(1)} s of CPU`)
    return rate
  }
  await rateOf('warming', NO_DELAYS, () => true)
  const usual = await rateOf('usual', NO_DELAYS, () => true)
  const groups = { delayed: DELAYS, blocked: { ...DELAYS, 'millrace.share.ordering': 'key' } }
  for (const [group, configs] of Object.entries(groups)) {
    const rate = await rateOf(group, configs, isReady)
    const line = `ready records pass ${count / 10} ${group} ones at ${rate} a second: ${Math.round((100 * rate) / usual)} % of the usual ${usual}`
    // At the small size other scripts share the machine.
    if (isSmall) say(line)
    else check(2 * rate >= usual, line)
  }
  const end = count + BATCH_RECORDS
  await produce(cluster, count, end)
  await cluster.kill(1)
  for (const group of Object.keys(groups)) {
    const { ms } = await drain(cluster, group, count, end, isReady)
    say(`a new leader and coordinator deliver only the new records past the ${group} ones, after ${ms} ms`)
  }
  await configureGroup(cluster, 'delayed', { 'millrace.share.delay.max.ms': 1 })
  const { rate } = await drain(cluster, 'delayed', 0, end, (offset) => !isReady(offset))
  say(`once they are due, each delayed record arrives, at ${rate} a second`)
}

/** Every tenth record is delayed, and all those have one key. */
function produce(cluster: Cluster, from: number, to: number): Promise<void> {
  const value = Buffer.alloc(100)
  const delayed = {
    key: 'late',
    value,
    headers: [{ key: 'millrace-deliver-at', value: Buffer.from(`${Date.now() + DAY_MS}`) }],
  }
  const batches = Array.from({ length: DISTINCT_BATCHES }, (_, batch) =>
    batchOf(
      Array.from({ length: BATCH_RECORDS }, (_, i) => (i % 10 === 0 ? delayed : { key: `${batch} ${i}`, value })),
    ),
  )
  return cluster.withClient(1, async (client) => {
    for (let at = from / BATCH_RECORDS; at < to / BATCH_RECORDS; at++)
      await produceBatch(client, TOPIC, 0, batches[at % DISTINCT_BATCHES]!)
  })
}

async function createGroup(cluster: Cluster, group: string, configs: NodeSettings): Promise<void> {
  await configureGroup(cluster, group, configs)
  await retry(async () =>
    cluster.withClient(await coordinatorOf(cluster, 1, group), (client) =>
      alterShareOffsets(client, group, [{ topic: TOPIC, partition: 0, newOffset: 0 }]),
    ),
  )
}

/** Accepts the wanted records between two offsets. Rejects if another arrives, or one twice, or one never. */
async function drain(cluster: Cluster, group: string, from: number, to: number, isWanted: (offset: number) => boolean) {
  const missing = new Uint8Array(to).map((_, offset) => Number(offset >= from && isWanted(offset)))
  const count = missing.reduce((sum, each) => sum + each, 0)
  const connect = () => retry(async () => cluster.connect((await leadersBy(cluster, 2, TOPIC))[0]!), SILENT_MS_MAX)
  const clients = await Promise.all(Array.from({ length: WORKERS }, connect))
  const { topicId } = (await metadataOf(clients[0]!, [TOPIC])).topics[0]!
  const startedMs = performance.now()
  let left = count
  let lastMs = startedMs
  const working = clients.map(async (client, i) => {
    const session = new ShareSession(client, group, `worker-${from}-${to}-${i}`)
    let accepted: SharePartitionRequest[] = [{ topicId, partition: 0 }]
    while (left > 0 || accepted.length > 0) {
      const fetched = await session.fetch(accepted, { maxWaitMs: 100 })
      for (const { acknowledgeErrorCode } of fetched.partitions) throwIfError(acknowledgeErrorCode)
      for (const { firstOffset, lastOffset } of fetched.partitions[0]?.acquired ?? []) {
        for (let offset = firstOffset; offset <= lastOffset; offset++, left--)
          if (missing[offset]!-- !== 1) throw new Error(`${group} must not get offset ${offset}`)
      }
      accepted = allOf(fetched, AcknowledgeType.Accept)
      if (accepted.length > 0) lastMs = performance.now()
      else if (performance.now() > lastMs + SILENT_MS_MAX) throw new Error(`${group} still lacks ${left} records`)
    }
    client.close()
  })
  await Promise.all(working)
  return { ms: Math.round(lastMs - startedMs), rate: Math.round((1000 * count) / (lastMs - startedMs)) }
}
