// Generated from schema/87-read-share-group-state-summary.schema by scripts/generate-codecs.mjs: change that.
// ReadShareGroupStateSummary (KIP-932): the start offsets of share partitions, without their ranges.
//
// The tag 10000 is millrace's own: the pace of the start offset.

import { ZERO_UUID } from '../../model/uuid.ts'
import { getInt64, setInt64 } from '../../lib/int64.ts'
import { codecOf } from '../codec.ts'
import { type Reader, readItems } from '../reader.ts'
import type { Writer } from '../writer.ts'

export const readShareGroupStateSummaryApi = {
  key: 87, name: 'ReadShareGroupStateSummary', minVersion: 0, maxVersion: 1, flexibleFrom: 0,
  write: writeReadShareGroupStateSummaryRequest, read: readReadShareGroupStateSummaryResponse,
} as const
export const readShareGroupStateSummaryCodec = /* @__PURE__ */ codecOf(
  readShareGroupStateSummaryApi,
  readReadShareGroupStateSummaryRequest,
  writeReadShareGroupStateSummaryResponse,
)

export interface ReadShareGroupStateSummaryRequest {
  groupId: string
  topics: ReadStateSummaryData[]
}

export function readReadShareGroupStateSummaryRequest(
  reader: Reader,
  version: number,
): ReadShareGroupStateSummaryRequest {
  const into: ReadShareGroupStateSummaryRequest = {
    groupId: '',
    topics: [],
  }
  into.groupId = reader.readString(true)
  into.topics = readItems(reader, version, reader.readArrayCount(true, 18, 88), readReadStateSummaryData)
  reader.skipTaggedFields()
  return into
}

export function writeReadShareGroupStateSummaryRequest(
  writer: Writer,
  version: number,
  value: ReadShareGroupStateSummaryRequest,
): void {
  writer.writeString(value.groupId, true)
  writer.writeArrayCount(value.topics.length, true)
  for (const item of value.topics) writeReadStateSummaryData(writer, version, item)
  writer.writeUnsignedVarint(0)
}

export interface ReadStateSummaryData {
  topicId: string
  partitions: PartitionData[]
}

function readReadStateSummaryData(reader: Reader, version: number): ReadStateSummaryData {
  const into: ReadStateSummaryData = {
    topicId: ZERO_UUID,
    partitions: [],
  }
  into.topicId = reader.readUuid()
  into.partitions = readItems(reader, version, reader.readArrayCount(true, 9, 56), readPartitionData)
  reader.skipTaggedFields()
  return into
}

function writeReadStateSummaryData(writer: Writer, version: number, value: ReadStateSummaryData): void {
  writer.writeUuid(value.topicId)
  writer.writeArrayCount(value.partitions.length, true)
  for (const item of value.partitions) writePartitionData(writer, version, item)
  writer.writeUnsignedVarint(0)
}

export interface PartitionData {
  partition: number
  leaderEpoch: number
}

function readPartitionData(reader: Reader, _version: number): PartitionData {
  const into: PartitionData = {
    partition: 0,
    leaderEpoch: 0,
  }
  const { view } = reader
  const at = reader.take(8)
  into.partition = view.getInt32(at)
  into.leaderEpoch = view.getInt32(at + 4)
  reader.skipTaggedFields()
  return into
}

function writePartitionData(writer: Writer, _version: number, value: PartitionData): void {
  const at = writer.reserve(8)
  writer.view.setInt32(at, value.partition)
  writer.view.setInt32(at + 4, value.leaderEpoch)
  writer.writeUnsignedVarint(0)
}

export interface ReadShareGroupStateSummaryResponse {
  results: ReadStateSummaryResult[]
}

export function readReadShareGroupStateSummaryResponse(
  reader: Reader,
  version: number,
): ReadShareGroupStateSummaryResponse {
  const into: ReadShareGroupStateSummaryResponse = {
    results: [],
  }
  into.results = readItems(reader, version, reader.readArrayCount(true, 18, 88), readReadStateSummaryResult)
  reader.skipTaggedFields()
  return into
}

export function writeReadShareGroupStateSummaryResponse(
  writer: Writer,
  version: number,
  value: ReadShareGroupStateSummaryResponse,
): void {
  writer.writeArrayCount(value.results.length, true)
  for (const item of value.results) writeReadStateSummaryResult(writer, version, item)
  writer.writeUnsignedVarint(0)
}

export interface ReadStateSummaryResult {
  topicId: string
  partitions: PartitionResult[]
}

function readReadStateSummaryResult(reader: Reader, version: number): ReadStateSummaryResult {
  const into: ReadStateSummaryResult = {
    topicId: ZERO_UUID,
    partitions: [],
  }
  into.topicId = reader.readUuid()
  into.partitions = readItems(reader, version, reader.readArrayCount(true, 24, 136), readPartitionResult)
  reader.skipTaggedFields()
  return into
}

function writeReadStateSummaryResult(writer: Writer, version: number, value: ReadStateSummaryResult): void {
  writer.writeUuid(value.topicId)
  writer.writeArrayCount(value.partitions.length, true)
  for (const item of value.partitions) writePartitionResult(writer, version, item)
  writer.writeUnsignedVarint(0)
}

export interface PartitionResult {
  partition: number
  errorCode: number
  errorMessage: string | null
  stateEpoch: number
  leaderEpoch: number
  startOffset: number
  deliveryCompleteCount: number
  recordsPerHour: number
}

function readPartitionResult(reader: Reader, version: number): PartitionResult {
  const into: PartitionResult = {
    partition: 0,
    errorCode: 0,
    errorMessage: null,
    stateEpoch: 0,
    leaderEpoch: 0,
    startOffset: 0,
    deliveryCompleteCount: -1,
    recordsPerHour: 0,
  }
  const { view } = reader
  const at = reader.take(6)
  into.partition = view.getInt32(at)
  into.errorCode = view.getInt16(at + 4)
  into.errorMessage = reader.readNullableString(true)
  const at2 = reader.take(16)
  into.stateEpoch = view.getInt32(at2)
  into.leaderEpoch = view.getInt32(at2 + 4)
  into.startOffset = getInt64(view, at2 + 8)
  if (version >= 1) into.deliveryCompleteCount = reader.readInt32()
  for (let tags = reader.readTagCount(); tags > 0; tags--) {
    const tag = reader.readUnsignedVarint()
    const tagEnd = reader.readTagEnd()
    if (tag === 10000) {
      const at = reader.take(8)
      into.recordsPerHour = getInt64(view, at)
    } else reader.position = tagEnd
    reader.endTag(tagEnd)
  }
  return into
}

function writePartitionResult(writer: Writer, version: number, value: PartitionResult): void {
  const at = writer.reserve(6)
  writer.view.setInt32(at, value.partition)
  writer.view.setInt16(at + 4, value.errorCode)
  writer.writeNullableString(value.errorMessage, true)
  const at2 = writer.reserve(16)
  writer.view.setInt32(at2, value.stateEpoch)
  writer.view.setInt32(at2 + 4, value.leaderEpoch)
  setInt64(writer.view, at2 + 8, value.startOffset)
  if (value.errorCode !== 0) writer.noteError(value.errorCode)
  if (version >= 1) writer.writeInt32(value.deliveryCompleteCount)
  const tagsMark = writer.beginTags()
  let tags = 0
  if (value.recordsPerHour !== 0) {
    const mark = writer.beginTag(10000)
    const at = writer.reserve(8)
    setInt64(writer.view, at, value.recordsPerHour)
    writer.endTag(mark)
    tags++
  }
  writer.endTags(tagsMark, tags)
}
