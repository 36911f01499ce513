// Generated from schema/91-alter-share-group-offsets.schema by scripts/generate-codecs.mjs: change that.
// AlterShareGroupOffsets (KIP-932): sets the start offsets of an empty share group.

import { ZERO_UUID } from '../../model/uuid.ts'
import { getInt64, setInt64 } from '../../lib/int64.ts'
import { codecOf, type Unthrottled } from '../codec.ts'
import { type Reader, readItems } from '../reader.ts'
import type { Writer } from '../writer.ts'

export const alterShareGroupOffsetsApi = {
  key: 91, name: 'AlterShareGroupOffsets', minVersion: 0, maxVersion: 0, flexibleFrom: 0,
  write: writeAlterShareGroupOffsetsRequest, read: readAlterShareGroupOffsetsResponse,
} as const
export const alterShareGroupOffsetsCodec = /* @__PURE__ */ codecOf(
  alterShareGroupOffsetsApi,
  readAlterShareGroupOffsetsRequest,
  writeAlterShareGroupOffsetsResponse,
)

export interface AlterShareGroupOffsetsRequest {
  groupId: string
  topics: AlterShareGroupOffsetsRequestTopic[]
}

export function readAlterShareGroupOffsetsRequest(reader: Reader, version: number): AlterShareGroupOffsetsRequest {
  const into: AlterShareGroupOffsetsRequest = {
    groupId: '',
    topics: [],
  }
  into.groupId = reader.readString(true)
  into.topics = readItems(reader, version, reader.readArrayCount(true, 3, 88), readAlterShareGroupOffsetsRequestTopic)
  reader.skipTaggedFields()
  return into
}

export function writeAlterShareGroupOffsetsRequest(
  writer: Writer,
  version: number,
  value: AlterShareGroupOffsetsRequest,
): void {
  writer.writeString(value.groupId, true)
  writer.writeArrayCount(value.topics.length, true)
  for (const item of value.topics) writeAlterShareGroupOffsetsRequestTopic(writer, version, item)
  writer.writeUnsignedVarint(0)
}

export interface AlterShareGroupOffsetsRequestTopic {
  topicName: string
  partitions: AlterShareGroupOffsetsRequestPartition[]
}

function readAlterShareGroupOffsetsRequestTopic(reader: Reader, version: number): AlterShareGroupOffsetsRequestTopic {
  const into: AlterShareGroupOffsetsRequestTopic = {
    topicName: '',
    partitions: [],
  }
  into.topicName = reader.readString(true)
  into.partitions = readItems(
    reader,
    version,
    reader.readArrayCount(true, 13, 72),
    readAlterShareGroupOffsetsRequestPartition,
  )
  reader.skipTaggedFields()
  return into
}

function writeAlterShareGroupOffsetsRequestTopic(
  writer: Writer,
  version: number,
  value: AlterShareGroupOffsetsRequestTopic,
): void {
  writer.writeString(value.topicName, true)
  writer.writeArrayCount(value.partitions.length, true)
  for (const item of value.partitions) writeAlterShareGroupOffsetsRequestPartition(writer, version, item)
  writer.writeUnsignedVarint(0)
}

export interface AlterShareGroupOffsetsRequestPartition {
  partitionIndex: number
  startOffset: number
}

function readAlterShareGroupOffsetsRequestPartition(
  reader: Reader,
  _version: number,
): AlterShareGroupOffsetsRequestPartition {
  const into: AlterShareGroupOffsetsRequestPartition = {
    partitionIndex: 0,
    startOffset: 0,
  }
  const { view } = reader
  const at = reader.take(12)
  into.partitionIndex = view.getInt32(at)
  into.startOffset = getInt64(view, at + 4)
  reader.skipTaggedFields()
  return into
}

function writeAlterShareGroupOffsetsRequestPartition(
  writer: Writer,
  _version: number,
  value: AlterShareGroupOffsetsRequestPartition,
): void {
  const at = writer.reserve(12)
  writer.view.setInt32(at, value.partitionIndex)
  setInt64(writer.view, at + 4, value.startOffset)
  writer.writeUnsignedVarint(0)
}

