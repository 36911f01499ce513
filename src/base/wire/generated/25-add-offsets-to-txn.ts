// Generated from schema/25-add-offsets-to-txn.schema by scripts/generate-codecs.mjs: change that.
// AddOffsetsToTxn: a transaction will commit offsets of a group.
//
// v2 PRODUCER_FENCED   v3 flexible   v4 TRANSACTION_ABORTABLE (KIP-890)

import { getInt64, setInt64 } from '../../lib/int64.ts'
import { codecOf, type Unthrottled } from '../codec.ts'
import type { Reader } from '../reader.ts'
import type { Writer } from '../writer.ts'

export const addOffsetsToTxnApi = {
  key: 25, name: 'AddOffsetsToTxn', minVersion: 0, maxVersion: 4, flexibleFrom: 3,
  write: writeAddOffsetsToTxnRequest, read: readAddOffsetsToTxnResponse,
} as const
export const addOffsetsToTxnCodec = /* @__PURE__ */ codecOf(
  addOffsetsToTxnApi,
  readAddOffsetsToTxnRequest,
  writeAddOffsetsToTxnResponse,
)

export interface AddOffsetsToTxnRequest {
  transactionalId: string
  producerId: number
  producerEpoch: number
  groupId: string
}

export function readAddOffsetsToTxnRequest(reader: Reader, version: number): AddOffsetsToTxnRequest {
  const flexible = version >= 3
  const into: AddOffsetsToTxnRequest = {
    transactionalId: '',
    producerId: 0,
    producerEpoch: 0,
    groupId: '',
  }
  const { view } = reader
  into.transactionalId = reader.readString(flexible)
  const at = reader.take(10)
  into.producerId = getInt64(view, at)
  into.producerEpoch = view.getInt16(at + 8)
  into.groupId = reader.readString(flexible)
  if (flexible) reader.skipTaggedFields()
  return into
}

export function writeAddOffsetsToTxnRequest(writer: Writer, version: number, value: AddOffsetsToTxnRequest): void {
  const flexible = version >= 3
  writer.writeString(value.transactionalId, flexible)
  const at = writer.reserve(10)
  setInt64(writer.view, at, value.producerId)
  writer.view.setInt16(at + 8, value.producerEpoch)
  writer.writeString(value.groupId, flexible)
  if (flexible) writer.writeUnsignedVarint(0)
}

export interface AddOffsetsToTxnResponse {
  throttleTimeMs: number
  errorCode: number
}

export function readAddOffsetsToTxnResponse(reader: Reader, version: number): AddOffsetsToTxnResponse {
  const flexible = version >= 3
  const into: AddOffsetsToTxnResponse = {
    throttleTimeMs: 0,
    errorCode: 0,
  }
  const { view } = reader
  const at = reader.take(6)
  into.throttleTimeMs = view.getInt32(at)
  into.errorCode = view.getInt16(at + 4)
  if (flexible) reader.skipTaggedFields()
  return into
}

export function writeAddOffsetsToTxnResponse(
  writer: Writer,
  version: number,
  value: Unthrottled<AddOffsetsToTxnResponse> & Partial<AddOffsetsToTxnResponse>,
): void {
  const flexible = version >= 3
  const at = writer.reserve(6)
  writer.view.setInt32(at, value.throttleTimeMs ?? 0)
  writer.view.setInt16(at + 4, value.errorCode)
  if (value.errorCode !== 0) writer.noteError(value.errorCode)
  if (flexible) writer.writeUnsignedVarint(0)
}
