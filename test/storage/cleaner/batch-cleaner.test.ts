// What compaction retains of record batches. test/verify/compaction.ts compares the same rules with Apache Kafka.

import { expect, test } from 'vitest'
import { crc32c } from '../../../src/base/lib/crc32c.ts'
import { BATCH_CRC_FROM, batchCrc, ControlType } from '../../../src/base/wire/record-batch.ts'
import { BatchCleaner, type CleaningRules } from '../../../src/storage/cleaner/batch-cleaner.ts'
import { OffsetMap } from '../../../src/storage/cleaner/offset-map.ts'
import { AbortedTransactions } from '../../../src/storage/cleaner/transactions.ts'
import { ProducerState } from '../../../src/storage/log/producers/producer-state.ts'
import { NOTHING_HELD, TombstoneHold } from '../../../src/storage/log/retention-hold.ts'
import { batch, batchesIn, hash, marker, transactional } from './logs.ts'

const RETENTION_MS = 500

/** A cleaner that knows where the last record of each key is. */
function cleaner(lastOffsets: Record<string, number>, rules: Partial<CleaningRules> = {}): BatchCleaner {
  const map = new OffsetMap(hash, 100, 90)
  for (const [key, offset] of Object.entries(lastOffsets)) map.set(Buffer.from(key), 0, key.length, offset)
  return new BatchCleaner({
    map,
    mappedEndOffset: 1000,
    endOffset: 1000,
    producers: null,
    aborted: new AbortedTransactions(),
    timeMs: 10_000,
    deleteRetentionMs: RETENTION_MS,
    keepsTombstones: false,
    hold: new TombstoneHold(NOTHING_HELD),
    crc32c,
    ...rules,
  })
}

/** Cleans one batch, validates the result and decodes it. Returns null if nothing is left. */
function clean(each: BatchCleaner, bytes: Uint8Array) {
  const left = each.clean(bytes)?.slice() ?? null
  if (left === null) return null
  const view = new DataView(left.buffer)
  expect(batchCrc(view, 0)).toBe(crc32c(left, BATCH_CRC_FROM, left.length - BATCH_CRC_FROM, 0))
  const [found, ...more] = batchesIn(left)
  expect(more).toEqual([])
  return found!
}

test('the last record of each key is retained, with its offset and timestamp', () => {
  const one = cleaner({ a: 7, b: 3, c: 2 })
  const left = clean(one, batch(1, ['a=1', 'c=2', 'b=3', 'a=4']))!
  expect([left.baseOffset, left.lastOffset]).toEqual([1, 4])
  expect(left.records).toEqual(['2:c=2', '3:b=3'])
  expect(left.timesMs).toEqual([1001, 1002])
  const whole = batch(7, ['a=5'])
  expect(one.clean(whole)).toBe(whole)
  expect(clean(one, batch(5, ['a=1']))).toBe(null)
})

test('keys that are not in the map or beyond it are retained, and a record without a key is removed', () => {
  const one = cleaner({ a: 50 }, { mappedEndOffset: 11 })
  expect(clean(one, batch(9, ['new=1', '=2', 'a=3', '=4']))!.records).toEqual(['9:new=1', '11:a=3', '12:=4'])
})

test('a tombstone gets its delete horizon at the first cleaning, and is removed when that has passed', () => {
  const one = cleaner({ a: 2, b: 1 })
  const first = one.clean(batch(1, ['b=1', 'a'], { atMs: 3000 }))!.slice()
  const [left] = batchesIn(first)
  expect(left).toMatchObject({ records: ['1:b=1', '2:a'], horizonMs: 10_500, timesMs: [3000, 3001] })
  const early = cleaner({}, { timeMs: 10_499 })
  expect(early.clean(first)).toBe(first)
  const late = clean(cleaner({}, { timeMs: 10_500 }), first)!
  expect(late).toMatchObject({ lastOffset: 2, records: ['1:b=1'], horizonMs: 10_500, timesMs: [3000] })
})

test('an empty value is no tombstone', () => {
  const alone = batch(1, ['b='])
  expect(cleaner({}).clean(alone)).toBe(alone)
  const first = cleaner({})
    .clean(batch(1, ['b=', 'a']))!
    .slice()
  expect(clean(cleaner({}, { timeMs: 10_500 }), first)!.records).toEqual(['1:b='])
})

test('an expired tombstone or marker is held for groups that have not read it', () => {
  const aborted = new AbortedTransactions()
  aborted.add(new DataView(transactional(3, 7, ['x=1']).buffer), 0, -1)
  aborted.add(new DataView(marker(4, 7, ControlType.Abort).buffer), 0, ControlType.Abort)
  const first = cleaner({ a: 1, b: 2, c: 50, d: 5 }, { aborted })
  const log = [batch(1, ['a', 'b', 'c']), marker(4, 7, ControlType.Abort), batch(5, ['d'])].map((each) =>
    first.clean(each)!.slice(),
  )
  const left = (readOffset: number) => {
    const hold = new TombstoneHold({ readOffset, overdueOffset: 0, bytes: 1000 })
    const one = cleaner({ a: 1, b: 2, c: 50, d: 5 }, { aborted, hold, timeMs: 10_500 })
    const offsets = log.flatMap((each) => {
      const { baseOffset = -1, records = [] } = clean(one, each) ?? {}
      return baseOffset === 4 ? [4] : records.map((record) => Number.parseInt(record, 10))
    })
    return { offsets, from: hold.heldStartOffset, to: hold.heldEndOffset, unreadBytes: hold.unreadBytes }
  }
  expect(left(0)).toEqual({ offsets: [1, 2, 4, 5], from: 1, to: 6, unreadBytes: 0 })
  expect(left(2)).toEqual({ offsets: [2, 4, 5], from: 2, to: 6, unreadBytes: 0 })
  expect(left(5)).toEqual({ offsets: [5], from: 5, to: 6, unreadBytes: 0 })
  expect(left(6).offsets).toEqual([])
})

