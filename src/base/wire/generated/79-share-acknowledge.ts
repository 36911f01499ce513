// Generated from schema/79-share-acknowledge.schema by scripts/generate-codecs.mjs: change that.
// ShareAcknowledge (KIP-932): acknowledges records in a share session.
//
// The tags from 10000 on are millrace's own. With `onlyCounts` it needs no session, and describes the group's records
// on the partitions that this broker leads. A count of -1 is unknown. `notices` has a line for each.
// With `isUnattempted` a release does not count as a delivery, because the member has not tried the records.
// `failure` says why the member's handler has failed for them. With `delayMs`, released records wait that long.
//
// With `listsFrom` beside `onlyCounts`, `openRecords` has the next unsettled ranges of the kind `listed`: see
// base/model/open-records.ts. `isListed` is false while the state is being loaded.

import { ZERO_UUID } from '../../model/uuid.ts'
import { TWO_32 } from '../../lib/int64.ts'
import type { Reader } from '../reader.ts'
import { type Row, RowStore, Rows } from '../rows.ts'
import type { Writer } from '../writer.ts'

export const shareAcknowledgeApi = {
  key: 79,
  name: 'ShareAcknowledge',
  minVersion: 1,
  maxVersion: 2,
  flexibleFrom: 0,
} as const

export class ShareAcknowledgeRequest implements Row {
  groupId: string | null = null
  memberId: string | null = ''
  shareSessionEpoch = 0
  isRenewAck = false
  readonly topics: Rows<AcknowledgeTopic>
  onlyCounts = false
  listsFrom = -1
  listed = 0
  private readonly stores = new ShareAcknowledgeRequestStores()

  constructor() {
    this.topics = new Rows(this.stores.acknowledgeTopic)
  }

  reset(): void {
    this.stores.clear()
    this.groupId = null
    this.memberId = ''
    this.shareSessionEpoch = 0
    this.isRenewAck = false
    this.topics.clear()
    this.onlyCounts = false
    this.listsFrom = -1
    this.listed = 0
  }
}

class ShareAcknowledgeRequestStores {
  readonly acknowledgeTopic = new RowStore(() => new AcknowledgeTopic(this))
  readonly acknowledgePartition = new RowStore(() => new AcknowledgePartition(this))
  readonly acknowledgementBatch = new RowStore(() => new AcknowledgementBatch())

  clear(): void {
    this.acknowledgeTopic.clear()
    this.acknowledgePartition.clear()
    this.acknowledgementBatch.clear()
  }
}

export function readShareAcknowledgeRequest(
  reader: Reader,
  version: number,
  into: ShareAcknowledgeRequest,
): ShareAcknowledgeRequest {
  into.reset()
  const { view } = reader
  into.groupId = reader.readNullableString(true)
  into.memberId = reader.readNullableString(true)
  into.shareSessionEpoch = reader.readInt32()
  if (version >= 2) into.isRenewAck = reader.readBool()
  for (let count = reader.readArrayCount(true, 18, 88); count > 0; count--) {
    readAcknowledgeTopic(reader, version, into.topics.add())
  }
  for (let tags = reader.readTagCount(); tags > 0; tags--) {
    const tag = reader.readUnsignedVarint()
    const tagEnd = reader.readTagEnd()
    if (tag === 10000) {
      into.onlyCounts = reader.readBool()
    } else if (tag === 10001) {
      const at = reader.take(8)
      into.listsFrom = view.getInt32(at) * TWO_32 + view.getUint32(at + 4)
    } else if (tag === 10002) {
      into.listed = reader.readInt8()
    } else reader.position = tagEnd
    reader.endTag(tagEnd)
  }
  return into
}

