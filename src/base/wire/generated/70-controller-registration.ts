// Generated from schema/70-controller-registration.schema by scripts/generate-codecs.mjs: change that.
// ControllerRegistration: a starting controller registers with the active one.

import { ZERO_UUID } from '../../model/uuid.ts'
import { codecOf, type Unthrottled } from '../codec.ts'
import { type Reader, readItems } from '../reader.ts'
import type { Writer } from '../writer.ts'

export const controllerRegistrationApi = {
  key: 70, name: 'ControllerRegistration', minVersion: 0, maxVersion: 0, flexibleFrom: 0,
  write: writeControllerRegistrationRequest, read: readControllerRegistrationResponse,
} as const
export const controllerRegistrationCodec = /* @__PURE__ */ codecOf(
  controllerRegistrationApi,
  readControllerRegistrationRequest,
  writeControllerRegistrationResponse,
)

export interface ControllerRegistrationRequest {
  controllerId: number
  incarnationId: string
  zkMigrationReady: boolean
  listeners: Listener[]
  features: Feature[]
}

export function readControllerRegistrationRequest(reader: Reader, version: number): ControllerRegistrationRequest {
  const into: ControllerRegistrationRequest = {
    controllerId: 0,
    incarnationId: ZERO_UUID,
    zkMigrationReady: false,
    listeners: [],
    features: [],
  }
  into.controllerId = reader.readInt32()
  into.incarnationId = reader.readUuid()
  into.zkMigrationReady = reader.readBool()
  into.listeners = readItems(reader, version, reader.readArrayCount(true, 7, 72), readListener)
  into.features = readItems(reader, version, reader.readArrayCount(true, 6, 64), readFeature)
  reader.skipTaggedFields()
  return into
}

export function writeControllerRegistrationRequest(
  writer: Writer,
  version: number,
  value: ControllerRegistrationRequest,
): void {
  writer.writeInt32(value.controllerId)
  writer.writeUuid(value.incarnationId)
  writer.writeBool(value.zkMigrationReady)
  writer.writeArrayCount(value.listeners.length, true)
  for (const item of value.listeners) writeListener(writer, version, item)
  writer.writeArrayCount(value.features.length, true)
  for (const item of value.features) writeFeature(writer, version, item)
  writer.writeUnsignedVarint(0)
}

export interface Listener {
  name: string
  host: string
  port: number
  securityProtocol: number
}

function readListener(reader: Reader, _version: number): Listener {
  const into: Listener = {
    name: '',
    host: '',
    port: 0,
    securityProtocol: 0,
  }
  const { view } = reader
  into.name = reader.readString(true)
  into.host = reader.readString(true)
  const at = reader.take(4)
  into.port = view.getUint16(at)
  into.securityProtocol = view.getInt16(at + 2)
  reader.skipTaggedFields()
  return into
}

function writeListener(writer: Writer, _version: number, value: Listener): void {
  writer.writeString(value.name, true)
  writer.writeString(value.host, true)
  const at = writer.reserve(4)
  writer.view.setUint16(at, value.port)
  writer.view.setInt16(at + 2, value.securityProtocol)
  writer.writeUnsignedVarint(0)
}

export interface Feature {
  name: string
  minSupportedVersion: number
  maxSupportedVersion: number
}

function readFeature(reader: Reader, _version: number): Feature {
  const into: Feature = {
    name: '',
    minSupportedVersion: 0,
    maxSupportedVersion: 0,
  }
  const { view } = reader
  into.name = reader.readString(true)
  const at = reader.take(4)
  into.minSupportedVersion = view.getInt16(at)
  into.maxSupportedVersion = view.getInt16(at + 2)
  reader.skipTaggedFields()
  return into
}

function writeFeature(writer: Writer, _version: number, value: Feature): void {
  writer.writeString(value.name, true)
  const at = writer.reserve(4)
  writer.view.setInt16(at, value.minSupportedVersion)
  writer.view.setInt16(at + 2, value.maxSupportedVersion)
  writer.writeUnsignedVarint(0)
}

export interface ControllerRegistrationResponse {
  throttleTimeMs: number
  errorCode: number
  errorMessage: string | null
}

export function readControllerRegistrationResponse(reader: Reader, _version: number): ControllerRegistrationResponse {
  const into: ControllerRegistrationResponse = {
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

export function writeControllerRegistrationResponse(
  writer: Writer,
  _version: number,
  value: Unthrottled<ControllerRegistrationResponse> & Partial<ControllerRegistrationResponse>,
): void {
  const at = writer.reserve(6)
  writer.view.setInt32(at, value.throttleTimeMs ?? 0)
  writer.view.setInt16(at + 4, value.errorCode)
  writer.writeNullableString(value.errorMessage, true)
  if (value.errorCode !== 0) writer.noteError(value.errorCode)
  writer.writeUnsignedVarint(0)
}
