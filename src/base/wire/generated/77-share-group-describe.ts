// Generated from schema/77-share-group-describe.schema by scripts/generate-codecs.mjs: change that.
// ShareGroupDescribe (KIP-932): the members of share groups, and their assignments.

import { ZERO_UUID } from '../../model/uuid.ts'
import { codecOf, type Unthrottled } from '../codec.ts'
import { type Reader, readItems } from '../reader.ts'
import type { Writer } from '../writer.ts'

export const shareGroupDescribeApi = {
  key: 77, name: 'ShareGroupDescribe', minVersion: 1, maxVersion: 1, flexibleFrom: 0,
  write: writeShareGroupDescribeRequest, read: readShareGroupDescribeResponse,
} as const
export const shareGroupDescribeCodec = /* @__PURE__ */ codecOf(
  shareGroupDescribeApi,
  readShareGroupDescribeRequest,
  writeShareGroupDescribeResponse,
)

export interface ShareGroupDescribeRequest {
  groupIds: string[]
  includeAuthorizedOperations: boolean
}

export function readShareGroupDescribeRequest(reader: Reader, _version: number): ShareGroupDescribeRequest {
  const into: ShareGroupDescribeRequest = {
    groupIds: [],
    includeAuthorizedOperations: false,
  }
  into.groupIds = reader.readStrings(reader.readArrayCount(true, 1, 16), true)
  into.includeAuthorizedOperations = reader.readBool()
  reader.skipTaggedFields()
  return into
}

export function writeShareGroupDescribeRequest(
  writer: Writer,
  _version: number,
  value: ShareGroupDescribeRequest,
): void {
  writer.writeArrayCount(value.groupIds.length, true)
  writer.writeStrings(value.groupIds, true)
  writer.writeBool(value.includeAuthorizedOperations)
  writer.writeUnsignedVarint(0)
}

export interface ShareGroupDescribeResponse {
  throttleTimeMs: number
  groups: DescribedGroup[]
}

export function readShareGroupDescribeResponse(reader: Reader, version: number): ShareGroupDescribeResponse {
  const into: ShareGroupDescribeResponse = {
    throttleTimeMs: 0,
    groups: [],
  }
  into.throttleTimeMs = reader.readInt32()
  into.groups = readItems(reader, version, reader.readArrayCount(true, 20, 144), readDescribedGroup)
  reader.skipTaggedFields()
  return into
}

export function writeShareGroupDescribeResponse(
  writer: Writer,
  version: number,
  value: Unthrottled<ShareGroupDescribeResponse> & Partial<ShareGroupDescribeResponse>,
): void {
  writer.writeInt32(value.throttleTimeMs ?? 0)
  writer.writeArrayCount(value.groups.length, true)
  for (const item of value.groups) writeDescribedGroup(writer, version, item)
  writer.writeUnsignedVarint(0)
}

export interface DescribedGroup {
  errorCode: number
  errorMessage: string | null
  groupId: string
  groupState: string
  groupEpoch: number
  assignmentEpoch: number
  assignorName: string
  members: Member[]
  authorizedOperations: number
}

function readDescribedGroup(reader: Reader, version: number): DescribedGroup {
  const into: DescribedGroup = {
    errorCode: 0,
    errorMessage: null,
    groupId: '',
    groupState: '',
    groupEpoch: 0,
    assignmentEpoch: 0,
    assignorName: '',
    members: [],
    authorizedOperations: -2147483648,
  }
  const { view } = reader
  into.errorCode = reader.readInt16()
  into.errorMessage = reader.readNullableString(true)
  into.groupId = reader.readString(true)
  into.groupState = reader.readString(true)
  const at = reader.take(8)
  into.groupEpoch = view.getInt32(at)
  into.assignmentEpoch = view.getInt32(at + 4)
  into.assignorName = reader.readString(true)
  into.members = readItems(reader, version, reader.readArrayCount(true, 12, 192), readMember)
  into.authorizedOperations = reader.readInt32()
  reader.skipTaggedFields()
  return into
}

function writeDescribedGroup(writer: Writer, version: number, value: DescribedGroup): void {
  writer.writeInt16(value.errorCode)
  writer.writeNullableString(value.errorMessage, true)
  writer.writeString(value.groupId, true)
  writer.writeString(value.groupState, true)
  const at = writer.reserve(8)
  writer.view.setInt32(at, value.groupEpoch)
  writer.view.setInt32(at + 4, value.assignmentEpoch)
  writer.writeString(value.assignorName, true)
  writer.writeArrayCount(value.members.length, true)
  for (const item of value.members) writeMember(writer, version, item)
  writer.writeInt32(value.authorizedOperations)
  if (value.errorCode !== 0) writer.noteError(value.errorCode)
  writer.writeUnsignedVarint(0)
}

export interface Member {
  memberId: string
  rackId: string | null
  memberEpoch: number
  clientId: string
  clientHost: string
  subscribedTopicNames: string[]
  assignment: Assignment
}

function readMember(reader: Reader, version: number): Member {
  const into: Member = {
    memberId: '',
    rackId: null,
    memberEpoch: 0,
    clientId: '',
    clientHost: '',
    subscribedTopicNames: [],
    assignment: { topicPartitions: [] },
  }
  into.memberId = reader.readString(true)
  into.rackId = reader.readNullableString(true)
  into.memberEpoch = reader.readInt32()
  into.clientId = reader.readString(true)
  into.clientHost = reader.readString(true)
  into.subscribedTopicNames = reader.readStrings(reader.readArrayCount(true, 1, 16), true)
  into.assignment = readAssignment(reader, version)
  reader.skipTaggedFields()
  return into
}

function writeMember(writer: Writer, version: number, value: Member): void {
  writer.writeString(value.memberId, true)
  writer.writeNullableString(value.rackId, true)
  writer.writeInt32(value.memberEpoch)
  writer.writeString(value.clientId, true)
  writer.writeString(value.clientHost, true)
  writer.writeArrayCount(value.subscribedTopicNames.length, true)
  writer.writeStrings(value.subscribedTopicNames, true)
  writeAssignment(writer, version, value.assignment)
  writer.writeUnsignedVarint(0)
}

export interface Assignment {
  topicPartitions: TopicPartitions[]
}

function readAssignment(reader: Reader, version: number): Assignment {
  const into: Assignment = {
    topicPartitions: [],
  }
  into.topicPartitions = readItems(reader, version, reader.readArrayCount(true, 19, 96), readTopicPartitions)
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
  topicName: string
  partitions: number[]
}

function readTopicPartitions(reader: Reader, _version: number): TopicPartitions {
  const into: TopicPartitions = {
    topicId: ZERO_UUID,
    topicName: '',
    partitions: [],
  }
  into.topicId = reader.readUuid()
  into.topicName = reader.readString(true)
  into.partitions = reader.readInt32s(reader.readArrayCount(true, 4, 16))
  reader.skipTaggedFields()
  return into
}

function writeTopicPartitions(writer: Writer, _version: number, value: TopicPartitions): void {
  writer.writeUuid(value.topicId)
  writer.writeString(value.topicName, true)
  writer.writeArrayCount(value.partitions.length, true)
  writer.writeInt32s(value.partitions)
  writer.writeUnsignedVarint(0)
}
