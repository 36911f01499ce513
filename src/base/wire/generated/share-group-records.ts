// Generated from schema/share-group-records.schema by scripts/generate-codecs.mjs: change that.
// Records of __consumer_offsets for share groups (KIP-932). They are framed as those of group-records.schema.
//
// A key has the group id. For a member, a second string names it.
// The tag 10000 is millrace's own. Without it, the first added partition is the one after all that are listed.

import { ZERO_UUID } from '../../model/uuid.ts'
import { getInt64, setInt64 } from '../../lib/int64.ts'
import { type Reader, readItems } from '../reader.ts'
import type { Writer } from '../writer.ts'

export interface ShareGroupMemberMetadataValue {
  rackId: string | null
  clientId: string
  clientHost: string
  subscribedTopicNames: string[]
}

export function readShareGroupMemberMetadataValue(reader: Reader, _version: number): ShareGroupMemberMetadataValue {
  const into: ShareGroupMemberMetadataValue = {
    rackId: '',
    clientId: '',
    clientHost: '',
    subscribedTopicNames: [],
  }
  into.rackId = reader.readNullableString(true)
  into.clientId = reader.readString(true)
  into.clientHost = reader.readString(true)
  into.subscribedTopicNames = reader.readStrings(reader.readArrayCount(true, 1, 16), true)
  reader.skipTaggedFields()
  return into
}

export function writeShareGroupMemberMetadataValue(
  writer: Writer,
  _version: number,
  value: ShareGroupMemberMetadataValue,
): void {
  writer.writeNullableString(value.rackId, true)
  writer.writeString(value.clientId, true)
  writer.writeString(value.clientHost, true)
  writer.writeArrayCount(value.subscribedTopicNames.length, true)
  writer.writeStrings(value.subscribedTopicNames, true)
  writer.writeUnsignedVarint(0)
}

export interface ShareGroupMetadataValue {
  epoch: number
  metadataHash: string
}

export function readShareGroupMetadataValue(reader: Reader, _version: number): ShareGroupMetadataValue {
  const into: ShareGroupMetadataValue = {
    epoch: 0,
    metadataHash: '0000000000000000',
  }
  into.epoch = reader.readInt32()
  into.metadataHash = reader.readExactInt64()
  reader.skipTaggedFields()
  return into
}

export function writeShareGroupMetadataValue(writer: Writer, _version: number, value: ShareGroupMetadataValue): void {
  writer.writeInt32(value.epoch)
  writer.writeExactInt64(value.metadataHash)
  writer.writeUnsignedVarint(0)
}

export interface ShareGroupTargetAssignmentMetadataValue {
  assignmentEpoch: number
  assignmentTimestamp: number
}

