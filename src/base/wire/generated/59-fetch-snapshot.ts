// Generated from schema/59-fetch-snapshot.schema by scripts/generate-codecs.mjs: change that.
// FetchSnapshot: a piece of a snapshot of the metadata, by its position in the file.
//
// v1 directory ids, and the leader's address

import { ZERO_UUID } from '../../model/uuid.ts'
import { getInt64, setInt64 } from '../../lib/int64.ts'
import { codecOf, type Unthrottled } from '../codec.ts'
import { type Reader, readItems } from '../reader.ts'
import type { Writer } from '../writer.ts'

export const fetchSnapshotApi = {
  key: 59, name: 'FetchSnapshot', minVersion: 0, maxVersion: 1, flexibleFrom: 0,
  write: writeFetchSnapshotRequest, read: readFetchSnapshotResponse,
} as const
export const fetchSnapshotCodec = /* @__PURE__ */ codecOf(
  fetchSnapshotApi,
  readFetchSnapshotRequest,
  writeFetchSnapshotResponse,
)

export interface FetchSnapshotRequest {
  clusterId: string | null
  replicaId: number
  maxBytes: number
  topics: RequestTopicSnapshot[]
}

export function readFetchSnapshotRequest(reader: Reader, version: number): FetchSnapshotRequest {
  const into: FetchSnapshotRequest = {
    clusterId: null,
    replicaId: -1,
    maxBytes: 2147483647,
    topics: [],
  }
  const { view } = reader
  const at = reader.take(8)
  into.replicaId = view.getInt32(at)
  into.maxBytes = view.getInt32(at + 4)
  into.topics = readItems(reader, version, reader.readArrayCount(true, 3, 88), readRequestTopicSnapshot)
  for (let tags = reader.readTagCount(); tags > 0; tags--) {
    const tag = reader.readUnsignedVarint()
    const tagEnd = reader.readTagEnd()
    if (tag === 0) {
      into.clusterId = reader.readNullableString(true)
    } else reader.position = tagEnd
    reader.endTag(tagEnd)
  }
  return into
}

export function writeFetchSnapshotRequest(writer: Writer, version: number, value: FetchSnapshotRequest): void {
  const at = writer.reserve(8)
  writer.view.setInt32(at, value.replicaId)
  writer.view.setInt32(at + 4, value.maxBytes)
  writer.writeArrayCount(value.topics.length, true)
  for (const item of value.topics) writeRequestTopicSnapshot(writer, version, item)
  const tagsMark = writer.beginTags()
  let tags = 0
  if (value.clusterId !== null) {
    const mark = writer.beginTag(0)
    writer.writeNullableString(value.clusterId, true)
    writer.endTag(mark)
    tags++
  }
  writer.endTags(tagsMark, tags)
}

export interface RequestTopicSnapshot {
  name: string
  partitions: RequestPartitionSnapshot[]
}

function readRequestTopicSnapshot(reader: Reader, version: number): RequestTopicSnapshot {
  const into: RequestTopicSnapshot = {
    name: '',
    partitions: [],
  }
  into.name = reader.readString(true)
  into.partitions = readItems(reader, version, reader.readArrayCount(true, 30, 152), readRequestPartitionSnapshot)
  reader.skipTaggedFields()
  return into
}

function writeRequestTopicSnapshot(writer: Writer, version: number, value: RequestTopicSnapshot): void {
  writer.writeString(value.name, true)
  writer.writeArrayCount(value.partitions.length, true)
  for (const item of value.partitions) writeRequestPartitionSnapshot(writer, version, item)
  writer.writeUnsignedVarint(0)
}

export interface RequestPartitionSnapshot {
  partition: number
  currentLeaderEpoch: number
  snapshotId: SnapshotId
  position: number
  replicaDirectoryId: string
}

function readRequestPartitionSnapshot(reader: Reader, version: number): RequestPartitionSnapshot {
  const into: RequestPartitionSnapshot = {
    partition: 0,
    currentLeaderEpoch: 0,
    snapshotId: { endOffset: 0, epoch: 0 },
    position: 0,
    replicaDirectoryId: ZERO_UUID,
  }
  const { view } = reader
  const at = reader.take(8)
  into.partition = view.getInt32(at)
  into.currentLeaderEpoch = view.getInt32(at + 4)
  into.snapshotId = readSnapshotId(reader, version)
  const at2 = reader.take(8)
  into.position = getInt64(view, at2)
  for (let tags = reader.readTagCount(); tags > 0; tags--) {
    const tag = reader.readUnsignedVarint()
    const tagEnd = reader.readTagEnd()
    if (tag === 0 && version >= 1) {
      into.replicaDirectoryId = reader.readUuid()
    } else reader.position = tagEnd
    reader.endTag(tagEnd)
  }
  return into
}

function writeRequestPartitionSnapshot(writer: Writer, version: number, value: RequestPartitionSnapshot): void {
  const at = writer.reserve(8)
  writer.view.setInt32(at, value.partition)
  writer.view.setInt32(at + 4, value.currentLeaderEpoch)
  writeSnapshotId(writer, version, value.snapshotId)
  const at2 = writer.reserve(8)
  setInt64(writer.view, at2, value.position)
  const tagsMark = writer.beginTags()
  let tags = 0
  if (version >= 1 && value.replicaDirectoryId !== ZERO_UUID) {
    const mark = writer.beginTag(0)
    writer.writeUuid(value.replicaDirectoryId)
    writer.endTag(mark)
    tags++
  }
  writer.endTags(tagsMark, tags)
}

export interface SnapshotId {
  endOffset: number
  epoch: number
}

