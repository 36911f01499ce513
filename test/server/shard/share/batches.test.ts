// What share groups read from a batch, and what they leave of one.

import { describe, expect, test } from 'vitest'
import { compressedBatch } from '../../../../src/base/compression/record-batches.ts'
import { crc32c } from '../../../../src/base/lib/crc32c.ts'
import { viewOf } from '../../../../src/base/lib/view-of.ts'
import { Codec } from '../../../../src/base/model/codec.ts'
import {
  batchBaseSequence,
  batchLastOffset,
  ControlType,
  LOG_APPEND_TIME,
  setBatchMaxTimestamp,
} from '../../../../src/base/wire/record-batch.ts'
import { RecordBatchBuilder } from '../../../../src/base/wire/record-batch-builder.ts'
import { recordFactsOf } from '../../../../src/server/shard/share/record-facts.ts'
import { thinnedBatch } from '../../../../src/server/shard/share/thinned-batch.ts'
import { rangesOf } from '../../../groups/share/history.ts'
import { batchOf, recordsIn } from '../../../kit/batches.ts'

const WALL_MS = 1_700_000_000_000
const NOW_MS = 500
const factsOf = (batch: Uint8Array, delayMsMax = 60_000) =>
  recordFactsOf(batch, { isOrderedByKey: true, delayMsMax }, NOW_MS, WALL_MS)

function delayed(values: (string | number | null)[], timestampMs = WALL_MS, attributes = 0): Uint8Array {
  const headers = values.map((value) => ({
    key: 'millrace-deliver-at',
    value: value === null ? null : Buffer.from(`${value}`),
  }))
  const other = { key: 'millrace-deliver-by', value: Buffer.from(`${WALL_MS + 7}`) }
  return new RecordBatchBuilder(crc32c)
    .begin({ attributes })
    .add({ timestampMs, headers: [...headers, other] })
    .finish()
}

describe('the facts of records', () => {
  test.each(Object.entries(Codec))('equal keys have equal hashes, and a null key has none: %s', (_, codec) => {
    const records = ['a', 'b', null, 'a', '', '\0'].map((key) => ({ key, value: 'v' }))
    const facts = factsOf(compressedBatch(batchOf(records, { baseOffset: 10 }), codec, crc32c))
    const hashes = [10, 11, 12, 13, 14, 15, 16].map((offset) => facts.keyOf(offset))
    expect(hashes.map((hash) => hashes.indexOf(hash))).toEqual([0, 1, -1, 0, 4, 5, -1])
    expect(facts.keyOf(10)).toBe(hashes[0])
  })

  test('similar keys have different hashes', () => {
    const facts = factsOf(batchOf(Array.from({ length: 10_000 }, (_, i) => ({ key: `order-${i}`, value: '' }))))
    expect(new Set(Array.from({ length: 10_000 }, (_, i) => facts.keyOf(i))).size).toBe(10_000)
  })

  test.each([
    ['a time', [WALL_MS + 100], NOW_MS + 100],
    ['a past time', [WALL_MS - 1], 0],
    ['a time beyond the cap', ['9'.repeat(400)], NOW_MS + 60_000],
    ['the last of two', [WALL_MS + 100, WALL_MS + 200], NOW_MS + 200],
    ['none', [], 0],
    ['null', [null], 0],
    ['an empty text', [''], 0],
    ['a sign', [`+${WALL_MS + 100}`], 0],
    ['a date', ['2099-01-01'], 0],
  ])('the header of a delay: %s', (_, values, dueMs) => expect(factsOf(delayed(values)).dueMsOf(0)).toBe(dueMs))

  test("the cap counts from the record's time, and from now at the latest", () => {
    const far = [WALL_MS + 1e9]
    const appended = delayed(far, 5, LOG_APPEND_TIME)
    setBatchMaxTimestamp(viewOf(appended), 0, WALL_MS - 2000)
    const batches = [delayed(far, WALL_MS - 1000), appended, delayed(far, WALL_MS + 1000), delayed(far, -1)]
    expect(batches.map((batch) => factsOf(batch).dueMsOf(0) - NOW_MS)).toEqual([59_000, 58_000, 60_000, 60_000])
    expect(factsOf(delayed(far), 0).dueMsOf(0)).toBe(0)
  })

  test('a marker and a corrupt batch have none', () => {
    const marker = new RecordBatchBuilder(crc32c)
      .begin()
      .addControl(ControlType.Commit, WALL_MS, new Uint8Array(6))
      .finish()
    const corrupt = compressedBatch(batchOf([{ key: 'a', value: 'v' }]), Codec.Gzip, crc32c).fill(7, 61)
    expect([marker, corrupt].map((batch) => factsOf(batch).keyOf(0))).toEqual([Number.NaN, Number.NaN])
  })
})

describe('a thinned batch', () => {
  const records = Array.from({ length: 100 }, (_, i) => ({ value: `${i * 7919}`, timestampMs: WALL_MS + i }))
  const batch = batchOf(records, { baseOffset: 100, producerId: 1, baseSequence: 40 })

  test.each(Object.entries(Codec))('has the acquired records, and the offsets of the whole: %s', (_, codec) => {
    const thinned = thinnedBatch(compressedBatch(batch, codec, crc32c), rangesOf('3 99-100 150-151 300'), crc32c)
    expect(recordsIn(Buffer.from(thinned))).toEqual([0, 50, 51].map((at) => ({ offset: 100 + at, ...records[at] })))
    expect([batchLastOffset(viewOf(thinned), 0), batchBaseSequence(viewOf(thinned), 0)]).toEqual([199, 40])
  })

  test('is the batch itself if that is smaller, or has none of the records', () => {
    const compressed = compressedBatch(batchOf(Array(100).fill('x'.repeat(1000))), Codec.Zstd, crc32c)
    expect(thinnedBatch(compressed, rangesOf('0-9'), crc32c)).toBe(compressed)
    expect(thinnedBatch(batch, rangesOf('5'), crc32c)).toBe(batch)
  })
})
