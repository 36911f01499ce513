// Generated from schema/63-broker-heartbeat.schema by scripts/generate-codecs.mjs: change that.
// BrokerHeartbeat: renews a broker's session, and reports its metadata offset.
//
// v1 offline log directories   v2 cordoned log directories
//
// The tags from 10000 on are millrace's own, for the balancer.
// The size and rates of a report are the means of its unlisted partitions.
// A request has one claim of the lease, and the response has one element for it.
// After a response with hasLoad, isLoadRepeated stands in for a report that has not changed.
// A request has one element of health. The response's majorityMs is -1 while no majority agrees on the time.
// A trustedMs is the time by a clock that never jumped. A node that has just started knows none.

import { ZERO_UUID } from '../../model/uuid.ts'
import { getInt64, setInt64 } from '../../lib/int64.ts'
import { codecOf, type Unthrottled } from '../codec.ts'
import { type Reader, readItems } from '../reader.ts'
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
  slowBroker?: number
  loads?: LoadReport[]
  leaseClaims?: LeaseClaim[]
  isLoadRepeated?: boolean
  unreachedBrokers?: number[]
  lateFollowers?: number[]
  health?: NodeHealth[]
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
    } else if (tag === 10000) {
      into.slowBroker = reader.readInt32()
    } else if (tag === 10001) {
      into.loads = readItems(reader, version, reader.readArrayCount(true, 43, 424), readLoadReport)
    } else if (tag === 10002) {
      into.leaseClaims = readItems(reader, version, reader.readArrayCount(true, 11, 80), readLeaseClaim)
    } else if (tag === 10003) {
      into.isLoadRepeated = reader.readBool()
    } else if (tag === 10004) {
      into.unreachedBrokers = reader.readInt32s(reader.readArrayCount(true, 4, 16))
    } else if (tag === 10005) {
      into.lateFollowers = reader.readInt32s(reader.readArrayCount(true, 4, 16))
    } else if (tag === 10006) {
      into.health = readItems(reader, version, reader.readArrayCount(true, 10, 128), readNodeHealth)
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
  if (value.slowBroker !== undefined) {
    const mark = writer.beginTag(10000)
    writer.writeInt32(value.slowBroker)
    writer.endTag(mark)
    tags++
  }
  if (value.loads !== undefined) {
    const mark = writer.beginTag(10001)
    writer.writeArrayCount(value.loads.length, true)
    for (const item of value.loads) writeLoadReport(writer, version, item)
    writer.endTag(mark)
    tags++
  }
  if (value.leaseClaims !== undefined) {
    const mark = writer.beginTag(10002)
    writer.writeArrayCount(value.leaseClaims.length, true)
    for (const item of value.leaseClaims) writeLeaseClaim(writer, version, item)
    writer.endTag(mark)
    tags++
  }
  if (value.isLoadRepeated !== undefined) {
    const mark = writer.beginTag(10003)
    writer.writeBool(value.isLoadRepeated)
    writer.endTag(mark)
    tags++
  }
  if (value.unreachedBrokers !== undefined) {
    const mark = writer.beginTag(10004)
    writer.writeArrayCount(value.unreachedBrokers.length, true)
    writer.writeInt32s(value.unreachedBrokers)
    writer.endTag(mark)
    tags++
  }
  if (value.lateFollowers !== undefined) {
    const mark = writer.beginTag(10005)
    writer.writeArrayCount(value.lateFollowers.length, true)
    writer.writeInt32s(value.lateFollowers)
    writer.endTag(mark)
    tags++
  }
  if (value.health !== undefined) {
    const mark = writer.beginTag(10006)
    writer.writeArrayCount(value.health.length, true)
    for (const item of value.health) writeNodeHealth(writer, version, item)
    writer.endTag(mark)
    tags++
  }
  writer.endTags(tagsMark, tags)
}

