// Generated from schema/streams-group-records.schema by scripts/generate-codecs.mjs: change that.
// Records of __consumer_offsets for streams groups (KIP-1071). They are framed as those of group-records.schema.
//
// A key has the group id. For a member, a second string names that.

import { getInt64, setInt64 } from '../../lib/int64.ts'
import { type Reader, readItems } from '../reader.ts'
import type { Writer } from '../writer.ts'

export interface StreamsGroupMetadataValue {
  epoch: number
  metadataHash: string
  validatedTopologyEpoch: number
  lastAssignmentConfigs: KeyValue[] | null
  storedDescriptionTopologyEpoch: number
  failedDescriptionTopologyEpoch: number
}

export function readStreamsGroupMetadataValue(reader: Reader, version: number): StreamsGroupMetadataValue {
  const into: StreamsGroupMetadataValue = {
    epoch: 0,
    metadataHash: '0000000000000000',
    validatedTopologyEpoch: -1,
    lastAssignmentConfigs: [],
    storedDescriptionTopologyEpoch: -1,
    failedDescriptionTopologyEpoch: -1,
  }
  into.epoch = reader.readInt32()
  into.metadataHash = reader.readExactInt64()
  for (let tags = reader.readTagCount(); tags > 0; tags--) {
    const tag = reader.readUnsignedVarint()
    const tagEnd = reader.readTagEnd()
    if (tag === 0) {
      into.validatedTopologyEpoch = reader.readInt32()
    } else if (tag === 1) {
      const lastAssignmentConfigsCount = reader.readNullableArrayCount(true, 3, 56)
      into.lastAssignmentConfigs =
        lastAssignmentConfigsCount < 0
          ? null
          : readItems(reader, version, lastAssignmentConfigsCount, readKeyValue)
    } else if (tag === 2) {
      into.storedDescriptionTopologyEpoch = reader.readInt32()
    } else if (tag === 3) {
      into.failedDescriptionTopologyEpoch = reader.readInt32()
    } else reader.position = tagEnd
    reader.endTag(tagEnd)
  }
  return into
}

