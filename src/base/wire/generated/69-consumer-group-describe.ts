// Generated from schema/69-consumer-group-describe.schema by scripts/generate-codecs.mjs: change that.
// ConsumerGroupDescribe (KIP-848): consumer groups, with the current and the target assignment of each member.
//
// v1 the member's protocol
//
// The tags from 10000 on are millrace's own. With `onlyHistory` it describes the rebalances of a group of any kind.
// With `onlyForecasts` it tells the seconds until retention overtakes it: Infinity for never, and NaN for unknown.

import { ZERO_UUID } from '../../model/uuid.ts'
import { getInt64, setInt64 } from '../../lib/int64.ts'
import { codecOf, type Unthrottled } from '../codec.ts'
import { type Reader, readItems } from '../reader.ts'
import type { Writer } from '../writer.ts'

export const consumerGroupDescribeApi = {
  key: 69, name: 'ConsumerGroupDescribe', minVersion: 0, maxVersion: 1, flexibleFrom: 0,
  write: writeConsumerGroupDescribeRequest, read: readConsumerGroupDescribeResponse,
} as const
export const consumerGroupDescribeCodec = /* @__PURE__ */ codecOf(
  consumerGroupDescribeApi,
  readConsumerGroupDescribeRequest,
  writeConsumerGroupDescribeResponse,
)

export interface ConsumerGroupDescribeRequest {
  groupIds: string[]
  includeAuthorizedOperations: boolean
  onlyHistory: boolean
  onlyForecasts: boolean
}

export function readConsumerGroupDescribeRequest(reader: Reader, _version: number): ConsumerGroupDescribeRequest {
  const into: ConsumerGroupDescribeRequest = {
    groupIds: [],
    includeAuthorizedOperations: false,
    onlyHistory: false,
    onlyForecasts: false,
  }
  into.groupIds = reader.readStrings(reader.readArrayCount(true, 1, 16), true)
  into.includeAuthorizedOperations = reader.readBool()
  for (let tags = reader.readTagCount(); tags > 0; tags--) {
    const tag = reader.readUnsignedVarint()
    const tagEnd = reader.readTagEnd()
    if (tag === 10000) {
      into.onlyHistory = reader.readBool()
    } else if (tag === 10001) {
      into.onlyForecasts = reader.readBool()
    } else reader.position = tagEnd
    reader.endTag(tagEnd)
  }
  return into
}

export function writeConsumerGroupDescribeRequest(
  writer: Writer,
  _version: number,
  value: ConsumerGroupDescribeRequest,
): void {
  writer.writeArrayCount(value.groupIds.length, true)
  writer.writeStrings(value.groupIds, true)
  writer.writeBool(value.includeAuthorizedOperations)
  const tagsMark = writer.beginTags()
  let tags = 0
  if (value.onlyHistory) {
    const mark = writer.beginTag(10000)
    writer.writeBool(value.onlyHistory)
    writer.endTag(mark)
    tags++
  }
  if (value.onlyForecasts) {
    const mark = writer.beginTag(10001)
    writer.writeBool(value.onlyForecasts)
    writer.endTag(mark)
    tags++
  }
  writer.endTags(tagsMark, tags)
}

export interface ConsumerGroupDescribeResponse {
  throttleTimeMs: number
  groups: DescribedConsumerGroup[]
}

export function readConsumerGroupDescribeResponse(reader: Reader, version: number): ConsumerGroupDescribeResponse {
  const into: ConsumerGroupDescribeResponse = {
    throttleTimeMs: 0,
    groups: [],
  }
  into.throttleTimeMs = reader.readInt32()
  into.groups = readItems(reader, version, reader.readArrayCount(true, 20, 224), readDescribedConsumerGroup)
  reader.skipTaggedFields()
  return into
}

export function writeConsumerGroupDescribeResponse(
  writer: Writer,
  version: number,
  value: Unthrottled<ConsumerGroupDescribeResponse> & Partial<ConsumerGroupDescribeResponse>,
): void {
  writer.writeInt32(value.throttleTimeMs ?? 0)
  writer.writeArrayCount(value.groups.length, true)
  for (const item of value.groups) writeDescribedConsumerGroup(writer, version, item)
  writer.writeUnsignedVarint(0)
}

export interface DescribedConsumerGroup {
  errorCode: number
  errorMessage: string | null
  groupId: string
  groupState: string
  groupEpoch: number
  assignmentEpoch: number
  assignorName: string
  members: DescribedConsumer[]
  authorizedOperations: number
  history: Rebalance[] | null
  forecasts: LossForecast[] | null
}