export interface LoadReport {
  fromOffset: number
  toOffset: number
  sizeBytes: number
  inRate: number
  outRate: number
  disks: ReportedDisk[]
  partitions: PartitionTraffic[]
  evictableBytes?: number
  copies?: ReportedCopy[]
  reachedBrokers?: number[]
  unreachedBrokers?: number[]
  missingSources?: string[]
}

function readLoadReport(reader: Reader, version: number): LoadReport {
  const into: LoadReport = {
    fromOffset: 0,
    toOffset: 0,
    sizeBytes: 0,
    inRate: 0,
    outRate: 0,
    disks: [],
    partitions: [],
  }
  const { view } = reader
  const at = reader.take(40)
  into.fromOffset = getInt64(view, at)
  into.toOffset = getInt64(view, at + 8)
  into.sizeBytes = getInt64(view, at + 16)
  into.inRate = getInt64(view, at + 24)
  into.outRate = getInt64(view, at + 32)
  into.disks = readItems(reader, version, reader.readArrayCount(true, 33, 96), readReportedDisk)
  into.partitions = readItems(reader, version, reader.readArrayCount(true, 45, 152), readPartitionTraffic)
  for (let tags = reader.readTagCount(); tags > 0; tags--) {
    const tag = reader.readUnsignedVarint()
    const tagEnd = reader.readTagEnd()
    if (tag === 10000) {
      const at = reader.take(8)
      into.evictableBytes = getInt64(view, at)
    } else if (tag === 10001) {
      into.copies = readItems(reader, version, reader.readArrayCount(true, 29, 80), readReportedCopy)
    } else if (tag === 10002) {
      into.reachedBrokers = reader.readInt32s(reader.readArrayCount(true, 4, 16))
    } else if (tag === 10003) {
      into.unreachedBrokers = reader.readInt32s(reader.readArrayCount(true, 4, 16))
    } else if (tag === 10004) {
      into.missingSources = reader.readStrings(reader.readArrayCount(true, 1, 16), true)
    } else reader.position = tagEnd
    reader.endTag(tagEnd)
  }
  return into
}

function writeLoadReport(writer: Writer, version: number, value: LoadReport): void {
  const at = writer.reserve(40)
  setInt64(writer.view, at, value.fromOffset)
  setInt64(writer.view, at + 8, value.toOffset)
  setInt64(writer.view, at + 16, value.sizeBytes)
  setInt64(writer.view, at + 24, value.inRate)
  setInt64(writer.view, at + 32, value.outRate)
  writer.writeArrayCount(value.disks.length, true)
  for (const item of value.disks) writeReportedDisk(writer, version, item)
  writer.writeArrayCount(value.partitions.length, true)
  for (const item of value.partitions) writePartitionTraffic(writer, version, item)
  const tagsMark = writer.beginTags()
  let tags = 0
  if (value.evictableBytes !== undefined) {
    const mark = writer.beginTag(10000)
    const at = writer.reserve(8)
    setInt64(writer.view, at, value.evictableBytes)
    writer.endTag(mark)
    tags++
  }
  if (value.copies !== undefined) {
    const mark = writer.beginTag(10001)
    writer.writeArrayCount(value.copies.length, true)
    for (const item of value.copies) writeReportedCopy(writer, version, item)
    writer.endTag(mark)
    tags++
  }
  if (value.reachedBrokers !== undefined) {
    const mark = writer.beginTag(10002)
    writer.writeArrayCount(value.reachedBrokers.length, true)
    writer.writeInt32s(value.reachedBrokers)
    writer.endTag(mark)
    tags++
  }
  if (value.unreachedBrokers !== undefined) {
    const mark = writer.beginTag(10003)
    writer.writeArrayCount(value.unreachedBrokers.length, true)
    writer.writeInt32s(value.unreachedBrokers)
    writer.endTag(mark)
    tags++
  }
  if (value.missingSources !== undefined) {
    const mark = writer.beginTag(10004)
    writer.writeArrayCount(value.missingSources.length, true)
    writer.writeStrings(value.missingSources, true)
    writer.endTag(mark)
    tags++
  }
  writer.endTags(tagsMark, tags)
}

