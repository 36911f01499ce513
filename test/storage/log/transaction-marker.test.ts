// Transaction markers: which are valid to write, and which end a transaction when they are read.

import { expect, test } from 'vitest'
import { ErrorCode } from '../../../src/base/model/error-codes.ts'
import { RecordBatchBuilder } from '../../../src/base/wire/record-batch-builder.ts'
import { ProducerState } from '../../../src/storage/log/producers/producer-state.ts'
import { markerBatch, readMarker, validateMarker } from '../../../src/storage/log/producers/transaction-marker.ts'
import { Transactions } from '../../../src/storage/log/producers/transactions.ts'
import { producersIn, snapshotOf } from '../../../src/storage/log/segment/producer-snapshot.ts'
import { crc32c } from '../../cluster/raft/crc32c.ts'
import { transactionalBatches } from './transactional-batches.ts'

const EPOCH_LAST = 32767
const { None, InvalidProducerEpoch, InvalidRequest, TransactionCoordinatorFenced } = ErrorCode

/** The markers in the script are of a coordinator with epoch 3; producer 8 has written plain records with epoch 4. */
function knownAfter(script: string) {
  const transactions = new Transactions()
  const producers = new ProducerState()
  producers.record(8, 4, 0, 1, 0, 0, 0)
  for (const bytes of transactionalBatches(script)) transactions.add(bytes, new DataView(bytes.buffer), 0)
  for (const { producerId, epoch } of producersIn(snapshotOf(null, transactions)))
    producers.resume(producerId, epoch, 0)
  return { producers, transactions }
}

test.each([
  ['the epoch of the transaction or a later one, before transaction version 2', 'p1@5', 0, [4, 5, 6], [1, 0, 0]],
  ['a later epoch only, from transaction version 2 on', 'p1@5', 2, [4, 5, 6], [1, 1, 0]],
  ['a repeat, when the transaction has ended', 'p1@5 p1@6+', 2, [5, 6, 7], [1, 0, 0]],
  ['the highest epoch, even if the transaction had it', `p1@${EPOCH_LAST}`, 2, [EPOCH_LAST], [0]],
])('a marker is written with %s', (_, script, transactionVersion, epochs, rejected) => {
  const known = knownAfter(script)
  const found = epochs.map((producerEpoch) =>
    validateMarker(known, {
      producerId: 1,
      producerEpoch,
      coordinatorEpoch: 3,
      coordinatorEpochMax: 3,
      transactionVersion,
    }),
  )
  expect(found).toEqual(rejected.map((isRefused) => (isRefused ? InvalidProducerEpoch : None)))
})

test('a marker is written for a producer without a transaction, but not with an epoch before that of its records', () => {
  const known = knownAfter('r')
  const errorOf = (producerId: number, producerEpoch: number) =>
    validateMarker(known, {
      producerId,
      producerEpoch,
      coordinatorEpoch: 0,
      coordinatorEpochMax: 0,
      transactionVersion: 0,
    })
  expect([errorOf(1, 0), errorOf(8, 4), errorOf(8, 3)]).toEqual([None, None, InvalidProducerEpoch])
})

test('a coordinator is fenced by a newer one, and an impossible coordinator epoch is rejected', () => {
  const known = knownAfter('p1 p1+ p2')
  const errorOf = (producerId: number, coordinatorEpoch: number, coordinatorEpochMax: number) =>
    validateMarker(known, {
      producerId,
      producerEpoch: 0,
      coordinatorEpoch,
      coordinatorEpochMax,
      transactionVersion: 0,
    })
  expect([2, 3, 4].map((epoch) => errorOf(1, epoch, 3))).toEqual([TransactionCoordinatorFenced, None, InvalidRequest])
  expect([2, 3, 4].map((epoch) => errorOf(2, epoch, 3))).toEqual([None, None, InvalidRequest])
  // Apache Kafka has accepted an epoch that the metadata does not know. Both its tool, with that epoch, and real
  // coordinators can write markers.
  expect([0, 2, 3, 4].map((epoch) => errorOf(1, epoch, 2))).toEqual([None, None, None, InvalidRequest])
})

test('markers of later versions are read, other control records end nothing', () => {
  const builder = new RecordBatchBuilder(crc32c)
  const marker = { producerId: 1, producerEpoch: 0, isCommit: true, coordinatorEpoch: 7, timestampMs: 0 }
  const read = (bytes: Uint8Array) => readMarker(bytes, new DataView(bytes.buffer, bytes.byteOffset, bytes.length), 0)
  expect(read(markerBatch(builder, marker))).toEqual({ isCommit: true, coordinatorEpoch: 7 })
  const control = (type: number, value: Uint8Array) => builder.begin().addControl(type, 0, value).finish()
  // Version 1, with a field more.
  expect(read(control(0, Uint8Array.of(0, 1, 0, 0, 0, 7, 9)))).toEqual({ isCommit: false, coordinatorEpoch: 7 })
  expect([2, 6, 99].map((type) => read(control(type, new Uint8Array(6))))).toEqual([null, null, null])
})
