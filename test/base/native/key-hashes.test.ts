// The add-on sums up the hashes of a batch's keys as base/model/key-hashes.ts does, also in compressed batches.
import { crc32 } from 'node:zlib'
import { expect, test } from 'vitest'
import { compress } from '../../../src/base/compression/codecs.ts'
import { Codec } from '../../../src/base/model/codec.ts'
import { hashIdOf, hashOfKey, KEY_HASHES, KeySpread, UNPLACED } from '../../../src/base/model/key-hashes.ts'
import * as contract from '../../../src/base/native/contract.ts'
import { loadAddon } from '../../../src/base/native/load.ts'
import { StandInBatchValidator } from '../../../src/base/native/stand-in/batch.ts'
import { BATCH_HEADER_BYTES } from '../../../src/base/wire/record-batch.ts'
import { batchOf } from '../../kit/batches.ts'
import { seededIntegers } from '../../kit/random.ts'
import { sealBatch } from './batches.ts'

const SEED = 7
const { BatchValidator } = loadAddon()

function spreadOf(Validator: typeof BatchValidator, batch: Uint8Array, hashId: number) {
  const arena = new Uint8Array(new SharedArrayBuffer(batch.length))
  arena.set(batch)
  const results = new Int32Array(contract.RUN_RESULT_WORDS)
  const row = new Int32Array(contract.BATCH_WORDS)
  const limits = 1 | contract.RUN_DECOMPRESS | (hashId << contract.KEY_HASH_SHIFT)
  new Validator([arena], 64 << 20).validate(Int32Array.of(0, 0, batch.length, limits), 1, results, row)
  expect(results[0]).toBe(contract.RUN_OK)
  return {
    hasKey: (row[contract.BATCH_FLAGS]! & contract.BATCH_HAS_HASHED_KEY) !== 0,
    first: row[contract.BATCH_KEY_FIRST]! >>> 0,
    stride: row[contract.BATCH_KEY_STRIDE]! >>> 0,
  }
}

function compressed(batch: Buffer, codec: number): Buffer {
  const result = Buffer.concat([
    batch.subarray(0, BATCH_HEADER_BYTES),
    compress(codec, batch.subarray(BATCH_HEADER_BYTES)),
  ])
  result.writeInt32BE(result.length - 12, 8)
  result.writeInt16BE(codec, 21)
  return sealBatch(result)
}

test('the hashes are those that clients use', () => {
  const key = Buffer.from('foobar')
  expect(hashOfKey('crc32', key, 0, key.length)).toBe(crc32(key))
  // FNV-1a of this text is 0xbf9cf968, and Sarama takes the absolute value of the signed number.
  expect(hashOfKey('fnv1a', key, 0, key.length)).toBe(2 ** 32 - 0xbf9cf968)
  expect(KEY_HASHES.map((hash) => hashOfKey(hash, key, 0, -1))).toEqual([UNPLACED, UNPLACED, UNPLACED])
  expect(KEY_HASHES.filter((hash) => hashOfKey(hash, key, 0, 0) === UNPLACED)).toEqual(['crc32'])
})

test.each(KEY_HASHES)(`%s: every validator finds the same spread of random keys (seed ${SEED})`, (hash) => {
  const random = seededIntegers(SEED)
  // A long key spans the pieces in which a batch is decompressed.
  const randomKey = () => Uint8Array.from({ length: random(random(30) === 0 ? 200_000 : 12) }, () => random(256))
  for (let round = 0; round < 40; round++) {
    const keys = Array.from({ length: 1 + random(3) }, () => (random(5) === 0 ? null : randomKey()))
    const expected = new KeySpread()
    for (const key of keys) expected.add(hashOfKey(hash, key ?? new Uint8Array(), 0, key?.length ?? -1))

    const batch = batchOf(keys.map((key) => ({ key, value: 'v' })))
    expect(spreadOf(StandInBatchValidator, batch, hashIdOf(hash))).toEqual({ ...expected })
    expect(spreadOf(BatchValidator, batch, hashIdOf(hash))).toEqual({ ...expected })
    for (const codec of [Codec.Gzip, Codec.Snappy, Codec.Lz4, Codec.Zstd])
      expect(spreadOf(BatchValidator, compressed(batch, codec), hashIdOf(hash))).toEqual({ ...expected })
  }
})
