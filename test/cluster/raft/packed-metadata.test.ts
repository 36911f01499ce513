import { expect, test } from 'vitest'
import { packMetadata, unpackMetadata } from '../../../src/cluster/raft/packed-metadata.ts'
import { partitionChange, partitionRecord, topicRecord } from '../metadata/records.ts'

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

test.each([1, 3, 6, 7, 50])('records that repeat with a period of %i arrive unchanged', (period) => {
  const records = Array.from({ length: 200 }, (_, partition) => {
    const leader = partition % period
    const topic = 1 + Math.floor(partition / 70)
    return partition % 100 < 50
      ? partitionRecord(topic, partition << 10, { leader })
      : partitionChange(topic, partition << 10, { leader })
  })
  expect(unpackMetadata(packMetadata({ ...batch, records })).records).toEqual(records)
})
