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
  directories: AskedDirectory[]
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
  into.directories = readItems(reader, version, reader.readArrayCount(true, 18, 88), readAskedDirectory)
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
  for (const item of value.directories) writeAskedDirectory(writer, version, item)
  writer.writeUnsignedVarint(0)
}

export interface AskedDirectory {
  id: string
  topics: AskedTopic[]
}

function readAskedDirectory(reader: Reader, version: number): AskedDirectory {
  const into: AskedDirectory = {
    id: ZERO_UUID,
    topics: [],
  }
  into.id = reader.readUuid()
  into.topics = readItems(reader, version, reader.readArrayCount(true, 18, 88), readAskedTopic)
  reader.skipTaggedFields()
  return into
}

function writeAskedDirectory(writer: Writer, version: number, value: AskedDirectory): void {
  writer.writeUuid(value.id)
  writer.writeArrayCount(value.topics.length, true)
  for (const item of value.topics) writeAskedTopic(writer, version, item)
  writer.writeUnsignedVarint(0)
}

export interface AskedTopic {
  topicId: string
  partitions: AskedPartition[]
}

function readAskedTopic(reader: Reader, version: number): AskedTopic {
  const into: AskedTopic = {
    topicId: ZERO_UUID,
    partitions: [],
  }
  into.topicId = reader.readUuid()
  into.partitions = readItems(reader, version, reader.readArrayCount(true, 5, 48), readAskedPartition)
  reader.skipTaggedFields()
  return into
}

function writeAskedTopic(writer: Writer, version: number, value: AskedTopic): void {
  writer.writeUuid(value.topicId)
  writer.writeArrayCount(value.partitions.length, true)
  for (const item of value.partitions) writeAskedPartition(writer, version, item)
  writer.writeUnsignedVarint(0)
}

export interface AskedPartition {
  partitionIndex: number
}

function readAskedPartition(reader: Reader, _version: number): AskedPartition {
  const into: AskedPartition = {
    partitionIndex: 0,
  }
  into.partitionIndex = reader.readInt32()
  reader.skipTaggedFields()
  return into
}

function writeAskedPartition(writer: Writer, _version: number, value: AskedPartition): void {
  writer.writeInt32(value.partitionIndex)
  writer.writeUnsignedVarint(0)
}

export interface AssignReplicasToDirsResponse {
  throttleTimeMs: number
  errorCode: number
  directories: AnsweredDirectory[]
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
  into.directories = readItems(reader, version, reader.readArrayCount(true, 18, 88), readAnsweredDirectory)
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
  for (const item of value.directories) writeAnsweredDirectory(writer, version, item)
  if (value.errorCode !== 0) writer.noteError(value.errorCode)
  writer.writeUnsignedVarint(0)
}

export interface AnsweredDirectory {
  id: string
  topics: AnsweredTopic[]
}

function readAnsweredDirectory(reader: Reader, version: number): AnsweredDirectory {
  const into: AnsweredDirectory = {
    id: ZERO_UUID,
    topics: [],
  }
  into.id = reader.readUuid()
  into.topics = readItems(reader, version, reader.readArrayCount(true, 18, 88), readAnsweredTopic)
  reader.skipTaggedFields()
  return into
}

function writeAnsweredDirectory(writer: Writer, version: number, value: AnsweredDirectory): void {
  writer.writeUuid(value.id)
  writer.writeArrayCount(value.topics.length, true)
  for (const item of value.topics) writeAnsweredTopic(writer, version, item)
  writer.writeUnsignedVarint(0)
}

export interface AnsweredTopic {
  topicId: string
  partitions: AnsweredPartition[]
}

function readAnsweredTopic(reader: Reader, version: number): AnsweredTopic {
  const into: AnsweredTopic = {
    topicId: ZERO_UUID,
    partitions: [],
  }
  into.topicId = reader.readUuid()
  into.partitions = readItems(reader, version, reader.readArrayCount(true, 7, 56), readAnsweredPartition)
  reader.skipTaggedFields()
  return into
}

function writeAnsweredTopic(writer: Writer, version: number, value: AnsweredTopic): void {
  writer.writeUuid(value.topicId)
  writer.writeArrayCount(value.partitions.length, true)
  for (const item of value.partitions) writeAnsweredPartition(writer, version, item)
  writer.writeUnsignedVarint(0)
}

export interface AnsweredPartition {
  partitionIndex: number
  errorCode: number
}

function readAnsweredPartition(reader: Reader, _version: number): AnsweredPartition {
  const into: AnsweredPartition = {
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

function writeAnsweredPartition(writer: Writer, _version: number, value: AnsweredPartition): void {
  const at = writer.reserve(6)
  writer.view.setInt32(at, value.partitionIndex)
  writer.view.setInt16(at + 4, value.errorCode)
  if (value.errorCode !== 0) writer.noteError(value.errorCode)
  writer.writeUnsignedVarint(0)
}
