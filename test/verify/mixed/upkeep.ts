// Records that DeleteRecords, retention or compaction remove from a log are removed from all replicas, whichever broker
// leads.
import { Client, deleteRecords } from '../../kit/client.ts'
import type { Cluster } from '../../kit/cluster.ts'
import { createTopic, makeLeader, nameOf, untilInSync, waitFor } from '../lib/cluster-admin.ts'
import { append, readWhole, recordBatch } from '../lib/records.ts'
import type { Report } from '../lib/verify.ts'

const KEYS = 50
const RECORDS = 4000
const VALUE_BYTES = 1000
const SEGMENT_BYTES = 1 << 20
const DELETED_TO = 1234
const CONFIGS = {
  compacted: { 'cleanup.policy': 'compact', 'min.cleanable.dirty.ratio': 0.01 },
  retained: { 'retention.bytes': SEGMENT_BYTES },
  deleted: {},
}

export async function upkeep(cluster: Cluster, { check }: Report): Promise<void> {
  const { brokers } = cluster
  for (const first of [brokers[0]!, brokers.at(-1)!]) {
    const replicas = [first, ...brokers.filter((id) => id !== first)]
    const client = await Client.connect(cluster.portOf(first))
    for (const [kind, configs] of Object.entries(CONFIGS)) {
      const topic = `${kind}-${first}`
      await createTopic(cluster, first, topic, [replicas], { ...configs, 'segment.bytes': SEGMENT_BYTES })
      await untilInSync(cluster, first, [topic])
      await makeLeader(cluster, first, topic, 0)
      await fill(client, topic)
    }
    const [errorCode, lowWatermark] = (await deleteRecords(client, `deleted-${first}`, [[0, DELETED_TO]]))[0]!
    client.close()
    const claim = `${nameOf(cluster, first)} leads, and deletes records up to ${lowWatermark} (error code ${errorCode})`
    check(errorCode === 0 && lowWatermark === DELETED_TO, claim)
    await waitFor('retention deletes segments', async () => (await read(first, `retained-${first}`)).start > 0)

    let retainedFrom = 0
    for (const id of replicas) {
      const name = nameOf(cluster, id)
      for (const kind of Object.keys(CONFIGS)) await makeLeader(cluster, id, `${kind}-${first}`, 0)
      const deleted = await read(id, `deleted-${first}`)
      const retained = await read(id, `retained-${first}`)
      check(
        deleted.start === DELETED_TO && retained.start >= retainedFrom && deleted.isComplete && retained.isComplete,
        `${name} leads, with all records from the log start offsets ${deleted.start} and ${retained.start} on`,
      )
      retainedFrom = retained.start
      const compacted = async () => (await read(id, `compacted-${first}`)).values
      await waitFor(`${name} compacts`, async () => (await compacted()).length < RECORDS / 2)
      const values = await compacted()
      const latest = new Map(values.map((value) => [value % KEYS, value]))
      check(
        latest.size === KEYS && [...latest.values()].every((value) => value >= RECORDS - KEYS),
        `${name} has compacted to ${values.length} records, with the last one of each key`,
      )
    }
  }

  async function read(id: number, topic: string) {
    const client = await Client.connect(cluster.portOf(id))
    let values: number[] = []
    const { start, end } = await readWhole(client, topic, 0, () => {
      values = []
      return (value) => values.push(Number(`${value}`))
    })
    client.close()
    // The first batch may begin before the log start offset.
    const live = values.filter((value) => value >= start)
    return { start, values, isComplete: end === RECORDS && live.length === end - start && live[0] === start }
  }
}

/** The value of each record is its offset. */
async function fill(client: Client, topic: string): Promise<void> {
  const keys = Array.from({ length: KEYS }, (_, i) => `${i}`)
  for (let from = 0; from < RECORDS; from += KEYS) {
    const values = keys.map((_, i) => `${from + i}`.padEnd(VALUE_BYTES))
    await append(client, topic, [[0, recordBatch(values, { keys })]])
  }
}
