// Generated from schema/52-vote.schema by scripts/generate-codecs.mjs: change that.
// Vote: a voter requests the votes of the others in an epoch, or their pre-votes (KIP-996).
//
// v1 directory ids, and the leader's address   v2 pre-vote

import { ZERO_UUID } from '../../model/uuid.ts'
import { getInt64, setInt64 } from '../../lib/int64.ts'
import { codecOf } from '../codec.ts'
import { type Reader, readItems } from '../reader.ts'
import type { Writer } from '../writer.ts'

export const voteApi = {
  key: 52, name: 'Vote', minVersion: 0, maxVersion: 2, flexibleFrom: 0,
  write: writeVoteRequest, read: readVoteResponse,
} as const
export const voteCodec = /* @__PURE__ */ codecOf(voteApi, readVoteRequest, writeVoteResponse)

export interface VoteRequest {
  clusterId: string | null
  voterId: number
  topics: RequestTopic[]
}

export function readVoteRequest(reader: Reader, version: number): VoteRequest {
  const into: VoteRequest = {
    clusterId: null,
    voterId: -1,
    topics: [],
  }
  into.clusterId = reader.readNullableString(true)
  if (version >= 1) into.voterId = reader.readInt32()
  into.topics = readItems(reader, version, reader.readArrayCount(true, 3, 88), readRequestTopic)
  reader.skipTaggedFields()
  return into
}

export function writeVoteRequest(writer: Writer, version: number, value: VoteRequest): void {
  writer.writeNullableString(value.clusterId, true)
  if (version >= 1) writer.writeInt32(value.voterId)
  writer.writeArrayCount(value.topics.length, true)
  for (const item of value.topics) writeRequestTopic(writer, version, item)
  writer.writeUnsignedVarint(0)
}

export interface RequestTopic {
  topicName: string
  partitions: RequestPartition[]
}

function readRequestTopic(reader: Reader, version: number): RequestTopic {
  const into: RequestTopic = {
    topicName: '',
    partitions: [],
  }
  into.topicName = reader.readString(true)
  into.partitions = readItems(reader, version, reader.readArrayCount(true, 25, 120), readRequestPartition)
  reader.skipTaggedFields()
  return into
}

function writeRequestTopic(writer: Writer, version: number, value: RequestTopic): void {
  writer.writeString(value.topicName, true)
  writer.writeArrayCount(value.partitions.length, true)
  for (const item of value.partitions) writeRequestPartition(writer, version, item)
  writer.writeUnsignedVarint(0)
}

export interface RequestPartition {
  partitionIndex: number
  replicaEpoch: number
  replicaId: number
  replicaDirectoryId: string
  voterDirectoryId: string
  lastOffsetEpoch: number
  lastOffset: number
  preVote: boolean
}

function readRequestPartition(reader: Reader, version: number): RequestPartition {
  const into: RequestPartition = {
    partitionIndex: 0,
    replicaEpoch: 0,
    replicaId: 0,
    replicaDirectoryId: ZERO_UUID,
    voterDirectoryId: ZERO_UUID,
    lastOffsetEpoch: 0,
    lastOffset: 0,
    preVote: false,
  }
  const { view } = reader
  const at = reader.take(12)
  into.partitionIndex = view.getInt32(at)
  into.replicaEpoch = view.getInt32(at + 4)
  into.replicaId = view.getInt32(at + 8)
  if (version >= 1) {
    into.replicaDirectoryId = reader.readUuid()
    into.voterDirectoryId = reader.readUuid()
  }
  const at2 = reader.take(12)
  into.lastOffsetEpoch = view.getInt32(at2)
  into.lastOffset = getInt64(view, at2 + 4)
  if (version >= 2) into.preVote = reader.readBool()
  reader.skipTaggedFields()
  return into
}

function writeRequestPartition(writer: Writer, version: number, value: RequestPartition): void {
  const at = writer.reserve(12)
  writer.view.setInt32(at, value.partitionIndex)
  writer.view.setInt32(at + 4, value.replicaEpoch)
  writer.view.setInt32(at + 8, value.replicaId)
  if (version >= 1) {
    writer.writeUuid(value.replicaDirectoryId)
    writer.writeUuid(value.voterDirectoryId)
  }
  const at2 = writer.reserve(12)
  writer.view.setInt32(at2, value.lastOffsetEpoch)
  setInt64(writer.view, at2 + 4, value.lastOffset)
  if (version >= 2) writer.writeBool(value.preVote)
  writer.writeUnsignedVarint(0)
}

