// Generated from schema/78-share-fetch.schema by scripts/generate-codecs.mjs: change that.
// ShareFetch (KIP-932): acknowledges records, and acquires more, in a share session.
//
// `beginsAt` is millrace's own. A group that has no start offset there, and would begin at the end,
// begins at this offset.

import { ZERO_UUID } from '../../model/uuid.ts'
import { TWO_32 } from '../../lib/int64.ts'
import type { Reader } from '../reader.ts'
import { type Row, RowStore, Rows } from '../rows.ts'
import type { RecordsSource, Writer } from '../writer.ts'

export const shareFetchApi = { key: 78, name: 'ShareFetch', minVersion: 1, maxVersion: 2, flexibleFrom: 0 } as const

export class ShareFetchRequest implements Row {
  groupId: string | null = null
  memberId: string | null = ''
  shareSessionEpoch = 0
  maxWaitMs = 0
  minBytes = 0
  maxBytes = 2147483647
  maxRecords = 0
  batchSize = 0
  shareAcquireMode = 0
  isRenewAck = false
  readonly topics: Rows<FetchTopic>
  readonly forgottenTopicsData: Rows<ForgottenTopic>
  private readonly stores = new ShareFetchRequestStores()

  constructor() {
    this.topics = new Rows(this.stores.fetchTopic)
    this.forgottenTopicsData = new Rows(this.stores.forgottenTopic)
  }

  reset(): void {
    this.stores.clear()
    this.groupId = null
    this.memberId = ''
    this.shareSessionEpoch = 0
    this.maxWaitMs = 0
    this.minBytes = 0
    this.maxBytes = 2147483647
    this.maxRecords = 0
    this.batchSize = 0
    this.shareAcquireMode = 0
    this.isRenewAck = false
    this.topics.clear()
    this.forgottenTopicsData.clear()
  }
}

class ShareFetchRequestStores {
  readonly fetchTopic = new RowStore(() => new FetchTopic(this))
  readonly fetchPartition = new RowStore(() => new FetchPartition(this))
  readonly acknowledgementBatch = new RowStore(() => new AcknowledgementBatch())
  readonly forgottenTopic = new RowStore(() => new ForgottenTopic())

  clear(): void {
    this.fetchTopic.clear()
    this.fetchPartition.clear()
    this.acknowledgementBatch.clear()
    this.forgottenTopic.clear()
  }
}

export function readShareFetchRequest(reader: Reader, version: number, into: ShareFetchRequest): ShareFetchRequest {
  into.reset()
  const { view } = reader
  into.groupId = reader.readNullableString(true)
  into.memberId = reader.readNullableString(true)
  const at = reader.take(24)
  into.shareSessionEpoch = view.getInt32(at)
  into.maxWaitMs = view.getInt32(at + 4)
  into.minBytes = view.getInt32(at + 8)
  into.maxBytes = view.getInt32(at + 12)
  into.maxRecords = view.getInt32(at + 16)
  into.batchSize = view.getInt32(at + 20)
  if (version >= 2) {
    const at2 = reader.take(2)
    into.shareAcquireMode = view.getInt8(at2)
    into.isRenewAck = view.getInt8(at2 + 1) !== 0
  }
  for (let count = reader.readArrayCount(true, 18, 88); count > 0; count--) {
    readFetchTopic(reader, version, into.topics.add())
  }
  for (let count = reader.readArrayCount(true, 18, 88); count > 0; count--) {
    readForgottenTopic(reader, version, into.forgottenTopicsData.add())
  }
  reader.skipTaggedFields()
  return into
}

export function writeShareFetchRequest(writer: Writer, version: number, value: ShareFetchRequest): void {
  writer.writeNullableString(value.groupId, true)
  writer.writeNullableString(value.memberId, true)
  const at = writer.reserve(24)
  writer.view.setInt32(at, value.shareSessionEpoch)
  writer.view.setInt32(at + 4, value.maxWaitMs)
  writer.view.setInt32(at + 8, value.minBytes)
  writer.view.setInt32(at + 12, value.maxBytes)
  writer.view.setInt32(at + 16, value.maxRecords)
  writer.view.setInt32(at + 20, value.batchSize)
  if (version >= 2) {
    const at2 = writer.reserve(2)
    writer.view.setInt8(at2, value.shareAcquireMode)
    writer.view.setInt8(at2 + 1, value.isRenewAck ? 1 : 0)
  }
  writer.writeArrayCount(value.topics.count, true)
  for (let i = 0; i < value.topics.count; i++) {
    writeFetchTopic(writer, version, value.topics.at(i))
  }
  writer.writeArrayCount(value.forgottenTopicsData.count, true)
  for (let i = 0; i < value.forgottenTopicsData.count; i++) {
    writeForgottenTopic(writer, version, value.forgottenTopicsData.at(i))
  }
  writer.writeUnsignedVarint(0)
}

