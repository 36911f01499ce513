// Generated from schema/54-end-quorum-epoch.schema by scripts/generate-codecs.mjs: change that.
// EndQuorumEpoch: a leader resigns, and names its preferred successors.
//
// v1 flexible, directory ids, and the leader's addresses

import { ZERO_UUID } from '../../model/uuid.ts'
import { codecOf } from '../codec.ts'
import { type Reader, readItems } from '../reader.ts'
import type { Writer } from '../writer.ts'

export const endQuorumEpochApi = {
  key: 54, name: 'EndQuorumEpoch', minVersion: 0, maxVersion: 1, flexibleFrom: 1,
  write: writeEndQuorumEpochRequest, read: readEndQuorumEpochResponse,
} as const
export const endQuorumEpochCodec = /* @__PURE__ */ codecOf(
  endQuorumEpochApi,
  readEndQuorumEpochRequest,
  writeEndQuorumEpochResponse,
)

export interface EndQuorumEpochRequest {
  clusterId: string | null
  topics: AskedTopic[]
  leaderEndpoints: LeaderEndpoint[]
}

export function readEndQuorumEpochRequest(reader: Reader, version: number): EndQuorumEpochRequest {
  const flexible = version >= 1
  const into: EndQuorumEpochRequest = {
    clusterId: null,
    topics: [],
    leaderEndpoints: [],
  }
  into.clusterId = reader.readNullableString(flexible)
  into.topics = readItems(reader, version, reader.readArrayCount(flexible, 3, 88), readAskedTopic)
  if (version >= 1) {
    into.leaderEndpoints = readItems(reader, version, reader.readArrayCount(true, 5, 64), readLeaderEndpoint)
  }
  if (flexible) reader.skipTaggedFields()
  return into
}

export function writeEndQuorumEpochRequest(writer: Writer, version: number, value: EndQuorumEpochRequest): void {
  const flexible = version >= 1
  writer.writeNullableString(value.clusterId, flexible)
  writer.writeArrayCount(value.topics.length, flexible)
  for (const item of value.topics) writeAskedTopic(writer, version, item)
  if (version >= 1) {
    writer.writeArrayCount(value.leaderEndpoints.length, true)
    for (const item of value.leaderEndpoints) writeLeaderEndpoint(writer, version, item)
  }
  if (flexible) writer.writeUnsignedVarint(0)
}

export interface AskedTopic {
  topicName: string
  partitions: AskedPartition[]
}

function readAskedTopic(reader: Reader, version: number): AskedTopic {
  const flexible = version >= 1
  const into: AskedTopic = {
    topicName: '',
    partitions: [],
  }
  into.topicName = reader.readString(flexible)
  into.partitions = readItems(reader, version, reader.readArrayCount(flexible, 14, 144), readAskedPartition)
  if (flexible) reader.skipTaggedFields()
  return into
}

function writeAskedTopic(writer: Writer, version: number, value: AskedTopic): void {
  const flexible = version >= 1
  writer.writeString(value.topicName, flexible)
  writer.writeArrayCount(value.partitions.length, flexible)
  for (const item of value.partitions) writeAskedPartition(writer, version, item)
  if (flexible) writer.writeUnsignedVarint(0)
}

export interface AskedPartition {
  partitionIndex: number
  leaderId: number
  leaderEpoch: number
  preferredSuccessors: number[]
  preferredCandidates: ReplicaInfo[]
}

function readAskedPartition(reader: Reader, version: number): AskedPartition {
  const flexible = version >= 1
  const into: AskedPartition = {
    partitionIndex: 0,
    leaderId: 0,
    leaderEpoch: 0,
    preferredSuccessors: [],
    preferredCandidates: [],
  }
  const { view } = reader
  const at = reader.take(12)
  into.partitionIndex = view.getInt32(at)
  into.leaderId = view.getInt32(at + 4)
  into.leaderEpoch = view.getInt32(at + 8)
  if (version <= 0) into.preferredSuccessors = reader.readInt32s(reader.readArrayCount(false, 4, 16))
  if (version >= 1) {
    into.preferredCandidates = readItems(reader, version, reader.readArrayCount(true, 21, 56), readReplicaInfo)
  }
  if (flexible) reader.skipTaggedFields()
  return into
}

function writeAskedPartition(writer: Writer, version: number, value: AskedPartition): void {
  const flexible = version >= 1
  const at = writer.reserve(12)
  writer.view.setInt32(at, value.partitionIndex)
  writer.view.setInt32(at + 4, value.leaderId)
  writer.view.setInt32(at + 8, value.leaderEpoch)
  if (version <= 0) {
    writer.writeArrayCount(value.preferredSuccessors.length, false)
    writer.writeInt32s(value.preferredSuccessors)
  }
  if (version >= 1) {
    writer.writeArrayCount(value.preferredCandidates.length, true)
    for (const item of value.preferredCandidates) writeReplicaInfo(writer, version, item)
  }
  if (flexible) writer.writeUnsignedVarint(0)
}

export interface ReplicaInfo {
  candidateId: number
  candidateDirectoryId: string
}

function readReplicaInfo(reader: Reader, _version: number): ReplicaInfo {
  const into: ReplicaInfo = {
    candidateId: 0,
    candidateDirectoryId: ZERO_UUID,
  }
  into.candidateId = reader.readInt32()
  into.candidateDirectoryId = reader.readUuid()
  reader.skipTaggedFields()
  return into
}

