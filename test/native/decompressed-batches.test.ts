// The add-on's decompression. Compressed records give the same results as uncompressed ones, and corrupt ones are
// rejected whenever the codecs of src/compression reject them.
import { describe, expect, test } from 'vitest'
import { compress } from '../../src/compression/codecs.ts'
import { Codec } from '../../src/model/codec.ts'
import { ErrorCode } from '../../src/model/error-codes.ts'
import * as contract from '../../src/native/contract.ts'
import { loadAddon } from '../../src/native/load.ts'
import { recompress } from '../../src/shard/produce/recompress.ts'
import { BATCH_HEADER_BYTES } from '../../src/wire/record-batch.ts'
import { seededIntegers } from '../kit/random.ts'
import { crc32c } from '../raft/crc32c.ts'
import { type BatchFields, type BatchRecord, encodeBatch, recordBatch, sealBatch } from './batches.ts'

const { BATCH_FLAGS, BATCH_IS_UNCHECKED, BATCH_WORDS, RUN_INVALID_RECORD, RUN_OK, RUN_DECOMPRESS, RUN_RESULT_WORDS } =
  contract
const addon = loadAddon()
const CODECS = { gzip: Codec.Gzip, snappy: Codec.Snappy, lz4: Codec.Lz4, zstd: Codec.Zstd }
const MEGABYTE = 1 << 20

function validate(batch: Uint8Array, decompressedBytesMax = 64 * MEGABYTE, limits = 1 | RUN_DECOMPRESS) {
  const arena = new Uint8Array(new SharedArrayBuffer(batch.length))
  arena.set(batch)
  const results = new Int32Array(RUN_RESULT_WORDS)
  const row = new Int32Array(BATCH_WORDS)
  new addon.BatchValidator([arena], decompressedBytesMax).validate(
    Int32Array.of(0, 0, batch.length, limits),
    1,
    results,
    row,
  )
  return { status: results[0]!, row }
}

/** The same batch, its records compressed. */
function packed(batch: Uint8Array, codec: number, harm = (bytes: Uint8Array) => bytes): Buffer {
  const body = harm(compress(codec, batch.subarray(BATCH_HEADER_BYTES)))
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

describe.each(Object.entries(CODECS))('%s', (name, codec) => {
  const seed = Number(process.env.MILLRACE_SEED ?? 20261220)

  test('compressed records give the same results as uncompressed ones', () => {
    const random = seededIntegers(seed)
    for (let round = 0; round < 60; round++) {
      const fields: BatchFields = {
        baseTimestamp: BigInt(1.7e12 + random(1e9)),
        maxTimestamp: random(2) === 0 ? -1n : 2n,
      }
      const plain = recordBatch(randomRecords(random, 1 + random(random(4) === 0 ? 3000 : 20)), fields)
      const [opened, expected] = [validate(packed(plain, codec)), validate(plain)]
      expect(opened.status, `seed ${seed}, round ${round}`).toBe(RUN_OK)
      expect([seenOf(opened.row), opened.row[BATCH_FLAGS]]).toEqual([seenOf(expected.row), expected.row[BATCH_FLAGS]])
    }
  })

  test('corrupt batches are rejected, and no others', () => {
    const random = seededIntegers(seed + codec)
    const rules = { codec: null, level: undefined, checksRecords: true, decompressedBytesMax: 64 * MEGABYTE }
    const rounds = Number(process.env.MILLRACE_FUZZ_ROUNDS ?? 600)
    const tally = { taken: 0, rejected: 0, unnoticed: 0 }
    for (let round = 0; round < rounds; round++) {
      const plain = recordBatch(randomRecords(random, 1 + random(20)), { baseTimestamp: 1_700_000_000_000n })
      const batch = packed(plain, codec, (bytes) => corrupted(bytes, random))
      const { status, row } = validate(batch)
      const expected = recompress(batch, rules, crc32c)
      const what = `${name}, seed ${seed}, round ${round}`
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
    expect(Math.min(tally.taken, tally.rejected)).toBeGreaterThan(rounds / 20)
    // Releases of zstd differ a little in which corruption they notice, and there may be two of them here.
    expect(tally.unnoticed).toBeLessThanOrEqual(rounds / 200)
  })

  test('a batch that exceeds the limit stays compressed', () => {
    const plain = recordBatch([{ value: 'x'.repeat(100_000) }], { baseTimestamp: 5n, maxTimestamp: 3n })
    const { status, row } = validate(packed(plain, codec), 50_000)
    expect([status, row[BATCH_FLAGS]! & BATCH_IS_UNCHECKED]).toEqual([RUN_OK, BATCH_IS_UNCHECKED])
    // The timestamps come from the header: the first record has the base timestamp.
    expect(seenOf(row)).toEqual({ hasNullKey: false, timestampMax: 5, timestampMin: 5 })
    expect(validate(packed(plain, codec), 200_000).row[BATCH_FLAGS]! & BATCH_IS_UNCHECKED).toBe(0)
    expect(validate(packed(plain, codec), 200_000, 1).row[BATCH_FLAGS]! & BATCH_IS_UNCHECKED).toBe(BATCH_IS_UNCHECKED)
  })
})

test('a batch of a log that was compacted may have gaps, also compressed', () => {
  const records = [{ offsetDelta: 3 }, { offsetDelta: 9 }].map((record) => ({ ...record, value: 'x'.repeat(50) }))
  const batch = packed(recordBatch(records, { lastOffsetDelta: 12 }), Codec.Lz4)
  expect(validate(batch, MEGABYTE, 1 | RUN_DECOMPRESS | contract.RUN_FROM_LOG).status).toBe(RUN_OK)
  expect(validate(batch).status).toBe(RUN_INVALID_RECORD)
  const empty = packed(encodeBatch({ recordCount: 0, lastOffsetDelta: 7 }, Buffer.of()), Codec.Gzip)
  expect(validate(empty, MEGABYTE, 1 | RUN_DECOMPRESS | contract.RUN_FROM_LOG).status).toBe(RUN_OK)
})

function corrupted(bytes: Uint8Array, random: (below: number) => number): Uint8Array {
  const result = Buffer.from(bytes)
  const way = random(6)
  if (way === 0) return result
  if (way === 1) return result.subarray(0, random(result.length))
  if (way === 2) return Buffer.concat([result, Buffer.alloc(1 + random(9), random(256))])
  const end = way === 3 ? Math.min(result.length, 24) : result.length
  for (let count = 1 + random(3); count > 0; count--) result[random(end)]! ^= 1 << random(8)
  return result
}