export class FetchTopic implements Row {
  topicId = ZERO_UUID
  readonly partitions: Rows<FetchPartition>

  constructor(stores: ShareFetchRequestStores) {
    this.partitions = new Rows(stores.fetchPartition)
  }

  reset(): void {
    this.topicId = ZERO_UUID
    this.partitions.clear()
  }
}

function readFetchTopic(reader: Reader, version: number, into: FetchTopic): void {
  into.topicId = reader.readUuid()
  for (let count = reader.readArrayCount(true, 6, 112); count > 0; count--) {
    readFetchPartition(reader, version, into.partitions.add())
  }
  reader.skipTaggedFields()
}

function writeFetchTopic(writer: Writer, version: number, value: FetchTopic): void {
  writer.writeUuid(value.topicId)
  writer.writeArrayCount(value.partitions.count, true)
  for (let i = 0; i < value.partitions.count; i++) {
    writeFetchPartition(writer, version, value.partitions.at(i))
  }
  writer.writeUnsignedVarint(0)
}

export class FetchPartition implements Row {
  partitionIndex = 0
  readonly acknowledgementBatches: Rows<AcknowledgementBatch>
  beginsAt = -1

  constructor(stores: ShareFetchRequestStores) {
    this.acknowledgementBatches = new Rows(stores.acknowledgementBatch)
  }

  reset(): void {
    this.partitionIndex = 0
    this.acknowledgementBatches.clear()
    this.beginsAt = -1
  }
}

function readFetchPartition(reader: Reader, version: number, into: FetchPartition): void {
  const { view } = reader
  into.partitionIndex = reader.readInt32()
  for (let count = reader.readArrayCount(true, 18, 128); count > 0; count--) {
    readAcknowledgementBatch(reader, version, into.acknowledgementBatches.add())
  }
  for (let tags = reader.readTagCount(); tags > 0; tags--) {
    const tag = reader.readUnsignedVarint()
    const tagEnd = reader.readTagEnd()
    if (tag === 10000) {
      const at = reader.take(8)
      into.beginsAt = view.getInt32(at) * TWO_32 + view.getUint32(at + 4)
    } else reader.position = tagEnd
    reader.endTag(tagEnd)
  }
}

function writeFetchPartition(writer: Writer, version: number, value: FetchPartition): void {
  writer.writeInt32(value.partitionIndex)
  writer.writeArrayCount(value.acknowledgementBatches.count, true)
  for (let i = 0; i < value.acknowledgementBatches.count; i++) {
    writeAcknowledgementBatch(writer, version, value.acknowledgementBatches.at(i))
  }
  const tagsMark = writer.beginTags()
  let tags = 0
  if (value.beginsAt !== -1) {
    const mark = writer.beginTag(10000)
    const at = writer.reserve(8)
    writer.view.setInt32(at, Math.min(Math.floor(value.beginsAt / TWO_32), 0x7fffffff))
    writer.view.setUint32(at + 4, value.beginsAt)
    writer.endTag(mark)
    tags++
  }
  writer.endTags(tagsMark, tags)
}

export class AcknowledgementBatch implements Row {
  firstOffset = 0
  lastOffset = 0
  acknowledgeTypes: number[] = []

  reset(): void {
    this.firstOffset = 0
    this.lastOffset = 0
    if (this.acknowledgeTypes.length > 0) this.acknowledgeTypes = []
  }
}

function readAcknowledgementBatch(reader: Reader, _version: number, into: AcknowledgementBatch): void {
  const { view } = reader
  const at = reader.take(16)
  into.firstOffset = view.getInt32(at) * TWO_32 + view.getUint32(at + 4)
  into.lastOffset = view.getInt32(at + 8) * TWO_32 + view.getUint32(at + 12)
  into.acknowledgeTypes = reader.readInt8s(reader.readArrayCount(true, 1, 16))
  reader.skipTaggedFields()
}

