// Generated from schema/88-streams-group-heartbeat.schema by scripts/generate-codecs.mjs: change that.
// StreamsGroupHeartbeat (KIP-1071): joins, keeps and leaves a streams group. A null field is unchanged.
//
// v1 64-bit recovery lag, status 6, request for the topology description
//
// With tag 10000 the coordinator tells the connection's shard which internal topics to create. No client gets it.

import { getInt64, setInt64 } from '../../lib/int64.ts'
import { codecOf, type Unthrottled } from '../codec.ts'
import { type Reader, readItems } from '../reader.ts'
import type { Writer } from '../writer.ts'

export const streamsGroupHeartbeatApi = {
  key: 88, name: 'StreamsGroupHeartbeat', minVersion: 0, maxVersion: 1, flexibleFrom: 0,
  write: writeStreamsGroupHeartbeatRequest, read: readStreamsGroupHeartbeatResponse,
} as const
export const streamsGroupHeartbeatCodec = /* @__PURE__ */ codecOf(
  streamsGroupHeartbeatApi,
  readStreamsGroupHeartbeatRequest,
  writeStreamsGroupHeartbeatResponse,
)

export interface StreamsGroupHeartbeatRequest {
  groupId: string
  memberId: string
  memberEpoch: number
  endpointInformationEpoch: number
  instanceId: string | null
  rackId: string | null
  rebalanceTimeoutMs: number
  topology: Topology | null
  activeTasks: TaskIds[] | null
  standbyTasks: TaskIds[] | null
  warmupTasks: TaskIds[] | null
  processId: string | null
  userEndpoint: Endpoint | null
  clientTags: KeyValue[] | null
  taskOffsets: TaskOffset[] | null
  taskEndOffsets: TaskOffset[] | null
  shutdownApplication: boolean
}

export function readStreamsGroupHeartbeatRequest(reader: Reader, version: number): StreamsGroupHeartbeatRequest {
  const into: StreamsGroupHeartbeatRequest = {
    groupId: '',
    memberId: '',
    memberEpoch: 0,
    endpointInformationEpoch: 0,
    instanceId: null,
    rackId: null,
    rebalanceTimeoutMs: -1,
    topology: null,
    activeTasks: null,
    standbyTasks: null,
    warmupTasks: null,
    processId: null,
    userEndpoint: null,
    clientTags: null,
    taskOffsets: null,
    taskEndOffsets: null,
    shutdownApplication: false,
  }
  const { view } = reader
  into.groupId = reader.readString(true)
  into.memberId = reader.readString(true)
  const at = reader.take(8)
  into.memberEpoch = view.getInt32(at)
  into.endpointInformationEpoch = view.getInt32(at + 4)
  into.instanceId = reader.readNullableString(true)
  into.rackId = reader.readNullableString(true)
  into.rebalanceTimeoutMs = reader.readInt32()
  into.topology = reader.readInt8() < 0 ? null : readTopology(reader, version)
  const activeTasksCount = reader.readNullableArrayCount(true, 3, 88)
  into.activeTasks = activeTasksCount < 0 ? null : readItems(reader, version, activeTasksCount, readTaskIds)
  const standbyTasksCount = reader.readNullableArrayCount(true, 3, 88)
  into.standbyTasks = standbyTasksCount < 0 ? null : readItems(reader, version, standbyTasksCount, readTaskIds)
  const warmupTasksCount = reader.readNullableArrayCount(true, 3, 88)
  into.warmupTasks = warmupTasksCount < 0 ? null : readItems(reader, version, warmupTasksCount, readTaskIds)
  into.processId = reader.readNullableString(true)
  into.userEndpoint = reader.readInt8() < 0 ? null : readEndpoint(reader, version)
  const clientTagsCount = reader.readNullableArrayCount(true, 3, 56)
  into.clientTags = clientTagsCount < 0 ? null : readItems(reader, version, clientTagsCount, readKeyValue)
  const taskOffsetsCount = reader.readNullableArrayCount(true, 14, 80)
  into.taskOffsets = taskOffsetsCount < 0 ? null : readItems(reader, version, taskOffsetsCount, readTaskOffset)
  const taskEndOffsetsCount = reader.readNullableArrayCount(true, 14, 80)
  into.taskEndOffsets = taskEndOffsetsCount < 0 ? null : readItems(reader, version, taskEndOffsetsCount, readTaskOffset)
  into.shutdownApplication = reader.readBool()
  reader.skipTaggedFields()
  return into
}

