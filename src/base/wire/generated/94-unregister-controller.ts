// Generated from schema/94-unregister-controller.schema by scripts/generate-codecs.mjs: change that.
// UnregisterController: removes the registration of a controller that will not return.

import { codecOf, type Unthrottled } from '../codec.ts'
import type { Reader } from '../reader.ts'
import type { Writer } from '../writer.ts'

export const unregisterControllerApi = {
  key: 94, name: 'UnregisterController', minVersion: 0, maxVersion: 0, flexibleFrom: 0,
  write: writeUnregisterControllerRequest, read: readUnregisterControllerResponse,
} as const
export const unregisterControllerCodec = /* @__PURE__ */ codecOf(
  unregisterControllerApi,
  readUnregisterControllerRequest,
  writeUnregisterControllerResponse,
)

export interface UnregisterControllerRequest {
  controllerId: number
}

export function readUnregisterControllerRequest(reader: Reader, _version: number): UnregisterControllerRequest {
  const into: UnregisterControllerRequest = {
    controllerId: 0,
  }
  into.controllerId = reader.readInt32()
  reader.skipTaggedFields()
  return into
}

export function writeUnregisterControllerRequest(
  writer: Writer,
  _version: number,
  value: UnregisterControllerRequest,
): void {
  writer.writeInt32(value.controllerId)
  writer.writeUnsignedVarint(0)
}

export interface UnregisterControllerResponse {
  throttleTimeMs: number
  errorCode: number
  errorMessage: string | null
}

export function readUnregisterControllerResponse(reader: Reader, _version: number): UnregisterControllerResponse {
  const into: UnregisterControllerResponse = {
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

export function writeUnregisterControllerResponse(
  writer: Writer,
  _version: number,
  value: Unthrottled<UnregisterControllerResponse> & Partial<UnregisterControllerResponse>,
): void {
  const at = writer.reserve(6)
  writer.view.setInt32(at, value.throttleTimeMs ?? 0)
  writer.view.setInt16(at + 4, value.errorCode)
  writer.writeNullableString(value.errorMessage, true)
  if (value.errorCode !== 0) writer.noteError(value.errorCode)
  writer.writeUnsignedVarint(0)
}