function writeAcknowledgementBatch(writer: Writer, _version: number, value: AcknowledgementBatch): void {
  const at = writer.reserve(16)
  writer.view.setInt32(at, Math.min(Math.floor(value.firstOffset / TWO_32), 0x7fffffff))
  writer.view.setUint32(at + 4, value.firstOffset)
  writer.view.setInt32(at + 8, Math.min(Math.floor(value.lastOffset / TWO_32), 0x7fffffff))
  writer.view.setUint32(at + 12, value.lastOffset)
  writer.writeArrayCount(value.acknowledgeTypes.length, true)
  writer.writeInt8s(value.acknowledgeTypes)
  writer.writeUnsignedVarint(0)
}

export class ForgottenTopic implements Row {
  topicId = ZERO_UUID
  partitions: number[] = []

  reset(): void {
    this.topicId = ZERO_UUID
    if (this.partitions.length > 0) this.partitions = []
  }
}

function readForgottenTopic(reader: Reader, _version: number, into: ForgottenTopic): void {
  into.topicId = reader.readUuid()
  into.partitions = reader.readInt32s(reader.readArrayCount(true, 4, 16))
  reader.skipTaggedFields()
}

function writeForgottenTopic(writer: Writer, _version: number, value: ForgottenTopic): void {
  writer.writeUuid(value.topicId)
  writer.writeArrayCount(value.partitions.length, true)
  writer.writeInt32s(value.partitions)
  writer.writeUnsignedVarint(0)
}

export class ShareFetchResponse implements Row {
  throttleTimeMs = 0
  errorCode = 0
  errorMessage: string | null = null
  acquisitionLockTimeoutMs = 0
  readonly responses: Rows<ShareFetchableTopicResponse>
  readonly nodeEndpoints: Rows<NodeEndpoint>
  private readonly stores = new ShareFetchResponseStores()

