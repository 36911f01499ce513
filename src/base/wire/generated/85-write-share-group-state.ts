// Generated from schema/85-write-share-group-state.schema by scripts/generate-codecs.mjs: change that.
// WriteShareGroupState (KIP-932): a partition's leader stores a change of a share partition.
//
// The tags from 10000 on are millrace's own. `createdMs` is that of the state which the leader has read.

import { ZERO_UUID } from '../../model/uuid.ts'
import { getInt64, setInt64 } from '../../lib/int64.ts'
import { codecOf } from '../codec.ts'
import { type Reader, readItems } from '../reader.ts'
import type { Writer } from '../writer.ts'

export const writeShareGroupStateApi = {
  key: 85, name: 'WriteShareGroupState', minVersion: 0, maxVersion: 1, flexibleFrom: 0,
  write: writeWriteShareGroupStateRequest, read: readWriteShareGroupStateResponse,
} as const
export const writeShareGroupStateCodec = /* @__PURE__ */ codecOf(
  writeShareGroupStateApi,
  readWriteShareGroupStateRequest,
  writeWriteShareGroupStateResponse,
)

export interface WriteShareGroupStateRequest {
  groupId: string
  topics: WriteStateData[]
}

export function readWriteShareGroupStateRequest(reader: Reader, version: number): WriteShareGroupStateRequest {
  const into: WriteShareGroupStateRequest = {
    groupId: '',
    topics: [],
  }
  into.groupId = reader.readString(true)
  into.topics = readItems(reader, version, reader.readArrayCount(true, 18, 88), readWriteStateData)
  reader.skipTaggedFields()
  return into
}

export function writeWriteShareGroupStateRequest(
  writer: Writer,
  version: number,
  value: WriteShareGroupStateRequest,
): void {
  writer.writeString(value.groupId, true)
  writer.writeArrayCount(value.topics.length, true)
  for (const item of value.topics) writeWriteStateData(writer, version, item)
  writer.writeUnsignedVarint(0)
}

export interface WriteStateData {
  topicId: string
  partitions: PartitionData[]
}

function readWriteStateData(reader: Reader, version: number): WriteStateData {
  const into: WriteStateData = {
    topicId: ZERO_UUID,
    partitions: [],
  }
  into.topicId = reader.readUuid()
  into.partitions = readItems(reader, version, reader.readArrayCount(true, 22, 160), readPartitionData)
  reader.skipTaggedFields()
  return into
}

function writeWriteStateData(writer: Writer, version: number, value: WriteStateData): void {
  writer.writeUuid(value.topicId)
  writer.writeArrayCount(value.partitions.length, true)
  for (const item of value.partitions) writePartitionData(writer, version, item)
  writer.writeUnsignedVarint(0)
}

export interface PartitionData {
  partition: number
  stateEpoch: number
  leaderEpoch: number
  startOffset: number
  deliveryCompleteCount: number
  stateBatches: StateBatch[]
  createdMs: number
}

function readPartitionData(reader: Reader, version: number): PartitionData {
  const into: PartitionData = {
    partition: 0,
    stateEpoch: 0,
    leaderEpoch: 0,
    startOffset: 0,
    deliveryCompleteCount: -1,
    stateBatches: [],
    createdMs: -1,
  }
  const { view } = reader
  const at = reader.take(20)
  into.partition = view.getInt32(at)
  into.stateEpoch = view.getInt32(at + 4)
  into.leaderEpoch = view.getInt32(at + 8)
  into.startOffset = getInt64(view, at + 12)
  if (version >= 1) into.deliveryCompleteCount = reader.readInt32()
  into.stateBatches = readItems(reader, version, reader.readArrayCount(true, 20, 128), readStateBatch)
  for (let tags = reader.readTagCount(); tags > 0; tags--) {
    const tag = reader.readUnsignedVarint()
    const tagEnd = reader.readTagEnd()
    if (tag === 10000) {
      const at = reader.take(8)
      into.createdMs = getInt64(view, at)
    } else reader.position = tagEnd
    reader.endTag(tagEnd)
  }
  return into
}

