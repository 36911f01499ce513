// Kafka's producer snapshots: written from an idle log, read back, and rejected when they are corrupt.
import { expect, test } from 'vitest'
import type { PartitionLog } from '../../../src/storage/log/partition-log.ts'
import { ProducerState } from '../../../src/storage/log/producers/producer-state.ts'
import { Transactions } from '../../../src/storage/log/producers/transactions.ts'
import { decodeProducerSnapshot, storeProducerSnapshot } from '../../../src/storage/log/segment/producer-snapshot.ts'
import { crc32c } from '../../cluster/raft/crc32c.ts'
import { FakeDisk } from '../../cluster/raft/fake-disk.ts'
import { transactionalBatches } from './transactional-batches.ts'

function logAt(endOffset: number, producers: ProducerState | null, transactions: Transactions | null = null) {
  const identity = { topic: 't', topicId: '', partition: 0, directory: 'data/t-0' }
  return { identity, endOffset, producers, transactions, segments: [] } as unknown as PartitionLog
}

test('a snapshot has each producer with its last batch, whose sequence may have wrapped', async () => {
  const disk = new FakeDisk()
  const producers = new ProducerState()
  producers.record(7, 2, 0, 5, 10, 1000, 2000)
  producers.record(7, 2, 5, 3, 20, 1001, 2001)
  producers.record(2 ** 40, 0, 2 ** 31 - 2, 4, 30, 1002, 2002)
  await storeProducerSnapshot(disk, logAt(34, producers), crc32c)
  const path = 'data/t-0/00000000000000000034.snapshot'
  const none = { coordinatorEpoch: -1, transactionFirstOffset: -1 }
  expect([...decodeProducerSnapshot(disk.bytesOf(path), path, crc32c)]).toEqual([
    { producerId: 7, epoch: 2, lastSequence: 7, lastOffset: 22, offsetDelta: 2, timestamp: 1001, ...none },
    { producerId: 2 ** 40, epoch: 0, lastSequence: 1, lastOffset: 33, offsetDelta: 3, timestamp: 1002, ...none },
  ])
  // The next shutdown writes a new snapshot, and removes the old one.
  producers.record(7, 2, 8, 1, 34, 1003, 2003)
  await storeProducerSnapshot(disk, logAt(35, producers), crc32c)
  expect(await disk.list('data/t-0')).toEqual(['00000000000000000035.snapshot'])
  await storeProducerSnapshot(disk, logAt(50, null), crc32c)
  expect(await disk.list('data/t-0')).toHaveLength(1)
})

test('a snapshot has an open transaction, and a producer that has written nothing since its marker', async () => {
  const disk = new FakeDisk()
  const transactions = new Transactions()
  for (const bytes of transactionalBatches('p1 p2 p2+')) transactions.add(bytes, new DataView(bytes.buffer), 0)
  const producers = new ProducerState()
  producers.record(1, 0, 0, 1, 0, 1000, 5000)
  producers.recordMarker(2, 0, 5000)
  await storeProducerSnapshot(disk, logAt(3, producers, transactions), crc32c)
  const path = 'data/t-0/00000000000000000003.snapshot'
  expect([...decodeProducerSnapshot(disk.bytesOf(path), path, crc32c)]).toMatchObject([
    { producerId: 1, lastSequence: 0, timestamp: 1000, coordinatorEpoch: -1, transactionFirstOffset: 0 },
    { producerId: 2, lastSequence: -1, timestamp: 1002, coordinatorEpoch: 3, transactionFirstOffset: -1 },
  ])
})

test('a corrupt snapshot is rejected, whichever byte has changed', async () => {
  const disk = new FakeDisk()
  const producers = new ProducerState()
  for (const id of [0, 1]) producers.record(id, 0, 0, 1, id, 5, 0)
  await storeProducerSnapshot(disk, logAt(2, producers), crc32c)
  const bytes = Uint8Array.from(disk.bytesOf('data/t-0/00000000000000000002.snapshot'))
  for (let position = 0; position < bytes.length; position++) {
    const damaged = bytes.slice()
    damaged[position]! ^= 0x81
    expect(() => decodeProducerSnapshot(damaged, 'a.snapshot', crc32c), `${position}`).toThrow(/^a.snapshot: /)
  }
  expect(() => decodeProducerSnapshot(bytes.subarray(0, 5), 'a.snapshot', crc32c)).toThrow(
    'too few for a producer snapshot',
  )
})
