// Has a broker compact one partition, by requests that every Kafka broker serves, and checks what is left.
//
// The topic gets its records under the `delete` policy, and is then switched to `compact`. So the cleaner does nothing
// before the measurement, and the records are all in one closed segment, whose replacement a fetch can see.
import { setTimeout as sleep } from 'node:timers/promises'
import type { Client } from '../../src/client/client.ts'
import { fetchOnce, produceBatch, produceRecords } from '../../src/client/records.ts'
import { batchOf } from '../../test/kit/batches.ts'
import { seededIntegers } from '../../test/kit/random.ts'
import { setConfig, type Topic, withFirstNode } from './admin.ts'
import { compressed, EVENTS_PER_BATCH, jsonEvents } from './everyday.ts'
import type { Server } from './server.ts'

/** These records fill two thirds of a default segment. */
export const FULL_RECORDS = 3_000_000
/** The full size has 400,000 keys. */
const RECORDS_PER_KEY = 7.5
/** With so many values, few are twice in one batch, which would flatter the codecs. */
const VALUES = 10_000
const BATCHES_IN_FLIGHT = 32
const SEGMENT_MS = 3_600_000
/** Both brokers would otherwise look for work only every 15 s. */
const BACKOFF = 'log.cleaner.backoff.ms'
/** Each look costs the broker a fetch, which is charged. */
const POLL_MS = 100
const TIMEOUT_MS = 300_000

export const COMPACTED_TOPIC: Topic = { partitions: 1, configs: { 'segment.ms': SEGMENT_MS } }

/** The records before a compaction: JSON events of 200 bytes, with random keys. They can serve many samples. */
export interface DirtyLog {
  readonly records: number
  readonly batches: readonly Uint8Array[]
  /** The offset of each key's last record. */
  readonly lastOffsets: ReadonlyMap<string, number>
}

export function dirtyLog(records: number, codec: string): DirtyLog {
  const random = seededIntegers(1)
  const values = jsonEvents(VALUES)
  const keys = Array.from({ length: Math.ceil(records / RECORDS_PER_KEY) }, (_, index) => `key-${index}`)
  // A record with the present time then closes the segment.
  const timestampMs = Date.now() - 2 * SEGMENT_MS
  const lastOffsets = new Map<string, number>()
  const recordAt = (offset: number) => {
    // The last record replaces the first, whose absence then shows that the cleaner is done.
    const key = keys[offset === 0 || offset === records - 1 ? 0 : random(keys.length)]!
    lastOffsets.set(key, offset)
    return { key, value: values[random(VALUES)]!, timestampMs }
  }

  const batches: Uint8Array[] = []
  for (let first = 0; first < records; first += EVENTS_PER_BATCH) {
    const length = Math.min(EVENTS_PER_BATCH, records - first)
    const batch = batchOf(Array.from({ length }, (_, index) => recordAt(first + index)))
    batches.push(codec === 'none' ? batch : compressed(batch, codec))
  }
  return { records, batches, lastOffsets }
}

/**
 * Fills a new `COMPACTED_TOPIC` of a single node, and resolves to what `charge` makes of the compaction, which it must
 * run. Rejects unless exactly the last record of each key is left.
 */
export function measureCompaction<Cost>(
  server: Server,
  topic: string,
  log: DirtyLog,
  charge: (compact: () => Promise<void>) => Promise<Cost>,
): Promise<Cost> {
  return withFirstNode(server, async (client) => {
    await setConfig(client, null, BACKOFF, `${POLL_MS}`)
    await fill(client, topic, log)
    const cost = await charge(() => compact(client, topic))
    await setConfig(client, null, BACKOFF, null)
    await checkSurvivors(client, topic, log)
    return cost
  })
}

async function fill(client: Client, topic: string, { batches }: DirtyLog): Promise<void> {
  for (let first = 0; first < batches.length; first += BATCHES_IN_FLIGHT) {
    const some = batches.slice(first, first + BATCHES_IN_FLIGHT)
    await Promise.all(some.map((batch) => produceBatch(client, topic, 0, batch)))
  }
  await produceRecords(client, topic, 0, [{ key: 'end', value: '' }])
}

async function compact(client: Client, topic: string): Promise<void> {
  await setConfig(client, topic, 'cleanup.policy', 'compact')
  const deadlineMs = performance.now() + TIMEOUT_MS
  for (;;) {
    await sleep(POLL_MS)
    const { records, byteLength } = await fetchOnce(client, topic, 0, 0, { maxBytes: 1 })
    if (byteLength > 0 && records[0]?.offset !== 0) return
    if (performance.now() > deadlineMs) throw new Error(`${topic} was not compacted within ${TIMEOUT_MS / 1000} s`)
  }
}

async function checkSurvivors(client: Client, topic: string, { records: end, lastOffsets }: DirtyLog): Promise<void> {
  const decoder = new TextDecoder()
  let count = 0
  for (let from = 0; from < end;) {
    const { records, nextOffset } = await fetchOnce(client, topic, 0, from, { maxBytes: 1 << 20 })
    if (nextOffset <= from) throw new Error(`${topic} has nothing at offset ${from} of ${end}`)
    for (const { key, offset } of records.filter((record) => record.offset < end)) {
      if (lastOffsets.get(decoder.decode(key!)) !== offset) throw new Error(`${topic} has kept the record at ${offset}`)
      count++
    }
    from = nextOffset
  }
  if (count !== lastOffsets.size) throw new Error(`${topic} has ${count} of ${lastOffsets.size} keys`)
}
