// Generated from schema/75-describe-topic-partitions.schema by scripts/generate-codecs.mjs: change that.
// DescribeTopicPartitions: topics and their partitions, in pages. The cursor says where the next page begins.

import { ZERO_UUID } from '../../model/uuid.ts'
import { codecOf, type Unthrottled } from '../codec.ts'
import { type Reader, readItems } from '../reader.ts'
import type { Writer } from '../writer.ts'

export const describeTopicPartitionsApi = {
  key: 75, name: 'DescribeTopicPartitions', minVersion: 0, maxVersion: 0, flexibleFrom: 0,
  write: writeDescribeTopicPartitionsRequest, read: readDescribeTopicPartitionsResponse,
} as const
export const describeTopicPartitionsCodec = /* @__PURE__ */ codecOf(
  describeTopicPartitionsApi,
  readDescribeTopicPartitionsRequest,
  writeDescribeTopicPartitionsResponse,
)

export interface DescribeTopicPartitionsRequest {
  topics: TopicRequest[]
  responsePartitionLimit: number
  cursor: Cursor | null
}

export function readDescribeTopicPartitionsRequest(reader: Reader, version: number): DescribeTopicPartitionsRequest {
  const into: DescribeTopicPartitionsRequest = {
    topics: [],
    responsePartitionLimit: 2000,
    cursor: null,
  }
  into.topics = readItems(reader, version, reader.readArrayCount(true, 2, 48), readTopicRequest)
  into.responsePartitionLimit = reader.readInt32()
  into.cursor = reader.readInt8() < 0 ? null : readCursor(reader, version)
  reader.skipTaggedFields()
  return into
}

export function writeDescribeTopicPartitionsRequest(
  writer: Writer,
  version: number,
  value: DescribeTopicPartitionsRequest,
): void {
  writer.writeArrayCount(value.topics.length, true)
  for (const item of value.topics) writeTopicRequest(writer, version, item)
  writer.writeInt32(value.responsePartitionLimit)
  writer.writeInt8(value.cursor === null ? -1 : 1)
  if (value.cursor !== null) writeCursor(writer, version, value.cursor)
  writer.writeUnsignedVarint(0)
}

export interface TopicRequest {
  name: string
}

function readTopicRequest(reader: Reader, _version: number): TopicRequest {
  const into: TopicRequest = {
    name: '',
  }
  into.name = reader.readString(true)
  reader.skipTaggedFields()
  return into
}

function writeTopicRequest(writer: Writer, _version: number, value: TopicRequest): void {
  writer.writeString(value.name, true)
  writer.writeUnsignedVarint(0)
}

export interface Cursor {
  topicName: string
  partitionIndex: number
}

function readCursor(reader: Reader, _version: number): Cursor {
  const into: Cursor = {
    topicName: '',
    partitionIndex: 0,
  }
  into.topicName = reader.readString(true)
  into.partitionIndex = reader.readInt32()
  reader.skipTaggedFields()
  return into
}

function writeCursor(writer: Writer, _version: number, value: Cursor): void {
  writer.writeString(value.topicName, true)
  writer.writeInt32(value.partitionIndex)
  writer.writeUnsignedVarint(0)
}

export interface DescribeTopicPartitionsResponse {
  throttleTimeMs: number
  topics: DescribedTopic[]
  nextCursor: Cursor | null
}

export function readDescribeTopicPartitionsResponse(reader: Reader, version: number): DescribeTopicPartitionsResponse {
  const into: DescribeTopicPartitionsResponse = {
    throttleTimeMs: 0,
    topics: [],
    nextCursor: null,
  }
  into.throttleTimeMs = reader.readInt32()
  into.topics = readItems(reader, version, reader.readArrayCount(true, 26, 120), readDescribedTopic)
  into.nextCursor = reader.readInt8() < 0 ? null : readCursor(reader, version)
  reader.skipTaggedFields()
  return into
}

export function writeDescribeTopicPartitionsResponse(
  writer: Writer,
  version: number,
  value: Unthrottled<DescribeTopicPartitionsResponse> & Partial<DescribeTopicPartitionsResponse>,
): void {
  writer.writeInt32(value.throttleTimeMs ?? 0)
  writer.writeArrayCount(value.topics.length, true)
  for (const item of value.topics) writeDescribedTopic(writer, version, item)
  writer.writeInt8(value.nextCursor === null ? -1 : 1)
  if (value.nextCursor !== null) writeCursor(writer, version, value.nextCursor)
  writer.writeUnsignedVarint(0)
}