export function writeShareAcknowledgeRequest(writer: Writer, version: number, value: ShareAcknowledgeRequest): void {
  writer.writeNullableString(value.groupId, true)
  writer.writeNullableString(value.memberId, true)
  writer.writeInt32(value.shareSessionEpoch)
  if (version >= 2) writer.writeBool(value.isRenewAck)
  writer.writeArrayCount(value.topics.count, true)
  for (let i = 0; i < value.topics.count; i++) {
    writeAcknowledgeTopic(writer, version, value.topics.at(i))
  }
  const tagsMark = writer.beginTags()
  let tags = 0
  if (value.onlyCounts) {
    const mark = writer.beginTag(10000)
    writer.writeBool(value.onlyCounts)
    writer.endTag(mark)
    tags++
  }
  if (value.listsFrom !== -1) {
    const mark = writer.beginTag(10001)
    const at = writer.reserve(8)
    writer.view.setInt32(at, Math.min(Math.floor(value.listsFrom / TWO_32), 0x7fffffff))
    writer.view.setUint32(at + 4, value.listsFrom)
    writer.endTag(mark)
    tags++
  }
  if (value.listed !== 0) {
    const mark = writer.beginTag(10002)
    writer.writeInt8(value.listed)
    writer.endTag(mark)
    tags++
  }
  writer.endTags(tagsMark, tags)
}

export class AcknowledgeTopic implements Row {
  topicId = ZERO_UUID
  readonly partitions: Rows<AcknowledgePartition>

  constructor(stores: ShareAcknowledgeRequestStores) {
    this.partitions = new Rows(stores.acknowledgePartition)
  }

  reset(): void {
    this.topicId = ZERO_UUID
    this.partitions.clear()
  }
}

function readAcknowledgeTopic(reader: Reader, version: number, into: AcknowledgeTopic): void {
  into.topicId = reader.readUuid()
  for (let count = reader.readArrayCount(true, 6, 88); count > 0; count--) {
    readAcknowledgePartition(reader, version, into.partitions.add())
  }
  reader.skipTaggedFields()
}

function writeAcknowledgeTopic(writer: Writer, version: number, value: AcknowledgeTopic): void {
  writer.writeUuid(value.topicId)
  writer.writeArrayCount(value.partitions.count, true)
  for (let i = 0; i < value.partitions.count; i++) {
    writeAcknowledgePartition(writer, version, value.partitions.at(i))
  }
  writer.writeUnsignedVarint(0)
}

export class AcknowledgePartition implements Row {
  partitionIndex = 0
  readonly acknowledgementBatches: Rows<AcknowledgementBatch>

  constructor(stores: ShareAcknowledgeRequestStores) {
    this.acknowledgementBatches = new Rows(stores.acknowledgementBatch)
  }

  reset(): void {
    this.partitionIndex = 0
    this.acknowledgementBatches.clear()
  }
}

function readAcknowledgePartition(reader: Reader, version: number, into: AcknowledgePartition): void {
  into.partitionIndex = reader.readInt32()
  for (let count = reader.readArrayCount(true, 18, 168); count > 0; count--) {
    readAcknowledgementBatch(reader, version, into.acknowledgementBatches.add())
  }
  reader.skipTaggedFields()
}

function writeAcknowledgePartition(writer: Writer, version: number, value: AcknowledgePartition): void {
  writer.writeInt32(value.partitionIndex)
  writer.writeArrayCount(value.acknowledgementBatches.count, true)
  for (let i = 0; i < value.acknowledgementBatches.count; i++) {
    writeAcknowledgementBatch(writer, version, value.acknowledgementBatches.at(i))
  }
  writer.writeUnsignedVarint(0)
}

export class AcknowledgementBatch implements Row {
  firstOffset = 0
  lastOffset = 0
  acknowledgeTypes: number[] = []
  isUnattempted = false
  failure: string | null = null
  delayMs = 0

  reset(): void {
    this.firstOffset = 0
    this.lastOffset = 0
    if (this.acknowledgeTypes.length > 0) this.acknowledgeTypes = []
    this.isUnattempted = false
    this.failure = null
    this.delayMs = 0
  }
}