export interface ReportedDisk {
  id: string
  totalBytes: number
  usedBytes: number
}

function readReportedDisk(reader: Reader, _version: number): ReportedDisk {
  const into: ReportedDisk = {
    id: ZERO_UUID,
    totalBytes: 0,
    usedBytes: 0,
  }
  const { view } = reader
  into.id = reader.readUuid()
  const at = reader.take(16)
  into.totalBytes = getInt64(view, at)
  into.usedBytes = getInt64(view, at + 8)
  reader.skipTaggedFields()
  return into
}

function writeReportedDisk(writer: Writer, _version: number, value: ReportedDisk): void {
  writer.writeUuid(value.id)
  const at = writer.reserve(16)
  setInt64(writer.view, at, value.totalBytes)
  setInt64(writer.view, at + 8, value.usedBytes)
  writer.writeUnsignedVarint(0)
}

export interface PartitionTraffic {
  topicId: string
  partition: number
  sizeBytes: number
  inRate: number
  outRate: number
  evictableBytes?: number
}

function readPartitionTraffic(reader: Reader, _version: number): PartitionTraffic {
  const into: PartitionTraffic = {
    topicId: ZERO_UUID,
    partition: 0,
    sizeBytes: 0,
    inRate: 0,
    outRate: 0,
  }
  const { view } = reader
  into.topicId = reader.readUuid()
  const at = reader.take(28)
  into.partition = view.getInt32(at)
  into.sizeBytes = getInt64(view, at + 4)
  into.inRate = getInt64(view, at + 12)
  into.outRate = getInt64(view, at + 20)
  for (let tags = reader.readTagCount(); tags > 0; tags--) {
    const tag = reader.readUnsignedVarint()
    const tagEnd = reader.readTagEnd()
    if (tag === 10000) {
      const at = reader.take(8)
      into.evictableBytes = getInt64(view, at)
    } else reader.position = tagEnd
    reader.endTag(tagEnd)
  }
  return into
}

function writePartitionTraffic(writer: Writer, _version: number, value: PartitionTraffic): void {
  writer.writeUuid(value.topicId)
  const at = writer.reserve(28)
  writer.view.setInt32(at, value.partition)
  setInt64(writer.view, at + 4, value.sizeBytes)
  setInt64(writer.view, at + 12, value.inRate)
  setInt64(writer.view, at + 20, value.outRate)
  const tagsMark = writer.beginTags()
  let tags = 0
  if (value.evictableBytes !== undefined) {
    const mark = writer.beginTag(10000)
    const at = writer.reserve(8)
    setInt64(writer.view, at, value.evictableBytes)
    writer.endTag(mark)
    tags++
  }
  writer.endTags(tagsMark, tags)
}

export interface ReportedCopy {
  topicId: string
  partition: number
  copiedBytes: number
}

function readReportedCopy(reader: Reader, _version: number): ReportedCopy {
  const into: ReportedCopy = {
    topicId: ZERO_UUID,
    partition: 0,
    copiedBytes: 0,
  }
  const { view } = reader
  into.topicId = reader.readUuid()
  const at = reader.take(12)
  into.partition = view.getInt32(at)
  into.copiedBytes = getInt64(view, at + 4)
  reader.skipTaggedFields()
  return into
}

function writeReportedCopy(writer: Writer, _version: number, value: ReportedCopy): void {
  writer.writeUuid(value.topicId)
  const at = writer.reserve(12)
  writer.view.setInt32(at, value.partition)
  setInt64(writer.view, at + 4, value.copiedBytes)
  writer.writeUnsignedVarint(0)
}

export interface LeaseClaim {
  sequence: number
  isHeld: boolean
  isWanted: boolean
}

