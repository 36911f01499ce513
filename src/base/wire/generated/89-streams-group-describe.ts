// Generated from schema/89-streams-group-describe.schema by scripts/generate-codecs.mjs: change that.
// StreamsGroupDescribe (KIP-1071): streams groups, with their topologies and the tasks of each member.
//
// v1 topology description, assignor

import { getInt64, setInt64 } from '../../lib/int64.ts'
import { codecOf, type Unthrottled } from '../codec.ts'
import { type Reader, readItems } from '../reader.ts'
import type { Writer } from '../writer.ts'

export const streamsGroupDescribeApi = {
  key: 89, name: 'StreamsGroupDescribe', minVersion: 0, maxVersion: 1, flexibleFrom: 0,
  write: writeStreamsGroupDescribeRequest, read: readStreamsGroupDescribeResponse,
} as const
export const streamsGroupDescribeCodec = /* @__PURE__ */ codecOf(
  streamsGroupDescribeApi,
  readStreamsGroupDescribeRequest,
  writeStreamsGroupDescribeResponse,
)

export interface StreamsGroupDescribeRequest {
  groupIds: string[]
  includeAuthorizedOperations: boolean
  includeTopologyDescription: boolean
}

export function readStreamsGroupDescribeRequest(reader: Reader, version: number): StreamsGroupDescribeRequest {
  const into: StreamsGroupDescribeRequest = {
    groupIds: [],
    includeAuthorizedOperations: false,
    includeTopologyDescription: false,
  }
  into.groupIds = reader.readStrings(reader.readArrayCount(true, 1, 16), true)
  into.includeAuthorizedOperations = reader.readBool()
  if (version >= 1) into.includeTopologyDescription = reader.readBool()
  reader.skipTaggedFields()
  return into
}

export function writeStreamsGroupDescribeRequest(
  writer: Writer,
  version: number,
  value: StreamsGroupDescribeRequest,
): void {
  writer.writeArrayCount(value.groupIds.length, true)
  writer.writeStrings(value.groupIds, true)
  writer.writeBool(value.includeAuthorizedOperations)
  if (version >= 1) writer.writeBool(value.includeTopologyDescription)
  writer.writeUnsignedVarint(0)
}

export interface StreamsGroupDescribeResponse {
  throttleTimeMs: number
  groups: DescribedStreamsGroup[]
}

export function readStreamsGroupDescribeResponse(reader: Reader, version: number): StreamsGroupDescribeResponse {
  const into: StreamsGroupDescribeResponse = {
    throttleTimeMs: 0,
    groups: [],
  }
  into.throttleTimeMs = reader.readInt32()
  into.groups = readItems(reader, version, reader.readArrayCount(true, 20, 344), readDescribedStreamsGroup)
  reader.skipTaggedFields()
  return into
}

export function writeStreamsGroupDescribeResponse(
  writer: Writer,
  version: number,
  value: Unthrottled<StreamsGroupDescribeResponse> & Partial<StreamsGroupDescribeResponse>,
): void {
  writer.writeInt32(value.throttleTimeMs ?? 0)
  writer.writeArrayCount(value.groups.length, true)
  for (const item of value.groups) writeDescribedStreamsGroup(writer, version, item)
  writer.writeUnsignedVarint(0)
}

export interface DescribedStreamsGroup {
  errorCode: number
  errorMessage: string | null
  groupId: string
  groupState: string
  groupEpoch: number
  assignmentEpoch: number
  topology: DescribedTopology | null
  members: DescribedStreamsMember[]
  authorizedOperations: number
  topologyDescription: TopologyDescription | null
  topologyDescriptionStatus: number
  assignorName: string | null
}

function readDescribedStreamsGroup(reader: Reader, version: number): DescribedStreamsGroup {
  const into: DescribedStreamsGroup = {
    errorCode: 0,
    errorMessage: null,
    groupId: '',
    groupState: '',
    groupEpoch: 0,
    assignmentEpoch: 0,
    topology: null,
    members: [],
    authorizedOperations: -2147483648,
    topologyDescription: null,
    topologyDescriptionStatus: 0,
    assignorName: null,
  }
  const { view } = reader
  into.errorCode = reader.readInt16()
  into.errorMessage = reader.readNullableString(true)
  into.groupId = reader.readString(true)
  into.groupState = reader.readString(true)
  const at = reader.take(8)
  into.groupEpoch = view.getInt32(at)
  into.assignmentEpoch = view.getInt32(at + 4)
  into.topology = reader.readInt8() < 0 ? null : readDescribedTopology(reader, version)
  into.members = readItems(reader, version, reader.readArrayCount(true, 28, 584), readDescribedStreamsMember)
  into.authorizedOperations = reader.readInt32()
  if (version >= 1) {
    into.topologyDescription = reader.readInt8() < 0 ? null : readTopologyDescription(reader, version)
    into.topologyDescriptionStatus = reader.readInt8()
    into.assignorName = reader.readNullableString(true)
  }
  reader.skipTaggedFields()
  return into
}

