// Generated from schema/consumer-group-records.schema by scripts/generate-codecs.mjs: change that.
// Records of __consumer_offsets for consumer groups (KIP-848). They are framed as those of group-records.schema.
//
// A key has the group id. For a member or a regular expression, a second string names that.

import { ZERO_UUID } from '../../model/uuid.ts'
import { getInt64, setInt64 } from '../../lib/int64.ts'
import { type Reader, readItems } from '../reader.ts'
import type { Writer } from '../writer.ts'

export interface ConsumerGroupMetadataValue {
  epoch: number
  metadataHash: string
}

export function readConsumerGroupMetadataValue(reader: Reader, _version: number): ConsumerGroupMetadataValue {
  const into: ConsumerGroupMetadataValue = {
    epoch: 0,
    metadataHash: '0000000000000000',
  }
  into.epoch = reader.readInt32()
  for (let tags = reader.readTagCount(); tags > 0; tags--) {
    const tag = reader.readUnsignedVarint()
    const tagEnd = reader.readTagEnd()
    if (tag === 0) {
      into.metadataHash = reader.readExactInt64()
    } else reader.position = tagEnd
    reader.endTag(tagEnd)
  }
  return into
}

export function writeConsumerGroupMetadataValue(
  writer: Writer,
  _version: number,
  value: ConsumerGroupMetadataValue,
): void {
  writer.writeInt32(value.epoch)
  const tagsMark = writer.beginTags()
  let tags = 0
  if (value.metadataHash !== '0000000000000000') {
    const mark = writer.beginTag(0)
    writer.writeExactInt64(value.metadataHash)
    writer.endTag(mark)
    tags++
  }
  writer.endTags(tagsMark, tags)
}

export interface ConsumerGroupMemberMetadataValue {
  instanceId: string | null
  rackId: string | null
  clientId: string
  clientHost: string
  subscribedTopicNames: string[]
  subscribedTopicRegex: string | null
  rebalanceTimeoutMs: number
  serverAssignor: string | null
  classicMemberMetadata: ClassicMemberMetadata | null
}

export function readConsumerGroupMemberMetadataValue(
  reader: Reader,
  version: number,
): ConsumerGroupMemberMetadataValue {
  const into: ConsumerGroupMemberMetadataValue = {
    instanceId: '',
    rackId: '',
    clientId: '',
    clientHost: '',
    subscribedTopicNames: [],
    subscribedTopicRegex: '',
    rebalanceTimeoutMs: -1,
    serverAssignor: '',
    classicMemberMetadata: null,
  }
  into.instanceId = reader.readNullableString(true)
  into.rackId = reader.readNullableString(true)
  into.clientId = reader.readString(true)
  into.clientHost = reader.readString(true)
  into.subscribedTopicNames = reader.readStrings(reader.readArrayCount(true, 1, 16), true)
  into.subscribedTopicRegex = reader.readNullableString(true)
  into.rebalanceTimeoutMs = reader.readInt32()
  into.serverAssignor = reader.readNullableString(true)
  for (let tags = reader.readTagCount(); tags > 0; tags--) {
    const tag = reader.readUnsignedVarint()
    const tagEnd = reader.readTagEnd()
    if (tag === 0) {
      into.classicMemberMetadata = reader.readInt8() <= 0 ? null : readClassicMemberMetadata(reader, version)
    } else reader.position = tagEnd
    reader.endTag(tagEnd)
  }
  return into
}

export function writeConsumerGroupMemberMetadataValue(
  writer: Writer,
  version: number,
  value: ConsumerGroupMemberMetadataValue,
): void {
  writer.writeNullableString(value.instanceId, true)
  writer.writeNullableString(value.rackId, true)
  writer.writeString(value.clientId, true)
  writer.writeString(value.clientHost, true)
  writer.writeArrayCount(value.subscribedTopicNames.length, true)
  writer.writeStrings(value.subscribedTopicNames, true)
  writer.writeNullableString(value.subscribedTopicRegex, true)
  writer.writeInt32(value.rebalanceTimeoutMs)
  writer.writeNullableString(value.serverAssignor, true)
  const tagsMark = writer.beginTags()
  let tags = 0
  if (value.classicMemberMetadata !== undefined) {
    const mark = writer.beginTag(0)
    writer.writeInt8(value.classicMemberMetadata === null ? 0 : 1)
    if (value.classicMemberMetadata !== null) writeClassicMemberMetadata(writer, version, value.classicMemberMetadata)
    writer.endTag(mark)
    tags++
  }
  writer.endTags(tagsMark, tags)
}

export interface ClassicMemberMetadata {
  sessionTimeoutMs: number
  supportedProtocols: ClassicProtocol[]
}