  constructor() {
    this.responses = new Rows(this.stores.shareFetchableTopicResponse)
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

class ShareFetchResponseStores {
  readonly shareFetchableTopicResponse = new RowStore(() => new ShareFetchableTopicResponse(this))
  readonly partitionData = new RowStore(() => new PartitionData(this))
  readonly acquiredRecords = new RowStore(() => new AcquiredRecords())
  readonly nodeEndpoint = new RowStore(() => new NodeEndpoint())

  clear(): void {
    this.shareFetchableTopicResponse.clear()
    this.partitionData.clear()
    this.acquiredRecords.clear()
    this.nodeEndpoint.clear()
  }
}

export function readShareFetchResponse(reader: Reader, version: number, into: ShareFetchResponse): ShareFetchResponse {
  into.reset()
  const { view } = reader
  const at = reader.take(6)
  into.throttleTimeMs = view.getInt32(at)
  into.errorCode = view.getInt16(at + 4)
  into.errorMessage = reader.readNullableString(true)
  into.acquisitionLockTimeoutMs = reader.readInt32()
  for (let count = reader.readArrayCount(true, 18, 88); count > 0; count--) {
    readShareFetchableTopicResponse(reader, version, into.responses.add())
  }
  for (let count = reader.readArrayCount(true, 11, 72); count > 0; count--) {
    readNodeEndpoint(reader, version, into.nodeEndpoints.add())
  }
  reader.skipTaggedFields()
  return into
}

export function writeShareFetchResponse(writer: Writer, version: number, value: ShareFetchResponse): void {
  const at = writer.reserve(6)
  writer.view.setInt32(at, value.throttleTimeMs)
  writer.view.setInt16(at + 4, value.errorCode)
  writer.writeNullableString(value.errorMessage, true)
  writer.writeInt32(value.acquisitionLockTimeoutMs)
  writer.writeArrayCount(value.responses.count, true)
  for (let i = 0; i < value.responses.count; i++) {
    writeShareFetchableTopicResponse(writer, version, value.responses.at(i))
  }
  writer.writeArrayCount(value.nodeEndpoints.count, true)
  for (let i = 0; i < value.nodeEndpoints.count; i++) {
    writeNodeEndpoint(writer, version, value.nodeEndpoints.at(i))
  }
  if (value.errorCode !== 0) writer.noteError(value.errorCode)
  writer.writeUnsignedVarint(0)
}

export class ShareFetchableTopicResponse implements Row {
  topicId = ZERO_UUID
  readonly partitions: Rows<PartitionData>

  constructor(stores: ShareFetchResponseStores) {
    this.partitions = new Rows(stores.partitionData)
  }

  reset(): void {
    this.topicId = ZERO_UUID
    this.partitions.clear()
  }
}

function readShareFetchableTopicResponse(reader: Reader, version: number, into: ShareFetchableTopicResponse): void {
  into.topicId = reader.readUuid()
  for (let count = reader.readArrayCount(true, 22, 176); count > 0; count--) {
    readPartitionData(reader, version, into.partitions.add())
  }
  reader.skipTaggedFields()
}

function writeShareFetchableTopicResponse(writer: Writer, version: number, value: ShareFetchableTopicResponse): void {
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
  acknowledgeErrorCode = 0
  acknowledgeErrorMessage: string | null = null
  readonly currentLeader = new LeaderIdAndEpoch()
  /** The value to write. */
  records: RecordsSource | null = null
  /** After a read: their location in the arena; the length is -1 for null. */
  recordsOffset = 0
  recordsLength = -1
  readonly acquiredRecords: Rows<AcquiredRecords>

  constructor(stores: ShareFetchResponseStores) {
    this.acquiredRecords = new Rows(stores.acquiredRecords)
  }

  reset(): void {
    this.partitionIndex = 0
    this.errorCode = 0
    this.errorMessage = null
    this.acknowledgeErrorCode = 0
    this.acknowledgeErrorMessage = null
    this.currentLeader.reset()
    this.records = null
    this.recordsOffset = 0
    this.recordsLength = -1
    this.acquiredRecords.clear()
  }
}

function readPartitionData(reader: Reader, version: number, into: PartitionData): void {
  const { view } = reader
  const at = reader.take(6)
  into.partitionIndex = view.getInt32(at)
  into.errorCode = view.getInt16(at + 4)
  into.errorMessage = reader.readNullableString(true)
  into.acknowledgeErrorCode = reader.readInt16()
  into.acknowledgeErrorMessage = reader.readNullableString(true)
  readLeaderIdAndEpoch(reader, version, into.currentLeader)
  reader.readNullableSpan(true)
  into.recordsOffset = reader.spanOffset
  into.recordsLength = reader.spanLength
  for (let count = reader.readArrayCount(true, 19, 96); count > 0; count--) {
    readAcquiredRecords(reader, version, into.acquiredRecords.add())
  }
  reader.skipTaggedFields()
}

function writePartitionData(writer: Writer, version: number, value: PartitionData): void {
  const at = writer.reserve(6)
  writer.view.setInt32(at, value.partitionIndex)
  writer.view.setInt16(at + 4, value.errorCode)
  writer.writeNullableString(value.errorMessage, true)
  writer.writeInt16(value.acknowledgeErrorCode)
  writer.writeNullableString(value.acknowledgeErrorMessage, true)
  writeLeaderIdAndEpoch(writer, version, value.currentLeader)
  writer.writeNullableRecords(value.records, true)
  writer.writeArrayCount(value.acquiredRecords.count, true)
  for (let i = 0; i < value.acquiredRecords.count; i++) {
    writeAcquiredRecords(writer, version, value.acquiredRecords.at(i))
  }
  if (value.errorCode !== 0) writer.noteError(value.errorCode)
  writer.writeUnsignedVarint(0)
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

export class AcquiredRecords implements Row {
  firstOffset = 0
  lastOffset = 0
  deliveryCount = 0

  reset(): void {
    this.firstOffset = 0
    this.lastOffset = 0
    this.deliveryCount = 0
  }
}

function readAcquiredRecords(reader: Reader, _version: number, into: AcquiredRecords): void {
  const { view } = reader
  const at = reader.take(18)
  into.firstOffset = view.getInt32(at) * TWO_32 + view.getUint32(at + 4)
  into.lastOffset = view.getInt32(at + 8) * TWO_32 + view.getUint32(at + 12)
  into.deliveryCount = view.getInt16(at + 16)
  reader.skipTaggedFields()
}

function writeAcquiredRecords(writer: Writer, _version: number, value: AcquiredRecords): void {
  const at = writer.reserve(18)
  writer.view.setInt32(at, Math.min(Math.floor(value.firstOffset / TWO_32), 0x7fffffff))
  writer.view.setUint32(at + 4, value.firstOffset)
  writer.view.setInt32(at + 8, Math.min(Math.floor(value.lastOffset / TWO_32), 0x7fffffff))
  writer.view.setUint32(at + 12, value.lastOffset)
  writer.view.setInt16(at + 16, value.deliveryCount)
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