function readAcknowledgementBatch(reader: Reader, _version: number, into: AcknowledgementBatch): void {
  const { view } = reader
  const at = reader.take(16)
  into.firstOffset = view.getInt32(at) * TWO_32 + view.getUint32(at + 4)
  into.lastOffset = view.getInt32(at + 8) * TWO_32 + view.getUint32(at + 12)
  into.acknowledgeTypes = reader.readInt8s(reader.readArrayCount(true, 1, 16))
  for (let tags = reader.readTagCount(); tags > 0; tags--) {
    const tag = reader.readUnsignedVarint()
    const tagEnd = reader.readTagEnd()
    if (tag === 10000) {
      into.isUnattempted = reader.readBool()
    } else if (tag === 10001) {
      into.failure = reader.readNullableString(true)
    } else if (tag === 10002) {
      const at = reader.take(8)
      into.delayMs = view.getInt32(at) * TWO_32 + view.getUint32(at + 4)
    } else reader.position = tagEnd
    reader.endTag(tagEnd)
  }
}

function writeAcknowledgementBatch(writer: Writer, _version: number, value: AcknowledgementBatch): void {
  const at = writer.reserve(16)
  writer.view.setInt32(at, Math.min(Math.floor(value.firstOffset / TWO_32), 0x7fffffff))
  writer.view.setUint32(at + 4, value.firstOffset)
  writer.view.setInt32(at + 8, Math.min(Math.floor(value.lastOffset / TWO_32), 0x7fffffff))
  writer.view.setUint32(at + 12, value.lastOffset)
  writer.writeArrayCount(value.acknowledgeTypes.length, true)
  writer.writeInt8s(value.acknowledgeTypes)
  const tagsMark = writer.beginTags()
  let tags = 0
  if (value.isUnattempted) {
    const mark = writer.beginTag(10000)
    writer.writeBool(value.isUnattempted)
    writer.endTag(mark)
    tags++
  }
  if (value.failure !== null) {
    const mark = writer.beginTag(10001)
    writer.writeNullableString(value.failure, true)
    writer.endTag(mark)
    tags++
  }
  if (value.delayMs !== 0) {
    const mark = writer.beginTag(10002)
    const at = writer.reserve(8)
    writer.view.setInt32(at, Math.min(Math.floor(value.delayMs / TWO_32), 0x7fffffff))
    writer.view.setUint32(at + 4, value.delayMs)
    writer.endTag(mark)
    tags++
  }
  writer.endTags(tagsMark, tags)
}

export class ShareAcknowledgeResponse implements Row {
  throttleTimeMs = 0
  errorCode = 0
  errorMessage: string | null = null
  acquisitionLockTimeoutMs = 0
  readonly responses: Rows<ShareAcknowledgeTopicResponse>
  readonly nodeEndpoints: Rows<NodeEndpoint>
  private readonly stores = new ShareAcknowledgeResponseStores()

  constructor() {
    this.responses = new Rows(this.stores.shareAcknowledgeTopicResponse)
    this.nodeEndpoints = new Rows(this.stores.nodeEndpoint)
  }

  reset(): void {
    this.stores.clear()
    this.throttleTimeMs = 0
    this.errorCode = 0
    this.errorMessage = null
    this.acquisitionLockTimeoutMs = 0
    this.responses.clear()
    this.nodeEndpoints.clear()
  }
}

class ShareAcknowledgeResponseStores {
  readonly shareAcknowledgeTopicResponse = new RowStore(() => new ShareAcknowledgeTopicResponse(this))
  readonly partitionData = new RowStore(() => new PartitionData(this))
  readonly openRecords = new RowStore(() => new OpenRecords())
  readonly nodeEndpoint = new RowStore(() => new NodeEndpoint())

  clear(): void {
    this.shareAcknowledgeTopicResponse.clear()
    this.partitionData.clear()
    this.openRecords.clear()
    this.nodeEndpoint.clear()
  }
}

