// Sorting the records of batches by the partitions of their keys.
import { expect, test } from 'vitest'
import { compressedBatch, decompressedBatch } from '../../../src/base/compression/record-batches.ts'
import { Codec } from '../../../src/base/model/codec.ts'
import { RecordBatchBuilder } from '../../../src/base/wire/record-batch-builder.ts'
import { repartitioned } from '../../../src/server/shard/produce/repartition.ts'
import { crc32c } from '../../cluster/raft/crc32c.ts'

/** Of two partitions, crc32 places the key `d` in the first and `a` in the second. */
const JOB = { hash: 'crc32', partitionCount: 2, partition: 0, batchBytesMax: 1000 } as const

function recordOf(key: string | null, timestampMs: number, valueBytes = 1) {
  const headers = [{ key: 'trace', value: null }]
  return { timestampMs, key: key === null ? null : Buffer.from(key), value: Buffer.alloc(valueBytes), headers }
}

function batchOf(codec: number, ...records: ReturnType<typeof recordOf>[]): Uint8Array {
  const builder = new RecordBatchBuilder(crc32c).begin()
  for (const record of records) builder.add(record)
  return compressedBatch(builder.finish(), codec, crc32c)
}

test('records keep their order, timestamps, headers and codec, and those without a key stay', () => {
  const batches = [
    batchOf(Codec.Gzip, recordOf('a', 50), recordOf('d', 10), recordOf(null, 30)),
    batchOf(Codec.Gzip, recordOf('a', 20)),
    batchOf(Codec.None, recordOf('a', 70)),
  ]
  expect(Object.fromEntries(repartitioned({ ...JOB, batches }, crc32c))).toEqual({
    0: [batchOf(Codec.Gzip, recordOf('d', 10), recordOf(null, 30))],
    1: [batchOf(Codec.Gzip, recordOf('a', 50), recordOf('a', 20)), batchOf(Codec.None, recordOf('a', 70))],
  })
})

test('no batch outgrows the limit, unless one record does', () => {
  const batches = [batchOf(Codec.Gzip, ...[400, 400, 400, 5000, 1].map((bytes) => recordOf('a', 1, bytes)))]
  const sizes = repartitioned({ ...JOB, batches }, crc32c)
    .get(1)!
    .map((batch) => decompressedBatch(batch, 1e6).length)
  expect(sizes.map((size) => size > JOB.batchBytesMax)).toEqual([false, false, true, false])
})
