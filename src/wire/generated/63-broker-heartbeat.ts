// Generated from schema/63-broker-heartbeat.schema by scripts/generate-codecs.mjs: change that.
// BrokerHeartbeat: renews a broker's session, and reports its metadata offset.
//
// v1 offline log directories   v2 cordoned log directories

import { getInt64, setInt64 } from '../../lib/int64.ts'
import { codecOf, type Unthrottled } from '../codec.ts'
import type { Reader } from '../reader.ts'
import type { Writer } from '../writer.ts'

export const brokerHeartbeatApi = {
  key: 63, name: 'BrokerHeartbeat', minVersion: 0, maxVersion: 2, flexibleFrom: 0,
  write: writeBrokerHeartbeatRequest, read: readBrokerHeartbeatResponse,
} as const
export const brokerHeartbeatCodec = /* @__PURE__ */ codecOf(
  brokerHeartbeatApi,
  readBrokerHeartbeatRequest,
  writeBrokerHeartbeatResponse,
)

export interface BrokerHeartbeatRequest {
  brokerId: number
  brokerEpoch: number
  currentMetadataOffset: number
  wantFence: boolean
  wantShutDown: boolean
  offlineLogDirs: string[]
  cordonedLogDirs: string[] | null
}

export function readBrokerHeartbeatRequest(reader: Reader, version: number): BrokerHeartbeatRequest {
  const into: BrokerHeartbeatRequest = {
    brokerId: 0,
    brokerEpoch: -1,
    currentMetadataOffset: 0,
    wantFence: false,
    wantShutDown: false,
    offlineLogDirs: [],
    cordonedLogDirs: null,
  }
  const { view } = reader
  const at = reader.take(22)
  into.brokerId = view.getInt32(at)
  into.brokerEpoch = getInt64(view, at + 4)
  into.currentMetadataOffset = getInt64(view, at + 12)
  into.wantFence = view.getInt8(at + 20) !== 0
  into.wantShutDown = view.getInt8(at + 21) !== 0
  for (let tags = reader.readTagCount(); tags > 0; tags--) {
    const tag = reader.readUnsignedVarint()
    const tagEnd = reader.readTagEnd()
    if (tag === 0 && version >= 1) {
      into.offlineLogDirs = reader.readUuids(reader.readArrayCount(true, 16, 16))
    } else if (tag === 1 && version >= 2) {
      const cordonedLogDirsCount = reader.readNullableArrayCount(true, 16, 16)
      into.cordonedLogDirs = cordonedLogDirsCount < 0 ? null : reader.readUuids(cordonedLogDirsCount)
    } else reader.position = tagEnd
    reader.endTag(tagEnd)
  }
  return into
}

export function writeBrokerHeartbeatRequest(writer: Writer, version: number, value: BrokerHeartbeatRequest): void {
  const at = writer.reserve(22)
  writer.view.setInt32(at, value.brokerId)
  setInt64(writer.view, at + 4, value.brokerEpoch)
  setInt64(writer.view, at + 12, value.currentMetadataOffset)
  writer.view.setInt8(at + 20, value.wantFence ? 1 : 0)
  writer.view.setInt8(at + 21, value.wantShutDown ? 1 : 0)
  const tagsMark = writer.beginTags()
  let tags = 0
  if (version >= 1 && value.offlineLogDirs.length > 0) {
    const mark = writer.beginTag(0)
    writer.writeArrayCount(value.offlineLogDirs.length, true)
    writer.writeUuids(value.offlineLogDirs)
    writer.endTag(mark)
    tags++
  }
  if (version >= 2 && value.cordonedLogDirs !== null) {
    const mark = writer.beginTag(1)
    writer.writeNullableArrayCount(value.cordonedLogDirs === null ? -1 : value.cordonedLogDirs.length, true)
    if (value.cordonedLogDirs !== null) writer.writeUuids(value.cordonedLogDirs)
    writer.endTag(mark)
    tags++
  }
  writer.endTags(tagsMark, tags)
}

export interface BrokerHeartbeatResponse {
  throttleTimeMs: number
  errorCode: number
  isCaughtUp: boolean
  isFenced: boolean
  shouldShutDown: boolean
}

export function readBrokerHeartbeatResponse(reader: Reader, _version: number): BrokerHeartbeatResponse {
  const into: BrokerHeartbeatResponse = {
    throttleTimeMs: 0,
    errorCode: 0,
    isCaughtUp: false,
    isFenced: true,
    shouldShutDown: false,
  }
  const { view } = reader
  const at = reader.take(9)
  into.throttleTimeMs = view.getInt32(at)
  into.errorCode = view.getInt16(at + 4)
  into.isCaughtUp = view.getInt8(at + 6) !== 0
  into.isFenced = view.getInt8(at + 7) !== 0
  into.shouldShutDown = view.getInt8(at + 8) !== 0
  reader.skipTaggedFields()
  return into
}

export function writeBrokerHeartbeatResponse(
  writer: Writer,
  _version: number,
  value: Unthrottled<BrokerHeartbeatResponse> & Partial<BrokerHeartbeatResponse>,
): void {
  const at = writer.reserve(9)
  writer.view.setInt32(at, value.throttleTimeMs ?? 0)
  writer.view.setInt16(at + 4, value.errorCode)
  writer.view.setInt8(at + 6, value.isCaughtUp ? 1 : 0)
  writer.view.setInt8(at + 7, value.isFenced ? 1 : 0)
  writer.view.setInt8(at + 8, value.shouldShutDown ? 1 : 0)
  if (value.errorCode !== 0) writer.noteError(value.errorCode)
  writer.writeUnsignedVarint(0)
}