function readClassicMemberMetadata(reader: Reader, version: number): ClassicMemberMetadata {
  const into: ClassicMemberMetadata = {
    sessionTimeoutMs: 0,
    supportedProtocols: [],
  }
  into.sessionTimeoutMs = reader.readInt32()
  into.supportedProtocols = readItems(reader, version, reader.readArrayCount(true, 3, 56), readClassicProtocol)
  reader.skipTaggedFields()
  return into
}

function writeClassicMemberMetadata(writer: Writer, version: number, value: ClassicMemberMetadata): void {
  writer.writeInt32(value.sessionTimeoutMs)
  writer.writeArrayCount(value.supportedProtocols.length, true)
  for (const item of value.supportedProtocols) writeClassicProtocol(writer, version, item)
  writer.writeUnsignedVarint(0)
}

export interface ClassicProtocol {
  name: string
  metadata: Uint8Array
}

function readClassicProtocol(reader: Reader, _version: number): ClassicProtocol {
  const into: ClassicProtocol = {
    name: '',
    metadata: new Uint8Array(0),
  }
  into.name = reader.readString(true)
  into.metadata = reader.readBytes(true)
  reader.skipTaggedFields()
  return into
}

function writeClassicProtocol(writer: Writer, _version: number, value: ClassicProtocol): void {
  writer.writeString(value.name, true)
  writer.writeBytes(value.metadata, true)
  writer.writeUnsignedVarint(0)
}

export interface ConsumerGroupTargetAssignmentMetadataValue {
  assignmentEpoch: number
  assignmentTimestamp: number
}

export function readConsumerGroupTargetAssignmentMetadataValue(
  reader: Reader,
  _version: number,
): ConsumerGroupTargetAssignmentMetadataValue {
  const into: ConsumerGroupTargetAssignmentMetadataValue = {
    assignmentEpoch: 0,
    assignmentTimestamp: 0,
  }
  const { view } = reader
  into.assignmentEpoch = reader.readInt32()
  for (let tags = reader.readTagCount(); tags > 0; tags--) {
    const tag = reader.readUnsignedVarint()
    const tagEnd = reader.readTagEnd()
    if (tag === 0) {
      const at = reader.take(8)
      into.assignmentTimestamp = getInt64(view, at)
    } else reader.position = tagEnd
    reader.endTag(tagEnd)
  }
  return into
}

export function writeConsumerGroupTargetAssignmentMetadataValue(
  writer: Writer,
  _version: number,
  value: ConsumerGroupTargetAssignmentMetadataValue,
): void {
  writer.writeInt32(value.assignmentEpoch)
  const tagsMark = writer.beginTags()
  let tags = 0
  if (value.assignmentTimestamp !== 0) {
    const mark = writer.beginTag(0)
    const at = writer.reserve(8)
    setInt64(writer.view, at, value.assignmentTimestamp)
    writer.endTag(mark)
    tags++
  }
  writer.endTags(tagsMark, tags)
}

export interface ConsumerGroupTargetAssignmentMemberValue {
  topicPartitions: TargetPartitions[]
}

export function readConsumerGroupTargetAssignmentMemberValue(
  reader: Reader,
  version: number,
): ConsumerGroupTargetAssignmentMemberValue {
  const into: ConsumerGroupTargetAssignmentMemberValue = {
    topicPartitions: [],
  }
  into.topicPartitions = readItems(reader, version, reader.readArrayCount(true, 18, 88), readTargetPartitions)
  reader.skipTaggedFields()
  return into
}

export function writeConsumerGroupTargetAssignmentMemberValue(
  writer: Writer,
  version: number,
  value: ConsumerGroupTargetAssignmentMemberValue,
): void {
  writer.writeArrayCount(value.topicPartitions.length, true)
  for (const item of value.topicPartitions) writeTargetPartitions(writer, version, item)
  writer.writeUnsignedVarint(0)
}

export interface TargetPartitions {
  topicId: string
  partitions: number[]
}

function readTargetPartitions(reader: Reader, _version: number): TargetPartitions {
  const into: TargetPartitions = {
    topicId: ZERO_UUID,
    partitions: [],
  }
  into.topicId = reader.readUuid()
  into.partitions = reader.readInt32s(reader.readArrayCount(true, 4, 16))
  reader.skipTaggedFields()
  return into
}

function writeTargetPartitions(writer: Writer, _version: number, value: TargetPartitions): void {
  writer.writeUuid(value.topicId)
  writer.writeArrayCount(value.partitions.length, true)
  writer.writeInt32s(value.partitions)
  writer.writeUnsignedVarint(0)
}

