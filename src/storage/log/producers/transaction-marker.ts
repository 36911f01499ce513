// The marker that ends a transaction: a control batch of one record.
//
//   key    i16 version   i16 type: 0 abort, 1 commit
//   value  i16 version   i32 epoch of the coordinator that wrote it
import { ErrorCode } from '../../../base/model/error-codes.ts'
import { DecodeError } from '../../../base/wire/errors.ts'
import { batchBytes, ControlType, TRANSACTIONAL } from '../../../base/wire/record-batch.ts'
import type { RecordBatchBuilder } from '../../../base/wire/record-batch-builder.ts'
import { RecordCursor } from '../../../base/wire/record-cursor.ts'

const VALUE_VERSION = 0
const VALUE_BYTES = 6
const EPOCH_MAX = 2 ** 15 - 1

export interface TransactionMarker {
  readonly isCommit: boolean
  /** -1 if the marker's value is too short to have it. */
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

/** A marker as WriteTxnMarkers requests it. */
export interface RequestedMarker {
  readonly producerId: number
  readonly producerEpoch: number
  readonly coordinatorEpoch: number
  /** From version 2 on, each transaction has its own producer epoch, and its marker has the next one (KIP-890). */
  readonly transactionVersion: number
  /**
   * The highest epoch that a coordinator can have had. A marker with a higher one would fence the real coordinators for
   * ever.
   */
  readonly coordinatorEpochMax: number
}

/** The part of a log's `ProducerState` and `Transactions` that validates a marker. */
export interface KnownProducers {
  readonly producers: { epochOf(producerId: number): number } | null
  readonly transactions: {
    isOpen(producerId: number): boolean
    producer(producerId: number): { readonly epoch: number; readonly coordinatorEpoch: number } | undefined
  } | null
}

/**
 * Returns the producer's last epoch here, or -1. Coordinators' records have no sequences, so only `transactions` knows
 * them.
 */
export function lastEpochOf({ producers, transactions }: KnownProducers, producerId: number): number {
  return Math.max(producers?.epochOf(producerId) ?? -1, transactions?.producer(producerId)?.epoch ?? -1)
}

/**
 * Returns the error that rejects the marker, or ErrorCode.None. A marker without an open transaction is valid: it may
 * be a retry.
 */
export function validateMarker(
  known: KnownProducers,
  { producerId, producerEpoch, coordinatorEpoch, transactionVersion, coordinatorEpochMax }: RequestedMarker,
): ErrorCode {
  const { transactions } = known
  const lastCoordinatorEpoch = transactions?.producer(producerId)?.coordinatorEpoch ?? -1
  if (coordinatorEpoch > Math.max(coordinatorEpochMax, lastCoordinatorEpoch)) return ErrorCode.InvalidRequest
  const epoch = lastEpochOf(known, producerId)
  // The highest epoch cannot be bumped.
  const mustGrow = transactionVersion >= 2 && transactions?.isOpen(producerId) === true && producerEpoch < EPOCH_MAX
  if (producerEpoch < epoch || (mustGrow && producerEpoch === epoch)) return ErrorCode.InvalidProducerEpoch
  // Apache Kafka accepts markers with epochs that no coordinator has had. They must not fence the real coordinators.
  const isNewerKnown = lastCoordinatorEpoch > coordinatorEpoch && lastCoordinatorEpoch <= coordinatorEpochMax
  return isNewerKnown ? ErrorCode.TransactionCoordinatorFenced : ErrorCode.None
}

export interface MarkerToWrite extends TransactionMarker {
  readonly producerId: number
  readonly producerEpoch: number
  readonly timestampMs: number
}

/** Builds the marker's batch. The bytes belong to the builder, and are valid until its next batch. */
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