export function readShareGroupTargetAssignmentMetadataValue(
  reader: Reader,
  _version: number,
): ShareGroupTargetAssignmentMetadataValue {
  const into: ShareGroupTargetAssignmentMetadataValue = {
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

export function writeShareGroupTargetAssignmentMetadataValue(
  writer: Writer,
  _version: number,
  value: ShareGroupTargetAssignmentMetadataValue,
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

export interface ShareGroupTargetAssignmentMemberValue {
  topicPartitions: SharedPartitions[]
}

export function readShareGroupTargetAssignmentMemberValue(
  reader: Reader,
  version: number,
): ShareGroupTargetAssignmentMemberValue {
  const into: ShareGroupTargetAssignmentMemberValue = {
    topicPartitions: [],
  }
  into.topicPartitions = readItems(reader, version, reader.readArrayCount(true, 18, 88), readSharedPartitions)
  reader.skipTaggedFields()
  return into
}

export function writeShareGroupTargetAssignmentMemberValue(
  writer: Writer,
  version: number,
  value: ShareGroupTargetAssignmentMemberValue,
): void {
  writer.writeArrayCount(value.topicPartitions.length, true)
  for (const item of value.topicPartitions) writeSharedPartitions(writer, version, item)
  writer.writeUnsignedVarint(0)
}

export interface SharedPartitions {
  topicId: string
  partitions: number[]
}

function readSharedPartitions(reader: Reader, _version: number): SharedPartitions {
  const into: SharedPartitions = {
    topicId: ZERO_UUID,
    partitions: [],
  }
  into.topicId = reader.readUuid()
  into.partitions = reader.readInt32s(reader.readArrayCount(true, 4, 16))
  reader.skipTaggedFields()
  return into
}

function writeSharedPartitions(writer: Writer, _version: number, value: SharedPartitions): void {
  writer.writeUuid(value.topicId)
  writer.writeArrayCount(value.partitions.length, true)
  writer.writeInt32s(value.partitions)
  writer.writeUnsignedVarint(0)
}

export interface ShareGroupCurrentMemberAssignmentValue {
  memberEpoch: number
  previousMemberEpoch: number
  state: number
  assignedPartitions: SharedPartitions[]
}

export function readShareGroupCurrentMemberAssignmentValue(
  reader: Reader,
  version: number,
): ShareGroupCurrentMemberAssignmentValue {
  const into: ShareGroupCurrentMemberAssignmentValue = {
    memberEpoch: 0,
    previousMemberEpoch: 0,
    state: 0,
    assignedPartitions: [],
  }
  const { view } = reader
  const at = reader.take(9)
  into.memberEpoch = view.getInt32(at)
  into.previousMemberEpoch = view.getInt32(at + 4)
  into.state = view.getInt8(at + 8)
  into.assignedPartitions = readItems(reader, version, reader.readArrayCount(true, 18, 88), readSharedPartitions)
  reader.skipTaggedFields()
  return into
}

export function writeShareGroupCurrentMemberAssignmentValue(
  writer: Writer,
  version: number,
  value: ShareGroupCurrentMemberAssignmentValue,
): void {
  const at = writer.reserve(9)
  writer.view.setInt32(at, value.memberEpoch)
  writer.view.setInt32(at + 4, value.previousMemberEpoch)
  writer.view.setInt8(at + 8, value.state)
  writer.writeArrayCount(value.assignedPartitions.length, true)
  for (const item of value.assignedPartitions) writeSharedPartitions(writer, version, item)
  writer.writeUnsignedVarint(0)
}

export interface ShareGroupStatePartitionMetadataValue {
  initializingTopics: TopicPartitionsInfo[]
  initializedTopics: TopicPartitionsInfo[]
  deletingTopics: TopicInfo[]
}

export function readShareGroupStatePartitionMetadataValue(
  reader: Reader,
  version: number,
): ShareGroupStatePartitionMetadataValue {
  const into: ShareGroupStatePartitionMetadataValue = {
    initializingTopics: [],
    initializedTopics: [],
    deletingTopics: [],
  }
  into.initializingTopics = readItems(reader, version, reader.readArrayCount(true, 19, 104), readTopicPartitionsInfo)
  into.initializedTopics = readItems(reader, version, reader.readArrayCount(true, 19, 104), readTopicPartitionsInfo)
  into.deletingTopics = readItems(reader, version, reader.readArrayCount(true, 18, 56), readTopicInfo)
  reader.skipTaggedFields()
  return into
}

export function writeShareGroupStatePartitionMetadataValue(
  writer: Writer,
  version: number,
  value: ShareGroupStatePartitionMetadataValue,
): void {
  writer.writeArrayCount(value.initializingTopics.length, true)
  for (const item of value.initializingTopics) writeTopicPartitionsInfo(writer, version, item)
  writer.writeArrayCount(value.initializedTopics.length, true)
  for (const item of value.initializedTopics) writeTopicPartitionsInfo(writer, version, item)
  writer.writeArrayCount(value.deletingTopics.length, true)
  for (const item of value.deletingTopics) writeTopicInfo(writer, version, item)
  writer.writeUnsignedVarint(0)
}

export interface TopicPartitionsInfo {
  topicId: string
  topicName: string
  partitions: number[]
  firstAdded: number
}

function readTopicPartitionsInfo(reader: Reader, _version: number): TopicPartitionsInfo {
  const into: TopicPartitionsInfo = {
    topicId: ZERO_UUID,
    topicName: '',
    partitions: [],
    firstAdded: -1,
  }
  into.topicId = reader.readUuid()
  into.topicName = reader.readString(true)
  into.partitions = reader.readInt32s(reader.readArrayCount(true, 4, 16))
  for (let tags = reader.readTagCount(); tags > 0; tags--) {
    const tag = reader.readUnsignedVarint()
    const tagEnd = reader.readTagEnd()
    if (tag === 10000) {
      into.firstAdded = reader.readInt32()
    } else reader.position = tagEnd
    reader.endTag(tagEnd)
  }
  return into
}

function writeTopicPartitionsInfo(writer: Writer, _version: number, value: TopicPartitionsInfo): void {
  writer.writeUuid(value.topicId)
  writer.writeString(value.topicName, true)
  writer.writeArrayCount(value.partitions.length, true)
  writer.writeInt32s(value.partitions)
  const tagsMark = writer.beginTags()
  let tags = 0
  if (value.firstAdded !== -1) {
    const mark = writer.beginTag(10000)
    writer.writeInt32(value.firstAdded)
    writer.endTag(mark)
    tags++
  }
  writer.endTags(tagsMark, tags)
}

export interface TopicInfo {
  topicId: string
  topicName: string
}

function readTopicInfo(reader: Reader, _version: number): TopicInfo {
  const into: TopicInfo = {
    topicId: ZERO_UUID,
    topicName: '',
  }
  into.topicId = reader.readUuid()
  into.topicName = reader.readString(true)
  reader.skipTaggedFields()
  return into
}

function writeTopicInfo(writer: Writer, _version: number, value: TopicInfo): void {
  writer.writeUuid(value.topicId)
  writer.writeString(value.topicName, true)
  writer.writeUnsignedVarint(0)
}
