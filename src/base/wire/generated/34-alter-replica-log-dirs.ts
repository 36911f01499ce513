// Generated from schema/34-alter-replica-log-dirs.schema by scripts/generate-codecs.mjs: change that.
// AlterReplicaLogDirs: moves replicas to other log directories of the broker that gets the request.
//
// v2 flexible

import { codecOf, type Unthrottled } from '../codec.ts'
import { type Reader, readItems } from '../reader.ts'
import type { Writer } from '../writer.ts'

export const alterReplicaLogDirsApi = {
  key: 34, name: 'AlterReplicaLogDirs', minVersion: 1, maxVersion: 2, flexibleFrom: 2,
  write: writeAlterReplicaLogDirsRequest, read: readAlterReplicaLogDirsResponse,
} as const
export const alterReplicaLogDirsCodec = /* @__PURE__ */ codecOf(
  alterReplicaLogDirsApi,
  readAlterReplicaLogDirsRequest,
  writeAlterReplicaLogDirsResponse,
)

export interface AlterReplicaLogDirsRequest {
  dirs: AlterReplicaLogDir[]
}

export function readAlterReplicaLogDirsRequest(reader: Reader, version: number): AlterReplicaLogDirsRequest {
  const flexible = version >= 2
  const into: AlterReplicaLogDirsRequest = {
    dirs: [],
  }
  into.dirs = readItems(reader, version, reader.readArrayCount(flexible, 3, 88), readAlterReplicaLogDir)
  if (flexible) reader.skipTaggedFields()
  return into
}

export function writeAlterReplicaLogDirsRequest(
  writer: Writer,
  version: number,
  value: AlterReplicaLogDirsRequest,
): void {
  const flexible = version >= 2
  writer.writeArrayCount(value.dirs.length, flexible)
  for (const item of value.dirs) writeAlterReplicaLogDir(writer, version, item)
  if (flexible) writer.writeUnsignedVarint(0)
}

export interface AlterReplicaLogDir {
  path: string
  topics: AlterReplicaLogDirTopic[]
}

function readAlterReplicaLogDir(reader: Reader, version: number): AlterReplicaLogDir {
  const flexible = version >= 2
  const into: AlterReplicaLogDir = {
    path: '',
    topics: [],
  }
  into.path = reader.readString(flexible)
  into.topics = readItems(reader, version, reader.readArrayCount(flexible, 3, 88), readAlterReplicaLogDirTopic)
  if (flexible) reader.skipTaggedFields()
  return into
}

function writeAlterReplicaLogDir(writer: Writer, version: number, value: AlterReplicaLogDir): void {
  const flexible = version >= 2
  writer.writeString(value.path, flexible)
  writer.writeArrayCount(value.topics.length, flexible)
  for (const item of value.topics) writeAlterReplicaLogDirTopic(writer, version, item)
  if (flexible) writer.writeUnsignedVarint(0)
}

export interface AlterReplicaLogDirTopic {
  name: string
  partitions: number[]
}

function readAlterReplicaLogDirTopic(reader: Reader, version: number): AlterReplicaLogDirTopic {
  const flexible = version >= 2
  const into: AlterReplicaLogDirTopic = {
    name: '',
    partitions: [],
  }
  into.name = reader.readString(flexible)
  into.partitions = reader.readInt32s(reader.readArrayCount(flexible, 4, 104))
  if (flexible) reader.skipTaggedFields()
  return into
}

function writeAlterReplicaLogDirTopic(writer: Writer, version: number, value: AlterReplicaLogDirTopic): void {
  const flexible = version >= 2
  writer.writeString(value.name, flexible)
  writer.writeArrayCount(value.partitions.length, flexible)
  writer.writeInt32s(value.partitions)
  if (flexible) writer.writeUnsignedVarint(0)
}

export interface AlterReplicaLogDirsResponse {
  throttleTimeMs: number
  results: AlterReplicaLogDirTopicResult[]
}

export function readAlterReplicaLogDirsResponse(reader: Reader, version: number): AlterReplicaLogDirsResponse {
  const flexible = version >= 2
  const into: AlterReplicaLogDirsResponse = {
    throttleTimeMs: 0,
    results: [],
  }
  into.throttleTimeMs = reader.readInt32()
  into.results = readItems(reader, version, reader.readArrayCount(flexible, 3, 88), readAlterReplicaLogDirTopicResult)
  if (flexible) reader.skipTaggedFields()
  return into
}

export function writeAlterReplicaLogDirsResponse(
  writer: Writer,
  version: number,
  value: Unthrottled<AlterReplicaLogDirsResponse> & Partial<AlterReplicaLogDirsResponse>,
): void {
  const flexible = version >= 2
  writer.writeInt32(value.throttleTimeMs ?? 0)
  writer.writeArrayCount(value.results.length, flexible)
  for (const item of value.results) writeAlterReplicaLogDirTopicResult(writer, version, item)
  if (flexible) writer.writeUnsignedVarint(0)
}

export interface AlterReplicaLogDirTopicResult {
  topicName: string
  partitions: AlterReplicaLogDirPartitionResult[]
}

function readAlterReplicaLogDirTopicResult(reader: Reader, version: number): AlterReplicaLogDirTopicResult {
  const flexible = version >= 2
  const into: AlterReplicaLogDirTopicResult = {
    topicName: '',
    partitions: [],
  }
  into.topicName = reader.readString(flexible)
  into.partitions = readItems(
    reader,
    version,
    reader.readArrayCount(flexible, 6, 56),
    readAlterReplicaLogDirPartitionResult,
  )
  if (flexible) reader.skipTaggedFields()
  return into
}

function writeAlterReplicaLogDirTopicResult(
  writer: Writer,
  version: number,
  value: AlterReplicaLogDirTopicResult,
): void {
  const flexible = version >= 2
  writer.writeString(value.topicName, flexible)
  writer.writeArrayCount(value.partitions.length, flexible)
  for (const item of value.partitions) writeAlterReplicaLogDirPartitionResult(writer, version, item)
  if (flexible) writer.writeUnsignedVarint(0)
}

export interface AlterReplicaLogDirPartitionResult {
  partitionIndex: number
  errorCode: number
}

function readAlterReplicaLogDirPartitionResult(reader: Reader, version: number): AlterReplicaLogDirPartitionResult {
  const flexible = version >= 2
  const into: AlterReplicaLogDirPartitionResult = {
    partitionIndex: 0,
    errorCode: 0,
  }
  const { view } = reader
  const at = reader.take(6)
  into.partitionIndex = view.getInt32(at)
  into.errorCode = view.getInt16(at + 4)
  if (flexible) reader.skipTaggedFields()
  return into
}

function writeAlterReplicaLogDirPartitionResult(
  writer: Writer,
  version: number,
  value: AlterReplicaLogDirPartitionResult,
): void {
  const flexible = version >= 2
  const at = writer.reserve(6)
  writer.view.setInt32(at, value.partitionIndex)
  writer.view.setInt16(at + 4, value.errorCode)
  if (value.errorCode !== 0) writer.noteError(value.errorCode)
  if (flexible) writer.writeUnsignedVarint(0)
}