test('the last batch of a producer and the last batch of the range are retained, even when empty', () => {
  const producers = new ProducerState()
  producers.record(7, 0, 5, 2, 3, 0, 0)
  producers.recordMarker(8, 3, 0)
  const one = cleaner({ a: 900 }, { producers, endOffset: 21 })
  const idempotent = { producerId: 7, producerEpoch: 0, baseSequence: 5 }
  expect(clean(one, batch(1, ['a=1', 'a=1'], idempotent))).toBe(null)
  expect(clean(one, batch(3, ['a=1', 'a=1'], idempotent))).toMatchObject({ baseOffset: 3, lastOffset: 4, records: [] })
  expect(clean(one, batch(18, ['a=1', 'a=1']))).toBe(null)
  expect(clean(one, batch(20, ['a=1']))).toMatchObject({ baseOffset: 20, lastOffset: 20, records: [] })
})

test('aborted records are removed whatever their keys, and their marker after its delete horizon', () => {
  const aborted = new AbortedTransactions()
  const log = [
    transactional(1, 7, ['a=1']),
    transactional(2, 8, ['b=1']),
    marker(3, 7, ControlType.Abort),
    marker(4, 8, ControlType.Commit),
    transactional(5, 7, ['c=1']),
    marker(6, 7, ControlType.Commit),
  ]
  const types = [-1, -1, ControlType.Abort, ControlType.Commit, -1, ControlType.Commit]
  for (const [i, each] of log.entries()) aborted.add(new DataView(each.buffer), 0, types[i]!)
  expect(aborted.firstOpenOffset).toBe(Number.POSITIVE_INFINITY)

  const first = cleaner({ a: 1, b: 2, c: 5 }, { aborted })
  const second = cleaner({ b: 2, c: 5 }, { aborted, timeMs: 20_000 })
  const third = cleaner({ b: 2, c: 5 }, { aborted, timeMs: 20_000 + RETENTION_MS })
  const pass = (one: BatchCleaner, batches: readonly Uint8Array[]) =>
    batches.flatMap((each) => one.clean(each)?.slice() ?? [])
  const offsets = (batches: readonly Uint8Array[]) => batches.map((each) => batchesIn(each)[0]!.baseOffset)
  const once = pass(first, log)
  expect(offsets(once)).toEqual([2, 3, 4, 5, 6])
  // Nothing of its transaction is left, so the marker gets its delete horizon.
  const twice = pass(second, once)
  expect(offsets(twice)).toEqual([2, 3, 4, 5, 6])
  expect(batchesIn(twice[1]!)[0]!.horizonMs).toBe(20_500)
  expect(offsets(pass(third, twice))).toEqual([2, 4, 5, 6])
})

test('a marker and a record with the same key do not supersede each other', () => {
  const key = '\0\0\0\0'
  const one = cleaner({ [key]: 50 })
  expect(clean(one, transactional(1, 7, [`${key}=1`, 'a=1']))!.records).toEqual(['2:a=1'])
  const abort = marker(3, 7, ControlType.Abort)
  expect(one.clean(abort)).toBe(abort)
})

test('the marker that began the epoch of an active producer is retained as an empty batch', () => {
  const producers = new ProducerState()
  producers.recordMarker(7, 0, 0)
  const first = cleaner({}, { producers })
    .clean(marker(3, 7, ControlType.Commit))!
    .slice()
  const later = { producers, timeMs: 10_000 + RETENTION_MS }
  const emptied = cleaner({}, later).clean(first)!.slice()
  expect(batchesIn(emptied)).toMatchObject([{ baseOffset: 3, records: [] }])
  expect(cleaner({}, { timeMs: 10_000 + RETENTION_MS }).clean(first)).toBe(null)
})

test('an emptied marker batch ends no transaction', () => {
  const aborted = new AbortedTransactions()
  const add = (bytes: Uint8Array, type = -1) => aborted.add(new DataView(bytes.buffer), 0, type)
  add(transactional(3, 7, ['a=1']))
  add(marker(4, 7, ControlType.Commit))
  expect(aborted.firstOpenOffset).toBe(3)
  add(marker(5, 7, ControlType.Abort), ControlType.Abort)
  expect([aborted.firstOpenOffset, aborted.has(7, 3)]).toEqual([Number.POSITIVE_INFINITY, true])
})

test('a transaction without a marker is open', () => {
  const aborted = new AbortedTransactions()
  for (const each of [transactional(3, 7, ['a=1']), transactional(4, 8, ['a=1']), transactional(5, 7, ['a=1'])]) {
    aborted.add(new DataView(each.buffer), 0, -1)
  }
  expect(aborted.firstOpenOffset).toBe(3)
  expect(aborted.has(7, 3)).toBe(false)
})