export function readShareAcknowledgeResponse(
  reader: Reader,
  version: number,
  into: ShareAcknowledgeResponse,
): ShareAcknowledgeResponse {
  into.reset()
  const { view } = reader
  const at = reader.take(6)
  into.throttleTimeMs = view.getInt32(at)
  into.errorCode = view.getInt16(at + 4)
  into.errorMessage = reader.readNullableString(true)
  if (version >= 2) into.acquisitionLockTimeoutMs = reader.readInt32()
  for (let count = reader.readArrayCount(true, 18, 88); count > 0; count--) {
    readShareAcknowledgeTopicResponse(reader, version, into.responses.add())
  }
  for (let count = reader.readArrayCount(true, 11, 72); count > 0; count--) {
    readNodeEndpoint(reader, version, into.nodeEndpoints.add())
  }
  reader.skipTaggedFields()
  return into
}

export function writeShareAcknowledgeResponse(writer: Writer, version: number, value: ShareAcknowledgeResponse): void {
  const at = writer.reserve(6)
  writer.view.setInt32(at, value.throttleTimeMs)
  writer.view.setInt16(at + 4, value.errorCode)
  writer.writeNullableString(value.errorMessage, true)
  if (value.errorCode !== 0) writer.noteError(value.errorCode)
  if (version >= 2) writer.writeInt32(value.acquisitionLockTimeoutMs)
  writer.writeArrayCount(value.responses.count, true)
  for (let i = 0; i < value.responses.count; i++) {
    writeShareAcknowledgeTopicResponse(writer, version, value.responses.at(i))
  }
  writer.writeArrayCount(value.nodeEndpoints.count, true)
  for (let i = 0; i < value.nodeEndpoints.count; i++) {
    writeNodeEndpoint(writer, version, value.nodeEndpoints.at(i))
  }
  writer.writeUnsignedVarint(0)
}

export class ShareAcknowledgeTopicResponse implements Row {
  topicId = ZERO_UUID
  readonly partitions: Rows<PartitionData>

  constructor(stores: ShareAcknowledgeResponseStores) {
    this.partitions = new Rows(stores.partitionData)
  }

  reset(): void {
    this.topicId = ZERO_UUID
    this.partitions.clear()
  }
}

function readShareAcknowledgeTopicResponse(reader: Reader, version: number, into: ShareAcknowledgeTopicResponse): void {
  into.topicId = reader.readUuid()
  for (let count = reader.readArrayCount(true, 17, 256); count > 0; count--) {
    readPartitionData(reader, version, into.partitions.add())
  }
  reader.skipTaggedFields()
}

function writeShareAcknowledgeTopicResponse(
  writer: Writer,
  version: number,
  value: ShareAcknowledgeTopicResponse,
): void {
  writer.writeUuid(value.topicId)
  writer.writeArrayCount(value.partitions.count, true)
  for (let i = 0; i < value.partitions.count; i++) {
    writePartitionData(writer, version, value.partitions.at(i))
  }
  writer.writeUnsignedVarint(0)
}

export class PartitionData implements Row {
  partitionIndex = 0
  errorCode = 0
  errorMessage: string | null = null
  readonly currentLeader = new LeaderIdAndEpoch()
  inFlightCount = -1
  waitingCount = -1
  redeliveryCount = -1
  deadLetterCount = -1
  lostCount = -1
  notices: string | null = null
  isListed = false
  readonly openRecords: Rows<OpenRecords>

  constructor(stores: ShareAcknowledgeResponseStores) {
    this.openRecords = new Rows(stores.openRecords)
  }

  reset(): void {
    this.partitionIndex = 0
    this.errorCode = 0
    this.errorMessage = null
    this.currentLeader.reset()
    this.inFlightCount = -1
    this.waitingCount = -1
    this.redeliveryCount = -1
    this.deadLetterCount = -1
    this.lostCount = -1
    this.notices = null
    this.isListed = false
    this.openRecords.clear()
  }
}

