// Generated from schema/66-list-transactions.schema by scripts/generate-codecs.mjs: change that.
// ListTransactions: the transactions of a coordinator.
//
// v1 by age   v2 by a pattern of their ids

import { getInt64, setInt64 } from '../../lib/int64.ts'
import { codecOf, type Unthrottled } from '../codec.ts'
import { type Reader, readItems } from '../reader.ts'
import type { Writer } from '../writer.ts'

export const listTransactionsApi = {
  key: 66, name: 'ListTransactions', minVersion: 0, maxVersion: 2, flexibleFrom: 0,
  write: writeListTransactionsRequest, read: readListTransactionsResponse,
} as const
export const listTransactionsCodec = /* @__PURE__ */ codecOf(
  listTransactionsApi,
  readListTransactionsRequest,
  writeListTransactionsResponse,
)

export interface ListTransactionsRequest {
  stateFilters: string[]
  producerIdFilters: number[]
  durationFilter: number
  transactionalIdPattern: string | null
}

export function readListTransactionsRequest(reader: Reader, version: number): ListTransactionsRequest {
  const into: ListTransactionsRequest = {
    stateFilters: [],
    producerIdFilters: [],
    durationFilter: -1,
    transactionalIdPattern: null,
  }
  const { view } = reader
  into.stateFilters = reader.readStrings(reader.readArrayCount(true, 1, 16), true)
  into.producerIdFilters = reader.readInt64s(reader.readArrayCount(true, 8, 16))
  if (version >= 1) {
    const at = reader.take(8)
    into.durationFilter = getInt64(view, at)
  }
  if (version >= 2) into.transactionalIdPattern = reader.readNullableString(true)
  reader.skipTaggedFields()
  return into
}

export function writeListTransactionsRequest(writer: Writer, version: number, value: ListTransactionsRequest): void {
  writer.writeArrayCount(value.stateFilters.length, true)
  writer.writeStrings(value.stateFilters, true)
  writer.writeArrayCount(value.producerIdFilters.length, true)
  writer.writeInt64s(value.producerIdFilters)
  if (version >= 1) {
    const at = writer.reserve(8)
    setInt64(writer.view, at, value.durationFilter)
  }
  if (version >= 2) writer.writeNullableString(value.transactionalIdPattern, true)
  writer.writeUnsignedVarint(0)
}

export interface ListTransactionsResponse {
  throttleTimeMs: number
  errorCode: number
  unknownStateFilters: string[]
  transactionStates: TransactionState[]
}

export function readListTransactionsResponse(reader: Reader, version: number): ListTransactionsResponse {
  const into: ListTransactionsResponse = {
    throttleTimeMs: 0,
    errorCode: 0,
    unknownStateFilters: [],
    transactionStates: [],
  }
  const { view } = reader
  const at = reader.take(6)
  into.throttleTimeMs = view.getInt32(at)
  into.errorCode = view.getInt16(at + 4)
  into.unknownStateFilters = reader.readStrings(reader.readArrayCount(true, 1, 16), true)
  into.transactionStates = readItems(reader, version, reader.readArrayCount(true, 11, 80), readTransactionState)
  reader.skipTaggedFields()
  return into
}

export function writeListTransactionsResponse(
  writer: Writer,
  version: number,
  value: Unthrottled<ListTransactionsResponse> & Partial<ListTransactionsResponse>,
): void {
  const at = writer.reserve(6)
  writer.view.setInt32(at, value.throttleTimeMs ?? 0)
  writer.view.setInt16(at + 4, value.errorCode)
  writer.writeArrayCount(value.unknownStateFilters.length, true)
  writer.writeStrings(value.unknownStateFilters, true)
  writer.writeArrayCount(value.transactionStates.length, true)
  for (const item of value.transactionStates) writeTransactionState(writer, version, item)
  if (value.errorCode !== 0) writer.noteError(value.errorCode)
  writer.writeUnsignedVarint(0)
}

export interface TransactionState {
  transactionalId: string
  producerId: number
  transactionState: string
}

function readTransactionState(reader: Reader, _version: number): TransactionState {
  const into: TransactionState = {
    transactionalId: '',
    producerId: 0,
    transactionState: '',
  }
  const { view } = reader
  into.transactionalId = reader.readString(true)
  const at = reader.take(8)
  into.producerId = getInt64(view, at)
  into.transactionState = reader.readString(true)
  reader.skipTaggedFields()
  return into
}

function writeTransactionState(writer: Writer, _version: number, value: TransactionState): void {
  writer.writeString(value.transactionalId, true)
  const at = writer.reserve(8)
  setInt64(writer.view, at, value.producerId)
  writer.writeString(value.transactionState, true)
  writer.writeUnsignedVarint(0)
}
