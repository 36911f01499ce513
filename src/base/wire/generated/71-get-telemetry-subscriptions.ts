// Generated from schema/71-get-telemetry-subscriptions.schema by scripts/generate-codecs.mjs: change that.
// GetTelemetrySubscriptions (KIP-714): tells a client which of its metrics to push, and how often.

import { ZERO_UUID } from '../../model/uuid.ts'
import { codecOf, type Unthrottled } from '../codec.ts'
import type { Reader } from '../reader.ts'
import type { Writer } from '../writer.ts'

export const getTelemetrySubscriptionsApi = {
  key: 71, name: 'GetTelemetrySubscriptions', minVersion: 0, maxVersion: 0, flexibleFrom: 0,
  write: writeGetTelemetrySubscriptionsRequest, read: readGetTelemetrySubscriptionsResponse,
} as const
export const getTelemetrySubscriptionsCodec = /* @__PURE__ */ codecOf(
  getTelemetrySubscriptionsApi,
  readGetTelemetrySubscriptionsRequest,
  writeGetTelemetrySubscriptionsResponse,
)

export interface GetTelemetrySubscriptionsRequest {
  clientInstanceId: string
}

export function readGetTelemetrySubscriptionsRequest(
  reader: Reader,
  _version: number,
): GetTelemetrySubscriptionsRequest {
  const into: GetTelemetrySubscriptionsRequest = {
    clientInstanceId: ZERO_UUID,
  }
  into.clientInstanceId = reader.readUuid()
  reader.skipTaggedFields()
  return into
}

export function writeGetTelemetrySubscriptionsRequest(
  writer: Writer,
  _version: number,
  value: GetTelemetrySubscriptionsRequest,
): void {
  writer.writeUuid(value.clientInstanceId)
  writer.writeUnsignedVarint(0)
}

export interface GetTelemetrySubscriptionsResponse {
  throttleTimeMs: number
  errorCode: number
  clientInstanceId: string
  subscriptionId: number
  acceptedCompressionTypes: number[]
  pushIntervalMs: number
  telemetryMaxBytes: number
  deltaTemporality: boolean
  requestedMetrics: string[]
}

export function readGetTelemetrySubscriptionsResponse(
  reader: Reader,
  _version: number,
): GetTelemetrySubscriptionsResponse {
  const into: GetTelemetrySubscriptionsResponse = {
    throttleTimeMs: 0,
    errorCode: 0,
    clientInstanceId: ZERO_UUID,
    subscriptionId: 0,
    acceptedCompressionTypes: [],
    pushIntervalMs: 0,
    telemetryMaxBytes: 0,
    deltaTemporality: false,
    requestedMetrics: [],
  }
  const { view } = reader
  const at = reader.take(6)
  into.throttleTimeMs = view.getInt32(at)
  into.errorCode = view.getInt16(at + 4)
  into.clientInstanceId = reader.readUuid()
  into.subscriptionId = reader.readInt32()
  into.acceptedCompressionTypes = reader.readInt8s(reader.readArrayCount(true, 1, 16))
  const at2 = reader.take(9)
  into.pushIntervalMs = view.getInt32(at2)
  into.telemetryMaxBytes = view.getInt32(at2 + 4)
  into.deltaTemporality = view.getInt8(at2 + 8) !== 0
  into.requestedMetrics = reader.readStrings(reader.readArrayCount(true, 1, 16), true)
  reader.skipTaggedFields()
  return into
}

export function writeGetTelemetrySubscriptionsResponse(
  writer: Writer,
  _version: number,
  value: Unthrottled<GetTelemetrySubscriptionsResponse> & Partial<GetTelemetrySubscriptionsResponse>,
): void {
  const at = writer.reserve(6)
  writer.view.setInt32(at, value.throttleTimeMs ?? 0)
  writer.view.setInt16(at + 4, value.errorCode)
  writer.writeUuid(value.clientInstanceId)
  writer.writeInt32(value.subscriptionId)
  writer.writeArrayCount(value.acceptedCompressionTypes.length, true)
  writer.writeInt8s(value.acceptedCompressionTypes)
  const at2 = writer.reserve(9)
  writer.view.setInt32(at2, value.pushIntervalMs)
  writer.view.setInt32(at2 + 4, value.telemetryMaxBytes)
  writer.view.setInt8(at2 + 8, value.deltaTemporality ? 1 : 0)
  writer.writeArrayCount(value.requestedMetrics.length, true)
  writer.writeStrings(value.requestedMetrics, true)
  if (value.errorCode !== 0) writer.noteError(value.errorCode)
  writer.writeUnsignedVarint(0)
}