function readLeaseClaim(reader: Reader, _version: number): LeaseClaim {
  const into: LeaseClaim = {
    sequence: 0,
    isHeld: false,
    isWanted: false,
  }
  const { view } = reader
  const at = reader.take(10)
  into.sequence = getInt64(view, at)
  into.isHeld = view.getInt8(at + 8) !== 0
  into.isWanted = view.getInt8(at + 9) !== 0
  reader.skipTaggedFields()
  return into
}

function writeLeaseClaim(writer: Writer, _version: number, value: LeaseClaim): void {
  const at = writer.reserve(10)
  setInt64(writer.view, at, value.sequence)
  writer.view.setInt8(at + 8, value.isHeld ? 1 : 0)
  writer.view.setInt8(at + 9, value.isWanted ? 1 : 0)
  writer.writeUnsignedVarint(0)
}

export interface NodeHealth {
  wallMs: number
  fullLogDirs: string[]
  trustedMs?: number
}

function readNodeHealth(reader: Reader, _version: number): NodeHealth {
  const into: NodeHealth = {
    wallMs: 0,
    fullLogDirs: [],
  }
  const { view } = reader
  const at = reader.take(8)
  into.wallMs = getInt64(view, at)
  into.fullLogDirs = reader.readUuids(reader.readArrayCount(true, 16, 16))
  for (let tags = reader.readTagCount(); tags > 0; tags--) {
    const tag = reader.readUnsignedVarint()
    const tagEnd = reader.readTagEnd()
    if (tag === 10000) {
      const at = reader.take(8)
      into.trustedMs = getInt64(view, at)
    } else reader.position = tagEnd
    reader.endTag(tagEnd)
  }
  return into
}