function readDescribedConsumerGroup(reader: Reader, version: number): DescribedConsumerGroup {
  const into: DescribedConsumerGroup = {
    errorCode: 0,
    errorMessage: null,
    groupId: '',
    groupState: '',
    groupEpoch: 0,
    assignmentEpoch: 0,
    assignorName: '',
    members: [],
    authorizedOperations: -2147483648,
    history: null,
    forecasts: null,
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
  into.members = readItems(reader, version, reader.readArrayCount(true, 16, 288), readDescribedConsumer)
  into.authorizedOperations = reader.readInt32()
  for (let tags = reader.readTagCount(); tags > 0; tags--) {
    const tag = reader.readUnsignedVarint()
    const tagEnd = reader.readTagEnd()
    if (tag === 10000) {
      const historyCount = reader.readNullableArrayCount(true, 33, 248)
      into.history = historyCount < 0 ? null : readItems(reader, version, historyCount, readRebalance)
    } else if (tag === 10001) {
      const forecastsCount = reader.readNullableArrayCount(true, 30, 128)
      into.forecasts = forecastsCount < 0 ? null : readItems(reader, version, forecastsCount, readLossForecast)
    } else reader.position = tagEnd
    reader.endTag(tagEnd)
  }
  return into
}

function writeDescribedConsumerGroup(writer: Writer, version: number, value: DescribedConsumerGroup): void {
  writer.writeInt16(value.errorCode)
  writer.writeNullableString(value.errorMessage, true)
  writer.writeString(value.groupId, true)
  writer.writeString(value.groupState, true)
  const at = writer.reserve(8)
  writer.view.setInt32(at, value.groupEpoch)
  writer.view.setInt32(at + 4, value.assignmentEpoch)
  writer.writeString(value.assignorName, true)
  writer.writeArrayCount(value.members.length, true)
  for (const item of value.members) writeDescribedConsumer(writer, version, item)
  writer.writeInt32(value.authorizedOperations)
  if (value.errorCode !== 0) writer.noteError(value.errorCode)
  const tagsMark = writer.beginTags()
  let tags = 0
  if (value.history !== null) {
    const mark = writer.beginTag(10000)
    writer.writeNullableArrayCount(value.history === null ? -1 : value.history.length, true)
    if (value.history !== null) {
      for (const item of value.history) writeRebalance(writer, version, item)
    }
    writer.endTag(mark)
    tags++
  }
  if (value.forecasts !== null) {
    const mark = writer.beginTag(10001)
    writer.writeNullableArrayCount(value.forecasts === null ? -1 : value.forecasts.length, true)
    if (value.forecasts !== null) {
      for (const item of value.forecasts) writeLossForecast(writer, version, item)
    }
    writer.endTag(mark)
    tags++
  }
  writer.endTags(tagsMark, tags)
}

export interface DescribedConsumer {
  memberId: string
  instanceId: string | null
  rackId: string | null
  memberEpoch: number
  clientId: string
  clientHost: string
  subscribedTopicNames: string[]
  subscribedTopicRegex: string | null
  assignment: DescribedAssignment
  targetAssignment: DescribedAssignment
  memberType: number
}

function readDescribedConsumer(reader: Reader, version: number): DescribedConsumer {
  const into: DescribedConsumer = {
    memberId: '',
    instanceId: null,
    rackId: null,
    memberEpoch: 0,
    clientId: '',
    clientHost: '',
    subscribedTopicNames: [],
    subscribedTopicRegex: null,
    assignment: { topicPartitions: [] },
    targetAssignment: { topicPartitions: [] },
    memberType: -1,
  }
  into.memberId = reader.readString(true)
  into.instanceId = reader.readNullableString(true)
  into.rackId = reader.readNullableString(true)
  into.memberEpoch = reader.readInt32()
  into.clientId = reader.readString(true)
  into.clientHost = reader.readString(true)
  into.subscribedTopicNames = reader.readStrings(reader.readArrayCount(true, 1, 16), true)
  into.subscribedTopicRegex = reader.readNullableString(true)
  into.assignment = readDescribedAssignment(reader, version)
  into.targetAssignment = readDescribedAssignment(reader, version)
  if (version >= 1) into.memberType = reader.readInt8()
  reader.skipTaggedFields()
  return into
}

function writeDescribedConsumer(writer: Writer, version: number, value: DescribedConsumer): void {
  writer.writeString(value.memberId, true)
  writer.writeNullableString(value.instanceId, true)
  writer.writeNullableString(value.rackId, true)
  writer.writeInt32(value.memberEpoch)
  writer.writeString(value.clientId, true)
  writer.writeString(value.clientHost, true)
  writer.writeArrayCount(value.subscribedTopicNames.length, true)
  writer.writeStrings(value.subscribedTopicNames, true)
  writer.writeNullableString(value.subscribedTopicRegex, true)
  writeDescribedAssignment(writer, version, value.assignment)
  writeDescribedAssignment(writer, version, value.targetAssignment)
  if (version >= 1) writer.writeInt8(value.memberType)
  writer.writeUnsignedVarint(0)
}

export interface DescribedAssignment {
  topicPartitions: DescribedTopicPartitions[]
}

function readDescribedAssignment(reader: Reader, version: number): DescribedAssignment {
  const into: DescribedAssignment = {
    topicPartitions: [],
  }
  into.topicPartitions = readItems(reader, version, reader.readArrayCount(true, 19, 96), readDescribedTopicPartitions)
  reader.skipTaggedFields()
  return into
}

function writeDescribedAssignment(writer: Writer, version: number, value: DescribedAssignment): void {
  writer.writeArrayCount(value.topicPartitions.length, true)
  for (const item of value.topicPartitions) writeDescribedTopicPartitions(writer, version, item)
  writer.writeUnsignedVarint(0)
}

export interface DescribedTopicPartitions {
  topicId: string
  topicName: string
  partitions: number[]
}

function readDescribedTopicPartitions(reader: Reader, _version: number): DescribedTopicPartitions {
  const into: DescribedTopicPartitions = {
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

function writeDescribedTopicPartitions(writer: Writer, _version: number, value: DescribedTopicPartitions): void {
  writer.writeUuid(value.topicId)
  writer.writeString(value.topicName, true)
  writer.writeArrayCount(value.partitions.length, true)
  writer.writeInt32s(value.partitions)
  writer.writeUnsignedVarint(0)
}

export interface Rebalance {
  epoch: number
  cause: string
  reason: string
  member: RebalanceMember | null
  laterCauses: number
  startTimestamp: number
  durationMs: number
  movedPartitions: number
  longestUnownedMs: number
  slowestMember: RebalanceMember | null
}

function readRebalance(reader: Reader, version: number): Rebalance {
  const into: Rebalance = {
    epoch: 0,
    cause: '',
    reason: '',
    member: { memberId: '', instanceId: '', clientId: '', clientHost: '' },
    laterCauses: 0,
    startTimestamp: 0,
    durationMs: 0,
    movedPartitions: 0,
    longestUnownedMs: 0,
    slowestMember: { memberId: '', instanceId: '', clientId: '', clientHost: '' },
  }
  const { view } = reader
  into.epoch = reader.readInt32()
  into.cause = reader.readString(true)
  into.reason = reader.readString(true)
  into.member = reader.readInt8() < 0 ? null : readRebalanceMember(reader, version)
  const at = reader.take(24)
  into.laterCauses = view.getInt32(at)
  into.startTimestamp = getInt64(view, at + 4)
  into.durationMs = view.getInt32(at + 12)
  into.movedPartitions = view.getInt32(at + 16)
  into.longestUnownedMs = view.getInt32(at + 20)
  into.slowestMember = reader.readInt8() < 0 ? null : readRebalanceMember(reader, version)
  reader.skipTaggedFields()
  return into
}

function writeRebalance(writer: Writer, version: number, value: Rebalance): void {
  writer.writeInt32(value.epoch)
  writer.writeString(value.cause, true)
  writer.writeString(value.reason, true)
  writer.writeInt8(value.member === null ? -1 : 1)
  if (value.member !== null) writeRebalanceMember(writer, version, value.member)
  const at = writer.reserve(24)
  writer.view.setInt32(at, value.laterCauses)
  setInt64(writer.view, at + 4, value.startTimestamp)
  writer.view.setInt32(at + 12, value.durationMs)
  writer.view.setInt32(at + 16, value.movedPartitions)
  writer.view.setInt32(at + 20, value.longestUnownedMs)
  writer.writeInt8(value.slowestMember === null ? -1 : 1)
  if (value.slowestMember !== null) writeRebalanceMember(writer, version, value.slowestMember)
  writer.writeUnsignedVarint(0)
}

export interface RebalanceMember {
  memberId: string
  instanceId: string | null
  clientId: string
  clientHost: string
}

function readRebalanceMember(reader: Reader, _version: number): RebalanceMember {
  const into: RebalanceMember = {
    memberId: '',
    instanceId: '',
    clientId: '',
    clientHost: '',
  }
  into.memberId = reader.readString(true)
  into.instanceId = reader.readNullableString(true)
  into.clientId = reader.readString(true)
  into.clientHost = reader.readString(true)
  reader.skipTaggedFields()
  return into
}

function writeRebalanceMember(writer: Writer, _version: number, value: RebalanceMember): void {
  writer.writeString(value.memberId, true)
  writer.writeNullableString(value.instanceId, true)
  writer.writeString(value.clientId, true)
  writer.writeString(value.clientHost, true)
  writer.writeUnsignedVarint(0)
}

export interface LossForecast {
  topic: string
  partition: number
  committedOffset: number
  recordsPerSecond: number
  seconds: number
}

function readLossForecast(reader: Reader, _version: number): LossForecast {
  const into: LossForecast = {
    topic: '',
    partition: 0,
    committedOffset: 0,
    recordsPerSecond: 0,
    seconds: 0,
  }
  const { view } = reader
  into.topic = reader.readString(true)
  const at = reader.take(28)
  into.partition = view.getInt32(at)
  into.committedOffset = getInt64(view, at + 4)
  into.recordsPerSecond = view.getFloat64(at + 12)
  into.seconds = view.getFloat64(at + 20)
  reader.skipTaggedFields()
  return into
}

function writeLossForecast(writer: Writer, _version: number, value: LossForecast): void {
  writer.writeString(value.topic, true)
  const at = writer.reserve(28)
  writer.view.setInt32(at, value.partition)
  setInt64(writer.view, at + 4, value.committedOffset)
  writer.view.setFloat64(at + 12, value.recordsPerSecond)
  writer.view.setFloat64(at + 20, value.seconds)
  writer.writeUnsignedVarint(0)
}