export function writeStreamsGroupHeartbeatRequest(
  writer: Writer,
  version: number,
  value: StreamsGroupHeartbeatRequest,
): void {
  writer.writeString(value.groupId, true)
  writer.writeString(value.memberId, true)
  const at = writer.reserve(8)
  writer.view.setInt32(at, value.memberEpoch)
  writer.view.setInt32(at + 4, value.endpointInformationEpoch)
  writer.writeNullableString(value.instanceId, true)
  writer.writeNullableString(value.rackId, true)
  writer.writeInt32(value.rebalanceTimeoutMs)
  writer.writeInt8(value.topology === null ? -1 : 1)
  if (value.topology !== null) writeTopology(writer, version, value.topology)
  writer.writeNullableArrayCount(value.activeTasks === null ? -1 : value.activeTasks.length, true)
  if (value.activeTasks !== null) {
    for (const item of value.activeTasks) writeTaskIds(writer, version, item)
  }
  writer.writeNullableArrayCount(value.standbyTasks === null ? -1 : value.standbyTasks.length, true)
  if (value.standbyTasks !== null) {
    for (const item of value.standbyTasks) writeTaskIds(writer, version, item)
  }
  writer.writeNullableArrayCount(value.warmupTasks === null ? -1 : value.warmupTasks.length, true)
  if (value.warmupTasks !== null) {
    for (const item of value.warmupTasks) writeTaskIds(writer, version, item)
  }
  writer.writeNullableString(value.processId, true)
  writer.writeInt8(value.userEndpoint === null ? -1 : 1)
  if (value.userEndpoint !== null) writeEndpoint(writer, version, value.userEndpoint)
  writer.writeNullableArrayCount(value.clientTags === null ? -1 : value.clientTags.length, true)
  if (value.clientTags !== null) {
    for (const item of value.clientTags) writeKeyValue(writer, version, item)
  }
  writer.writeNullableArrayCount(value.taskOffsets === null ? -1 : value.taskOffsets.length, true)
  if (value.taskOffsets !== null) {
    for (const item of value.taskOffsets) writeTaskOffset(writer, version, item)
  }
  writer.writeNullableArrayCount(value.taskEndOffsets === null ? -1 : value.taskEndOffsets.length, true)
  if (value.taskEndOffsets !== null) {
    for (const item of value.taskEndOffsets) writeTaskOffset(writer, version, item)
  }
  writer.writeBool(value.shutdownApplication)
  writer.writeUnsignedVarint(0)
}

export interface Topology {
  epoch: number
  subtopologies: Subtopology[]
}

function readTopology(reader: Reader, version: number): Topology {
  const into: Topology = {
    epoch: 0,
    subtopologies: [],
  }
  into.epoch = reader.readInt32()
  into.subtopologies = readItems(reader, version, reader.readArrayCount(true, 8, 288), readSubtopology)
  reader.skipTaggedFields()
  return into
}

function writeTopology(writer: Writer, version: number, value: Topology): void {
  writer.writeInt32(value.epoch)
  writer.writeArrayCount(value.subtopologies.length, true)
  for (const item of value.subtopologies) writeSubtopology(writer, version, item)
  writer.writeUnsignedVarint(0)
}

export interface Subtopology {
  subtopologyId: string
  sourceTopics: string[]
  sourceTopicRegex: string[]
  stateChangelogTopics: TopicInfo[]
  repartitionSinkTopics: string[]
  repartitionSourceTopics: TopicInfo[]
  copartitionGroups: CopartitionGroup[]
}

