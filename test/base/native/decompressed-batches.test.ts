// The add-on's decompression. Compressed records give the same results as uncompressed ones, and corrupt ones are
// rejected whenever the codecs of src/base/compression reject them.
import { closeSync, openSync } from 'node:fs'
import { compressSync as rawSnappy } from 'snappy'
import { describe, expect, onTestFinished, test } from 'vitest'
import { compress } from '../../../src/base/compression/codecs.ts'
import { xxhash32 } from '../../../src/base/compression/xxhash32.ts'
import { Codec } from '../../../src/base/model/codec.ts'
import { ErrorCode } from '../../../src/base/model/error-codes.ts'
import * as contract from '../../../src/base/native/contract.ts'
import { loadAddon } from '../../../src/base/native/load.ts'
import { BATCH_HEADER_BYTES } from '../../../src/base/wire/record-batch.ts'
import { recompress } from '../../../src/server/shard/produce/recompress.ts'
import { crc32c } from '../../cluster/raft/crc32c.ts'
import { seededIntegers } from '../../kit/random.ts'
import { until } from '../../kit/until.ts'
import { type BatchFields, type BatchRecord, encodeBatch, recordBatch, sealBatch } from './batches.ts'
import { corrupted, ROUNDS, SEED } from './corruption.ts'

const { BATCH_FLAGS, BATCH_IS_UNCHECKED, BATCH_WORDS, RUN_INVALID_RECORD, RUN_OK, RUN_DECOMPRESS, RUN_RESULT_WORDS } =
  contract
const addon = loadAddon()
const CODECS = { gzip: Codec.Gzip, snappy: Codec.Snappy, lz4: Codec.Lz4, zstd: Codec.Zstd }
const MEGABYTE = 1 << 20

type Encode = (bytes: Uint8Array) => Uint8Array
type Format = readonly [name: string, codec: number, encode: Encode]
/** The broker writes the first four. Only clients write the others. */
const FORMATS: readonly Format[] = [
  ...Object.entries(CODECS).map(([name, codec]): Format => [name, codec, (bytes) => compress(codec, bytes)]),
  ['raw snappy', Codec.Snappy, rawSnappy],
  ['lz4 with all optional fields', Codec.Lz4, fullLz4],
]

/**
 * Writes a frame with its content size and all checksums. The blocks are uncompressed and short, so that many records
 * span two.
 */
function fullLz4(bytes: Uint8Array): Uint8Array {
  const words = (...values: number[]) => Buffer.from(Uint32Array.from(values).buffer)
  const descriptor = Buffer.of(0x7c, 0x40, ...words(bytes.length, 0))
  const parts: Uint8Array[] = [words(0x184d2204), descriptor, Buffer.of(xxhash32(descriptor) >>> 8)]
  for (let at = 0; at < bytes.length; at += 1001) {
    const block = bytes.subarray(at, at + 1001)
    parts.push(words(2 ** 31 + block.length), block, words(xxhash32(block)))
  }
  return Buffer.concat([...parts, words(0, xxhash32(bytes))])
}

/** The arena ends where the batch ends, so that a sanitizer sees an overread. */
function arenaOf(batch: Uint8Array): Uint8Array {
  const arena = new Uint8Array(new SharedArrayBuffer(batch.length))
  arena.set(batch)
  return arena
}

function validate(batch: Uint8Array, decompressedBytesMax = 64 * MEGABYTE, limits = 1 | RUN_DECOMPRESS) {
  const results = new Int32Array(RUN_RESULT_WORDS)
  const row = new Int32Array(BATCH_WORDS)
  new addon.BatchValidator([arenaOf(batch)], decompressedBytesMax).validate(
    Int32Array.of(0, 0, batch.length, limits),
    1,
    results,
    row,
  )
  return { status: results[0]!, row }
}