function writeNodeHealth(writer: Writer, _version: number, value: NodeHealth): void {
  const at = writer.reserve(8)
  setInt64(writer.view, at, value.wallMs)
  writer.writeArrayCount(value.fullLogDirs.length, true)
  writer.writeUuids(value.fullLogDirs)
  const tagsMark = writer.beginTags()
  let tags = 0
  if (value.trustedMs !== undefined) {
    const mark = writer.beginTag(10000)
    const at = writer.reserve(8)
    setInt64(writer.view, at, value.trustedMs)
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
  leaseResponses?: LeaseResponse[]
  hasLoad?: boolean
  brokenLinks?: BrokenLink[]
  waitingLeaders?: number[]
  majorityMs?: number
  trustedMs?: number
}

export function readBrokerHeartbeatResponse(reader: Reader, version: number): BrokerHeartbeatResponse {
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
  for (let tags = reader.readTagCount(); tags > 0; tags--) {
    const tag = reader.readUnsignedVarint()
    const tagEnd = reader.readTagEnd()
    if (tag === 10000) {
      into.leaseResponses = readItems(reader, version, reader.readArrayCount(true, 10, 80), readLeaseResponse)
    } else if (tag === 10001) {
      into.hasLoad = reader.readBool()
    } else if (tag === 10002) {
      into.brokenLinks = readItems(reader, version, reader.readArrayCount(true, 9, 56), readBrokenLink)
    } else if (tag === 10003) {
      into.waitingLeaders = reader.readInt32s(reader.readArrayCount(true, 4, 16))
    } else if (tag === 10004) {
      const at = reader.take(8)
      into.majorityMs = getInt64(view, at)
    } else if (tag === 10005) {
      const at = reader.take(8)
      into.trustedMs = getInt64(view, at)
    } else reader.position = tagEnd
    reader.endTag(tagEnd)
  }
  return into
}

export function writeBrokerHeartbeatResponse(
  writer: Writer,
  version: number,
  value: Unthrottled<BrokerHeartbeatResponse> & Partial<BrokerHeartbeatResponse>,
): void {
  const at = writer.reserve(9)
  writer.view.setInt32(at, value.throttleTimeMs ?? 0)
  writer.view.setInt16(at + 4, value.errorCode)
  writer.view.setInt8(at + 6, value.isCaughtUp ? 1 : 0)
  writer.view.setInt8(at + 7, value.isFenced ? 1 : 0)
  writer.view.setInt8(at + 8, value.shouldShutDown ? 1 : 0)
  if (value.errorCode !== 0) writer.noteError(value.errorCode)
  const tagsMark = writer.beginTags()
  let tags = 0
  if (value.leaseResponses !== undefined) {
    const mark = writer.beginTag(10000)
    writer.writeArrayCount(value.leaseResponses.length, true)
    for (const item of value.leaseResponses) writeLeaseResponse(writer, version, item)
    writer.endTag(mark)
    tags++
  }
  if (value.hasLoad !== undefined) {
    const mark = writer.beginTag(10001)
    writer.writeBool(value.hasLoad)
    writer.endTag(mark)
    tags++
  }
  if (value.brokenLinks !== undefined) {
    const mark = writer.beginTag(10002)
    writer.writeArrayCount(value.brokenLinks.length, true)
    for (const item of value.brokenLinks) writeBrokenLink(writer, version, item)
    writer.endTag(mark)
    tags++
  }
  if (value.waitingLeaders !== undefined) {
    const mark = writer.beginTag(10003)
    writer.writeArrayCount(value.waitingLeaders.length, true)
    writer.writeInt32s(value.waitingLeaders)
    writer.endTag(mark)
    tags++
  }
  if (value.majorityMs !== undefined) {
    const mark = writer.beginTag(10004)
    const at = writer.reserve(8)
    setInt64(writer.view, at, value.majorityMs)
    writer.endTag(mark)
    tags++
  }
  if (value.trustedMs !== undefined) {
    const mark = writer.beginTag(10005)
    const at = writer.reserve(8)
    setInt64(writer.view, at, value.trustedMs)
    writer.endTag(mark)
    tags++
  }
  writer.endTags(tagsMark, tags)
}

export interface LeaseResponse {
  grantedOffset: number
  isRecalled: boolean
  durationMs?: number
}

function readLeaseResponse(reader: Reader, _version: number): LeaseResponse {
  const into: LeaseResponse = {
    grantedOffset: 0,
    isRecalled: false,
  }
  const { view } = reader
  const at = reader.take(9)
  into.grantedOffset = getInt64(view, at)
  into.isRecalled = view.getInt8(at + 8) !== 0
  for (let tags = reader.readTagCount(); tags > 0; tags--) {
    const tag = reader.readUnsignedVarint()
    const tagEnd = reader.readTagEnd()
    if (tag === 10000) {
      into.durationMs = reader.readInt32()
    } else reader.position = tagEnd
    reader.endTag(tagEnd)
  }
  return into
}

function writeLeaseResponse(writer: Writer, _version: number, value: LeaseResponse): void {
  const at = writer.reserve(9)
  setInt64(writer.view, at, value.grantedOffset)
  writer.view.setInt8(at + 8, value.isRecalled ? 1 : 0)
  const tagsMark = writer.beginTags()
  let tags = 0
  if (value.durationMs !== undefined) {
    const mark = writer.beginTag(10000)
    writer.writeInt32(value.durationMs)
    writer.endTag(mark)
    tags++
  }
  writer.endTags(tagsMark, tags)
}

export interface BrokenLink {
  from: number
  to: number
}

function readBrokenLink(reader: Reader, _version: number): BrokenLink {
  const into: BrokenLink = {
    from: 0,
    to: 0,
  }
  const { view } = reader
  const at = reader.take(8)
  into.from = view.getInt32(at)
  into.to = view.getInt32(at + 4)
  reader.skipTaggedFields()
  return into
}

function writeBrokenLink(writer: Writer, _version: number, value: BrokenLink): void {
  const at = writer.reserve(8)
  writer.view.setInt32(at, value.from)
  writer.view.setInt32(at + 4, value.to)
  writer.writeUnsignedVarint(0)
}