function readSubtopology(reader: Reader, version: number): Subtopology {
  const into: Subtopology = {
    subtopologyId: '',
    sourceTopics: [],
    sourceTopicRegex: [],
    stateChangelogTopics: [],
    repartitionSinkTopics: [],
    repartitionSourceTopics: [],
    copartitionGroups: [],
  }
  into.subtopologyId = reader.readString(true)
  into.sourceTopics = reader.readStrings(reader.readArrayCount(true, 1, 16), true)
  into.sourceTopicRegex = reader.readStrings(reader.readArrayCount(true, 1, 16), true)
  into.stateChangelogTopics = readItems(reader, version, reader.readArrayCount(true, 9, 104), readTopicInfo)
  into.repartitionSinkTopics = reader.readStrings(reader.readArrayCount(true, 1, 16), true)
  into.repartitionSourceTopics = readItems(reader, version, reader.readArrayCount(true, 9, 104), readTopicInfo)
  into.copartitionGroups = readItems(reader, version, reader.readArrayCount(true, 4, 160), readCopartitionGroup)
  reader.skipTaggedFields()
  return into
}

function writeSubtopology(writer: Writer, version: number, value: Subtopology): void {
  writer.writeString(value.subtopologyId, true)
  writer.writeArrayCount(value.sourceTopics.length, true)
  writer.writeStrings(value.sourceTopics, true)
  writer.writeArrayCount(value.sourceTopicRegex.length, true)
  writer.writeStrings(value.sourceTopicRegex, true)
  writer.writeArrayCount(value.stateChangelogTopics.length, true)
  for (const item of value.stateChangelogTopics) writeTopicInfo(writer, version, item)
  writer.writeArrayCount(value.repartitionSinkTopics.length, true)
  writer.writeStrings(value.repartitionSinkTopics, true)
  writer.writeArrayCount(value.repartitionSourceTopics.length, true)
  for (const item of value.repartitionSourceTopics) writeTopicInfo(writer, version, item)
  writer.writeArrayCount(value.copartitionGroups.length, true)
  for (const item of value.copartitionGroups) writeCopartitionGroup(writer, version, item)
  writer.writeUnsignedVarint(0)
}

export interface TopicInfo {
  name: string
  partitions: number
  replicationFactor: number
  topicConfigs: KeyValue[]
}

function readTopicInfo(reader: Reader, version: number): TopicInfo {
  const into: TopicInfo = {
    name: '',
    partitions: 0,
    replicationFactor: 0,
    topicConfigs: [],
  }
  const { view } = reader
  into.name = reader.readString(true)
  const at = reader.take(6)
  into.partitions = view.getInt32(at)
  into.replicationFactor = view.getInt16(at + 4)
  into.topicConfigs = readItems(reader, version, reader.readArrayCount(true, 3, 56), readKeyValue)
  reader.skipTaggedFields()
  return into
}

function writeTopicInfo(writer: Writer, version: number, value: TopicInfo): void {
  writer.writeString(value.name, true)
  const at = writer.reserve(6)
  writer.view.setInt32(at, value.partitions)
  writer.view.setInt16(at + 4, value.replicationFactor)
  writer.writeArrayCount(value.topicConfigs.length, true)
  for (const item of value.topicConfigs) writeKeyValue(writer, version, item)
  writer.writeUnsignedVarint(0)
}

export interface KeyValue {
  key: string
  value: string
}

function readKeyValue(reader: Reader, _version: number): KeyValue {
  const into: KeyValue = {
    key: '',
    value: '',
  }
  into.key = reader.readString(true)
  into.value = reader.readString(true)
  reader.skipTaggedFields()
  return into
}

function writeKeyValue(writer: Writer, _version: number, value: KeyValue): void {
  writer.writeString(value.key, true)
  writer.writeString(value.value, true)
  writer.writeUnsignedVarint(0)
}

export interface CopartitionGroup {
  sourceTopics: number[]
  sourceTopicRegex: number[]
  repartitionSourceTopics: number[]
}