function writeDescribedStreamsGroup(writer: Writer, version: number, value: DescribedStreamsGroup): void {
  writer.writeInt16(value.errorCode)
  writer.writeNullableString(value.errorMessage, true)
  writer.writeString(value.groupId, true)
  writer.writeString(value.groupState, true)
  const at = writer.reserve(8)
  writer.view.setInt32(at, value.groupEpoch)
  writer.view.setInt32(at + 4, value.assignmentEpoch)
  writer.writeInt8(value.topology === null ? -1 : 1)
  if (value.topology !== null) writeDescribedTopology(writer, version, value.topology)
  writer.writeArrayCount(value.members.length, true)
  for (const item of value.members) writeDescribedStreamsMember(writer, version, item)
  writer.writeInt32(value.authorizedOperations)
  if (value.errorCode !== 0) writer.noteError(value.errorCode)
  if (version >= 1) {
    writer.writeInt8(value.topologyDescription === null ? -1 : 1)
    if (value.topologyDescription !== null) writeTopologyDescription(writer, version, value.topologyDescription)
    writer.writeInt8(value.topologyDescriptionStatus)
    writer.writeNullableString(value.assignorName, true)
  }
  writer.writeUnsignedVarint(0)
}

export interface DescribedTopology {
  epoch: number
  subtopologies: DescribedSubtopology[] | null
}

function readDescribedTopology(reader: Reader, version: number): DescribedTopology {
  const into: DescribedTopology = {
    epoch: 0,
    subtopologies: null,
  }
  into.epoch = reader.readInt32()
  const subtopologiesCount = reader.readNullableArrayCount(true, 6, 208)
  into.subtopologies =
    subtopologiesCount < 0
      ? null
      : readItems(reader, version, subtopologiesCount, readDescribedSubtopology)
  reader.skipTaggedFields()
  return into
}

function writeDescribedTopology(writer: Writer, version: number, value: DescribedTopology): void {
  writer.writeInt32(value.epoch)
  writer.writeNullableArrayCount(value.subtopologies === null ? -1 : value.subtopologies.length, true)
  if (value.subtopologies !== null) {
    for (const item of value.subtopologies) writeDescribedSubtopology(writer, version, item)
  }
  writer.writeUnsignedVarint(0)
}

export interface DescribedSubtopology {
  subtopologyId: string
  sourceTopics: string[]
  repartitionSinkTopics: string[]
  stateChangelogTopics: TopicInfo[]
  repartitionSourceTopics: TopicInfo[]
}

function readDescribedSubtopology(reader: Reader, version: number): DescribedSubtopology {
  const into: DescribedSubtopology = {
    subtopologyId: '',
    sourceTopics: [],
    repartitionSinkTopics: [],
    stateChangelogTopics: [],
    repartitionSourceTopics: [],
  }
  into.subtopologyId = reader.readString(true)
  into.sourceTopics = reader.readStrings(reader.readArrayCount(true, 1, 16), true)
  into.repartitionSinkTopics = reader.readStrings(reader.readArrayCount(true, 1, 16), true)
  into.stateChangelogTopics = readItems(reader, version, reader.readArrayCount(true, 9, 104), readTopicInfo)
  into.repartitionSourceTopics = readItems(reader, version, reader.readArrayCount(true, 9, 104), readTopicInfo)
  reader.skipTaggedFields()
  return into
}

