// Generated from schema/26-end-txn.schema by scripts/generate-codecs.mjs: change that.
// EndTxn: commits or aborts a transaction.
//
// v2 PRODUCER_FENCED   v3 flexible   v4 TRANSACTION_ABORTABLE   v5 a new epoch for each transaction (KIP-890)

import { getInt64, setInt64 } from '../../lib/int64.ts'
import { codecOf, type Unthrottled } from '../codec.ts'
import type { Reader } from '../reader.ts'
import type { Writer } from '../writer.ts'

export const endTxnApi = {
  key: 26, name: 'EndTxn', minVersion: 0, maxVersion: 5, flexibleFrom: 3,
  write: writeEndTxnRequest, read: readEndTxnResponse,
} as const
export const endTxnCodec = /* @__PURE__ */ codecOf(endTxnApi, readEndTxnRequest, writeEndTxnResponse)

export interface EndTxnRequest {
  transactionalId: string
  producerId: number
  producerEpoch: number
  committed: boolean
}

export function readEndTxnRequest(reader: Reader, version: number): EndTxnRequest {
  const flexible = version >= 3
  const into: EndTxnRequest = {
    transactionalId: '',
    producerId: 0,
    producerEpoch: 0,
    committed: false,
  }
  const { view } = reader
  into.transactionalId = reader.readString(flexible)
  const at = reader.take(11)
  into.producerId = getInt64(view, at)
  into.producerEpoch = view.getInt16(at + 8)
  into.committed = view.getInt8(at + 10) !== 0
  if (flexible) reader.skipTaggedFields()
  return into
}

export function writeEndTxnRequest(writer: Writer, version: number, value: EndTxnRequest): void {
  const flexible = version >= 3
  writer.writeString(value.transactionalId, flexible)
  const at = writer.reserve(11)
  setInt64(writer.view, at, value.producerId)
  writer.view.setInt16(at + 8, value.producerEpoch)
  writer.view.setInt8(at + 10, value.committed ? 1 : 0)
  if (flexible) writer.writeUnsignedVarint(0)
}

export interface EndTxnResponse {
  throttleTimeMs: number
  errorCode: number
  producerId: number
  producerEpoch: number
}

export function readEndTxnResponse(reader: Reader, version: number): EndTxnResponse {
  const flexible = version >= 3
  const into: EndTxnResponse = {
    throttleTimeMs: 0,
    errorCode: 0,
    producerId: -1,
    producerEpoch: -1,
  }
  const { view } = reader
  const at = reader.take(6)
  into.throttleTimeMs = view.getInt32(at)
  into.errorCode = view.getInt16(at + 4)
  if (version >= 5) {
    const at2 = reader.take(10)
    into.producerId = getInt64(view, at2)
    into.producerEpoch = view.getInt16(at2 + 8)
  }
  if (flexible) reader.skipTaggedFields()
  return into
}

export function writeEndTxnResponse(
  writer: Writer,
  version: number,
  value: Unthrottled<EndTxnResponse> & Partial<EndTxnResponse>,
): void {
  const flexible = version >= 3
  const at = writer.reserve(6)
  writer.view.setInt32(at, value.throttleTimeMs ?? 0)
  writer.view.setInt16(at + 4, value.errorCode)
  if (value.errorCode !== 0) writer.noteError(value.errorCode)
  if (version >= 5) {
    const at2 = writer.reserve(10)
    setInt64(writer.view, at2, value.producerId)
    writer.view.setInt16(at2 + 8, value.producerEpoch)
  }
  if (flexible) writer.writeUnsignedVarint(0)
}