function readPartitionData(reader: Reader, version: number, into: PartitionData): void {
  const { view } = reader
  const at = reader.take(6)
  into.partitionIndex = view.getInt32(at)
  into.errorCode = view.getInt16(at + 4)
  into.errorMessage = reader.readNullableString(true)
  readLeaderIdAndEpoch(reader, version, into.currentLeader)
  for (let tags = reader.readTagCount(); tags > 0; tags--) {
    const tag = reader.readUnsignedVarint()
    const tagEnd = reader.readTagEnd()
    if (tag === 10000) {
      into.inFlightCount = reader.readInt32()
    } else if (tag === 10001) {
      into.waitingCount = reader.readInt32()
    } else if (tag === 10002) {
      const at = reader.take(8)
      into.redeliveryCount = view.getInt32(at) * TWO_32 + view.getUint32(at + 4)
    } else if (tag === 10003) {
      const at = reader.take(8)
      into.deadLetterCount = view.getInt32(at) * TWO_32 + view.getUint32(at + 4)
    } else if (tag === 10004) {
      const at = reader.take(8)
      into.lostCount = view.getInt32(at) * TWO_32 + view.getUint32(at + 4)
    } else if (tag === 10005) {
      into.notices = reader.readNullableString(true)
    } else if (tag === 10006) {
      into.isListed = reader.readBool()
    } else if (tag === 10007) {
      for (let count = reader.readArrayCount(true, 29, 136); count > 0; count--) {
        readOpenRecords(reader, version, into.openRecords.add())
      }
    } else reader.position = tagEnd
    reader.endTag(tagEnd)
  }
}

function writePartitionData(writer: Writer, version: number, value: PartitionData): void {
  const at = writer.reserve(6)
  writer.view.setInt32(at, value.partitionIndex)
  writer.view.setInt16(at + 4, value.errorCode)
  writer.writeNullableString(value.errorMessage, true)
  writeLeaderIdAndEpoch(writer, version, value.currentLeader)
  if (value.errorCode !== 0) writer.noteError(value.errorCode)
  const tagsMark = writer.beginTags()
  let tags = 0
  if (value.inFlightCount !== -1) {
    const mark = writer.beginTag(10000)
    writer.writeInt32(value.inFlightCount)
    writer.endTag(mark)
    tags++
  }
  if (value.waitingCount !== -1) {
    const mark = writer.beginTag(10001)
    writer.writeInt32(value.waitingCount)
    writer.endTag(mark)
    tags++
  }
  if (value.redeliveryCount !== -1) {
    const mark = writer.beginTag(10002)
    const at = writer.reserve(8)
    writer.view.setInt32(at, Math.min(Math.floor(value.redeliveryCount / TWO_32), 0x7fffffff))
    writer.view.setUint32(at + 4, value.redeliveryCount)
    writer.endTag(mark)
    tags++
  }
  if (value.deadLetterCount !== -1) {
    const mark = writer.beginTag(10003)
    const at = writer.reserve(8)
    writer.view.setInt32(at, Math.min(Math.floor(value.deadLetterCount / TWO_32), 0x7fffffff))
    writer.view.setUint32(at + 4, value.deadLetterCount)
    writer.endTag(mark)
    tags++
  }
  if (value.lostCount !== -1) {
    const mark = writer.beginTag(10004)
    const at = writer.reserve(8)
    writer.view.setInt32(at, Math.min(Math.floor(value.lostCount / TWO_32), 0x7fffffff))
    writer.view.setUint32(at + 4, value.lostCount)
    writer.endTag(mark)
    tags++
  }
  if (value.notices !== null) {
    const mark = writer.beginTag(10005)
    writer.writeNullableString(value.notices, true)
    writer.endTag(mark)
    tags++
  }
  if (value.isListed) {
    const mark = writer.beginTag(10006)
    writer.writeBool(value.isListed)
    writer.endTag(mark)
    tags++
  }
  if (value.openRecords.count !== 0) {
    const mark = writer.beginTag(10007)
    writer.writeArrayCount(value.openRecords.count, true)
    for (let i = 0; i < value.openRecords.count; i++) {
      writeOpenRecords(writer, version, value.openRecords.at(i))
    }
    writer.endTag(mark)
    tags++
  }
  writer.endTags(tagsMark, tags)
}