export interface ConsumerGroupCurrentMemberAssignmentValue {
  memberEpoch: number
  previousMemberEpoch: number
  state: number
  assignedPartitions: HeldPartitions[]
  partitionsPendingRevocation: HeldPartitions[]
}

export function readConsumerGroupCurrentMemberAssignmentValue(
  reader: Reader,
  version: number,
): ConsumerGroupCurrentMemberAssignmentValue {
  const into: ConsumerGroupCurrentMemberAssignmentValue = {
    memberEpoch: 0,
    previousMemberEpoch: 0,
    state: 0,
    assignedPartitions: [],
    partitionsPendingRevocation: [],
  }
  const { view } = reader
  const at = reader.take(9)
  into.memberEpoch = view.getInt32(at)
  into.previousMemberEpoch = view.getInt32(at + 4)
  into.state = view.getInt8(at + 8)
  into.assignedPartitions = readItems(reader, version, reader.readArrayCount(true, 18, 128), readHeldPartitions)
  into.partitionsPendingRevocation = readItems(
    reader,
    version,
    reader.readArrayCount(true, 18, 128),
    readHeldPartitions,
  )
  reader.skipTaggedFields()
  return into
}

export function writeConsumerGroupCurrentMemberAssignmentValue(
  writer: Writer,
  version: number,
  value: ConsumerGroupCurrentMemberAssignmentValue,
): void {
  const at = writer.reserve(9)
  writer.view.setInt32(at, value.memberEpoch)
  writer.view.setInt32(at + 4, value.previousMemberEpoch)
  writer.view.setInt8(at + 8, value.state)
  writer.writeArrayCount(value.assignedPartitions.length, true)
  for (const item of value.assignedPartitions) writeHeldPartitions(writer, version, item)
  writer.writeArrayCount(value.partitionsPendingRevocation.length, true)
  for (const item of value.partitionsPendingRevocation) writeHeldPartitions(writer, version, item)
  writer.writeUnsignedVarint(0)
}

export interface HeldPartitions {
  topicId: string
  partitions: number[]
  assignmentEpochs: number[] | null
}

function readHeldPartitions(reader: Reader, _version: number): HeldPartitions {
  const into: HeldPartitions = {
    topicId: ZERO_UUID,
    partitions: [],
    assignmentEpochs: [],
  }
  into.topicId = reader.readUuid()
  into.partitions = reader.readInt32s(reader.readArrayCount(true, 4, 16))
  for (let tags = reader.readTagCount(); tags > 0; tags--) {
    const tag = reader.readUnsignedVarint()
    const tagEnd = reader.readTagEnd()
    if (tag === 0) {
      const assignmentEpochsCount = reader.readNullableArrayCount(true, 4, 16)
      into.assignmentEpochs = assignmentEpochsCount < 0 ? null : reader.readInt32s(assignmentEpochsCount)
    } else reader.position = tagEnd
    reader.endTag(tagEnd)
  }
  return into
}

function writeHeldPartitions(writer: Writer, _version: number, value: HeldPartitions): void {
  writer.writeUuid(value.topicId)
  writer.writeArrayCount(value.partitions.length, true)
  writer.writeInt32s(value.partitions)
  const tagsMark = writer.beginTags()
  let tags = 0
  if ((value.assignmentEpochs === null || value.assignmentEpochs.length > 0)) {
    const mark = writer.beginTag(0)
    writer.writeNullableArrayCount(value.assignmentEpochs === null ? -1 : value.assignmentEpochs.length, true)
    if (value.assignmentEpochs !== null) writer.writeInt32s(value.assignmentEpochs)
    writer.endTag(mark)
    tags++
  }
  writer.endTags(tagsMark, tags)
}

export interface ConsumerGroupRegularExpressionValue {
  topics: string[]
  version: number
  timestamp: number
}

export function readConsumerGroupRegularExpressionValue(
  reader: Reader,
  _version: number,
): ConsumerGroupRegularExpressionValue {
  const into: ConsumerGroupRegularExpressionValue = {
    topics: [],
    version: 0,
    timestamp: 0,
  }
  const { view } = reader
  into.topics = reader.readStrings(reader.readArrayCount(true, 1, 16), true)
  const at = reader.take(16)
  into.version = getInt64(view, at)
  into.timestamp = getInt64(view, at + 8)
  reader.skipTaggedFields()
  return into
}

export function writeConsumerGroupRegularExpressionValue(
  writer: Writer,
  _version: number,
  value: ConsumerGroupRegularExpressionValue,
): void {
  writer.writeArrayCount(value.topics.length, true)
  writer.writeStrings(value.topics, true)
  const at = writer.reserve(16)
  setInt64(writer.view, at, value.version)
  setInt64(writer.view, at + 8, value.timestamp)
  writer.writeUnsignedVarint(0)
}
