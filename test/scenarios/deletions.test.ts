// DeleteRecords takes effect from its response on: for every client, after a crash and after a clean stop. Later
// records are unchanged, and a fetch in progress arrives whole.
import { readdir, readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { describe, expect, test } from 'vitest'
import { ErrorCode } from '../../src/base/model/error-codes.ts'
import { batchOf, recordsIn } from '../kit/batches.ts'
import {
  type Client,
  createTopic,
  deleteRecords,
  deleteTopic,
  epochEnd,
  fetch,
  fetchAll,
  metadata,
  offsetAt,
  produce,
  readAll,
} from '../kit/client.ts'
import { TestBroker } from '../kit/test-broker.ts'
import { inEveryWorld } from './worlds.ts'

const PARTITIONS = [0, 1, 2]
const EARLIEST = -2
const LATEST = -1
const MAX_TIMESTAMP = -3

/** Produces records `0` to `count - 1`, ten per batch, with timestamps from 1000 on. */
async function fill(client: Client, topic: string, partition: number, count: number): Promise<void> {
  for (let from = 0; from < count; from += 10) {
    const records = Array.from({ length: 10 }, (_, i) => ({ value: `${from + i}`, timestampMs: 1000 + from + i }))
    expect((await produce(client, topic, partition, batchOf(records))).errorCode).toBe(ErrorCode.None)
  }
}

const numbers = (from: number, to: number) => Array.from({ length: to - from }, (_, i) => `${from + i}`)

inEveryWorld({}, (broker) => {
  test('every connection sees the new log start offset, and the log continues as before', async () => {
    const [client, other] = await broker().connectMany(2)
    await createTopic(client!, 'trimmed', PARTITIONS.length)
    for (const partition of PARTITIONS) await fill(client!, 'trimmed', partition, 50)
    expect(
      await deleteRecords(client!, 'trimmed', [
        [0, 15],
        [1, 20],
        [2, -1],
      ]),
    ).toEqual([
      [ErrorCode.None, 15],
      [ErrorCode.None, 20],
      [ErrorCode.None, 50],
    ])
    for (const [partition, start] of [15, 20, 50].entries()) {
      expect(await offsetAt(other!, 'trimmed', partition, EARLIEST)).toMatchObject({ errorCode: 0, offset: start })
      expect(await offsetAt(other!, 'trimmed', partition, LATEST)).toMatchObject({ offset: 50 })
      const below = await fetch(other!, 'trimmed', partition, start - 1)
      expect([below.errorCode, below.bytes.length]).toEqual([ErrorCode.OffsetOutOfRange, 0])
      const { logStartOffset, highWatermark } = await fetch(other!, 'trimmed', partition, start)
      expect([logStartOffset, highWatermark]).toEqual([start, 50])
      expect(await readAll(other!, 'trimmed', partition, { from: start })).toEqual(numbers(start, 50))
      const produced = await produce(client!, 'trimmed', partition, batchOf(['50']))
      expect([produced.baseOffset, produced.logStartOffset]).toEqual([50, start])
      expect(await readAll(other!, 'trimmed', partition, { from: start })).toEqual(numbers(start, 51))
    }
  })

  test('a look-up by time begins at the log start offset', async () => {
    const client = await broker().connect()
    await createTopic(client, 'timed', PARTITIONS.length)
    for (const partition of PARTITIONS) {
      await fill(client, 'timed', partition, 30)
      // This timestamp is later than all that follow.
      await produce(client, 'timed', partition, batchOf([{ value: 'late', timestampMs: 9000 }, 'x'.repeat(10)]))
      await produce(client, 'timed', partition, batchOf([{ value: 'early', timestampMs: 500 }]))
      await deleteRecords(client, 'timed', [[partition, 15]])
      expect(await offsetAt(client, 'timed', partition, 1003)).toMatchObject({ offset: 15, timestamp: 1015 })
      expect(await offsetAt(client, 'timed', partition, 1018)).toMatchObject({ offset: 18, timestamp: 1018 })
      await deleteRecords(client, 'timed', [[partition, 32]])
      expect(await offsetAt(client, 'timed', partition, MAX_TIMESTAMP)).toMatchObject({ offset: 32, timestamp: 500 })
      expect(await offsetAt(client, 'timed', partition, 1003)).toMatchObject({ offset: -1 })
    }
  })

  test('an invalid deletion is rejected with its code, and the valid ones of its request succeed', async () => {
    const client = await broker().connect()
    await createTopic(client, 'rejecting-deletions', 3)
    await createTopic(client, 'compacted', 1, { 'cleanup.policy': 'compact' })
    await createTopic(client, 'both', 1, { 'cleanup.policy': 'compact,delete' })
    for (const partition of PARTITIONS) await fill(client, 'rejecting-deletions', partition, 10)
    const offsets: [number, number][] = [
      [0, 11],
      [1, -2],
      [2, 5],
      [3, 0],
      [-1, 0],
    ]
    const beyondAll: [number, number][] = [
      [0, Number.MIN_SAFE_INTEGER],
      [1, 2 ** 63],
    ]
    expect(await deleteRecords(client, 'rejecting-deletions', offsets)).toEqual([
      [ErrorCode.OffsetOutOfRange, -1],
      [ErrorCode.OffsetOutOfRange, -1],
      [ErrorCode.None, 5],
      [ErrorCode.UnknownTopicOrPartition, -1],
      [ErrorCode.UnknownTopicOrPartition, -1],
    ])
    expect(await deleteRecords(client, 'rejecting-deletions', beyondAll)).toEqual([
      [ErrorCode.OffsetOutOfRange, -1],
      [ErrorCode.OffsetOutOfRange, -1],
    ])
    // Deleting records that are already gone is no error.
    expect(await deleteRecords(client, 'rejecting-deletions', [[2, 3]])).toEqual([[ErrorCode.None, 5]])
    expect(await deleteRecords(client, 'compacted', [[0, 0]])).toEqual([[ErrorCode.PolicyViolation, -1]])
    expect(await deleteRecords(client, 'both', [[0, -1]])).toEqual([[ErrorCode.None, 0]])
    expect(await deleteRecords(client, 'unheard.of', [[0, 0]])).toEqual([[ErrorCode.UnknownTopicOrPartition, -1]])
    await metadata(client, ['__consumer_offsets'], true)
    expect(await deleteRecords(client, '__consumer_offsets', [[0, 0]])).toEqual([[ErrorCode.InvalidTopicException, -1]])
  })

  test('a waiting fetch below the new log start offset gets an error', async () => {
    const [client, waiting] = await broker().connectMany(2)
    await createTopic(client!, 'waited', PARTITIONS.length)
    for (const partition of PARTITIONS) {
      await fill(client!, 'waited', partition, 20)
      const fetched = fetch(waiting!, 'waited', partition, 10, { maxWaitMs: 60_000, minBytes: 1 << 20 })
      // The fetch gets its response at once, whether it is already waiting or arrives later.
      expect(await deleteRecords(client!, 'waited', [[partition, 20]])).toEqual([[ErrorCode.None, 20]])
      expect((await fetched).errorCode).toBe(ErrorCode.OffsetOutOfRange)
    }
  })

  test('many partitions are deleted from at once, each by several clients', async () => {
    const clients = await broker().connectMany(4)
    const count = 60
    await createTopic(clients[0]!, 'many', count)
    const all = Array.from({ length: count }, (_, partition) => partition)
    await Promise.all(all.map((partition) => fill(clients[partition % 4]!, 'many', partition, 20)))
    const responses = await Promise.all(
      clients.map((client, i) => deleteRecords(client, 'many', [...all.map((each) => [each, 5 + i] as const)])),
    )
    for (const [i, response] of responses.entries()) {
      for (const [errorCode, lowWatermark] of response) {
        expect(errorCode).toBe(ErrorCode.None)
        expect(lowWatermark).toBeGreaterThanOrEqual(5 + i)
      }
    }
    const { partitions } = await fetchAll(clients[0]!, 'many', [...all.map((each) => [each, 8] as const)])
    expect(partitions.map(({ logStartOffset }) => logStartOffset)).toEqual(all.map(() => 8))
  })
})

describe('after a stop', () => {
  const SMALL_JOURNAL = { 'millrace.journal.bytes': 8 << 20, 'message.max.bytes': 900_000 }

  test.each([1, 3])('of any kind the log start offset is kept, with %i shards', async (shards) => {
    const broker = await TestBroker.start({ ...SMALL_JOURNAL, 'millrace.shards': shards })
    try {
      let client = await broker.connect()
      await createTopic(client, 'kept', PARTITIONS.length)
      for (const partition of PARTITIONS) await fill(client, 'kept', partition, 30)
      // The records are only in the journal. One partition loses some, one all, and one none.
      await deleteRecords(client, 'kept', [
        [0, 13],
        [1, -1],
      ])
      await broker.crash()
      for (const restart of ['crash', 'stop', 'crash']) {
        await broker.start({ ...SMALL_JOURNAL, 'millrace.shards': restart === 'stop' ? 2 : shards })
        client = await broker.connect()
        for (const [partition, start] of [13, 30, 0].entries()) {
          expect(await offsetAt(client, 'kept', partition, EARLIEST)).toMatchObject({ errorCode: 0, offset: start })
          const { logStartOffset, highWatermark } = await fetch(client, 'kept', partition, start)
          expect(logStartOffset).toBe(start)
          expect((await readAll(client, 'kept', partition, { from: start })).slice(0, 30 - start)).toEqual(
            numbers(start, 30),
          )
          expect((await epochEnd(client, 'kept', partition, 0)).endOffset).toBe(30)
          expect((await produce(client, 'kept', partition, batchOf(['more']))).baseOffset).toBe(highWatermark)
        }
        if (restart === 'crash') await broker.crash()
        else await broker.stop()
      }
      const lines = (await readFile(join(broker.directory, 'log-start-offset-checkpoint'), 'utf8')).split('\n')
      expect(lines.sort()).toEqual(['', '0', '2', 'kept 0 13', 'kept 1 30'])
    } finally {
      await broker.destroy()
    }
  })

  test('a new topic does not inherit the log start offset of a deleted one with its name', async () => {
    const broker = await TestBroker.start(SMALL_JOURNAL)
    try {
      let client = await broker.connect()
      await createTopic(client, 'again', 1)
      await fill(client, 'again', 0, 30)
      await deleteRecords(client, 'again', [[0, 20]])
      await deleteTopic(client, 'again')
      await createTopic(client, 'again', 1)
      await fill(client, 'again', 0, 10)
      await broker.crash()
      await broker.start(SMALL_JOURNAL)
      client = await broker.connect()
      expect(await readAll(client, 'again', 0)).toEqual(numbers(0, 10))
    } finally {
      await broker.destroy()
    }
  })
})

describe('files', () => {
  const SEGMENT_BYTES = 1 << 20
  const OPTIONS = { 'millrace.shards': 2, 'message.max.bytes': 900_000 }
  const LARGE = 'x'.repeat(100_000)

  async function segmentsOf(broker: TestBroker): Promise<string[]> {
    const names = await readdir(join(broker.directory, 'large-0'))
    return names.filter((name) => name.endsWith('.log')).sort()
  }

  test('of deleted segments are removed, and fetches in progress still complete', async () => {
    const broker = await TestBroker.start(OPTIONS)
    try {
      const client = await broker.connect()
      await createTopic(client, 'large', 1, { 'segment.bytes': SEGMENT_BYTES })
      for (let i = 0; i < 80; i++) await produce(client, 'large', 0, batchOf([`${i}${LARGE}`]))
      // A start drains the journal into segments.
      await broker.restart(OPTIONS)
      const [deleting, reading] = await broker.connectMany(2)
      expect((await segmentsOf(broker)).length).toBe(8)
      // The responses fill the socket buffers, and then wait in the broker. The first one is being sent.
      const firstBytes = new Promise<void>((resolve) => {
        reading!.socket.once('data', () => {
          reading!.socket.pause()
          resolve()
        })
      })
      const offsets = Array.from({ length: 8 }, (_, i) => i * 10)
      const fetched = offsets.map((offset) => fetch(reading!, 'large', 0, offset))
      await firstBytes
      expect(await deleteRecords(deleting!, 'large', [[0, 45]])).toEqual([[ErrorCode.None, 45]])
      expect(await segmentsOf(broker)).toEqual(['00000000000000000040.log', ...(await segmentsOf(broker)).slice(1)])
      expect(await deleteRecords(deleting!, 'large', [[0, -1]])).toEqual([[ErrorCode.None, 80]])
      expect(await segmentsOf(broker)).toEqual([])
      reading!.socket.resume()
      const responses = await Promise.all(fetched)
      for (const [i, { errorCode, bytes }] of responses.entries()) {
        if (errorCode === ErrorCode.OffsetOutOfRange) continue
        const records = recordsIn(bytes)
        expect(records[0]!.value.slice(0, 5)).toBe(`${offsets[i]}xxxxx`.slice(0, 5))
      }
      // The first response began before the deletion.
      expect(recordsIn(responses[0]!.bytes).length).toBeGreaterThanOrEqual(10)
      expect((await produce(deleting!, 'large', 0, batchOf(['after']))).baseOffset).toBe(80)
      expect(await readAll(deleting!, 'large', 0, { from: 80 })).toEqual(['after'])
      await broker.restart()
      expect(await segmentsOf(broker)).toEqual(['00000000000000000080.log'])
      expect(await readAll(await broker.connect(), 'large', 0, { from: 80 })).toEqual(['after'])
    } finally {
      await broker.destroy()
    }
  })
})
