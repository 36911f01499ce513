// Generated from schema/55-describe-quorum.schema by scripts/generate-codecs.mjs: change that.
// DescribeQuorum: the voters and observers of the metadata log, and their progress.
//
// v1 fetch timestamps   v2 directory ids, and where the controllers listen
//
// The tags from 10000 on are millrace's own.
// With `withAddresses` the leader names the voters' addresses that it does not reach.

import { ZERO_UUID } from '../../model/uuid.ts'
import { getInt64, setInt64 } from '../../lib/int64.ts'
import { codecOf } from '../codec.ts'
import { type Reader, readItems } from '../reader.ts'
import type { Writer } from '../writer.ts'

export const describeQuorumApi = {
  key: 55, name: 'DescribeQuorum', minVersion: 0, maxVersion: 2, flexibleFrom: 0,
  write: writeDescribeQuorumRequest, read: readDescribeQuorumResponse,
} as const
export const describeQuorumCodec = /* @__PURE__ */ codecOf(
  describeQuorumApi,
  readDescribeQuorumRequest,
  writeDescribeQuorumResponse,
)

export interface DescribeQuorumRequest {
  topics: DescribedQuorumTopic[]
  withAddresses?: boolean
}

export function readDescribeQuorumRequest(reader: Reader, version: number): DescribeQuorumRequest {
  const into: DescribeQuorumRequest = {
    topics: [],
  }
  into.topics = readItems(reader, version, reader.readArrayCount(true, 3, 88), readDescribedQuorumTopic)
  for (let tags = reader.readTagCount(); tags > 0; tags--) {
    const tag = reader.readUnsignedVarint()
    const tagEnd = reader.readTagEnd()
    if (tag === 10000) {
      into.withAddresses = reader.readBool()
    } else reader.position = tagEnd
    reader.endTag(tagEnd)
  }
  return into
}

export function writeDescribeQuorumRequest(writer: Writer, version: number, value: DescribeQuorumRequest): void {
  writer.writeArrayCount(value.topics.length, true)
  for (const item of value.topics) writeDescribedQuorumTopic(writer, version, item)
  const tagsMark = writer.beginTags()
  let tags = 0
  if (value.withAddresses !== undefined) {
    const mark = writer.beginTag(10000)
    writer.writeBool(value.withAddresses)
    writer.endTag(mark)
    tags++
  }
  writer.endTags(tagsMark, tags)
}

export interface DescribedQuorumTopic {
  topicName: string
  partitions: DescribedQuorumPartition[]
}

function readDescribedQuorumTopic(reader: Reader, version: number): DescribedQuorumTopic {
  const into: DescribedQuorumTopic = {
    topicName: '',
    partitions: [],
  }
  into.topicName = reader.readString(true)
  into.partitions = readItems(reader, version, reader.readArrayCount(true, 5, 48), readDescribedQuorumPartition)
  reader.skipTaggedFields()
  return into
}

function writeDescribedQuorumTopic(writer: Writer, version: number, value: DescribedQuorumTopic): void {
  writer.writeString(value.topicName, true)
  writer.writeArrayCount(value.partitions.length, true)
  for (const item of value.partitions) writeDescribedQuorumPartition(writer, version, item)
  writer.writeUnsignedVarint(0)
}

export interface DescribedQuorumPartition {
  partitionIndex: number
}

function readDescribedQuorumPartition(reader: Reader, _version: number): DescribedQuorumPartition {
  const into: DescribedQuorumPartition = {
    partitionIndex: 0,
  }
  into.partitionIndex = reader.readInt32()
  reader.skipTaggedFields()
  return into
}

function writeDescribedQuorumPartition(writer: Writer, _version: number, value: DescribedQuorumPartition): void {
  writer.writeInt32(value.partitionIndex)
  writer.writeUnsignedVarint(0)
}

