// Generated from schema/67-allocate-producer-ids.schema by scripts/generate-codecs.mjs: change that.
// AllocateProducerIds: a broker takes a block of ids for its producers.

import { getInt64, setInt64 } from '../../lib/int64.ts'
import { codecOf, type Unthrottled } from '../codec.ts'
import type { Reader } from '../reader.ts'
import type { Writer } from '../writer.ts'

export const allocateProducerIdsApi = {
  key: 67, name: 'AllocateProducerIds', minVersion: 0, maxVersion: 0, flexibleFrom: 0,
  write: writeAllocateProducerIdsRequest, read: readAllocateProducerIdsResponse,
} as const
export const allocateProducerIdsCodec = /* @__PURE__ */ codecOf(
  allocateProducerIdsApi,
  readAllocateProducerIdsRequest,
  writeAllocateProducerIdsResponse,
)

export interface AllocateProducerIdsRequest {
  brokerId: number
  brokerEpoch: number
}

export function readAllocateProducerIdsRequest(reader: Reader, _version: number): AllocateProducerIdsRequest {
  const into: AllocateProducerIdsRequest = {
    brokerId: 0,
    brokerEpoch: -1,
  }
  const { view } = reader
  const at = reader.take(12)
  into.brokerId = view.getInt32(at)
  into.brokerEpoch = getInt64(view, at + 4)
  reader.skipTaggedFields()
  return into
}

export function writeAllocateProducerIdsRequest(
  writer: Writer,
  _version: number,
  value: AllocateProducerIdsRequest,
): void {
  const at = writer.reserve(12)
  writer.view.setInt32(at, value.brokerId)
  setInt64(writer.view, at + 4, value.brokerEpoch)
  writer.writeUnsignedVarint(0)
}

export interface AllocateProducerIdsResponse {
  throttleTimeMs: number
  errorCode: number
  producerIdStart: number
  producerIdLen: number
}

export function readAllocateProducerIdsResponse(reader: Reader, _version: number): AllocateProducerIdsResponse {
  const into: AllocateProducerIdsResponse = {
    throttleTimeMs: 0,
    errorCode: 0,
    producerIdStart: 0,
    producerIdLen: 0,
  }
  const { view } = reader
  const at = reader.take(18)
  into.throttleTimeMs = view.getInt32(at)
  into.errorCode = view.getInt16(at + 4)
  into.producerIdStart = getInt64(view, at + 6)
  into.producerIdLen = view.getInt32(at + 14)
  reader.skipTaggedFields()
  return into
}

export function writeAllocateProducerIdsResponse(
  writer: Writer,
  _version: number,
  value: Unthrottled<AllocateProducerIdsResponse> & Partial<AllocateProducerIdsResponse>,
): void {
  const at = writer.reserve(18)
  writer.view.setInt32(at, value.throttleTimeMs ?? 0)
  writer.view.setInt16(at + 4, value.errorCode)
  setInt64(writer.view, at + 6, value.producerIdStart)
  writer.view.setInt32(at + 14, value.producerIdLen)
  if (value.errorCode !== 0) writer.noteError(value.errorCode)
  writer.writeUnsignedVarint(0)
}
