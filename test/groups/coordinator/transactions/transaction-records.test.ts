// Records of __transaction_state from later versions of Kafka, and corrupt ones.
import { expect, test } from 'vitest'
import { DecodeError } from '../../../../src/base/wire/errors.ts'
import { readStateRecord, stateRecord } from '../../../../src/groups/coordinator/transactions/transaction-records.ts'
import {
  unusedState,
  withPartitions,
  withProducer,
} from '../../../../src/groups/coordinator/transactions/transaction-state.ts'
import { Bench } from './harness.ts'

const producer = { producerId: 7, epoch: 3, lastEpoch: -1, timeoutMs: 60_000 }
const open = withPartitions(
  withProducer(unusedState(7), producer, 1000),
  [{ topic: 'orders', partitionIds: [0, 2] }],
  2,
  2000,
)
const { key, value } = stateRecord('id', open, 2)

/** Replaces the version, which is the second byte. */
function ofVersion(version: number, bytes: Uint8Array): Uint8Array {
  return bytes.with(1, version)
}

test('records of a later Kafka version are skipped during the load', () => {
  const bench = new Bench()
  bench.log.push({ key: ofVersion(1, key), value }, { key, value }, { key, value: ofVersion(2, value!) })
  bench.log.push({ key: ofVersion(1, key), value: null })
  bench.restart()
  expect(bench.describe()).toMatchObject({ transactionState: 'Ongoing', producerId: 7, producerEpoch: 3 })
})

test('a truncated or corrupt record throws nothing but a DecodeError', () => {
  for (let length = 0; length < value!.length; length++) {
    expect(() => readStateRecord(key, value!.subarray(0, length))).toThrow(DecodeError)
  }
  for (let at = 2; at < value!.length; at++) {
    for (const byte of [0, 0x7f, 0x80, 0xff]) {
      try {
        readStateRecord(key, value!.with(at, byte))
      } catch (error) {
        expect(error).toBeInstanceOf(DecodeError)
      }
    }
  }
})
