// Writes and reads the numbered records of a tiered topic. A hundred of them fill a segment.
import { batchOf } from './batches.ts'
import { type Client, offsetAt, produce, readAll } from './client.ts'
import { retry, until } from './until.ts'

export const TIERED = {
  'remote.storage.enable': 'true',
  'segment.bytes': '1048576',
  'local.retention.bytes': '1',
  'retention.ms': '-1',
}
export const OFTEN = { 'remote.log.manager.task.interval.ms': 50, 'millrace.shards': 2 }
export const RETAINING = { 'log.initial.task.delay.ms': 0, 'log.retention.check.interval.ms': 50 }
export const FIRST_MS = 1_700_000_000_000

export const numbers = (from: number, to: number) => Array.from({ length: to - from }, (_, i) => from + i)
export const padded = (text: unknown) => `${text}`.padEnd(10_000)

/** The producer is idempotent, so a retry writes nothing twice. Resolves to the offset of the last batch. */
export async function fill(client: Client, from: number, to: number, producerId = 7): Promise<number> {
  let offset = -1
  for (let first = from; first < to; first += 10) {
    const records = numbers(first, first + 10).map((n) => ({ value: padded(n), timestampMs: FIRST_MS + n }))
    const batch = batchOf(records, { producerId, producerEpoch: 0, baseSequence: first })
    offset = await retry(async () => {
      const { errorCode, baseOffset } = await produce(client, 'events', 0, batch)
      if (errorCode !== 0) throw new Error(`produce: error ${errorCode}`)
      return baseOffset
    })
  }
  return offset
}

/** The long wait shows that a chunk's arrival wakes the fetch. */
export async function read(client: Client, from = 0): Promise<number[]> {
  return (await readAll(client, 'events', 0, { from, maxWaitMs: 600_000, maxBytes: 300_000 })).map(Number)
}

export async function offsetOf(client: Client, timestamp: number): Promise<number> {
  return (await offsetAt(client, 'events', 0, timestamp, { version: 11 })).offset
}

export function untilEvicted(client: Client, offset: number): Promise<void> {
  return until(async () => (await offsetOf(client, -4)) >= offset, 60_000)
}
