// Generated from schema/64-unregister-broker.schema by scripts/generate-codecs.mjs: change that.
// UnregisterBroker: removes the registration of a broker that will not return.

import { codecOf, type Unthrottled } from '../codec.ts'
import type { Reader } from '../reader.ts'
import type { Writer } from '../writer.ts'

export const unregisterBrokerApi = {
  key: 64, name: 'UnregisterBroker', minVersion: 0, maxVersion: 0, flexibleFrom: 0,
  write: writeUnregisterBrokerRequest, read: readUnregisterBrokerResponse,
} as const
export const unregisterBrokerCodec = /* @__PURE__ */ codecOf(
  unregisterBrokerApi,
  readUnregisterBrokerRequest,
  writeUnregisterBrokerResponse,
)

export interface UnregisterBrokerRequest {
  brokerId: number
}

export function readUnregisterBrokerRequest(reader: Reader, _version: number): UnregisterBrokerRequest {
  const into: UnregisterBrokerRequest = {
    brokerId: 0,
  }
  into.brokerId = reader.readInt32()
  reader.skipTaggedFields()
  return into
}

export function writeUnregisterBrokerRequest(writer: Writer, _version: number, value: UnregisterBrokerRequest): void {
  writer.writeInt32(value.brokerId)
  writer.writeUnsignedVarint(0)
}

export interface UnregisterBrokerResponse {
  throttleTimeMs: number
  errorCode: number
  errorMessage: string | null
}

export function readUnregisterBrokerResponse(reader: Reader, _version: number): UnregisterBrokerResponse {
  const into: UnregisterBrokerResponse = {
    throttleTimeMs: 0,
    errorCode: 0,
    errorMessage: '',
  }
  const { view } = reader
  const at = reader.take(6)
  into.throttleTimeMs = view.getInt32(at)
  into.errorCode = view.getInt16(at + 4)
  into.errorMessage = reader.readNullableString(true)
  reader.skipTaggedFields()
  return into
}

export function writeUnregisterBrokerResponse(
  writer: Writer,
  _version: number,
  value: Unthrottled<UnregisterBrokerResponse> & Partial<UnregisterBrokerResponse>,
): void {
  const at = writer.reserve(6)
  writer.view.setInt32(at, value.throttleTimeMs ?? 0)
  writer.view.setInt16(at + 4, value.errorCode)
  writer.writeNullableString(value.errorMessage, true)
  if (value.errorCode !== 0) writer.noteError(value.errorCode)
  writer.writeUnsignedVarint(0)
}