function readSnapshotId(reader: Reader, _version: number): SnapshotId {
  const into: SnapshotId = {
    endOffset: 0,
    epoch: 0,
  }
  const { view } = reader
  const at = reader.take(12)
  into.endOffset = getInt64(view, at)
  into.epoch = view.getInt32(at + 8)
  reader.skipTaggedFields()
  return into
}

function writeSnapshotId(writer: Writer, _version: number, value: SnapshotId): void {
  const at = writer.reserve(12)
  setInt64(writer.view, at, value.endOffset)
  writer.view.setInt32(at + 8, value.epoch)
  writer.writeUnsignedVarint(0)
}

export interface FetchSnapshotResponse {
  throttleTimeMs: number
  errorCode: number
  topics: ResponseTopicSnapshot[]
  nodeEndpoints: NodeEndpoint[]
}

export function readFetchSnapshotResponse(reader: Reader, version: number): FetchSnapshotResponse {
  const into: FetchSnapshotResponse = {
    throttleTimeMs: 0,
    errorCode: 0,
    topics: [],
    nodeEndpoints: [],
  }
  const { view } = reader
  const at = reader.take(6)
  into.throttleTimeMs = view.getInt32(at)
  into.errorCode = view.getInt16(at + 4)
  into.topics = readItems(reader, version, reader.readArrayCount(true, 3, 88), readResponseTopicSnapshot)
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

export function writeFetchSnapshotResponse(
  writer: Writer,
  version: number,
  value: Unthrottled<FetchSnapshotResponse> & Partial<FetchSnapshotResponse>,
): void {
  const at = writer.reserve(6)
  writer.view.setInt32(at, value.throttleTimeMs ?? 0)
  writer.view.setInt16(at + 4, value.errorCode)
  writer.writeArrayCount(value.topics.length, true)
  for (const item of value.topics) writeResponseTopicSnapshot(writer, version, item)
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

export interface ResponseTopicSnapshot {
  name: string
  partitions: ResponsePartitionSnapshot[]
}

function readResponseTopicSnapshot(reader: Reader, version: number): ResponseTopicSnapshot {
  const into: ResponseTopicSnapshot = {
    name: '',
    partitions: [],
  }
  into.name = reader.readString(true)
  into.partitions = readItems(reader, version, reader.readArrayCount(true, 37, 224), readResponsePartitionSnapshot)
  reader.skipTaggedFields()
  return into
}

function writeResponseTopicSnapshot(writer: Writer, version: number, value: ResponseTopicSnapshot): void {
  writer.writeString(value.name, true)
  writer.writeArrayCount(value.partitions.length, true)
  for (const item of value.partitions) writeResponsePartitionSnapshot(writer, version, item)
  writer.writeUnsignedVarint(0)
}

export interface ResponsePartitionSnapshot {
  index: number
  errorCode: number
  snapshotId: SnapshotId
  currentLeader: LeaderIdAndEpoch
  size: number
  position: number
  unalignedRecords: Uint8Array
}

function readResponsePartitionSnapshot(reader: Reader, version: number): ResponsePartitionSnapshot {
  const into: ResponsePartitionSnapshot = {
    index: 0,
    errorCode: 0,
    snapshotId: { endOffset: 0, epoch: 0 },
    currentLeader: { leaderId: 0, leaderEpoch: 0 },
    size: 0,
    position: 0,
    unalignedRecords: new Uint8Array(0),
  }
  const { view } = reader
  const at = reader.take(6)
  into.index = view.getInt32(at)
  into.errorCode = view.getInt16(at + 4)
  into.snapshotId = readSnapshotId(reader, version)
  const at2 = reader.take(16)
  into.size = getInt64(view, at2)
  into.position = getInt64(view, at2 + 8)
  into.unalignedRecords = reader.readBytes(true)
  for (let tags = reader.readTagCount(); tags > 0; tags--) {
    const tag = reader.readUnsignedVarint()
    const tagEnd = reader.readTagEnd()
    if (tag === 0) {
      into.currentLeader = readLeaderIdAndEpoch(reader, version)
    } else reader.position = tagEnd
    reader.endTag(tagEnd)
  }
  return into
}

function writeResponsePartitionSnapshot(writer: Writer, version: number, value: ResponsePartitionSnapshot): void {
  const at = writer.reserve(6)
  writer.view.setInt32(at, value.index)
  writer.view.setInt16(at + 4, value.errorCode)
  writeSnapshotId(writer, version, value.snapshotId)
  const at2 = writer.reserve(16)
  setInt64(writer.view, at2, value.size)
  setInt64(writer.view, at2 + 8, value.position)
  writer.writeBytes(value.unalignedRecords, true)
  if (value.errorCode !== 0) writer.noteError(value.errorCode)
  const tagsMark = writer.beginTags()
  let tags = 0
  if (value.currentLeader.leaderId !== 0 || value.currentLeader.leaderEpoch !== 0) {
    const mark = writer.beginTag(0)
    writeLeaderIdAndEpoch(writer, version, value.currentLeader)
    writer.endTag(mark)
    tags++
  }
  writer.endTags(tagsMark, tags)
}

export interface LeaderIdAndEpoch {
  leaderId: number
  leaderEpoch: number
}

function readLeaderIdAndEpoch(reader: Reader, _version: number): LeaderIdAndEpoch {
  const into: LeaderIdAndEpoch = {
    leaderId: 0,
    leaderEpoch: 0,
  }
  const { view } = reader
  const at = reader.take(8)
  into.leaderId = view.getInt32(at)
  into.leaderEpoch = view.getInt32(at + 4)
  reader.skipTaggedFields()
  return into
}

function writeLeaderIdAndEpoch(writer: Writer, _version: number, value: LeaderIdAndEpoch): void {
  const at = writer.reserve(8)
  writer.view.setInt32(at, value.leaderId)
  writer.view.setInt32(at + 4, value.leaderEpoch)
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
