// Producers with acks=1 that never retry. They fill journals and segments, and leave each former leader with records to
// truncate.
import { setTimeout as sleep } from 'node:timers/promises'
import { produce } from '../../kit/client.ts'
import type { Cluster } from '../../kit/cluster.ts'
import { createTopic, rotations } from '../lib/cluster-admin.ts'
import { recordBatch } from '../lib/records.ts'
import { Leadership, withTimeout } from './leadership.ts'

const RECORDS = 4
const KEYS = 200
const RETAINED = { 'retention.bytes': 3 << 20 }
const TOPICS = {
  retained: RETAINED,
  cached: { ...RETAINED, 'millrace.durability': 'os' },
  compacted: { 'cleanup.policy': 'compact', 'min.cleanable.dirty.ratio': 0.1 },
}

export const BULK_TOPICS = Object.keys(TOPICS)
/** With these settings, retention and compaction keep up with the load. */
export const BULK_SETTINGS = {
  'log.retention.check.interval.ms': 1000,
  'log.initial.task.delay.ms': 1000,
  'log.cleaner.backoff.ms': 1000,
}

/**
 * Creates the topics and starts. Resolves to a function that stops the load, and resolves to the acknowledged bytes.
 */
export async function startBulk(
  cluster: Cluster,
  random: () => number,
  { intervalMs = 40, valueBytesMax = 6000 } = {},
) {
  const below = (bound: number) => Math.floor(random() * bound)
  const assignments = rotations(cluster.ids)
  let isOver = false
  let bytes = 0
  for (const [name, configs] of Object.entries(TOPICS)) await createTopic(cluster, 1, name, assignments, configs)
  const producers = BULK_TOPICS.flatMap((topic) => assignments.map((_, partition) => send(topic, partition)))
  return async () => {
    isOver = true
    await Promise.all(producers)
    return bytes
  }

  async function send(topic: string, partition: number): Promise<void> {
    const leadership = new Leadership(cluster, { topic, partition, random })
    for (;;) {
      const client = await leadership.connect(() => isOver)
      if (client === null) return leadership.close()
      const values = Array.from({ length: RECORDS }, () => Buffer.alloc(below(valueBytesMax), 'v'))
      const batch = recordBatch(values, { keys: values.map(() => `${below(KEYS)}`) })
      const response = await withTimeout(client, produce(client, topic, partition, batch, { acks: 1 })).catch(
        () => null,
      )
      if (response?.errorCode === 0) bytes += batch.length
      else leadership.requestUpdate()
      if (intervalMs > 0) await sleep(intervalMs)
    }
  }
}