export interface VoteResponse {
  errorCode: number
  topics: ResponseTopic[]
  nodeEndpoints: NodeEndpoint[]
}

export function readVoteResponse(reader: Reader, version: number): VoteResponse {
  const into: VoteResponse = {
    errorCode: 0,
    topics: [],
    nodeEndpoints: [],
  }
  into.errorCode = reader.readInt16()
  into.topics = readItems(reader, version, reader.readArrayCount(true, 3, 88), readResponseTopic)
  for (let tags = reader.readTagCount(); tags > 0; tags--) {
    const tag = reader.readUnsignedVarint()
    const tagEnd = reader.readTagEnd()
    if (tag === 0 && version >= 1) {
      into.nodeEndpoints = readItems(reader, version, reader.readArrayCount(true, 8, 64), readNodeEndpoint)
    } else reader.position = tagEnd
    reader.endTag(tagEnd)
  }
  return into
}

export function writeVoteResponse(writer: Writer, version: number, value: VoteResponse): void {
  writer.writeInt16(value.errorCode)
  writer.writeArrayCount(value.topics.length, true)
  for (const item of value.topics) writeResponseTopic(writer, version, item)
  if (value.errorCode !== 0) writer.noteError(value.errorCode)
  const tagsMark = writer.beginTags()
  let tags = 0
  if (version >= 1 && value.nodeEndpoints.length > 0) {
    const mark = writer.beginTag(0)
    writer.writeArrayCount(value.nodeEndpoints.length, true)
    for (const item of value.nodeEndpoints) writeNodeEndpoint(writer, version, item)
    writer.endTag(mark)
    tags++
  }
  writer.endTags(tagsMark, tags)
}

export interface ResponseTopic {
  topicName: string
  partitions: ResponsePartition[]
}

function readResponseTopic(reader: Reader, version: number): ResponseTopic {
  const into: ResponseTopic = {
    topicName: '',
    partitions: [],
  }
  into.topicName = reader.readString(true)
  into.partitions = readItems(reader, version, reader.readArrayCount(true, 16, 80), readResponsePartition)
  reader.skipTaggedFields()
  return into
}

function writeResponseTopic(writer: Writer, version: number, value: ResponseTopic): void {
  writer.writeString(value.topicName, true)
  writer.writeArrayCount(value.partitions.length, true)
  for (const item of value.partitions) writeResponsePartition(writer, version, item)
  writer.writeUnsignedVarint(0)
}

export interface ResponsePartition {
  partitionIndex: number
  errorCode: number
  leaderId: number
  leaderEpoch: number
  voteGranted: boolean
}

function readResponsePartition(reader: Reader, _version: number): ResponsePartition {
  const into: ResponsePartition = {
    partitionIndex: 0,
    errorCode: 0,
    leaderId: 0,
    leaderEpoch: 0,
    voteGranted: false,
  }
  const { view } = reader
  const at = reader.take(15)
  into.partitionIndex = view.getInt32(at)
  into.errorCode = view.getInt16(at + 4)
  into.leaderId = view.getInt32(at + 6)
  into.leaderEpoch = view.getInt32(at + 10)
  into.voteGranted = view.getInt8(at + 14) !== 0
  reader.skipTaggedFields()
  return into
}

function writeResponsePartition(writer: Writer, _version: number, value: ResponsePartition): void {
  const at = writer.reserve(15)
  writer.view.setInt32(at, value.partitionIndex)
  writer.view.setInt16(at + 4, value.errorCode)
  writer.view.setInt32(at + 6, value.leaderId)
  writer.view.setInt32(at + 10, value.leaderEpoch)
  writer.view.setInt8(at + 14, value.voteGranted ? 1 : 0)
  if (value.errorCode !== 0) writer.noteError(value.errorCode)
  writer.writeUnsignedVarint(0)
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