export function writeStreamsGroupMetadataValue(
  writer: Writer,
  version: number,
  value: StreamsGroupMetadataValue,
): void {
  writer.writeInt32(value.epoch)
  writer.writeExactInt64(value.metadataHash)
  const tagsMark = writer.beginTags()
  let tags = 0
  if (value.validatedTopologyEpoch !== -1) {
    const mark = writer.beginTag(0)
    writer.writeInt32(value.validatedTopologyEpoch)
    writer.endTag(mark)
    tags++
  }
  if ((value.lastAssignmentConfigs === null || value.lastAssignmentConfigs.length > 0)) {
    const mark = writer.beginTag(1)
    writer.writeNullableArrayCount(value.lastAssignmentConfigs === null ? -1 : value.lastAssignmentConfigs.length, true)
    if (value.lastAssignmentConfigs !== null) {
      for (const item of value.lastAssignmentConfigs) writeKeyValue(writer, version, item)
    }
    writer.endTag(mark)
    tags++
  }
  if (value.storedDescriptionTopologyEpoch !== -1) {
    const mark = writer.beginTag(2)
    writer.writeInt32(value.storedDescriptionTopologyEpoch)
    writer.endTag(mark)
    tags++
  }
  if (value.failedDescriptionTopologyEpoch !== -1) {
    const mark = writer.beginTag(3)
    writer.writeInt32(value.failedDescriptionTopologyEpoch)
    writer.endTag(mark)
    tags++
  }
  writer.endTags(tagsMark, tags)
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

export interface StreamsGroupMemberMetadataValue {
  instanceId: string | null
  rackId: string | null
  clientId: string
  clientHost: string
  rebalanceTimeoutMs: number
  topologyEpoch: number
  processId: string
  userEndpoint: Endpoint | null
  clientTags: KeyValue[]
}

export function readStreamsGroupMemberMetadataValue(reader: Reader, version: number): StreamsGroupMemberMetadataValue {
  const into: StreamsGroupMemberMetadataValue = {
    instanceId: '',
    rackId: '',
    clientId: '',
    clientHost: '',
    rebalanceTimeoutMs: -1,
    topologyEpoch: 0,
    processId: '',
    userEndpoint: null,
    clientTags: [],
  }
  const { view } = reader
  into.instanceId = reader.readNullableString(true)
  into.rackId = reader.readNullableString(true)
  into.clientId = reader.readString(true)
  into.clientHost = reader.readString(true)
  const at = reader.take(8)
  into.rebalanceTimeoutMs = view.getInt32(at)
  into.topologyEpoch = view.getInt32(at + 4)
  into.processId = reader.readString(true)
  into.userEndpoint = reader.readInt8() < 0 ? null : readEndpoint(reader, version)
  into.clientTags = readItems(reader, version, reader.readArrayCount(true, 3, 56), readKeyValue)
  reader.skipTaggedFields()
  return into
}

export function writeStreamsGroupMemberMetadataValue(
  writer: Writer,
  version: number,
  value: StreamsGroupMemberMetadataValue,
): void {
  writer.writeNullableString(value.instanceId, true)
  writer.writeNullableString(value.rackId, true)
  writer.writeString(value.clientId, true)
  writer.writeString(value.clientHost, true)
  const at = writer.reserve(8)
  writer.view.setInt32(at, value.rebalanceTimeoutMs)
  writer.view.setInt32(at + 4, value.topologyEpoch)
  writer.writeString(value.processId, true)
  writer.writeInt8(value.userEndpoint === null ? -1 : 1)
  if (value.userEndpoint !== null) writeEndpoint(writer, version, value.userEndpoint)
  writer.writeArrayCount(value.clientTags.length, true)
  for (const item of value.clientTags) writeKeyValue(writer, version, item)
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

export interface StreamsGroupTargetAssignmentMetadataValue {
  assignmentEpoch: number
  assignmentTimestamp: number
}

export function readStreamsGroupTargetAssignmentMetadataValue(
  reader: Reader,
  _version: number,
): StreamsGroupTargetAssignmentMetadataValue {
  const into: StreamsGroupTargetAssignmentMetadataValue = {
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

export function writeStreamsGroupTargetAssignmentMetadataValue(
  writer: Writer,
  _version: number,
  value: StreamsGroupTargetAssignmentMetadataValue,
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

export interface StreamsGroupTargetAssignmentMemberValue {
  activeTasks: TargetTasks[]
  standbyTasks: TargetTasks[]
  warmupTasks: TargetTasks[]
}

export function readStreamsGroupTargetAssignmentMemberValue(
  reader: Reader,
  version: number,
): StreamsGroupTargetAssignmentMemberValue {
  const into: StreamsGroupTargetAssignmentMemberValue = {
    activeTasks: [],
    standbyTasks: [],
    warmupTasks: [],
  }
  into.activeTasks = readItems(reader, version, reader.readArrayCount(true, 3, 88), readTargetTasks)
  into.standbyTasks = readItems(reader, version, reader.readArrayCount(true, 3, 88), readTargetTasks)
  into.warmupTasks = readItems(reader, version, reader.readArrayCount(true, 3, 88), readTargetTasks)
  reader.skipTaggedFields()
  return into
}

export function writeStreamsGroupTargetAssignmentMemberValue(
  writer: Writer,
  version: number,
  value: StreamsGroupTargetAssignmentMemberValue,
): void {
  writer.writeArrayCount(value.activeTasks.length, true)
  for (const item of value.activeTasks) writeTargetTasks(writer, version, item)
  writer.writeArrayCount(value.standbyTasks.length, true)
  for (const item of value.standbyTasks) writeTargetTasks(writer, version, item)
  writer.writeArrayCount(value.warmupTasks.length, true)
  for (const item of value.warmupTasks) writeTargetTasks(writer, version, item)
  writer.writeUnsignedVarint(0)
}

export interface TargetTasks {
  subtopologyId: string
  partitions: number[]
}

function readTargetTasks(reader: Reader, _version: number): TargetTasks {
  const into: TargetTasks = {
    subtopologyId: '',
    partitions: [],
  }
  into.subtopologyId = reader.readString(true)
  into.partitions = reader.readInt32s(reader.readArrayCount(true, 4, 16))
  reader.skipTaggedFields()
  return into
}

function writeTargetTasks(writer: Writer, _version: number, value: TargetTasks): void {
  writer.writeString(value.subtopologyId, true)
  writer.writeArrayCount(value.partitions.length, true)
  writer.writeInt32s(value.partitions)
  writer.writeUnsignedVarint(0)
}

export interface StreamsGroupCurrentMemberAssignmentValue {
  memberEpoch: number
  previousMemberEpoch: number
  state: number
  activeTasks: HeldTasks[]
  standbyTasks: HeldTasks[]
  warmupTasks: HeldTasks[]
  activeTasksPendingRevocation: HeldTasks[]
  standbyTasksPendingRevocation: HeldTasks[]
  warmupTasksPendingRevocation: HeldTasks[]
}

export function readStreamsGroupCurrentMemberAssignmentValue(
  reader: Reader,
  version: number,
): StreamsGroupCurrentMemberAssignmentValue {
  const into: StreamsGroupCurrentMemberAssignmentValue = {
    memberEpoch: 0,
    previousMemberEpoch: 0,
    state: 0,
    activeTasks: [],
    standbyTasks: [],
    warmupTasks: [],
    activeTasksPendingRevocation: [],
    standbyTasksPendingRevocation: [],
    warmupTasksPendingRevocation: [],
  }
  const { view } = reader
  const at = reader.take(9)
  into.memberEpoch = view.getInt32(at)
  into.previousMemberEpoch = view.getInt32(at + 4)
  into.state = view.getInt8(at + 8)
  into.activeTasks = readItems(reader, version, reader.readArrayCount(true, 3, 128), readHeldTasks)
  into.standbyTasks = readItems(reader, version, reader.readArrayCount(true, 3, 128), readHeldTasks)
  into.warmupTasks = readItems(reader, version, reader.readArrayCount(true, 3, 128), readHeldTasks)
  into.activeTasksPendingRevocation = readItems(reader, version, reader.readArrayCount(true, 3, 128), readHeldTasks)
  into.standbyTasksPendingRevocation = readItems(reader, version, reader.readArrayCount(true, 3, 128), readHeldTasks)
  into.warmupTasksPendingRevocation = readItems(reader, version, reader.readArrayCount(true, 3, 128), readHeldTasks)
  reader.skipTaggedFields()
  return into
}

export function writeStreamsGroupCurrentMemberAssignmentValue(
  writer: Writer,
  version: number,
  value: StreamsGroupCurrentMemberAssignmentValue,
): void {
  const at = writer.reserve(9)
  writer.view.setInt32(at, value.memberEpoch)
  writer.view.setInt32(at + 4, value.previousMemberEpoch)
  writer.view.setInt8(at + 8, value.state)
  writer.writeArrayCount(value.activeTasks.length, true)
  for (const item of value.activeTasks) writeHeldTasks(writer, version, item)
  writer.writeArrayCount(value.standbyTasks.length, true)
  for (const item of value.standbyTasks) writeHeldTasks(writer, version, item)
  writer.writeArrayCount(value.warmupTasks.length, true)
  for (const item of value.warmupTasks) writeHeldTasks(writer, version, item)
  writer.writeArrayCount(value.activeTasksPendingRevocation.length, true)
  for (const item of value.activeTasksPendingRevocation) writeHeldTasks(writer, version, item)
  writer.writeArrayCount(value.standbyTasksPendingRevocation.length, true)
  for (const item of value.standbyTasksPendingRevocation) writeHeldTasks(writer, version, item)
  writer.writeArrayCount(value.warmupTasksPendingRevocation.length, true)
  for (const item of value.warmupTasksPendingRevocation) writeHeldTasks(writer, version, item)
  writer.writeUnsignedVarint(0)
}

export interface HeldTasks {
  subtopologyId: string
  partitions: number[]
  assignmentEpochs: number[] | null
}

function readHeldTasks(reader: Reader, _version: number): HeldTasks {
  const into: HeldTasks = {
    subtopologyId: '',
    partitions: [],
    assignmentEpochs: [],
  }
  into.subtopologyId = reader.readString(true)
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

function writeHeldTasks(writer: Writer, _version: number, value: HeldTasks): void {
  writer.writeString(value.subtopologyId, true)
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

export interface StreamsGroupTopologyValue {
  epoch: number
  subtopologies: Subtopology[]
}

export function readStreamsGroupTopologyValue(reader: Reader, version: number): StreamsGroupTopologyValue {
  const into: StreamsGroupTopologyValue = {
    epoch: 0,
    subtopologies: [],
  }
  into.epoch = reader.readInt32()
  into.subtopologies = readItems(reader, version, reader.readArrayCount(true, 8, 288), readSubtopology)
  reader.skipTaggedFields()
  return into
}

export function writeStreamsGroupTopologyValue(
  writer: Writer,
  version: number,
  value: StreamsGroupTopologyValue,
): void {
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