export class LeaderIdAndEpoch implements Row {
  leaderId = 0
  leaderEpoch = 0

  reset(): void {
    this.leaderId = 0
    this.leaderEpoch = 0
  }
}

function readLeaderIdAndEpoch(reader: Reader, _version: number, into: LeaderIdAndEpoch): void {
  const { view } = reader
  const at = reader.take(8)
  into.leaderId = view.getInt32(at)
  into.leaderEpoch = view.getInt32(at + 4)
  reader.skipTaggedFields()
}

function writeLeaderIdAndEpoch(writer: Writer, _version: number, value: LeaderIdAndEpoch): void {
  const at = writer.reserve(8)
  writer.view.setInt32(at, value.leaderId)
  writer.view.setInt32(at + 4, value.leaderEpoch)
  writer.writeUnsignedVarint(0)
}

export class OpenRecords implements Row {
  firstOffset = 0
  lastOffset = 0
  deliveryCount = 0
  dueInMs = 0
  isBlocked = false
  failure: string | null = null

  reset(): void {
    this.firstOffset = 0
    this.lastOffset = 0
    this.deliveryCount = 0
    this.dueInMs = 0
    this.isBlocked = false
    this.failure = null
  }
}

function readOpenRecords(reader: Reader, _version: number, into: OpenRecords): void {
  const { view } = reader
  const at = reader.take(27)
  into.firstOffset = view.getInt32(at) * TWO_32 + view.getUint32(at + 4)
  into.lastOffset = view.getInt32(at + 8) * TWO_32 + view.getUint32(at + 12)
  into.deliveryCount = view.getInt16(at + 16)
  into.dueInMs = view.getInt32(at + 18) * TWO_32 + view.getUint32(at + 22)
  into.isBlocked = view.getInt8(at + 26) !== 0
  into.failure = reader.readNullableString(true)
  reader.skipTaggedFields()
}

function writeOpenRecords(writer: Writer, _version: number, value: OpenRecords): void {
  const at = writer.reserve(27)
  writer.view.setInt32(at, Math.min(Math.floor(value.firstOffset / TWO_32), 0x7fffffff))
  writer.view.setUint32(at + 4, value.firstOffset)
  writer.view.setInt32(at + 8, Math.min(Math.floor(value.lastOffset / TWO_32), 0x7fffffff))
  writer.view.setUint32(at + 12, value.lastOffset)
  writer.view.setInt16(at + 16, value.deliveryCount)
  writer.view.setInt32(at + 18, Math.min(Math.floor(value.dueInMs / TWO_32), 0x7fffffff))
  writer.view.setUint32(at + 22, value.dueInMs)
  writer.view.setInt8(at + 26, value.isBlocked ? 1 : 0)
  writer.writeNullableString(value.failure, true)
  writer.writeUnsignedVarint(0)
}

export class NodeEndpoint implements Row {
  nodeId = 0
  host = ''
  port = 0
  rack: string | null = null

  reset(): void {
    this.nodeId = 0
    this.host = ''
    this.port = 0
    this.rack = null
  }
}

function readNodeEndpoint(reader: Reader, _version: number, into: NodeEndpoint): void {
  into.nodeId = reader.readInt32()
  into.host = reader.readString(true)
  into.port = reader.readInt32()
  into.rack = reader.readNullableString(true)
  reader.skipTaggedFields()
}

function writeNodeEndpoint(writer: Writer, _version: number, value: NodeEndpoint): void {
  writer.writeInt32(value.nodeId)
  writer.writeString(value.host, true)
  writer.writeInt32(value.port)
  writer.writeNullableString(value.rack, true)
  writer.writeUnsignedVarint(0)
}
