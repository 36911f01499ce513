// Encodes and decodes the records of __transaction_state, in Apache Kafka's format.

import {
  type PartitionsSchema,
  readTransactionLogKey,
  readTransactionLogValue,
  writeTransactionLogKey,
  writeTransactionLogValue,
} from '../../../base/wire/generated/transaction-records.ts'
import { Reader } from '../../../base/wire/reader.ts'
import { Writer } from '../../../base/wire/writer.ts'
import type { CoordinatorRecord } from '../contract.ts'
import { copyWritten, openBytes } from '../record-bytes.ts'
import { NO_PARTITIONS, Status, type TransactionState } from './transaction-state.ts'

const ID_KEY = 0
const VALUE_VERSION_MAX = 1

export interface ReplayedState {
  readonly transactionalId: string
  /** Null if the id has expired. */
  readonly state: TransactionState | null
}

const reader = new Reader()
const writer = new Writer()

/** Returns undefined for a record of a later Kafka version. Throws a DecodeError for a corrupt record. */
export function readStateRecord(key: Uint8Array, value: Uint8Array | null): ReplayedState | undefined {
  openBytes(reader, key)
  if (reader.readInt16() !== ID_KEY) return undefined
  const { transactionalId } = readTransactionLogKey(reader, 0)
  if (value === null) return { transactionalId, state: null }
  openBytes(reader, value)
  const version = reader.readInt16()
  if (version < 0 || version > VALUE_VERSION_MAX) return undefined
  const read = readTransactionLogValue(reader, version)
  const { transactionStatus, transactionPartitions } = read
  if (transactionStatus < Status.Empty || transactionStatus > Status.CompleteAbort) reader.fail('unknown record')
  const state: TransactionState = {
    status: transactionStatus as Status,
    producerId: read.producerId,
    previousProducerId: read.previousProducerId,
    nextProducerId: read.nextProducerId,
    epoch: read.producerEpoch,
    lastEpoch: read.lastProducerEpoch,
    timeoutMs: read.transactionTimeoutMs,
    partitions: transactionPartitions?.length ? transactionPartitions : NO_PARTITIONS,
    startMs: read.transactionStartTimestampMs,
    updatedMs: read.transactionLastUpdateTimestampMs,
    version: read.clientTransactionVersion,
  }
  return { transactionalId, state }
}

/**
 * `level` is that of the feature transaction.version. At level 0 Kafka writes version 0, which has no tagged fields.
 * Every broker that can be in the cluster reads version 1 too.
 */
export function stateRecord(transactionalId: string, state: TransactionState, level: number): CoordinatorRecord {
  const key = idKey(transactionalId)
  const version = level >= 1 || state.lastEpoch !== -1 ? 1 : 0
  writer.rewind()
  writer.writeInt16(version)
  writeTransactionLogValue(writer, version, {
    producerId: state.producerId,
    previousProducerId: state.previousProducerId,
    nextProducerId: state.nextProducerId,
    producerEpoch: state.epoch,
    transactionTimeoutMs: state.timeoutMs,
    transactionStatus: state.status,
    transactionPartitions: state.status === Status.Empty ? null : (state.partitions as PartitionsSchema[]),
    transactionLastUpdateTimestampMs: state.updatedMs,
    transactionStartTimestampMs: state.startMs,
    clientTransactionVersion: state.version,
    nextProducerEpoch: -1,
    lastProducerEpoch: state.lastEpoch,
  })
  return { key, value: copyWritten(writer) }
}

export function idTombstone(transactionalId: string): CoordinatorRecord {
  return { key: idKey(transactionalId), value: null }
}

function idKey(transactionalId: string): Uint8Array {
  writer.rewind()
  writer.writeInt16(ID_KEY)
  writeTransactionLogKey(writer, 0, { transactionalId })
  return copyWritten(writer)
}