function writeDescribedSubtopology(writer: Writer, version: number, value: DescribedSubtopology): void {
  writer.writeString(value.subtopologyId, true)
  writer.writeArrayCount(value.sourceTopics.length, true)
  writer.writeStrings(value.sourceTopics, true)
  writer.writeArrayCount(value.repartitionSinkTopics.length, true)
  writer.writeStrings(value.repartitionSinkTopics, true)
  writer.writeArrayCount(value.stateChangelogTopics.length, true)
  for (const item of value.stateChangelogTopics) writeTopicInfo(writer, version, item)
  writer.writeArrayCount(value.repartitionSourceTopics.length, true)
  for (const item of value.repartitionSourceTopics) writeTopicInfo(writer, version, item)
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

export interface DescribedStreamsMember {
  memberId: string
  memberEpoch: number
  instanceId: string | null
  rackId: string | null
  clientId: string
  clientHost: string
  topologyEpoch: number
  processId: string
  userEndpoint: Endpoint | null
  clientTags: KeyValue[]
  taskOffsets: TaskOffset[]
  taskEndOffsets: TaskOffset[]
  assignment: TaskAssignment
  targetAssignment: TaskAssignment
  isClassic: boolean
}

function readDescribedStreamsMember(reader: Reader, version: number): DescribedStreamsMember {
  const into: DescribedStreamsMember = {
    memberId: '',
    memberEpoch: 0,
    instanceId: null,
    rackId: null,
    clientId: '',
    clientHost: '',
    topologyEpoch: 0,
    processId: '',
    userEndpoint: null,
    clientTags: [],
    taskOffsets: [],
    taskEndOffsets: [],
    assignment: { activeTasks: [], standbyTasks: [], warmupTasks: [] },
    targetAssignment: { activeTasks: [], standbyTasks: [], warmupTasks: [] },
    isClassic: false,
  }
  into.memberId = reader.readString(true)
  into.memberEpoch = reader.readInt32()
  into.instanceId = reader.readNullableString(true)
  into.rackId = reader.readNullableString(true)
  into.clientId = reader.readString(true)
  into.clientHost = reader.readString(true)
  into.topologyEpoch = reader.readInt32()
  into.processId = reader.readString(true)
  into.userEndpoint = reader.readInt8() < 0 ? null : readEndpoint(reader, version)
  into.clientTags = readItems(reader, version, reader.readArrayCount(true, 3, 56), readKeyValue)
  into.taskOffsets = readItems(reader, version, reader.readArrayCount(true, 14, 80), readTaskOffset)
  into.taskEndOffsets = readItems(reader, version, reader.readArrayCount(true, 14, 80), readTaskOffset)
  into.assignment = readTaskAssignment(reader, version)
  into.targetAssignment = readTaskAssignment(reader, version)
  into.isClassic = reader.readBool()
  reader.skipTaggedFields()
  return into
}

function writeDescribedStreamsMember(writer: Writer, version: number, value: DescribedStreamsMember): void {
  writer.writeString(value.memberId, true)
  writer.writeInt32(value.memberEpoch)
  writer.writeNullableString(value.instanceId, true)
  writer.writeNullableString(value.rackId, true)
  writer.writeString(value.clientId, true)
  writer.writeString(value.clientHost, true)
  writer.writeInt32(value.topologyEpoch)
  writer.writeString(value.processId, true)
  writer.writeInt8(value.userEndpoint === null ? -1 : 1)
  if (value.userEndpoint !== null) writeEndpoint(writer, version, value.userEndpoint)
  writer.writeArrayCount(value.clientTags.length, true)
  for (const item of value.clientTags) writeKeyValue(writer, version, item)
  writer.writeArrayCount(value.taskOffsets.length, true)
  for (const item of value.taskOffsets) writeTaskOffset(writer, version, item)
  writer.writeArrayCount(value.taskEndOffsets.length, true)
  for (const item of value.taskEndOffsets) writeTaskOffset(writer, version, item)
  writeTaskAssignment(writer, version, value.assignment)
  writeTaskAssignment(writer, version, value.targetAssignment)
  writer.writeBool(value.isClassic)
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

export interface TaskAssignment {
  activeTasks: TaskIds[]
  standbyTasks: TaskIds[]
  warmupTasks: TaskIds[]
}

function readTaskAssignment(reader: Reader, version: number): TaskAssignment {
  const into: TaskAssignment = {
    activeTasks: [],
    standbyTasks: [],
    warmupTasks: [],
  }
  into.activeTasks = readItems(reader, version, reader.readArrayCount(true, 3, 88), readTaskIds)
  into.standbyTasks = readItems(reader, version, reader.readArrayCount(true, 3, 88), readTaskIds)
  into.warmupTasks = readItems(reader, version, reader.readArrayCount(true, 3, 88), readTaskIds)
  reader.skipTaggedFields()
  return into
}

function writeTaskAssignment(writer: Writer, version: number, value: TaskAssignment): void {
  writer.writeArrayCount(value.activeTasks.length, true)
  for (const item of value.activeTasks) writeTaskIds(writer, version, item)
  writer.writeArrayCount(value.standbyTasks.length, true)
  for (const item of value.standbyTasks) writeTaskIds(writer, version, item)
  writer.writeArrayCount(value.warmupTasks.length, true)
  for (const item of value.warmupTasks) writeTaskIds(writer, version, item)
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
  into.partitions = reader.readInt32s(reader.readArrayCount(true, 4, 16))
  reader.skipTaggedFields()
  return into
}

function writeTaskIds(writer: Writer, _version: number, value: TaskIds): void {
  writer.writeString(value.subtopologyId, true)
  writer.writeArrayCount(value.partitions.length, true)
  writer.writeInt32s(value.partitions)
  writer.writeUnsignedVarint(0)
}

export interface TopologyDescription {
  subtopologies: TopologyDescriptionSubtopology[]
  globalStores: TopologyDescriptionGlobalStore[]
}

function readTopologyDescription(reader: Reader, version: number): TopologyDescription {
  const into: TopologyDescription = {
    subtopologies: [],
    globalStores: [],
  }
  into.subtopologies = readItems(
    reader,
    version,
    reader.readArrayCount(true, 3, 88),
    readTopologyDescriptionSubtopology,
  )
  into.globalStores = readItems(
    reader,
    version,
    reader.readArrayCount(true, 15, 392),
    readTopologyDescriptionGlobalStore,
  )
  reader.skipTaggedFields()
  return into
}

function writeTopologyDescription(writer: Writer, version: number, value: TopologyDescription): void {
  writer.writeArrayCount(value.subtopologies.length, true)
  for (const item of value.subtopologies) writeTopologyDescriptionSubtopology(writer, version, item)
  writer.writeArrayCount(value.globalStores.length, true)
  for (const item of value.globalStores) writeTopologyDescriptionGlobalStore(writer, version, item)
  writer.writeUnsignedVarint(0)
}

export interface TopologyDescriptionSubtopology {
  subtopologyId: string
  nodes: TopologyDescriptionNode[]
}

function readTopologyDescriptionSubtopology(reader: Reader, version: number): TopologyDescriptionSubtopology {
  const into: TopologyDescriptionSubtopology = {
    subtopologyId: '',
    nodes: [],
  }
  into.subtopologyId = reader.readString(true)
  into.nodes = readItems(reader, version, reader.readArrayCount(true, 7, 184), readTopologyDescriptionNode)
  reader.skipTaggedFields()
  return into
}

function writeTopologyDescriptionSubtopology(
  writer: Writer,
  version: number,
  value: TopologyDescriptionSubtopology,
): void {
  writer.writeString(value.subtopologyId, true)
  writer.writeArrayCount(value.nodes.length, true)
  for (const item of value.nodes) writeTopologyDescriptionNode(writer, version, item)
  writer.writeUnsignedVarint(0)
}

export interface TopologyDescriptionNode {
  name: string
  nodeType: number
  sourceTopics: string[]
  sinkTopic: string | null
  stores: string[]
  successors: string[]
}

function readTopologyDescriptionNode(reader: Reader, _version: number): TopologyDescriptionNode {
  const into: TopologyDescriptionNode = {
    name: '',
    nodeType: 0,
    sourceTopics: [],
    sinkTopic: null,
    stores: [],
    successors: [],
  }
  into.name = reader.readString(true)
  into.nodeType = reader.readInt8()
  into.sourceTopics = reader.readStrings(reader.readArrayCount(true, 1, 16), true)
  into.sinkTopic = reader.readNullableString(true)
  into.stores = reader.readStrings(reader.readArrayCount(true, 1, 16), true)
  into.successors = reader.readStrings(reader.readArrayCount(true, 1, 16), true)
  reader.skipTaggedFields()
  return into
}

function writeTopologyDescriptionNode(writer: Writer, _version: number, value: TopologyDescriptionNode): void {
  writer.writeString(value.name, true)
  writer.writeInt8(value.nodeType)
  writer.writeArrayCount(value.sourceTopics.length, true)
  writer.writeStrings(value.sourceTopics, true)
  writer.writeNullableString(value.sinkTopic, true)
  writer.writeArrayCount(value.stores.length, true)
  writer.writeStrings(value.stores, true)
  writer.writeArrayCount(value.successors.length, true)
  writer.writeStrings(value.successors, true)
  writer.writeUnsignedVarint(0)
}

export interface TopologyDescriptionGlobalStore {
  source: TopologyDescriptionNode
  processor: TopologyDescriptionNode
}

function readTopologyDescriptionGlobalStore(reader: Reader, version: number): TopologyDescriptionGlobalStore {
  const into: TopologyDescriptionGlobalStore = {
    source: { name: '', nodeType: 0, sourceTopics: [], sinkTopic: null, stores: [], successors: [] },
    processor: { name: '', nodeType: 0, sourceTopics: [], sinkTopic: null, stores: [], successors: [] },
  }
  into.source = readTopologyDescriptionNode(reader, version)
  into.processor = readTopologyDescriptionNode(reader, version)
  reader.skipTaggedFields()
  return into
}

function writeTopologyDescriptionGlobalStore(
  writer: Writer,
  version: number,
  value: TopologyDescriptionGlobalStore,
): void {
  writeTopologyDescriptionNode(writer, version, value.source)
  writeTopologyDescriptionNode(writer, version, value.processor)
  writer.writeUnsignedVarint(0)
}
