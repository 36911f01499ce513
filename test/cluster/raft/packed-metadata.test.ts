import { expect, test } from 'vitest'
import { packMetadata, unpackMetadata } from '../../../src/cluster/raft/packed-metadata.ts'
import { partitionRecord, topicRecord } from '../metadata/records.ts'

const batch = { offset: 8, epoch: 2, records: [topicRecord('orders', 1), partitionRecord(1, 0)] }

test('another thread gets the same records', () => {
  expect(unpackMetadata(structuredClone(packMetadata(batch)))).toEqual(batch)
})

test('a batch that was read from the log travels as it was read, without its neighbours', () => {
  const encoded = packMetadata(batch).records!
  const read = Buffer.concat([Buffer.alloc(5000), encoded, Buffer.alloc(5000)])
  const packed = packMetadata({ ...batch, bytes: read.subarray(5000, 5000 + encoded.length) })
  expect(packed.records!.buffer.byteLength).toBe(encoded.length)
  expect(unpackMetadata(structuredClone(packed))).toEqual(batch)
})