/** The same batch, its records compressed. */
function packed(batch: Uint8Array, codec: number, encode: Encode = (bytes) => compress(codec, bytes)): Buffer {
  const body = encode(batch.subarray(BATCH_HEADER_BYTES))
  const result = Buffer.concat([batch.subarray(0, BATCH_HEADER_BYTES), body])
  result.writeInt32BE(result.length - 12, 8)
  result.writeInt16BE((result.readInt16BE(21) & ~7) | codec, 21)
  return sealBatch(result)
}

function seenOf(row: Int32Array) {
  const time = (word: number) => row[word + 1]! * 2 ** 32 + (row[word]! >>> 0)
  const hasNullKey = (row[BATCH_FLAGS]! & contract.BATCH_HAS_NULL_KEY) !== 0
  const [timestampMax, timestampMin] = [contract.BATCH_MAX_TIMESTAMP, contract.BATCH_MIN_TIMESTAMP].map(time)
  return { hasNullKey, timestampMax, timestampMin }
}

function randomRecords(random: (below: number) => number, count: number): BatchRecord[] {
  const text = () => 'some words, '.repeat(random(random(count * 9) === 0 ? 9000 : 9)) + random(1e6)
  return Array.from({ length: count }, (_, offsetDelta) => ({
    offsetDelta,
    timestampDelta: random(5) === 0 ? random(2 ** 33) - 2 ** 32 : random(1000),
    key: random(20) === 0 ? null : text(),
    value: random(9) === 0 ? null : text(),
    headers: random(4) === 0 ? [['name', text()]] : [],
  }))
}

describe.each(FORMATS)('%s', (name, codec, encode) => {
  test('compressed records give the same results as uncompressed ones', () => {
    const random = seededIntegers(SEED)
    for (let round = 0; round < 60; round++) {
      const fields: BatchFields = {
        baseTimestamp: BigInt(1.7e12 + random(1e9)),
        maxTimestamp: random(2) === 0 ? -1n : 2n,
      }
      const plain = recordBatch(randomRecords(random, 1 + random(random(4) === 0 ? 3000 : 20)), fields)
      const opened = validate(packed(plain, codec, encode))
      const expected = validate(plain)
      expect(opened.status, `seed ${SEED}, round ${round}`).toBe(RUN_OK)
      expect([seenOf(opened.row), opened.row[BATCH_FLAGS]]).toEqual([seenOf(expected.row), expected.row[BATCH_FLAGS]])
    }
  })

  test('corrupt batches are rejected, and no others', () => {
    const random = seededIntegers(SEED + codec)
    const rules = { codec: null, level: undefined, checksRecords: true, decompressedBytesMax: 64 * MEGABYTE }
    const tally = { taken: 0, rejected: 0, unnoticed: 0 }
    for (let round = 0; round < ROUNDS; round++) {
      const plain = recordBatch(randomRecords(random, 1 + random(20)), { baseTimestamp: 1_700_000_000_000n })
      const batch = packed(plain, codec, (bytes) => corrupted(encode(bytes), random))
      const { status, row } = validate(batch)
      const expected = recompress(batch, rules, crc32c)
      const what = `${name}, seed ${SEED}, round ${round}`
      if (codec === Codec.Zstd && typeof expected === 'number' && status === RUN_OK) tally.unnoticed++
      else if (typeof expected === 'number') {
        expect([status, expected], what).toEqual([RUN_INVALID_RECORD, ErrorCode.InvalidRecord])
        tally.rejected++
      } else {
        const { batch: _, ...seen } = expected
        expect({ status, ...seenOf(row) }, what).toEqual({ status: RUN_OK, ...seen })
        tally.taken++
      }
    }
    expect(Math.min(tally.taken, tally.rejected)).toBeGreaterThan(ROUNDS / 20)
    // Releases of zstd differ a little in which corruption they notice, and there may be two of them here.
    expect(tally.unnoticed).toBeLessThanOrEqual(ROUNDS / 200)
  })

  test('corrupt records are judged alike, compressed or not', () => {
    const random = seededIntegers(SEED)
    const statuses = new Set<number>()
    for (let round = 0; round < ROUNDS / 4; round++) {
      const intact = recordBatch(randomRecords(random, 1 + random(20)))
      const plain = packed(intact, Codec.None, (bytes) => corrupted(bytes, random))
      const { status } = validate(plain)
      expect(validate(packed(plain, codec, encode)).status, `seed ${SEED}, round ${round}`).toBe(status)
      statuses.add(status)
    }
    expect(statuses).toEqual(new Set([RUN_OK, RUN_INVALID_RECORD]))
  })
})