export interface AlterShareGroupOffsetsResponse {
  throttleTimeMs: number
  errorCode: number
  errorMessage: string | null
  responses: AlterShareGroupOffsetsResponseTopic[]
}

export function readAlterShareGroupOffsetsResponse(reader: Reader, version: number): AlterShareGroupOffsetsResponse {
  const into: AlterShareGroupOffsetsResponse = {
    throttleTimeMs: 0,
    errorCode: 0,
    errorMessage: null,
    responses: [],
  }
  const { view } = reader
  const at = reader.take(6)
  into.throttleTimeMs = view.getInt32(at)
  into.errorCode = view.getInt16(at + 4)
  into.errorMessage = reader.readNullableString(true)
  into.responses = readItems(
    reader,
    version,
    reader.readArrayCount(true, 19, 96),
    readAlterShareGroupOffsetsResponseTopic,
  )
  reader.skipTaggedFields()
  return into
}

export function writeAlterShareGroupOffsetsResponse(
  writer: Writer,
  version: number,
  value: Unthrottled<AlterShareGroupOffsetsResponse> & Partial<AlterShareGroupOffsetsResponse>,
): void {
  const at = writer.reserve(6)
  writer.view.setInt32(at, value.throttleTimeMs ?? 0)
  writer.view.setInt16(at + 4, value.errorCode)
  writer.writeNullableString(value.errorMessage, true)
  writer.writeArrayCount(value.responses.length, true)
  for (const item of value.responses) writeAlterShareGroupOffsetsResponseTopic(writer, version, item)
  if (value.errorCode !== 0) writer.noteError(value.errorCode)
  writer.writeUnsignedVarint(0)
}

export interface AlterShareGroupOffsetsResponseTopic {
  topicName: string
  topicId: string
  partitions: AlterShareGroupOffsetsResponsePartition[]
}

function readAlterShareGroupOffsetsResponseTopic(reader: Reader, version: number): AlterShareGroupOffsetsResponseTopic {
  const into: AlterShareGroupOffsetsResponseTopic = {
    topicName: '',
    topicId: ZERO_UUID,
    partitions: [],
  }
  into.topicName = reader.readString(true)
  into.topicId = reader.readUuid()
  into.partitions = readItems(
    reader,
    version,
    reader.readArrayCount(true, 8, 64),
    readAlterShareGroupOffsetsResponsePartition,
  )
  reader.skipTaggedFields()
  return into
}

function writeAlterShareGroupOffsetsResponseTopic(
  writer: Writer,
  version: number,
  value: AlterShareGroupOffsetsResponseTopic,
): void {
  writer.writeString(value.topicName, true)
  writer.writeUuid(value.topicId)
  writer.writeArrayCount(value.partitions.length, true)
  for (const item of value.partitions) writeAlterShareGroupOffsetsResponsePartition(writer, version, item)
  writer.writeUnsignedVarint(0)
}

export interface AlterShareGroupOffsetsResponsePartition {
  partitionIndex: number
  errorCode: number
  errorMessage: string | null
}

function readAlterShareGroupOffsetsResponsePartition(
  reader: Reader,
  _version: number,
): AlterShareGroupOffsetsResponsePartition {
  const into: AlterShareGroupOffsetsResponsePartition = {
    partitionIndex: 0,
    errorCode: 0,
    errorMessage: null,
  }
  const { view } = reader
  const at = reader.take(6)
  into.partitionIndex = view.getInt32(at)
  into.errorCode = view.getInt16(at + 4)
  into.errorMessage = reader.readNullableString(true)
  reader.skipTaggedFields()
  return into
}

function writeAlterShareGroupOffsetsResponsePartition(
  writer: Writer,
  _version: number,
  value: AlterShareGroupOffsetsResponsePartition,
): void {
  const at = writer.reserve(6)
  writer.view.setInt32(at, value.partitionIndex)
  writer.view.setInt16(at + 4, value.errorCode)
  writer.writeNullableString(value.errorMessage, true)
  if (value.errorCode !== 0) writer.noteError(value.errorCode)
  writer.writeUnsignedVarint(0)
}