function readCopartitionGroup(reader: Reader, _version: number): CopartitionGroup {
  const into: CopartitionGroup = {
    sourceTopics: [],
    sourceTopicRegex: [],
    repartitionSourceTopics: [],
  }
  into.sourceTopics = reader.readInt16s(reader.readArrayCount(true, 2, 16))
  into.sourceTopicRegex = reader.readInt16s(reader.readArrayCount(true, 2, 16))
  into.repartitionSourceTopics = reader.readInt16s(reader.readArrayCount(true, 2, 16))
  reader.skipTaggedFields()
  return into
}

function writeCopartitionGroup(writer: Writer, _version: number, value: CopartitionGroup): void {
  writer.writeArrayCount(value.sourceTopics.length, true)
  writer.writeInt16s(value.sourceTopics)
  writer.writeArrayCount(value.sourceTopicRegex.length, true)
  writer.writeInt16s(value.sourceTopicRegex)
  writer.writeArrayCount(value.repartitionSourceTopics.length, true)
  writer.writeInt16s(value.repartitionSourceTopics)
  writer.writeUnsignedVarint(0)
}

export interface TaskIds {
  subtopologyId: string
  partitions: number[]
}

function readTaskIds(reader: Reader, _version: number): TaskIds {
  const into: TaskIds = {
    subtopologyId: '',
    partitions: [],
  }
  into.subtopologyId = reader.readString(true)
  into.partitions = reader.readInt32s(reader.readArrayCount(true, 4, 104))
  reader.skipTaggedFields()
  return into
}

function writeTaskIds(writer: Writer, _version: number, value: TaskIds): void {
  writer.writeString(value.subtopologyId, true)
  writer.writeArrayCount(value.partitions.length, true)
  writer.writeInt32s(value.partitions)
  writer.writeUnsignedVarint(0)
}

export interface Endpoint {
  host: string
  port: number
}

function readEndpoint(reader: Reader, _version: number): Endpoint {
  const into: Endpoint = {
    host: '',
    port: 0,
  }
  into.host = reader.readString(true)
  into.port = reader.readUint16()
  reader.skipTaggedFields()
  return into
}

function writeEndpoint(writer: Writer, _version: number, value: Endpoint): void {
  writer.writeString(value.host, true)
  writer.writeUint16(value.port)
  writer.writeUnsignedVarint(0)
}

export interface TaskOffset {
  subtopologyId: string
  partition: number
  offset: number
}

function readTaskOffset(reader: Reader, _version: number): TaskOffset {
  const into: TaskOffset = {
    subtopologyId: '',
    partition: 0,
    offset: 0,
  }
  const { view } = reader
  into.subtopologyId = reader.readString(true)
  const at = reader.take(12)
  into.partition = view.getInt32(at)
  into.offset = getInt64(view, at + 4)
  reader.skipTaggedFields()
  return into
}

function writeTaskOffset(writer: Writer, _version: number, value: TaskOffset): void {
  writer.writeString(value.subtopologyId, true)
  const at = writer.reserve(12)
  writer.view.setInt32(at, value.partition)
  setInt64(writer.view, at + 4, value.offset)
  writer.writeUnsignedVarint(0)
}

export interface StreamsGroupHeartbeatResponse {
  throttleTimeMs: number
  errorCode: number
  errorMessage: string | null
  memberId: string
  memberEpoch: number
  heartbeatIntervalMs: number
  acceptableRecoveryLagLegacy: number
  taskOffsetIntervalMs: number
  acceptableRecoveryLag: number
  status: Status[] | null
  activeTasks: TaskIds[] | null
  standbyTasks: TaskIds[] | null
  warmupTasks: TaskIds[] | null
  topologyDescriptionRequired: boolean
  endpointInformationEpoch: number
  partitionsByUserEndpoint: EndpointToPartitions[] | null
  missingTopics: TopicInfo[]
}

