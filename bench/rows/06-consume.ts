// Measures the cost of consumers: at the end of the log while a producer writes, as the first reader of records that no
// consumer followed, and catching up from the page cache.

import { ACKS_1_CONSUMED } from '../compare/durability.ts'
import type { Row, Run } from '../compare/run.ts'
import { BYTE_MEASURES, byteValues, GB } from '../compare/values.ts'

const PARTITIONS = 4
/** A single pass takes so little CPU that the kernel's clock ticks would show. */
const PASSES = 10
const produced = { partitions: PARTITIONS, acks: 1, records: 128, recordBytes: 1000 }
const fetched = { partitions: PARTITIONS, connections: PARTITIONS, maxBytes: 1 << 20 }

export default {
  number: 6,
  name: 'consume',
  title: 'Consuming 1 KB records: at the tail, for the first time, and from the page cache',
  durability: ACKS_1_CONSUMED,
  floor: 'sendfile; at the tail also receiving, checking the CRC and writing to the page cache',
  floors: ['produce 128 x 1 KB written', 'fetch 1 MB by sendfile'],
  ceiling: 'fetch 1 MB',
  byVariant: {
    tail: { targets: { throughput: { ratio: 1.1 }, cpuPerGb: { ratio: 2.5 } } },
    'catch-up': { targets: { throughput: { ratio: 1.1 }, cpuPerGb: { ratio: 1.4 } } },
  },
  measures: BYTE_MEASURES,
  /** At the tail, the CPU per GB includes producing it. */
  variants: ['tail', 'first-read', 'catch-up'],
  keepsServer: true,
  pace: 'throughput',
  shapes: [
    { connections: 4, inflight: 2 },
    { connections: 2, inflight: 1 },
  ],
  async sample(run) {
    const bytes = run.size(2 * GB, GB / 16)
    const topic = await run.topic({ partitions: PARTITIONS })
    return byteValues(await (run.variant === 'tail' ? tail : catchUp)(run, topic, bytes))
  },
} satisfies Row

/** Runs producers and consumers at once. The consumers stop when they have all the bytes. */
async function tail(run: Run, topic: string, bytes: number) {
  const endCharge = run.charge()
  const consuming = run.load('fetch', { topic, ...fetched, follow: 1, bytesMax: bytes })
  const [consumed, written] = await Promise.all([
    consuming,
    run.load('produce', { topic, ...produced, ...run.shape, verify: 1, bytesMax: bytes }),
  ])
  const cpu = endCharge()
  await run.readBack({ topic, ...produced }, written)
  return { load: consumed, cpu }
}

async function catchUp(run: Run, topic: string, bytes: number) {
  const written = await run.load('produce', { topic, ...produced, ...run.shape, verify: 1, bytesMax: bytes })
  run.settle()
  const first = run.variant === 'first-read' && (await run.charged('fetch', { topic, ...fetched }))
  await run.readBack({ topic, ...produced }, written)
  return first || (await run.charged('fetch', { topic, ...fetched, repeat: 1, bytesMax: PASSES * bytes }))
}
