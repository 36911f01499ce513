// Generated from schema/72-push-telemetry.schema by scripts/generate-codecs.mjs: change that.
// PushTelemetry (KIP-714): a client's metrics, as OpenTelemetry's MetricsData.

import { ZERO_UUID } from '../../model/uuid.ts'
import { codecOf, type Unthrottled } from '../codec.ts'
import type { Reader } from '../reader.ts'
import type { Writer } from '../writer.ts'

export const pushTelemetryApi = {
  key: 72, name: 'PushTelemetry', minVersion: 0, maxVersion: 0, flexibleFrom: 0,
  write: writePushTelemetryRequest, read: readPushTelemetryResponse,
} as const
export const pushTelemetryCodec = /* @__PURE__ */ codecOf(
  pushTelemetryApi,
  readPushTelemetryRequest,
  writePushTelemetryResponse,
)

export interface PushTelemetryRequest {
  clientInstanceId: string
  subscriptionId: number
  terminating: boolean
  compressionType: number
  metrics: Uint8Array
}

export function readPushTelemetryRequest(reader: Reader, _version: number): PushTelemetryRequest {
  const into: PushTelemetryRequest = {
    clientInstanceId: ZERO_UUID,
    subscriptionId: 0,
    terminating: false,
    compressionType: 0,
    metrics: new Uint8Array(0),
  }
  const { view } = reader
  into.clientInstanceId = reader.readUuid()
  const at = reader.take(6)
  into.subscriptionId = view.getInt32(at)
  into.terminating = view.getInt8(at + 4) !== 0
  into.compressionType = view.getInt8(at + 5)
  into.metrics = reader.readBytes(true)
  reader.skipTaggedFields()
  return into
}

export function writePushTelemetryRequest(writer: Writer, _version: number, value: PushTelemetryRequest): void {
  writer.writeUuid(value.clientInstanceId)
  const at = writer.reserve(6)
  writer.view.setInt32(at, value.subscriptionId)
  writer.view.setInt8(at + 4, value.terminating ? 1 : 0)
  writer.view.setInt8(at + 5, value.compressionType)
  writer.writeBytes(value.metrics, true)
  writer.writeUnsignedVarint(0)
}

export interface PushTelemetryResponse {
  throttleTimeMs: number
  errorCode: number
}

export function readPushTelemetryResponse(reader: Reader, _version: number): PushTelemetryResponse {
  const into: PushTelemetryResponse = {
    throttleTimeMs: 0,
    errorCode: 0,
  }
  const { view } = reader
  const at = reader.take(6)
  into.throttleTimeMs = view.getInt32(at)
  into.errorCode = view.getInt16(at + 4)
  reader.skipTaggedFields()
  return into
}

export function writePushTelemetryResponse(
  writer: Writer,
  _version: number,
  value: Unthrottled<PushTelemetryResponse> & Partial<PushTelemetryResponse>,
): void {
  const at = writer.reserve(6)
  writer.view.setInt32(at, value.throttleTimeMs ?? 0)
  writer.view.setInt16(at + 4, value.errorCode)
  if (value.errorCode !== 0) writer.noteError(value.errorCode)
  writer.writeUnsignedVarint(0)
}
