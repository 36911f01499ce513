// Producers with acks=1 that send at a bounded rate and never retry. They fill journals and segments, and leave each former leader
// with records that it has to truncate.
import { setTimeout as sleep } from 'node:timers/promises'
import { Leadership } from '../failover/leadership.mjs'
import { produce, recordBatch } from '../lib/client.mjs'
import { createTopic } from '../lib/cluster-admin.mjs'

const PAUSE_MS = 40
const RECORDS = 4
const VALUE_BYTES_MAX = 6000
const KEYS = 200
const RETAINED = { 'retention.bytes': 3 << 20 }
const TOPICS = {
  retained: RETAINED,
  cached: { ...RETAINED, 'millrace.durability': 'os' },
  compacted: { 'cleanup.policy': 'compact', 'min.cleanable.dirty.ratio': 0.1 },
}
const ASSIGNMENTS = [
  [1, 2, 3],
  [2, 3, 1],
  [3, 1, 2],
]

export const BULK_TOPICS = Object.keys(TOPICS)

/** Creates the topics and begins. Resolves to a function that ends the load, and resolves to the bytes that were acknowledged. */
export async function startBulk(cluster, random) {
  let isOver = false
  let bytes = 0
  for (const [name, configs] of Object.entries(TOPICS)) await createTopic(cluster, 1, name, ASSIGNMENTS, configs)
  const producers = BULK_TOPICS.flatMap((topic) => ASSIGNMENTS.map((_, partition) => send(topic, partition)))
  return async () => {
    isOver = true
    await Promise.all(producers)
    return bytes
  }

  async function send(topic, partition) {
    const leadership = new Leadership(cluster, topic, partition, random)
    for (;;) {
      const client = await leadership.connect(() => isOver)
      if (client === null) return leadership.close()
      const batch = nextBatch()
      const response = await leadership.ask(client, () => produce(client, topic, partition, 1, batch)).catch(() => null)
      if (response?.errorCode === 0) bytes += batch.length
      else leadership.doubt()
      await sleep(PAUSE_MS)
    }
  }

  function nextBatch() {
    const values = Array.from({ length: RECORDS }, () => Buffer.alloc(Math.floor(random() * VALUE_BYTES_MAX), 'v'))
    return recordBatch(values, { keys: values.map(() => Buffer.from(`${Math.floor(random() * KEYS)}`)) })
  }
}
