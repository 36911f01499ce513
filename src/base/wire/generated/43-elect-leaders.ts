// Generated from schema/43-elect-leaders.schema by scripts/generate-codecs.mjs: change that.
// ElectLeaders: preferred or unclean leader election.
//
// v1 election type   v2 flexible

import { codecOf, type Unthrottled } from '../codec.ts'
import { type Reader, readItems } from '../reader.ts'
import type { Writer } from '../writer.ts'

export const electLeadersApi = {
  key: 43, name: 'ElectLeaders', minVersion: 0, maxVersion: 2, flexibleFrom: 2,
  write: writeElectLeadersRequest, read: readElectLeadersResponse,
} as const
export const electLeadersCodec = /* @__PURE__ */ codecOf(
  electLeadersApi,
  readElectLeadersRequest,
  writeElectLeadersResponse,
)

export interface ElectLeadersRequest {
  electionType: number
  topicPartitions: TopicPartitions[] | null
  timeoutMs: number
}

export function readElectLeadersRequest(reader: Reader, version: number): ElectLeadersRequest {
  const flexible = version >= 2
  const into: ElectLeadersRequest = {
    electionType: 0,
    topicPartitions: [],
    timeoutMs: 60000,
  }
  if (version >= 1) into.electionType = reader.readInt8()
  const topicPartitionsCount = reader.readNullableArrayCount(flexible, 3, 88)
  into.topicPartitions =
    topicPartitionsCount < 0
      ? null
      : readItems(reader, version, topicPartitionsCount, readTopicPartitions)
  into.timeoutMs = reader.readInt32()
  if (flexible) reader.skipTaggedFields()
  return into
}

export function writeElectLeadersRequest(writer: Writer, version: number, value: ElectLeadersRequest): void {
  const flexible = version >= 2
  if (version >= 1) writer.writeInt8(value.electionType)
  writer.writeNullableArrayCount(value.topicPartitions === null ? -1 : value.topicPartitions.length, flexible)
  if (value.topicPartitions !== null) {
    for (const item of value.topicPartitions) writeTopicPartitions(writer, version, item)
  }
  writer.writeInt32(value.timeoutMs)
  if (flexible) writer.writeUnsignedVarint(0)
}

export interface TopicPartitions {
  topic: string
  partitions: number[]
}

function readTopicPartitions(reader: Reader, version: number): TopicPartitions {
  const flexible = version >= 2
  const into: TopicPartitions = {
    topic: '',
    partitions: [],
  }
  into.topic = reader.readString(flexible)
  into.partitions = reader.readInt32s(reader.readArrayCount(flexible, 4, 104))
  if (flexible) reader.skipTaggedFields()
  return into
}

function writeTopicPartitions(writer: Writer, version: number, value: TopicPartitions): void {
  const flexible = version >= 2
  writer.writeString(value.topic, flexible)
  writer.writeArrayCount(value.partitions.length, flexible)
  writer.writeInt32s(value.partitions)
  if (flexible) writer.writeUnsignedVarint(0)
}

export interface ElectLeadersResponse {
  throttleTimeMs: number
  errorCode: number
  replicaElectionResults: ReplicaElectionResult[]
}

export function readElectLeadersResponse(reader: Reader, version: number): ElectLeadersResponse {
  const flexible = version >= 2
  const into: ElectLeadersResponse = {
    throttleTimeMs: 0,
    errorCode: 0,
    replicaElectionResults: [],
  }
  into.throttleTimeMs = reader.readInt32()
  if (version >= 1) into.errorCode = reader.readInt16()
  into.replicaElectionResults = readItems(
    reader,
    version,
    reader.readArrayCount(flexible, 3, 88),
    readReplicaElectionResult,
  )
  if (flexible) reader.skipTaggedFields()
  return into
}

export function writeElectLeadersResponse(
  writer: Writer,
  version: number,
  value: Unthrottled<ElectLeadersResponse> & Partial<ElectLeadersResponse>,
): void {
  const flexible = version >= 2
  writer.writeInt32(value.throttleTimeMs ?? 0)
  if (version >= 1) {
    writer.writeInt16(value.errorCode)
    if (value.errorCode !== 0) writer.noteError(value.errorCode)
  }
  writer.writeArrayCount(value.replicaElectionResults.length, flexible)
  for (const item of value.replicaElectionResults) writeReplicaElectionResult(writer, version, item)
  if (flexible) writer.writeUnsignedVarint(0)
}

export interface ReplicaElectionResult {
  topic: string
  partitionResult: PartitionResult[]
}

function readReplicaElectionResult(reader: Reader, version: number): ReplicaElectionResult {
  const flexible = version >= 2
  const into: ReplicaElectionResult = {
    topic: '',
    partitionResult: [],
  }
  into.topic = reader.readString(flexible)
  into.partitionResult = readItems(reader, version, reader.readArrayCount(flexible, 8, 64), readPartitionResult)
  if (flexible) reader.skipTaggedFields()
  return into
}

function writeReplicaElectionResult(writer: Writer, version: number, value: ReplicaElectionResult): void {
  const flexible = version >= 2
  writer.writeString(value.topic, flexible)
  writer.writeArrayCount(value.partitionResult.length, flexible)
  for (const item of value.partitionResult) writePartitionResult(writer, version, item)
  if (flexible) writer.writeUnsignedVarint(0)
}

export interface PartitionResult {
  partitionId: number
  errorCode: number
  errorMessage: string | null
}

function readPartitionResult(reader: Reader, version: number): PartitionResult {
  const flexible = version >= 2
  const into: PartitionResult = {
    partitionId: 0,
    errorCode: 0,
    errorMessage: '',
  }
  const { view } = reader
  const at = reader.take(6)
  into.partitionId = view.getInt32(at)
  into.errorCode = view.getInt16(at + 4)
  into.errorMessage = reader.readNullableString(flexible)
  if (flexible) reader.skipTaggedFields()
  return into
}

function writePartitionResult(writer: Writer, version: number, value: PartitionResult): void {
  const flexible = version >= 2
  const at = writer.reserve(6)
  writer.view.setInt32(at, value.partitionId)
  writer.view.setInt16(at + 4, value.errorCode)
  writer.writeNullableString(value.errorMessage, flexible)
  if (value.errorCode !== 0) writer.noteError(value.errorCode)
  if (flexible) writer.writeUnsignedVarint(0)
}
