// Generated from schema/73-assign-replicas-to-dirs.schema by scripts/generate-codecs.mjs: change that.
// AssignReplicasToDirs: a broker says which log directories its replicas are in.

import { ZERO_UUID } from '../../model/uuid.ts'
import { getInt64, setInt64 } from '../../lib/int64.ts'
import { codecOf, type Unthrottled } from '../codec.ts'
import { type Reader, readItems } from '../reader.ts'
import type { Writer } from '../writer.ts'

export const assignReplicasToDirsApi = {
  key: 73, name: 'AssignReplicasToDirs', minVersion: 0, maxVersion: 0, flexibleFrom: 0,
  write: writeAssignReplicasToDirsRequest, read: readAssignReplicasToDirsResponse,
} as const
export const assignReplicasToDirsCodec = /* @__PURE__ */ codecOf(
  assignReplicasToDirsApi,
  readAssignReplicasToDirsRequest,
  writeAssignReplicasToDirsResponse,
)

export interface AssignReplicasToDirsRequest {
  brokerId: number
  brokerEpoch: number
  directories: RequestDirectory[]
}

export function readAssignReplicasToDirsRequest(reader: Reader, version: number): AssignReplicasToDirsRequest {
  const into: AssignReplicasToDirsRequest = {
    brokerId: 0,
    brokerEpoch: -1,
    directories: [],
  }
  const { view } = reader
  const at = reader.take(12)
  into.brokerId = view.getInt32(at)
  into.brokerEpoch = getInt64(view, at + 4)
  into.directories = readItems(reader, version, reader.readArrayCount(true, 18, 88), readRequestDirectory)
  reader.skipTaggedFields()
  return into
}

export function writeAssignReplicasToDirsRequest(
  writer: Writer,
  version: number,
  value: AssignReplicasToDirsRequest,
): void {
  const at = writer.reserve(12)
  writer.view.setInt32(at, value.brokerId)
  setInt64(writer.view, at + 4, value.brokerEpoch)
  writer.writeArrayCount(value.directories.length, true)
  for (const item of value.directories) writeRequestDirectory(writer, version, item)
  writer.writeUnsignedVarint(0)
}

export interface RequestDirectory {
  id: string
  topics: RequestTopic[]
}

function readRequestDirectory(reader: Reader, version: number): RequestDirectory {
  const into: RequestDirectory = {
    id: ZERO_UUID,
    topics: [],
  }
  into.id = reader.readUuid()
  into.topics = readItems(reader, version, reader.readArrayCount(true, 18, 88), readRequestTopic)
  reader.skipTaggedFields()
  return into
}

function writeRequestDirectory(writer: Writer, version: number, value: RequestDirectory): void {
  writer.writeUuid(value.id)
  writer.writeArrayCount(value.topics.length, true)
  for (const item of value.topics) writeRequestTopic(writer, version, item)
  writer.writeUnsignedVarint(0)
}

export interface RequestTopic {
  topicId: string
  partitions: RequestPartition[]
}

function readRequestTopic(reader: Reader, version: number): RequestTopic {
  const into: RequestTopic = {
    topicId: ZERO_UUID,
    partitions: [],
  }
  into.topicId = reader.readUuid()
  into.partitions = readItems(reader, version, reader.readArrayCount(true, 5, 48), readRequestPartition)
  reader.skipTaggedFields()
  return into
}

function writeRequestTopic(writer: Writer, version: number, value: RequestTopic): void {
  writer.writeUuid(value.topicId)
  writer.writeArrayCount(value.partitions.length, true)
  for (const item of value.partitions) writeRequestPartition(writer, version, item)
  writer.writeUnsignedVarint(0)
}

export interface RequestPartition {
  partitionIndex: number
}

function readRequestPartition(reader: Reader, _version: number): RequestPartition {
  const into: RequestPartition = {
    partitionIndex: 0,
  }
  into.partitionIndex = reader.readInt32()
  reader.skipTaggedFields()
  return into
}

