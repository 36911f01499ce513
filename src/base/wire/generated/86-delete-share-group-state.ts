// Generated from schema/86-delete-share-group-state.schema by scripts/generate-codecs.mjs: change that.
// DeleteShareGroupState (KIP-932): a group coordinator deletes share partitions.

import { ZERO_UUID } from '../../model/uuid.ts'
import { codecOf } from '../codec.ts'
import { type Reader, readItems } from '../reader.ts'
import type { Writer } from '../writer.ts'

export const deleteShareGroupStateApi = {
  key: 86, name: 'DeleteShareGroupState', minVersion: 0, maxVersion: 0, flexibleFrom: 0,
  write: writeDeleteShareGroupStateRequest, read: readDeleteShareGroupStateResponse,
} as const
export const deleteShareGroupStateCodec = /* @__PURE__ */ codecOf(
  deleteShareGroupStateApi,
  readDeleteShareGroupStateRequest,
  writeDeleteShareGroupStateResponse,
)

export interface DeleteShareGroupStateRequest {
  groupId: string
  topics: DeleteStateData[]
}

export function readDeleteShareGroupStateRequest(reader: Reader, version: number): DeleteShareGroupStateRequest {
  const into: DeleteShareGroupStateRequest = {
    groupId: '',
    topics: [],
  }
  into.groupId = reader.readString(true)
  into.topics = readItems(reader, version, reader.readArrayCount(true, 18, 88), readDeleteStateData)
  reader.skipTaggedFields()
  return into
}

export function writeDeleteShareGroupStateRequest(
  writer: Writer,
  version: number,
  value: DeleteShareGroupStateRequest,
): void {
  writer.writeString(value.groupId, true)
  writer.writeArrayCount(value.topics.length, true)
  for (const item of value.topics) writeDeleteStateData(writer, version, item)
  writer.writeUnsignedVarint(0)
}

export interface DeleteStateData {
  topicId: string
  partitions: PartitionData[]
}

function readDeleteStateData(reader: Reader, version: number): DeleteStateData {
  const into: DeleteStateData = {
    topicId: ZERO_UUID,
    partitions: [],
  }
  into.topicId = reader.readUuid()
  into.partitions = readItems(reader, version, reader.readArrayCount(true, 5, 48), readPartitionData)
  reader.skipTaggedFields()
  return into
}

function writeDeleteStateData(writer: Writer, version: number, value: DeleteStateData): void {
  writer.writeUuid(value.topicId)
  writer.writeArrayCount(value.partitions.length, true)
  for (const item of value.partitions) writePartitionData(writer, version, item)
  writer.writeUnsignedVarint(0)
}

export interface PartitionData {
  partition: number
}

function readPartitionData(reader: Reader, _version: number): PartitionData {
  const into: PartitionData = {
    partition: 0,
  }
  into.partition = reader.readInt32()
  reader.skipTaggedFields()
  return into
}

function writePartitionData(writer: Writer, _version: number, value: PartitionData): void {
  writer.writeInt32(value.partition)
  writer.writeUnsignedVarint(0)
}

export interface DeleteShareGroupStateResponse {
  results: DeleteStateResult[]
}

export function readDeleteShareGroupStateResponse(reader: Reader, version: number): DeleteShareGroupStateResponse {
  const into: DeleteShareGroupStateResponse = {
    results: [],
  }
  into.results = readItems(reader, version, reader.readArrayCount(true, 18, 88), readDeleteStateResult)
  reader.skipTaggedFields()
  return into
}

export function writeDeleteShareGroupStateResponse(
  writer: Writer,
  version: number,
  value: DeleteShareGroupStateResponse,
): void {
  writer.writeArrayCount(value.results.length, true)
  for (const item of value.results) writeDeleteStateResult(writer, version, item)
  writer.writeUnsignedVarint(0)
}

export interface DeleteStateResult {
  topicId: string
  partitions: PartitionResult[]
}

function readDeleteStateResult(reader: Reader, version: number): DeleteStateResult {
  const into: DeleteStateResult = {
    topicId: ZERO_UUID,
    partitions: [],
  }
  into.topicId = reader.readUuid()
  into.partitions = readItems(reader, version, reader.readArrayCount(true, 8, 64), readPartitionResult)
  reader.skipTaggedFields()
  return into
}

function writeDeleteStateResult(writer: Writer, version: number, value: DeleteStateResult): void {
  writer.writeUuid(value.topicId)
  writer.writeArrayCount(value.partitions.length, true)
  for (const item of value.partitions) writePartitionResult(writer, version, item)
  writer.writeUnsignedVarint(0)
}

export interface PartitionResult {
  partition: number
  errorCode: number
  errorMessage: string | null
}

function readPartitionResult(reader: Reader, _version: number): PartitionResult {
  const into: PartitionResult = {
    partition: 0,
    errorCode: 0,
    errorMessage: null,
  }
  const { view } = reader
  const at = reader.take(6)
  into.partition = view.getInt32(at)
  into.errorCode = view.getInt16(at + 4)
  into.errorMessage = reader.readNullableString(true)
  reader.skipTaggedFields()
  return into
}

function writePartitionResult(writer: Writer, _version: number, value: PartitionResult): void {
  const at = writer.reserve(6)
  writer.view.setInt32(at, value.partition)
  writer.view.setInt16(at + 4, value.errorCode)
  writer.writeNullableString(value.errorMessage, true)
  if (value.errorCode !== 0) writer.noteError(value.errorCode)
  writer.writeUnsignedVarint(0)
}