export interface DescribedTopic {
  errorCode: number
  name: string | null
  topicId: string
  isInternal: boolean
  partitions: DescribedPartition[]
  topicAuthorizedOperations: number
}

function readDescribedTopic(reader: Reader, version: number): DescribedTopic {
  const into: DescribedTopic = {
    errorCode: 0,
    name: '',
    topicId: ZERO_UUID,
    isInternal: false,
    partitions: [],
    topicAuthorizedOperations: -2147483648,
  }
  into.errorCode = reader.readInt16()
  into.name = reader.readNullableString(true)
  into.topicId = reader.readUuid()
  into.isInternal = reader.readBool()
  into.partitions = readItems(reader, version, reader.readArrayCount(true, 20, 272), readDescribedPartition)
  into.topicAuthorizedOperations = reader.readInt32()
  reader.skipTaggedFields()
  return into
}

function writeDescribedTopic(writer: Writer, version: number, value: DescribedTopic): void {
  writer.writeInt16(value.errorCode)
  writer.writeNullableString(value.name, true)
  writer.writeUuid(value.topicId)
  writer.writeBool(value.isInternal)
  writer.writeArrayCount(value.partitions.length, true)
  for (const item of value.partitions) writeDescribedPartition(writer, version, item)
  writer.writeInt32(value.topicAuthorizedOperations)
  if (value.errorCode !== 0) writer.noteError(value.errorCode)
  writer.writeUnsignedVarint(0)
}

export interface DescribedPartition {
  errorCode: number
  partitionIndex: number
  leaderId: number
  leaderEpoch: number
  replicaNodes: number[]
  isrNodes: number[]
  eligibleLeaderReplicas: number[] | null
  lastKnownElr: number[] | null
  offlineReplicas: number[]
}

function readDescribedPartition(reader: Reader, _version: number): DescribedPartition {
  const into: DescribedPartition = {
    errorCode: 0,
    partitionIndex: 0,
    leaderId: 0,
    leaderEpoch: -1,
    replicaNodes: [],
    isrNodes: [],
    eligibleLeaderReplicas: null,
    lastKnownElr: null,
    offlineReplicas: [],
  }
  const { view } = reader
  const at = reader.take(14)
  into.errorCode = view.getInt16(at)
  into.partitionIndex = view.getInt32(at + 2)
  into.leaderId = view.getInt32(at + 6)
  into.leaderEpoch = view.getInt32(at + 10)
  into.replicaNodes = reader.readInt32s(reader.readArrayCount(true, 4, 16))
  into.isrNodes = reader.readInt32s(reader.readArrayCount(true, 4, 16))
  const eligibleLeaderReplicasCount = reader.readNullableArrayCount(true, 4, 16)
  into.eligibleLeaderReplicas = eligibleLeaderReplicasCount < 0 ? null : reader.readInt32s(eligibleLeaderReplicasCount)
  const lastKnownElrCount = reader.readNullableArrayCount(true, 4, 16)
  into.lastKnownElr = lastKnownElrCount < 0 ? null : reader.readInt32s(lastKnownElrCount)
  into.offlineReplicas = reader.readInt32s(reader.readArrayCount(true, 4, 16))
  reader.skipTaggedFields()
  return into
}

function writeDescribedPartition(writer: Writer, _version: number, value: DescribedPartition): void {
  const at = writer.reserve(14)
  writer.view.setInt16(at, value.errorCode)
  writer.view.setInt32(at + 2, value.partitionIndex)
  writer.view.setInt32(at + 6, value.leaderId)
  writer.view.setInt32(at + 10, value.leaderEpoch)
  writer.writeArrayCount(value.replicaNodes.length, true)
  writer.writeInt32s(value.replicaNodes)
  writer.writeArrayCount(value.isrNodes.length, true)
  writer.writeInt32s(value.isrNodes)
  writer.writeNullableArrayCount(value.eligibleLeaderReplicas === null ? -1 : value.eligibleLeaderReplicas.length, true)
  if (value.eligibleLeaderReplicas !== null) writer.writeInt32s(value.eligibleLeaderReplicas)
  writer.writeNullableArrayCount(value.lastKnownElr === null ? -1 : value.lastKnownElr.length, true)
  if (value.lastKnownElr !== null) writer.writeInt32s(value.lastKnownElr)
  writer.writeArrayCount(value.offlineReplicas.length, true)
  writer.writeInt32s(value.offlineReplicas)
  if (value.errorCode !== 0) writer.noteError(value.errorCode)
  writer.writeUnsignedVarint(0)
}