export function readStreamsGroupHeartbeatResponse(reader: Reader, version: number): StreamsGroupHeartbeatResponse {
  const into: StreamsGroupHeartbeatResponse = {
    throttleTimeMs: 0,
    errorCode: 0,
    errorMessage: null,
    memberId: '',
    memberEpoch: 0,
    heartbeatIntervalMs: 0,
    acceptableRecoveryLagLegacy: 0,
    taskOffsetIntervalMs: 0,
    acceptableRecoveryLag: -1,
    status: [],
    activeTasks: null,
    standbyTasks: null,
    warmupTasks: null,
    topologyDescriptionRequired: false,
    endpointInformationEpoch: 0,
    partitionsByUserEndpoint: null,
    missingTopics: [],
  }
  const { view } = reader
  const at = reader.take(6)
  into.throttleTimeMs = view.getInt32(at)
  into.errorCode = view.getInt16(at + 4)
  into.errorMessage = reader.readNullableString(true)
  into.memberId = reader.readString(true)
  const at2 = reader.take(8)
  into.memberEpoch = view.getInt32(at2)
  into.heartbeatIntervalMs = view.getInt32(at2 + 4)
  if (version <= 0) into.acceptableRecoveryLagLegacy = reader.readInt32()
  into.taskOffsetIntervalMs = reader.readInt32()
  if (version >= 1) {
    const at3 = reader.take(8)
    into.acceptableRecoveryLag = getInt64(view, at3)
  }
  const statusCount = reader.readNullableArrayCount(true, 3, 56)
  into.status = statusCount < 0 ? null : readItems(reader, version, statusCount, readStatus)
  const activeTasksCount = reader.readNullableArrayCount(true, 3, 88)
  into.activeTasks = activeTasksCount < 0 ? null : readItems(reader, version, activeTasksCount, readTaskIds)
  const standbyTasksCount = reader.readNullableArrayCount(true, 3, 88)
  into.standbyTasks = standbyTasksCount < 0 ? null : readItems(reader, version, standbyTasksCount, readTaskIds)
  const warmupTasksCount = reader.readNullableArrayCount(true, 3, 88)
  into.warmupTasks = warmupTasksCount < 0 ? null : readItems(reader, version, warmupTasksCount, readTaskIds)
  if (version >= 1) into.topologyDescriptionRequired = reader.readBool()
  into.endpointInformationEpoch = reader.readInt32()
  const partitionsByUserEndpointCount = reader.readNullableArrayCount(true, 7, 168)
  into.partitionsByUserEndpoint =
    partitionsByUserEndpointCount < 0
      ? null
      : readItems(reader, version, partitionsByUserEndpointCount, readEndpointToPartitions)
  for (let tags = reader.readTagCount(); tags > 0; tags--) {
    const tag = reader.readUnsignedVarint()
    const tagEnd = reader.readTagEnd()
    if (tag === 10000) {
      into.missingTopics = readItems(reader, version, reader.readArrayCount(true, 9, 104), readTopicInfo)
    } else reader.position = tagEnd
    reader.endTag(tagEnd)
  }
  return into
}

