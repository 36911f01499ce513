// Maps errors that older clients do not know.
import { ErrorCode } from '../../../base/model/error-codes.ts'

/** Versions before `knownFrom` get INVALID_PRODUCER_EPOCH in place of PRODUCER_FENCED (KIP-588). */
export function fencedError(error: ErrorCode, apiVersion: number, knownFrom: number): ErrorCode {
  return error === ErrorCode.ProducerFenced && apiVersion < knownFrom ? ErrorCode.InvalidProducerEpoch : error
}

/**
 * Versions before `knownFrom` get UNKNOWN_PRODUCER_ID in place of TRANSACTION_ABORTABLE. Their clients then abort and
 * continue.
 */
export function abortableError(error: ErrorCode, apiVersion: number, knownFrom: number): ErrorCode {
  return error === ErrorCode.TransactionAbortable && apiVersion < knownFrom ? ErrorCode.UnknownProducerId : error
}
