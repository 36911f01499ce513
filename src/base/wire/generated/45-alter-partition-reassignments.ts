// Generated from schema/45-alter-partition-reassignments.schema by scripts/generate-codecs.mjs: change that.
// AlterPartitionReassignments: starts reassignments. Null replicas cancel one.

import { codecOf, type Unthrottled } from '../codec.ts'
import { type Reader, readItems } from '../reader.ts'
import type { Writer } from '../writer.ts'

export const alterPartitionReassignmentsApi = {
  key: 45, name: 'AlterPartitionReassignments', minVersion: 0, maxVersion: 1, flexibleFrom: 0,
  write: writeAlterPartitionReassignmentsRequest, read: readAlterPartitionReassignmentsResponse,
} as const
export const alterPartitionReassignmentsCodec = /* @__PURE__ */ codecOf(
  alterPartitionReassignmentsApi,
  readAlterPartitionReassignmentsRequest,
  writeAlterPartitionReassignmentsResponse,
)

export interface AlterPartitionReassignmentsRequest {
  timeoutMs: number
  allowReplicationFactorChange: boolean
  topics: ReassignableTopic[]
}

export function readAlterPartitionReassignmentsRequest(
  reader: Reader,
  version: number,
): AlterPartitionReassignmentsRequest {
  const into: AlterPartitionReassignmentsRequest = {
    timeoutMs: 60000,
    allowReplicationFactorChange: true,
    topics: [],
  }
  into.timeoutMs = reader.readInt32()
  if (version >= 1) into.allowReplicationFactorChange = reader.readBool()
  into.topics = readItems(reader, version, reader.readArrayCount(true, 3, 88), readReassignableTopic)
  reader.skipTaggedFields()
  return into
}

export function writeAlterPartitionReassignmentsRequest(
  writer: Writer,
  version: number,
  value: AlterPartitionReassignmentsRequest,
): void {
  writer.writeInt32(value.timeoutMs)
  if (version >= 1) writer.writeBool(value.allowReplicationFactorChange)
  writer.writeArrayCount(value.topics.length, true)
  for (const item of value.topics) writeReassignableTopic(writer, version, item)
  writer.writeUnsignedVarint(0)
}

export interface ReassignableTopic {
  name: string
  partitions: ReassignablePartition[]
}

function readReassignableTopic(reader: Reader, version: number): ReassignableTopic {
  const into: ReassignableTopic = {
    name: '',
    partitions: [],
  }
  into.name = reader.readString(true)
  into.partitions = readItems(reader, version, reader.readArrayCount(true, 6, 88), readReassignablePartition)
  reader.skipTaggedFields()
  return into
}

function writeReassignableTopic(writer: Writer, version: number, value: ReassignableTopic): void {
  writer.writeString(value.name, true)
  writer.writeArrayCount(value.partitions.length, true)
  for (const item of value.partitions) writeReassignablePartition(writer, version, item)
  writer.writeUnsignedVarint(0)
}

export interface ReassignablePartition {
  partitionIndex: number
  replicas: number[] | null
}

function readReassignablePartition(reader: Reader, _version: number): ReassignablePartition {
  const into: ReassignablePartition = {
    partitionIndex: 0,
    replicas: null,
  }
  into.partitionIndex = reader.readInt32()
  const replicasCount = reader.readNullableArrayCount(true, 4, 16)
  into.replicas = replicasCount < 0 ? null : reader.readInt32s(replicasCount)
  reader.skipTaggedFields()
  return into
}

function writeReassignablePartition(writer: Writer, _version: number, value: ReassignablePartition): void {
  writer.writeInt32(value.partitionIndex)
  writer.writeNullableArrayCount(value.replicas === null ? -1 : value.replicas.length, true)
  if (value.replicas !== null) writer.writeInt32s(value.replicas)
  writer.writeUnsignedVarint(0)
}

export interface AlterPartitionReassignmentsResponse {
  throttleTimeMs: number
  allowReplicationFactorChange: boolean
  errorCode: number
  errorMessage: string | null
  responses: ReassignableTopicResponse[]
}

export function readAlterPartitionReassignmentsResponse(
  reader: Reader,
  version: number,
): AlterPartitionReassignmentsResponse {
  const into: AlterPartitionReassignmentsResponse = {
    throttleTimeMs: 0,
    allowReplicationFactorChange: true,
    errorCode: 0,
    errorMessage: '',
    responses: [],
  }
  into.throttleTimeMs = reader.readInt32()
  if (version >= 1) into.allowReplicationFactorChange = reader.readBool()
  into.errorCode = reader.readInt16()
  into.errorMessage = reader.readNullableString(true)
  into.responses = readItems(reader, version, reader.readArrayCount(true, 3, 88), readReassignableTopicResponse)
  reader.skipTaggedFields()
  return into
}

export function writeAlterPartitionReassignmentsResponse(
  writer: Writer,
  version: number,
  value: Unthrottled<AlterPartitionReassignmentsResponse> & Partial<AlterPartitionReassignmentsResponse>,
): void {
  writer.writeInt32(value.throttleTimeMs ?? 0)
  if (version >= 1) writer.writeBool(value.allowReplicationFactorChange)
  writer.writeInt16(value.errorCode)
  writer.writeNullableString(value.errorMessage, true)
  writer.writeArrayCount(value.responses.length, true)
  for (const item of value.responses) writeReassignableTopicResponse(writer, version, item)
  if (value.errorCode !== 0) writer.noteError(value.errorCode)
  writer.writeUnsignedVarint(0)
}

export interface ReassignableTopicResponse {
  name: string
  partitions: ReassignablePartitionResponse[]
}

function readReassignableTopicResponse(reader: Reader, version: number): ReassignableTopicResponse {
  const into: ReassignableTopicResponse = {
    name: '',
    partitions: [],
  }
  into.name = reader.readString(true)
  into.partitions = readItems(reader, version, reader.readArrayCount(true, 8, 64), readReassignablePartitionResponse)
  reader.skipTaggedFields()
  return into
}

function writeReassignableTopicResponse(writer: Writer, version: number, value: ReassignableTopicResponse): void {
  writer.writeString(value.name, true)
  writer.writeArrayCount(value.partitions.length, true)
  for (const item of value.partitions) writeReassignablePartitionResponse(writer, version, item)
  writer.writeUnsignedVarint(0)
}

export interface ReassignablePartitionResponse {
  partitionIndex: number
  errorCode: number
  errorMessage: string | null
}

function readReassignablePartitionResponse(reader: Reader, _version: number): ReassignablePartitionResponse {
  const into: ReassignablePartitionResponse = {
    partitionIndex: 0,
    errorCode: 0,
    errorMessage: '',
  }
  const { view } = reader
  const at = reader.take(6)
  into.partitionIndex = view.getInt32(at)
  into.errorCode = view.getInt16(at + 4)
  into.errorMessage = reader.readNullableString(true)
  reader.skipTaggedFields()
  return into
}

function writeReassignablePartitionResponse(
  writer: Writer,
  _version: number,
  value: ReassignablePartitionResponse,
): void {
  const at = writer.reserve(6)
  writer.view.setInt32(at, value.partitionIndex)
  writer.view.setInt16(at + 4, value.errorCode)
  writer.writeNullableString(value.errorMessage, true)
  if (value.errorCode !== 0) writer.noteError(value.errorCode)
  writer.writeUnsignedVarint(0)
}
