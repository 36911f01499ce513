// Generated from schema/83-initialize-share-group-state.schema by scripts/generate-codecs.mjs: change that.
// InitializeShareGroupState (KIP-932): a group coordinator creates or resets share partitions.

import { ZERO_UUID } from '../../model/uuid.ts'
import { getInt64, setInt64 } from '../../lib/int64.ts'
import { codecOf } from '../codec.ts'
import { type Reader, readItems } from '../reader.ts'
import type { Writer } from '../writer.ts'

export const initializeShareGroupStateApi = {
  key: 83, name: 'InitializeShareGroupState', minVersion: 0, maxVersion: 0, flexibleFrom: 0,
  write: writeInitializeShareGroupStateRequest, read: readInitializeShareGroupStateResponse,
} as const
export const initializeShareGroupStateCodec = /* @__PURE__ */ codecOf(
  initializeShareGroupStateApi,
  readInitializeShareGroupStateRequest,
  writeInitializeShareGroupStateResponse,
)

export interface InitializeShareGroupStateRequest {
  groupId: string
  topics: InitializeStateData[]
}

export function readInitializeShareGroupStateRequest(
  reader: Reader,
  version: number,
): InitializeShareGroupStateRequest {
  const into: InitializeShareGroupStateRequest = {
    groupId: '',
    topics: [],
  }
  into.groupId = reader.readString(true)
  into.topics = readItems(reader, version, reader.readArrayCount(true, 18, 88), readInitializeStateData)
  reader.skipTaggedFields()
  return into
}

export function writeInitializeShareGroupStateRequest(
  writer: Writer,
  version: number,
  value: InitializeShareGroupStateRequest,
): void {
  writer.writeString(value.groupId, true)
  writer.writeArrayCount(value.topics.length, true)
  for (const item of value.topics) writeInitializeStateData(writer, version, item)
  writer.writeUnsignedVarint(0)
}

export interface InitializeStateData {
  topicId: string
  partitions: PartitionData[]
}

function readInitializeStateData(reader: Reader, version: number): InitializeStateData {
  const into: InitializeStateData = {
    topicId: ZERO_UUID,
    partitions: [],
  }
  into.topicId = reader.readUuid()
  into.partitions = readItems(reader, version, reader.readArrayCount(true, 17, 80), readPartitionData)
  reader.skipTaggedFields()
  return into
}

function writeInitializeStateData(writer: Writer, version: number, value: InitializeStateData): void {
  writer.writeUuid(value.topicId)
  writer.writeArrayCount(value.partitions.length, true)
  for (const item of value.partitions) writePartitionData(writer, version, item)
  writer.writeUnsignedVarint(0)
}

export interface PartitionData {
  partition: number
  stateEpoch: number
  startOffset: number
}

function readPartitionData(reader: Reader, _version: number): PartitionData {
  const into: PartitionData = {
    partition: 0,
    stateEpoch: 0,
    startOffset: 0,
  }
  const { view } = reader
  const at = reader.take(16)
  into.partition = view.getInt32(at)
  into.stateEpoch = view.getInt32(at + 4)
  into.startOffset = getInt64(view, at + 8)
  reader.skipTaggedFields()
  return into
}

function writePartitionData(writer: Writer, _version: number, value: PartitionData): void {
  const at = writer.reserve(16)
  writer.view.setInt32(at, value.partition)
  writer.view.setInt32(at + 4, value.stateEpoch)
  setInt64(writer.view, at + 8, value.startOffset)
  writer.writeUnsignedVarint(0)
}

export interface InitializeShareGroupStateResponse {
  results: InitializeStateResult[]
}

export function readInitializeShareGroupStateResponse(
  reader: Reader,
  version: number,
): InitializeShareGroupStateResponse {
  const into: InitializeShareGroupStateResponse = {
    results: [],
  }
  into.results = readItems(reader, version, reader.readArrayCount(true, 18, 88), readInitializeStateResult)
  reader.skipTaggedFields()
  return into
}

export function writeInitializeShareGroupStateResponse(
  writer: Writer,
  version: number,
  value: InitializeShareGroupStateResponse,
): void {
  writer.writeArrayCount(value.results.length, true)
  for (const item of value.results) writeInitializeStateResult(writer, version, item)
  writer.writeUnsignedVarint(0)
}

export interface InitializeStateResult {
  topicId: string
  partitions: PartitionResult[]
}

function readInitializeStateResult(reader: Reader, version: number): InitializeStateResult {
  const into: InitializeStateResult = {
    topicId: ZERO_UUID,
    partitions: [],
  }
  into.topicId = reader.readUuid()
  into.partitions = readItems(reader, version, reader.readArrayCount(true, 8, 64), readPartitionResult)
  reader.skipTaggedFields()
  return into
}

function writeInitializeStateResult(writer: Writer, version: number, value: InitializeStateResult): void {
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
