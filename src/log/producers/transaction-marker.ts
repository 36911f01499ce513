// The marker that ends a transaction: a control batch of one record.
//
//   key    i16 version   i16 type: 0 abort, 1 commit
//   value  i16 version   i32 epoch of the coordinator that wrote it
import { ErrorCode } from '../../model/error-codes.ts'
import { DecodeError } from '../../wire/errors.ts'
import { batchBytes, ControlType, TRANSACTIONAL } from '../../wire/record-batch.ts'
import type { RecordBatchBuilder } from '../../wire/record-batch-builder.ts'
import { RecordCursor } from '../../wire/record-cursor.ts'
import type { ProducerState } from './producer-state.ts'
import type { Transactions } from './transactions.ts'

const VALUE_VERSION = 0
const VALUE_BYTES = 6
const EPOCH_MAX = 2 ** 15 - 1

export interface TransactionMarker {
  readonly isCommit: boolean
  /** -1 if it is not there. */
  readonly coordinatorEpoch: number
}

/** Null for a control batch that ends no transaction: one of another type, or one that compaction has emptied. */
export function readMarker(bytes: Uint8Array, view: DataView, at: number): TransactionMarker | null {
  const cursor = new RecordCursor()
  try {
    cursor.reset(bytes, view, at, at + batchBytes(view, at))
    if (!cursor.next()) return null
  } catch (error) {
    if (error instanceof DecodeError) return null
    throw error
  }
  const { controlType, valueOffset, valueLength } = cursor
  if (controlType !== ControlType.Abort && controlType !== ControlType.Commit) return null
  const coordinatorEpoch = valueLength < VALUE_BYTES ? -1 : view.getInt32(valueOffset + 2)
  return { isCommit: controlType === ControlType.Commit, coordinatorEpoch }
}

/** The marker that somebody asks for. */
export interface AskedMarker {
  readonly producerId: number
  readonly producerEpoch: number
  readonly coordinatorEpoch: number
  /** From 2 on each transaction has an epoch of its own, and its marker has the next one. */
  readonly transactionVersion: number
  /** No coordinator has had a higher epoch. If a marker had one, those of real coordinators would be refused for ever. */
  readonly coordinatorEpochMax: number
}

/** The producers that a partition knows. */
export interface KnownProducers {
  readonly producers: ProducerState | null
  readonly transactions: Transactions | null
}

/** The producer's last epoch here; -1 if it is unknown. Records of coordinators have no sequences, and only `transactions` knows of them. */
export function lastEpochOf({ producers, transactions }: KnownProducers, producerId: number): number {
  return Math.max(producers?.epochOf(producerId) ?? -1, transactions?.producer(producerId)?.epoch ?? -1)
}

/** Why the marker is not written, or ErrorCode.None. Without a transaction it is written all the same: whoever asks may ask again. */
export function markerRefusal(
  known: KnownProducers,
  { producerId, producerEpoch, coordinatorEpoch, transactionVersion, coordinatorEpochMax }: AskedMarker,
): ErrorCode {
  const { transactions } = known
  const lastCoordinatorEpoch = transactions?.producer(producerId)?.coordinatorEpoch ?? -1
  if (coordinatorEpoch > Math.max(coordinatorEpochMax, lastCoordinatorEpoch)) return ErrorCode.InvalidRequest
  const epoch = lastEpochOf(known, producerId)
  // No epoch comes after the last one.
  const mustGrow = transactionVersion >= 2 && transactions?.isOpen(producerId) === true && producerEpoch < EPOCH_MAX
  if (producerEpoch < epoch || (mustGrow && producerEpoch === epoch)) return ErrorCode.InvalidProducerEpoch
  // Apache Kafka lets in markers with epochs that no coordinator has had. They must not shut out the real ones.
  const isNewerKnown = lastCoordinatorEpoch > coordinatorEpoch && lastCoordinatorEpoch <= coordinatorEpochMax
  return isNewerKnown ? ErrorCode.TransactionCoordinatorFenced : ErrorCode.None
}

export interface MarkerToWrite extends TransactionMarker {
  readonly producerId: number
  readonly producerEpoch: number
  readonly timestampMs: number
}

/** The marker as a batch. Its bytes are the builder's until the next batch. */
export function markerBatch(builder: RecordBatchBuilder, marker: MarkerToWrite): Uint8Array {
  const { producerId, producerEpoch, isCommit, coordinatorEpoch, timestampMs } = marker
  const value = new Uint8Array(VALUE_BYTES)
  const view = new DataView(value.buffer)
  view.setInt16(0, VALUE_VERSION)
  view.setInt32(2, coordinatorEpoch)
  const type = isCommit ? ControlType.Commit : ControlType.Abort
  return builder
    .begin({ attributes: TRANSACTIONAL, producerId, producerEpoch })
    .addControl(type, timestampMs, value)
    .finish()
}
