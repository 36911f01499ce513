// Errors that older clients know by another name.
import { ErrorCode } from '../../model/error-codes.ts'

/** PRODUCER_FENCED came late: clients before `knownFrom` take INVALID_PRODUCER_EPOCH for it. */
export function fencedError(error: ErrorCode, apiVersion: number, knownFrom: number): ErrorCode {
  return error === ErrorCode.ProducerFenced && apiVersion < knownFrom ? ErrorCode.InvalidProducerEpoch : error
}

/** TRANSACTION_ABORTABLE came late, too. Older clients abort after UNKNOWN_PRODUCER_ID, and go on. */
export function abortableError(error: ErrorCode, apiVersion: number, knownFrom: number): ErrorCode {
  return error === ErrorCode.TransactionAbortable && apiVersion < knownFrom ? ErrorCode.UnknownProducerId : error
}
