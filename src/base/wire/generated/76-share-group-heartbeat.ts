// Generated from schema/76-share-group-heartbeat.schema by scripts/generate-codecs.mjs: change that.
// ShareGroupHeartbeat (KIP-932): joins, keeps and leaves a share group. A null field is unchanged.

import { ZERO_UUID } from '../../model/uuid.ts'
import { codecOf, type Unthrottled } from '../codec.ts'
import { type Reader, readItems } from '../reader.ts'
import type { Writer } from '../writer.ts'

export const shareGroupHeartbeatApi = {
  key: 76, name: 'ShareGroupHeartbeat', minVersion: 1, maxVersion: 1, flexibleFrom: 0,
  write: writeShareGroupHeartbeatRequest, read: readShareGroupHeartbeatResponse,
} as const
export const shareGroupHeartbeatCodec = /* @__PURE__ */ codecOf(
  shareGroupHeartbeatApi,
  readShareGroupHeartbeatRequest,
  writeShareGroupHeartbeatResponse,
)

export interface ShareGroupHeartbeatRequest {
  groupId: string
  memberId: string
  memberEpoch: number
  rackId: string | null
  subscribedTopicNames: string[] | null
}

export function readShareGroupHeartbeatRequest(reader: Reader, _version: number): ShareGroupHeartbeatRequest {
  const into: ShareGroupHeartbeatRequest = {
    groupId: '',
    memberId: '',
    memberEpoch: 0,
    rackId: null,
    subscribedTopicNames: null,
  }
  into.groupId = reader.readString(true)
  into.memberId = reader.readString(true)
  into.memberEpoch = reader.readInt32()
  into.rackId = reader.readNullableString(true)
  const subscribedTopicNamesCount = reader.readNullableArrayCount(true, 1, 16)
  into.subscribedTopicNames = subscribedTopicNamesCount < 0 ? null : reader.readStrings(subscribedTopicNamesCount, true)
  reader.skipTaggedFields()
  return into
}

export function writeShareGroupHeartbeatRequest(
  writer: Writer,
  _version: number,
  value: ShareGroupHeartbeatRequest,
): void {
  writer.writeString(value.groupId, true)
  writer.writeString(value.memberId, true)
  writer.writeInt32(value.memberEpoch)
  writer.writeNullableString(value.rackId, true)
  writer.writeNullableArrayCount(value.subscribedTopicNames === null ? -1 : value.subscribedTopicNames.length, true)
  if (value.subscribedTopicNames !== null) writer.writeStrings(value.subscribedTopicNames, true)
  writer.writeUnsignedVarint(0)
}

export interface ShareGroupHeartbeatResponse {
  throttleTimeMs: number
  errorCode: number
  errorMessage: string | null
  memberId: string | null
  memberEpoch: number
  heartbeatIntervalMs: number
  assignment: Assignment | null
}

export function readShareGroupHeartbeatResponse(reader: Reader, version: number): ShareGroupHeartbeatResponse {
  const into: ShareGroupHeartbeatResponse = {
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

export function writeShareGroupHeartbeatResponse(
  writer: Writer,
  version: number,
  value: Unthrottled<ShareGroupHeartbeatResponse> & Partial<ShareGroupHeartbeatResponse>,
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
  into.partitions = reader.readInt32s(reader.readArrayCount(true, 4, 16))
  reader.skipTaggedFields()
  return into
}

function writeTopicPartitions(writer: Writer, _version: number, value: TopicPartitions): void {
  writer.writeUuid(value.topicId)
  writer.writeArrayCount(value.partitions.length, true)
  writer.writeInt32s(value.partitions)
  writer.writeUnsignedVarint(0)
}