export interface DescribeQuorumResponse {
  errorCode: number
  errorMessage: string | null
  topics: TopicData[]
  nodes: Node[]
  addressProblems?: string[]
}

export function readDescribeQuorumResponse(reader: Reader, version: number): DescribeQuorumResponse {
  const into: DescribeQuorumResponse = {
    errorCode: 0,
    errorMessage: '',
    topics: [],
    nodes: [],
  }
  into.errorCode = reader.readInt16()
  if (version >= 2) into.errorMessage = reader.readNullableString(true)
  into.topics = readItems(reader, version, reader.readArrayCount(true, 3, 88), readTopicData)
  if (version >= 2) into.nodes = readItems(reader, version, reader.readArrayCount(true, 6, 88), readNode)
  for (let tags = reader.readTagCount(); tags > 0; tags--) {
    const tag = reader.readUnsignedVarint()
    const tagEnd = reader.readTagEnd()
    if (tag === 10000) {
      into.addressProblems = reader.readStrings(reader.readArrayCount(true, 1, 16), true)
    } else reader.position = tagEnd
    reader.endTag(tagEnd)
  }
  return into
}

export function writeDescribeQuorumResponse(writer: Writer, version: number, value: DescribeQuorumResponse): void {
  writer.writeInt16(value.errorCode)
  if (value.errorCode !== 0) writer.noteError(value.errorCode)
  if (version >= 2) writer.writeNullableString(value.errorMessage, true)
  writer.writeArrayCount(value.topics.length, true)
  for (const item of value.topics) writeTopicData(writer, version, item)
  if (version >= 2) {
    writer.writeArrayCount(value.nodes.length, true)
    for (const item of value.nodes) writeNode(writer, version, item)
  }
  const tagsMark = writer.beginTags()
  let tags = 0
  if (value.addressProblems !== undefined) {
    const mark = writer.beginTag(10000)
    writer.writeArrayCount(value.addressProblems.length, true)
    writer.writeStrings(value.addressProblems, true)
    writer.endTag(mark)
    tags++
  }
  writer.endTags(tagsMark, tags)
}

export interface TopicData {
  topicName: string
  partitions: PartitionData[]
}

function readTopicData(reader: Reader, version: number): TopicData {
  const into: TopicData = {
    topicName: '',
    partitions: [],
  }
  into.topicName = reader.readString(true)
  into.partitions = readItems(reader, version, reader.readArrayCount(true, 25, 184), readPartitionData)
  reader.skipTaggedFields()
  return into
}

function writeTopicData(writer: Writer, version: number, value: TopicData): void {
  writer.writeString(value.topicName, true)
  writer.writeArrayCount(value.partitions.length, true)
  for (const item of value.partitions) writePartitionData(writer, version, item)
  writer.writeUnsignedVarint(0)
}

export interface PartitionData {
  partitionIndex: number
  errorCode: number
  errorMessage: string | null
  leaderId: number
  leaderEpoch: number
  highWatermark: number
  currentVoters: ReplicaState[]
  observers: ReplicaState[]
}

function readPartitionData(reader: Reader, version: number): PartitionData {
  const into: PartitionData = {
    partitionIndex: 0,
    errorCode: 0,
    errorMessage: '',
    leaderId: 0,
    leaderEpoch: 0,
    highWatermark: 0,
    currentVoters: [],
    observers: [],
  }
  const { view } = reader
  const at = reader.take(6)
  into.partitionIndex = view.getInt32(at)
  into.errorCode = view.getInt16(at + 4)
  if (version >= 2) into.errorMessage = reader.readNullableString(true)
  const at2 = reader.take(16)
  into.leaderId = view.getInt32(at2)
  into.leaderEpoch = view.getInt32(at2 + 4)
  into.highWatermark = getInt64(view, at2 + 8)
  into.currentVoters = readItems(reader, version, reader.readArrayCount(true, 13, 128), readReplicaState)
  into.observers = readItems(reader, version, reader.readArrayCount(true, 13, 128), readReplicaState)
  reader.skipTaggedFields()
  return into
}