function writePartitionData(writer: Writer, version: number, value: PartitionData): void {
  const at = writer.reserve(20)
  writer.view.setInt32(at, value.partition)
  writer.view.setInt32(at + 4, value.stateEpoch)
  writer.view.setInt32(at + 8, value.leaderEpoch)
  setInt64(writer.view, at + 12, value.startOffset)
  if (version >= 1) writer.writeInt32(value.deliveryCompleteCount)
  writer.writeArrayCount(value.stateBatches.length, true)
  for (const item of value.stateBatches) writeStateBatch(writer, version, item)
  const tagsMark = writer.beginTags()
  let tags = 0
  if (value.createdMs !== -1) {
    const mark = writer.beginTag(10000)
    const at = writer.reserve(8)
    setInt64(writer.view, at, value.createdMs)
    writer.endTag(mark)
    tags++
  }
  writer.endTags(tagsMark, tags)
}

export interface StateBatch {
  firstOffset: number
  lastOffset: number
  deliveryState: number
  deliveryCount: number
  retryAtMs: number
}

function readStateBatch(reader: Reader, _version: number): StateBatch {
  const into: StateBatch = {
    firstOffset: 0,
    lastOffset: 0,
    deliveryState: 0,
    deliveryCount: 0,
    retryAtMs: 0,
  }
  const { view } = reader
  const at = reader.take(19)
  into.firstOffset = getInt64(view, at)
  into.lastOffset = getInt64(view, at + 8)
  into.deliveryState = view.getInt8(at + 16)
  into.deliveryCount = view.getInt16(at + 17)
  for (let tags = reader.readTagCount(); tags > 0; tags--) {
    const tag = reader.readUnsignedVarint()
    const tagEnd = reader.readTagEnd()
    if (tag === 10000) {
      const at = reader.take(8)
      into.retryAtMs = getInt64(view, at)
    } else reader.position = tagEnd
    reader.endTag(tagEnd)
  }
  return into
}

function writeStateBatch(writer: Writer, _version: number, value: StateBatch): void {
  const at = writer.reserve(19)
  setInt64(writer.view, at, value.firstOffset)
  setInt64(writer.view, at + 8, value.lastOffset)
  writer.view.setInt8(at + 16, value.deliveryState)
  writer.view.setInt16(at + 17, value.deliveryCount)
  const tagsMark = writer.beginTags()
  let tags = 0
  if (value.retryAtMs !== 0) {
    const mark = writer.beginTag(10000)
    const at = writer.reserve(8)
    setInt64(writer.view, at, value.retryAtMs)
    writer.endTag(mark)
    tags++
  }
  writer.endTags(tagsMark, tags)
}

export interface WriteShareGroupStateResponse {
  results: WriteStateResult[]
}

export function readWriteShareGroupStateResponse(reader: Reader, version: number): WriteShareGroupStateResponse {
  const into: WriteShareGroupStateResponse = {
    results: [],
  }
  into.results = readItems(reader, version, reader.readArrayCount(true, 18, 88), readWriteStateResult)
  reader.skipTaggedFields()
  return into
}

export function writeWriteShareGroupStateResponse(
  writer: Writer,
  version: number,
  value: WriteShareGroupStateResponse,
): void {
  writer.writeArrayCount(value.results.length, true)
  for (const item of value.results) writeWriteStateResult(writer, version, item)
  writer.writeUnsignedVarint(0)
}

export interface WriteStateResult {
  topicId: string
  partitions: PartitionResult[]
}

function readWriteStateResult(reader: Reader, version: number): WriteStateResult {
  const into: WriteStateResult = {
    topicId: ZERO_UUID,
    partitions: [],
  }
  into.topicId = reader.readUuid()
  into.partitions = readItems(reader, version, reader.readArrayCount(true, 8, 64), readPartitionResult)
  reader.skipTaggedFields()
  return into
}

function writeWriteStateResult(writer: Writer, version: number, value: WriteStateResult): void {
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
