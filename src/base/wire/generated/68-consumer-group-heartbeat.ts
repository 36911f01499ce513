// Generated from schema/68-consumer-group-heartbeat.schema by scripts/generate-codecs.mjs: change that.
// ConsumerGroupHeartbeat (KIP-848): joins, keeps and leaves a consumer group. A null field is unchanged.
//
// v1 regular expressions, and member ids that the client makes

import { ZERO_UUID } from '../../model/uuid.ts'
import { codecOf, type Unthrottled } from '../codec.ts'
import { type Reader, readItems } from '../reader.ts'
import type { Writer } from '../writer.ts'

export const consumerGroupHeartbeatApi = {
  key: 68, name: 'ConsumerGroupHeartbeat', minVersion: 0, maxVersion: 1, flexibleFrom: 0,
  write: writeConsumerGroupHeartbeatRequest, read: readConsumerGroupHeartbeatResponse,
} as const
export const consumerGroupHeartbeatCodec = /* @__PURE__ */ codecOf(
  consumerGroupHeartbeatApi,
  readConsumerGroupHeartbeatRequest,
  writeConsumerGroupHeartbeatResponse,
)

export interface ConsumerGroupHeartbeatRequest {
  groupId: string
  memberId: string
  memberEpoch: number
  instanceId: string | null
  rackId: string | null
  rebalanceTimeoutMs: number
  subscribedTopicNames: string[] | null
  subscribedTopicRegex: string | null
  serverAssignor: string | null
  topicPartitions: TopicPartitions[] | null
}

export function readConsumerGroupHeartbeatRequest(reader: Reader, version: number): ConsumerGroupHeartbeatRequest {
  const into: ConsumerGroupHeartbeatRequest = {
    groupId: '',
    memberId: '',
    memberEpoch: 0,
    instanceId: null,
    rackId: null,
    rebalanceTimeoutMs: -1,
    subscribedTopicNames: null,
    subscribedTopicRegex: null,
    serverAssignor: null,
    topicPartitions: null,
  }
  into.groupId = reader.readString(true)
  into.memberId = reader.readString(true)
  into.memberEpoch = reader.readInt32()
  into.instanceId = reader.readNullableString(true)
  into.rackId = reader.readNullableString(true)
  into.rebalanceTimeoutMs = reader.readInt32()
  const subscribedTopicNamesCount = reader.readNullableArrayCount(true, 1, 16)
  into.subscribedTopicNames = subscribedTopicNamesCount < 0 ? null : reader.readStrings(subscribedTopicNamesCount, true)
  if (version >= 1) into.subscribedTopicRegex = reader.readNullableString(true)
  into.serverAssignor = reader.readNullableString(true)
  const topicPartitionsCount = reader.readNullableArrayCount(true, 18, 88)
  into.topicPartitions =
    topicPartitionsCount < 0
      ? null
      : readItems(reader, version, topicPartitionsCount, readTopicPartitions)
  reader.skipTaggedFields()
  return into
}

export function writeConsumerGroupHeartbeatRequest(
  writer: Writer,
  version: number,
  value: ConsumerGroupHeartbeatRequest,
): void {
  writer.writeString(value.groupId, true)
  writer.writeString(value.memberId, true)
  writer.writeInt32(value.memberEpoch)
  writer.writeNullableString(value.instanceId, true)
  writer.writeNullableString(value.rackId, true)
  writer.writeInt32(value.rebalanceTimeoutMs)
  writer.writeNullableArrayCount(value.subscribedTopicNames === null ? -1 : value.subscribedTopicNames.length, true)
  if (value.subscribedTopicNames !== null) writer.writeStrings(value.subscribedTopicNames, true)
  if (version >= 1) writer.writeNullableString(value.subscribedTopicRegex, true)
  writer.writeNullableString(value.serverAssignor, true)
  writer.writeNullableArrayCount(value.topicPartitions === null ? -1 : value.topicPartitions.length, true)
  if (value.topicPartitions !== null) {
    for (const item of value.topicPartitions) writeTopicPartitions(writer, version, item)
  }
  writer.writeUnsignedVarint(0)
}

export interface TopicPartitions {
  topicId: string
  partitions: number[]
}

function readTopicPartitions(reader: Reader, _version: number): TopicPartitions {
  const into: TopicPartitions = {
    topicId: ZERO_UUID,
    partitions: [],
  }
  into.topicId = reader.readUuid()
  into.partitions = reader.readInt32s(reader.readArrayCount(true, 4, 104))
  reader.skipTaggedFields()
  return into
}

function writeTopicPartitions(writer: Writer, _version: number, value: TopicPartitions): void {
  writer.writeUuid(value.topicId)
  writer.writeArrayCount(value.partitions.length, true)
  writer.writeInt32s(value.partitions)
  writer.writeUnsignedVarint(0)
}

export interface ConsumerGroupHeartbeatResponse {
  throttleTimeMs: number
  errorCode: number
  errorMessage: string | null
  memberId: string | null
  memberEpoch: number
  heartbeatIntervalMs: number
  assignment: Assignment | null
}

export function readConsumerGroupHeartbeatResponse(reader: Reader, version: number): ConsumerGroupHeartbeatResponse {
  const into: ConsumerGroupHeartbeatResponse = {
    throttleTimeMs: 0,
    errorCode: 0,
    errorMessage: null,
    memberId: null,
    memberEpoch: 0,
    heartbeatIntervalMs: 0,
    assignment: null,
  }
  const { view } = reader
  const at = reader.take(6)
  into.throttleTimeMs = view.getInt32(at)
  into.errorCode = view.getInt16(at + 4)
  into.errorMessage = reader.readNullableString(true)
  into.memberId = reader.readNullableString(true)
  const at2 = reader.take(8)
  into.memberEpoch = view.getInt32(at2)
  into.heartbeatIntervalMs = view.getInt32(at2 + 4)
  into.assignment = reader.readInt8() < 0 ? null : readAssignment(reader, version)
  reader.skipTaggedFields()
  return into
}

export function writeConsumerGroupHeartbeatResponse(
  writer: Writer,
  version: number,
  value: Unthrottled<ConsumerGroupHeartbeatResponse> & Partial<ConsumerGroupHeartbeatResponse>,
): void {
  const at = writer.reserve(6)
  writer.view.setInt32(at, value.throttleTimeMs ?? 0)
  writer.view.setInt16(at + 4, value.errorCode)
  writer.writeNullableString(value.errorMessage, true)
  writer.writeNullableString(value.memberId, true)
  const at2 = writer.reserve(8)
  writer.view.setInt32(at2, value.memberEpoch)
  writer.view.setInt32(at2 + 4, value.heartbeatIntervalMs)
  writer.writeInt8(value.assignment === null ? -1 : 1)
  if (value.assignment !== null) writeAssignment(writer, version, value.assignment)
  if (value.errorCode !== 0) writer.noteError(value.errorCode)
  writer.writeUnsignedVarint(0)
}

export interface Assignment {
  topicPartitions: TopicPartitions[]
}

function readAssignment(reader: Reader, version: number): Assignment {
  const into: Assignment = {
    topicPartitions: [],
  }
  into.topicPartitions = readItems(reader, version, reader.readArrayCount(true, 18, 88), readTopicPartitions)
  reader.skipTaggedFields()
  return into
}

function writeAssignment(writer: Writer, version: number, value: Assignment): void {
  writer.writeArrayCount(value.topicPartitions.length, true)
  for (const item of value.topicPartitions) writeTopicPartitions(writer, version, item)
  writer.writeUnsignedVarint(0)
}