function writePartitionData(writer: Writer, version: number, value: PartitionData): void {
  const at = writer.reserve(6)
  writer.view.setInt32(at, value.partitionIndex)
  writer.view.setInt16(at + 4, value.errorCode)
  if (value.errorCode !== 0) writer.noteError(value.errorCode)
  if (version >= 2) writer.writeNullableString(value.errorMessage, true)
  const at2 = writer.reserve(16)
  writer.view.setInt32(at2, value.leaderId)
  writer.view.setInt32(at2 + 4, value.leaderEpoch)
  setInt64(writer.view, at2 + 8, value.highWatermark)
  writer.writeArrayCount(value.currentVoters.length, true)
  for (const item of value.currentVoters) writeReplicaState(writer, version, item)
  writer.writeArrayCount(value.observers.length, true)
  for (const item of value.observers) writeReplicaState(writer, version, item)
  writer.writeUnsignedVarint(0)
}

export interface ReplicaState {
  replicaId: number
  replicaDirectoryId: string
  logEndOffset: number
  lastFetchTimestamp: number
  lastCaughtUpTimestamp: number
}

function readReplicaState(reader: Reader, version: number): ReplicaState {
  const into: ReplicaState = {
    replicaId: 0,
    replicaDirectoryId: ZERO_UUID,
    logEndOffset: 0,
    lastFetchTimestamp: -1,
    lastCaughtUpTimestamp: -1,
  }
  const { view } = reader
  into.replicaId = reader.readInt32()
  if (version >= 2) into.replicaDirectoryId = reader.readUuid()
  const at = reader.take(8)
  into.logEndOffset = getInt64(view, at)
  if (version >= 1) {
    const at2 = reader.take(16)
    into.lastFetchTimestamp = getInt64(view, at2)
    into.lastCaughtUpTimestamp = getInt64(view, at2 + 8)
  }
  reader.skipTaggedFields()
  return into
}

function writeReplicaState(writer: Writer, version: number, value: ReplicaState): void {
  writer.writeInt32(value.replicaId)
  if (version >= 2) writer.writeUuid(value.replicaDirectoryId)
  const at = writer.reserve(8)
  setInt64(writer.view, at, value.logEndOffset)
  if (version >= 1) {
    const at2 = writer.reserve(16)
    setInt64(writer.view, at2, value.lastFetchTimestamp)
    setInt64(writer.view, at2 + 8, value.lastCaughtUpTimestamp)
  }
  writer.writeUnsignedVarint(0)
}

export interface Node {
  nodeId: number
  listeners: Listener[]
}

function readNode(reader: Reader, version: number): Node {
  const into: Node = {
    nodeId: 0,
    listeners: [],
  }
  into.nodeId = reader.readInt32()
  into.listeners = readItems(reader, version, reader.readArrayCount(true, 5, 64), readListener)
  reader.skipTaggedFields()
  return into
}

function writeNode(writer: Writer, version: number, value: Node): void {
  writer.writeInt32(value.nodeId)
  writer.writeArrayCount(value.listeners.length, true)
  for (const item of value.listeners) writeListener(writer, version, item)
  writer.writeUnsignedVarint(0)
}

export interface Listener {
  name: string
  host: string
  port: number
}

function readListener(reader: Reader, _version: number): Listener {
  const into: Listener = {
    name: '',
    host: '',
    port: 0,
  }
  into.name = reader.readString(true)
  into.host = reader.readString(true)
  into.port = reader.readUint16()
  reader.skipTaggedFields()
  return into
}

function writeListener(writer: Writer, _version: number, value: Listener): void {
  writer.writeString(value.name, true)
  writer.writeString(value.host, true)
  writer.writeUint16(value.port)
  writer.writeUnsignedVarint(0)
}