export function writeStreamsGroupHeartbeatResponse(
  writer: Writer,
  version: number,
  value: Unthrottled<StreamsGroupHeartbeatResponse> & Partial<StreamsGroupHeartbeatResponse>,
): void {
  const at = writer.reserve(6)
  writer.view.setInt32(at, value.throttleTimeMs ?? 0)
  writer.view.setInt16(at + 4, value.errorCode)
  writer.writeNullableString(value.errorMessage, true)
  writer.writeString(value.memberId, true)
  const at2 = writer.reserve(8)
  writer.view.setInt32(at2, value.memberEpoch)
  writer.view.setInt32(at2 + 4, value.heartbeatIntervalMs)
  if (value.errorCode !== 0) writer.noteError(value.errorCode)
  if (version <= 0) writer.writeInt32(value.acceptableRecoveryLagLegacy)
  writer.writeInt32(value.taskOffsetIntervalMs)
  if (version >= 1) {
    const at3 = writer.reserve(8)
    setInt64(writer.view, at3, value.acceptableRecoveryLag)
  }
  writer.writeNullableArrayCount(value.status === null ? -1 : value.status.length, true)
  if (value.status !== null) {
    for (const item of value.status) writeStatus(writer, version, item)
  }
  writer.writeNullableArrayCount(value.activeTasks === null ? -1 : value.activeTasks.length, true)
  if (value.activeTasks !== null) {
    for (const item of value.activeTasks) writeTaskIds(writer, version, item)
  }
  writer.writeNullableArrayCount(value.standbyTasks === null ? -1 : value.standbyTasks.length, true)
  if (value.standbyTasks !== null) {
    for (const item of value.standbyTasks) writeTaskIds(writer, version, item)
  }
  writer.writeNullableArrayCount(value.warmupTasks === null ? -1 : value.warmupTasks.length, true)
  if (value.warmupTasks !== null) {
    for (const item of value.warmupTasks) writeTaskIds(writer, version, item)
  }
  if (version >= 1) writer.writeBool(value.topologyDescriptionRequired)
  writer.writeInt32(value.endpointInformationEpoch)
  writer.writeNullableArrayCount(
    value.partitionsByUserEndpoint === null ? -1 : value.partitionsByUserEndpoint.length,
    true,
  )
  if (value.partitionsByUserEndpoint !== null) {
    for (const item of value.partitionsByUserEndpoint) writeEndpointToPartitions(writer, version, item)
  }
  const tagsMark = writer.beginTags()
  let tags = 0
  if (value.missingTopics.length > 0) {
    const mark = writer.beginTag(10000)
    writer.writeArrayCount(value.missingTopics.length, true)
    for (const item of value.missingTopics) writeTopicInfo(writer, version, item)
    writer.endTag(mark)
    tags++
  }
  writer.endTags(tagsMark, tags)
}

export interface Status {
  statusCode: number
  statusDetail: string
}

function readStatus(reader: Reader, _version: number): Status {
  const into: Status = {
    statusCode: 0,
    statusDetail: '',
  }
  into.statusCode = reader.readInt8()
  into.statusDetail = reader.readString(true)
  reader.skipTaggedFields()
  return into
}

function writeStatus(writer: Writer, _version: number, value: Status): void {
  writer.writeInt8(value.statusCode)
  writer.writeString(value.statusDetail, true)
  writer.writeUnsignedVarint(0)
}

export interface EndpointToPartitions {
  userEndpoint: Endpoint
  activePartitions: TopicPartition[]
  standbyPartitions: TopicPartition[]
}

function readEndpointToPartitions(reader: Reader, version: number): EndpointToPartitions {
  const into: EndpointToPartitions = {
    userEndpoint: { host: '', port: 0 },
    activePartitions: [],
    standbyPartitions: [],
  }
  into.userEndpoint = readEndpoint(reader, version)
  into.activePartitions = readItems(reader, version, reader.readArrayCount(true, 3, 88), readTopicPartition)
  into.standbyPartitions = readItems(reader, version, reader.readArrayCount(true, 3, 88), readTopicPartition)
  reader.skipTaggedFields()
  return into
}

function writeEndpointToPartitions(writer: Writer, version: number, value: EndpointToPartitions): void {
  writeEndpoint(writer, version, value.userEndpoint)
  writer.writeArrayCount(value.activePartitions.length, true)
  for (const item of value.activePartitions) writeTopicPartition(writer, version, item)
  writer.writeArrayCount(value.standbyPartitions.length, true)
  for (const item of value.standbyPartitions) writeTopicPartition(writer, version, item)
  writer.writeUnsignedVarint(0)
}

export interface TopicPartition {
  topic: string
  partitions: number[]
}

function readTopicPartition(reader: Reader, _version: number): TopicPartition {
  const into: TopicPartition = {
    topic: '',
    partitions: [],
  }
  into.topic = reader.readString(true)
  into.partitions = reader.readInt32s(reader.readArrayCount(true, 4, 16))
  reader.skipTaggedFields()
  return into
}

function writeTopicPartition(writer: Writer, _version: number, value: TopicPartition): void {
  writer.writeString(value.topic, true)
  writer.writeArrayCount(value.partitions.length, true)
  writer.writeInt32s(value.partitions)
  writer.writeUnsignedVarint(0)
}