test.each(Object.entries(CODECS))('a %s batch that exceeds the limit stays compressed', (_, codec) => {
  const plain = recordBatch([{ value: 'x'.repeat(100_000) }], { baseTimestamp: 5n, maxTimestamp: 3n })
  const { status, row } = validate(packed(plain, codec), 50_000)
  expect([status, row[BATCH_FLAGS]! & BATCH_IS_UNCHECKED]).toEqual([RUN_OK, BATCH_IS_UNCHECKED])
  // The timestamps come from the header: the first record has the base timestamp.
  expect(seenOf(row)).toEqual({ hasNullKey: false, timestampMax: 5, timestampMin: 5 })
  expect(validate(packed(plain, codec), 200_000).row[BATCH_FLAGS]! & BATCH_IS_UNCHECKED).toBe(0)
  expect(validate(packed(plain, codec), 200_000, 1).row[BATCH_FLAGS]! & BATCH_IS_UNCHECKED).toBe(BATCH_IS_UNCHECKED)
})

test('a batch of a log that was compacted may have gaps, also compressed', () => {
  const records = [{ offsetDelta: 3 }, { offsetDelta: 9 }].map((record) => ({ ...record, value: 'x'.repeat(50) }))
  const batch = packed(recordBatch(records, { lastOffsetDelta: 12 }), Codec.Lz4)
  expect(validate(batch, MEGABYTE, 1 | RUN_DECOMPRESS | contract.RUN_FROM_LOG).status).toBe(RUN_OK)
  expect(validate(batch).status).toBe(RUN_INVALID_RECORD)
  const empty = packed(encodeBatch({ recordCount: 0, lastOffsetDelta: 7 }, Buffer.of()), Codec.Gzip)
  expect(validate(empty, MEGABYTE, 1 | RUN_DECOMPRESS | contract.RUN_FROM_LOG).status).toBe(RUN_OK)
})

test("the decompressor's thread, which reuses its unpackers, judges each batch as a new validator does", async () => {
  const random = seededIntegers(SEED)
  const batches = Array.from({ length: contract.DECOMPRESSOR_SLOTS }, (_, slot) => {
    const [, codec, encode] = FORMATS[slot % FORMATS.length]!
    return packed(recordBatch(randomRecords(random, 1 + random(20))), codec, (bytes) =>
      corrupted(encode(bytes), random),
    )
  })
  const words = (count: number) => new Int32Array(new SharedArrayBuffer(4 * count))
  const progress = words(contract.DECOMPRESSOR_WORDS)
  const results = words(batches.length * RUN_RESULT_WORDS)
  const tables = { progress, results, rows: words(batches.length * BATCH_WORDS) }
  const doorbell = openSync('/dev/null', 'w')
  const decompressor = new addon.BatchDecompressor(batches.map(arenaOf), tables, doorbell, 64 * MEGABYTE)
  closeSync(doorbell)
  onTestFinished(() => decompressor.close())
  for (const [arena, { length }] of batches.entries()) decompressor.submit(arena, 0, length, 0)
  await until(() => Atomics.load(progress, contract.DECOMPRESSOR_DONE) === batches.length)
  const statuses = batches.map((_, slot) => results[slot * RUN_RESULT_WORDS])
  expect(statuses).toEqual(batches.map((batch) => validate(batch).status))
  expect(new Set(statuses)).toEqual(new Set([RUN_OK, RUN_INVALID_RECORD]))
})
