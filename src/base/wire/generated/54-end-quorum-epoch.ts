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
  topics: RequestTopic[]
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
  into.topics = readItems(reader, version, reader.readArrayCount(flexible, 3, 88), readRequestTopic)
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
  for (const item of value.topics) writeRequestTopic(writer, version, item)
  if (version >= 1) {
    writer.writeArrayCount(value.leaderEndpoints.length, true)
    for (const item of value.leaderEndpoints) writeLeaderEndpoint(writer, version, item)
  }
  if (flexible) writer.writeUnsignedVarint(0)
}

export interface RequestTopic {
  topicName: string
  partitions: RequestPartition[]
}

function readRequestTopic(reader: Reader, version: number): RequestTopic {
  const flexible = version >= 1
  const into: RequestTopic = {
    topicName: '',
    partitions: [],
  }
  into.topicName = reader.readString(flexible)
  into.partitions = readItems(reader, version, reader.readArrayCount(flexible, 14, 144), readRequestPartition)
  if (flexible) reader.skipTaggedFields()
  return into
}

function writeRequestTopic(writer: Writer, version: number, value: RequestTopic): void {
  const flexible = version >= 1
  writer.writeString(value.topicName, flexible)
  writer.writeArrayCount(value.partitions.length, flexible)
  for (const item of value.partitions) writeRequestPartition(writer, version, item)
  if (flexible) writer.writeUnsignedVarint(0)
}

export interface RequestPartition {
  partitionIndex: number
  leaderId: number
  leaderEpoch: number
  preferredSuccessors: number[]
  preferredCandidates: ReplicaInfo[]
}

function readRequestPartition(reader: Reader, version: number): RequestPartition {
  const flexible = version >= 1
  const into: RequestPartition = {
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

function writeRequestPartition(writer: Writer, version: number, value: RequestPartition): void {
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
  topics: ResponseTopic[]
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
  into.topics = readItems(reader, version, reader.readArrayCount(flexible, 3, 88), readResponseTopic)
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
  for (const item of value.topics) writeResponseTopic(writer, version, item)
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

export interface ResponseTopic {
  topicName: string
  partitions: ResponsePartition[]
}

function readResponseTopic(reader: Reader, version: number): ResponseTopic {
  const flexible = version >= 1
  const into: ResponseTopic = {
    topicName: '',
    partitions: [],
  }
  into.topicName = reader.readString(flexible)
  into.partitions = readItems(reader, version, reader.readArrayCount(flexible, 14, 72), readResponsePartition)
  if (flexible) reader.skipTaggedFields()
  return into
}

function writeResponseTopic(writer: Writer, version: number, value: ResponseTopic): void {
  const flexible = version >= 1
  writer.writeString(value.topicName, flexible)
  writer.writeArrayCount(value.partitions.length, flexible)
  for (const item of value.partitions) writeResponsePartition(writer, version, item)
  if (flexible) writer.writeUnsignedVarint(0)
}

export interface ResponsePartition {
  partitionIndex: number
  errorCode: number
  leaderId: number
  leaderEpoch: number
}

function readResponsePartition(reader: Reader, version: number): ResponsePartition {
  const flexible = version >= 1
  const into: ResponsePartition = {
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

function writeResponsePartition(writer: Writer, version: number, value: ResponsePartition): void {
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