function writeReplicaInfo(writer: Writer, _version: number, value: ReplicaInfo): void {
  writer.writeInt32(value.candidateId)
  writer.writeUuid(value.candidateDirectoryId)
  writer.writeUnsignedVarint(0)
}

export interface LeaderEndpoint {
  name: string
  host: string
  port: number
}

function readLeaderEndpoint(reader: Reader, _version: number): LeaderEndpoint {
  const into: LeaderEndpoint = {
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

function writeLeaderEndpoint(writer: Writer, _version: number, value: LeaderEndpoint): void {
  writer.writeString(value.name, true)
  writer.writeString(value.host, true)
  writer.writeUint16(value.port)
  writer.writeUnsignedVarint(0)
}

export interface EndQuorumEpochResponse {
  errorCode: number
  topics: AnsweredTopic[]
  nodeEndpoints: NodeEndpoint[]
}

export function readEndQuorumEpochResponse(reader: Reader, version: number): EndQuorumEpochResponse {
  const flexible = version >= 1
  const into: EndQuorumEpochResponse = {
    errorCode: 0,
    topics: [],
    nodeEndpoints: [],
  }
  into.errorCode = reader.readInt16()
  into.topics = readItems(reader, version, reader.readArrayCount(flexible, 3, 88), readAnsweredTopic)
  if (flexible) {
    for (let tags = reader.readTagCount(); tags > 0; tags--) {
      const tag = reader.readUnsignedVarint()
      const tagEnd = reader.readTagEnd()
      if (tag === 0) {
        into.nodeEndpoints = readItems(reader, version, reader.readArrayCount(true, 8, 64), readNodeEndpoint)
      } else reader.position = tagEnd
      reader.endTag(tagEnd)
    }
  }
  return into
}

export function writeEndQuorumEpochResponse(writer: Writer, version: number, value: EndQuorumEpochResponse): void {
  const flexible = version >= 1
  writer.writeInt16(value.errorCode)
  writer.writeArrayCount(value.topics.length, flexible)
  for (const item of value.topics) writeAnsweredTopic(writer, version, item)
  if (value.errorCode !== 0) writer.noteError(value.errorCode)
  if (flexible) {
    const tagsMark = writer.beginTags()
    let tags = 0
    if (value.nodeEndpoints.length > 0) {
      const mark = writer.beginTag(0)
      writer.writeArrayCount(value.nodeEndpoints.length, true)
      for (const item of value.nodeEndpoints) writeNodeEndpoint(writer, version, item)
      writer.endTag(mark)
      tags++
    }
    writer.endTags(tagsMark, tags)
  }
}

export interface AnsweredTopic {
  topicName: string
  partitions: AnsweredPartition[]
}

function readAnsweredTopic(reader: Reader, version: number): AnsweredTopic {
  const flexible = version >= 1
  const into: AnsweredTopic = {
    topicName: '',
    partitions: [],
  }
  into.topicName = reader.readString(flexible)
  into.partitions = readItems(reader, version, reader.readArrayCount(flexible, 14, 72), readAnsweredPartition)
  if (flexible) reader.skipTaggedFields()
  return into
}

function writeAnsweredTopic(writer: Writer, version: number, value: AnsweredTopic): void {
  const flexible = version >= 1
  writer.writeString(value.topicName, flexible)
  writer.writeArrayCount(value.partitions.length, flexible)
  for (const item of value.partitions) writeAnsweredPartition(writer, version, item)
  if (flexible) writer.writeUnsignedVarint(0)
}

export interface AnsweredPartition {
  partitionIndex: number
  errorCode: number
  leaderId: number
  leaderEpoch: number
}

function readAnsweredPartition(reader: Reader, version: number): AnsweredPartition {
  const flexible = version >= 1
  const into: AnsweredPartition = {
    partitionIndex: 0,
    errorCode: 0,
    leaderId: 0,
    leaderEpoch: 0,
  }
  const { view } = reader
  const at = reader.take(14)
  into.partitionIndex = view.getInt32(at)
  into.errorCode = view.getInt16(at + 4)
  into.leaderId = view.getInt32(at + 6)
  into.leaderEpoch = view.getInt32(at + 10)
  if (flexible) reader.skipTaggedFields()
  return into
}

function writeAnsweredPartition(writer: Writer, version: number, value: AnsweredPartition): void {
  const flexible = version >= 1
  const at = writer.reserve(14)
  writer.view.setInt32(at, value.partitionIndex)
  writer.view.setInt16(at + 4, value.errorCode)
  writer.view.setInt32(at + 6, value.leaderId)
  writer.view.setInt32(at + 10, value.leaderEpoch)
  if (value.errorCode !== 0) writer.noteError(value.errorCode)
  if (flexible) writer.writeUnsignedVarint(0)
}

export interface NodeEndpoint {
  nodeId: number
  host: string
  port: number
}

function readNodeEndpoint(reader: Reader, _version: number): NodeEndpoint {
  const into: NodeEndpoint = {
    nodeId: 0,
    host: '',
    port: 0,
  }
  into.nodeId = reader.readInt32()
  into.host = reader.readString(true)
  into.port = reader.readUint16()
  reader.skipTaggedFields()
  return into
}

function writeNodeEndpoint(writer: Writer, _version: number, value: NodeEndpoint): void {
  writer.writeInt32(value.nodeId)
  writer.writeString(value.host, true)
  writer.writeUint16(value.port)
  writer.writeUnsignedVarint(0)
}