function writeRequestPartition(writer: Writer, _version: number, value: RequestPartition): void {
  writer.writeInt32(value.partitionIndex)
  writer.writeUnsignedVarint(0)
}

export interface AssignReplicasToDirsResponse {
  throttleTimeMs: number
  errorCode: number
  directories: ResponseDirectory[]
}

export function readAssignReplicasToDirsResponse(reader: Reader, version: number): AssignReplicasToDirsResponse {
  const into: AssignReplicasToDirsResponse = {
    throttleTimeMs: 0,
    errorCode: 0,
    directories: [],
  }
  const { view } = reader
  const at = reader.take(6)
  into.throttleTimeMs = view.getInt32(at)
  into.errorCode = view.getInt16(at + 4)
  into.directories = readItems(reader, version, reader.readArrayCount(true, 18, 88), readResponseDirectory)
  reader.skipTaggedFields()
  return into
}

export function writeAssignReplicasToDirsResponse(
  writer: Writer,
  version: number,
  value: Unthrottled<AssignReplicasToDirsResponse> & Partial<AssignReplicasToDirsResponse>,
): void {
  const at = writer.reserve(6)
  writer.view.setInt32(at, value.throttleTimeMs ?? 0)
  writer.view.setInt16(at + 4, value.errorCode)
  writer.writeArrayCount(value.directories.length, true)
  for (const item of value.directories) writeResponseDirectory(writer, version, item)
  if (value.errorCode !== 0) writer.noteError(value.errorCode)
  writer.writeUnsignedVarint(0)
}

export interface ResponseDirectory {
  id: string
  topics: ResponseTopic[]
}

function readResponseDirectory(reader: Reader, version: number): ResponseDirectory {
  const into: ResponseDirectory = {
    id: ZERO_UUID,
    topics: [],
  }
  into.id = reader.readUuid()
  into.topics = readItems(reader, version, reader.readArrayCount(true, 18, 88), readResponseTopic)
  reader.skipTaggedFields()
  return into
}

function writeResponseDirectory(writer: Writer, version: number, value: ResponseDirectory): void {
  writer.writeUuid(value.id)
  writer.writeArrayCount(value.topics.length, true)
  for (const item of value.topics) writeResponseTopic(writer, version, item)
  writer.writeUnsignedVarint(0)
}

export interface ResponseTopic {
  topicId: string
  partitions: ResponsePartition[]
}

function readResponseTopic(reader: Reader, version: number): ResponseTopic {
  const into: ResponseTopic = {
    topicId: ZERO_UUID,
    partitions: [],
  }
  into.topicId = reader.readUuid()
  into.partitions = readItems(reader, version, reader.readArrayCount(true, 7, 56), readResponsePartition)
  reader.skipTaggedFields()
  return into
}

function writeResponseTopic(writer: Writer, version: number, value: ResponseTopic): void {
  writer.writeUuid(value.topicId)
  writer.writeArrayCount(value.partitions.length, true)
  for (const item of value.partitions) writeResponsePartition(writer, version, item)
  writer.writeUnsignedVarint(0)
}

export interface ResponsePartition {
  partitionIndex: number
  errorCode: number
}

function readResponsePartition(reader: Reader, _version: number): ResponsePartition {
  const into: ResponsePartition = {
    partitionIndex: 0,
    errorCode: 0,
  }
  const { view } = reader
  const at = reader.take(6)
  into.partitionIndex = view.getInt32(at)
  into.errorCode = view.getInt16(at + 4)
  reader.skipTaggedFields()
  return into
}

function writeResponsePartition(writer: Writer, _version: number, value: ResponsePartition): void {
  const at = writer.reserve(6)
  writer.view.setInt32(at, value.partitionIndex)
  writer.view.setInt16(at + 4, value.errorCode)
  if (value.errorCode !== 0) writer.noteError(value.errorCode)
  writer.writeUnsignedVarint(0)
}
