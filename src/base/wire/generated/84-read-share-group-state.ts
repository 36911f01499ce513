// Generated from schema/84-read-share-group-state.schema by scripts/generate-codecs.mjs: change that.
// ReadShareGroupState (KIP-932): a partition's leader loads a share partition, and fences earlier leaders.
//
// The tags from 10000 on are millrace's own. With `fromOffset` the response has one page of the ranges, and
// `nextOffset` if there are more. It then has `createdMs` too, which every initialization changes.
//
// `logEpoch` is the leader epoch of the log to which the state's offsets refer. A leader passes it back with
// `logEpochEnd`, where that epoch ends in its own log, and the state forgets the offsets from there on.

import { ZERO_UUID } from '../../model/uuid.ts'
import { getInt64, setInt64 } from '../../lib/int64.ts'
import { codecOf } from '../codec.ts'
import { type Reader, readItems } from '../reader.ts'
import type { Writer } from '../writer.ts'

export const readShareGroupStateApi = {
  key: 84, name: 'ReadShareGroupState', minVersion: 0, maxVersion: 0, flexibleFrom: 0,
  write: writeReadShareGroupStateRequest, read: readReadShareGroupStateResponse,
} as const
export const readShareGroupStateCodec = /* @__PURE__ */ codecOf(
  readShareGroupStateApi,
  readReadShareGroupStateRequest,
  writeReadShareGroupStateResponse,
)

export interface ReadShareGroupStateRequest {
  groupId: string
  topics: ReadStateData[]
}

export function readReadShareGroupStateRequest(reader: Reader, version: number): ReadShareGroupStateRequest {
  const into: ReadShareGroupStateRequest = {
    groupId: '',
    topics: [],
  }
  into.groupId = reader.readString(true)
  into.topics = readItems(reader, version, reader.readArrayCount(true, 18, 88), readReadStateData)
  reader.skipTaggedFields()
  return into
}

export function writeReadShareGroupStateRequest(
  writer: Writer,
  version: number,
  value: ReadShareGroupStateRequest,
): void {
  writer.writeString(value.groupId, true)
  writer.writeArrayCount(value.topics.length, true)
  for (const item of value.topics) writeReadStateData(writer, version, item)
  writer.writeUnsignedVarint(0)
}

export interface ReadStateData {
  topicId: string
  partitions: PartitionData[]
}

function readReadStateData(reader: Reader, version: number): ReadStateData {
  const into: ReadStateData = {
    topicId: ZERO_UUID,
    partitions: [],
  }
  into.topicId = reader.readUuid()
  into.partitions = readItems(reader, version, reader.readArrayCount(true, 9, 112), readPartitionData)
  reader.skipTaggedFields()
  return into
}

function writeReadStateData(writer: Writer, version: number, value: ReadStateData): void {
  writer.writeUuid(value.topicId)
  writer.writeArrayCount(value.partitions.length, true)
  for (const item of value.partitions) writePartitionData(writer, version, item)
  writer.writeUnsignedVarint(0)
}

export interface PartitionData {
  partition: number
  leaderEpoch: number
  fromOffset: number
  logEpoch: number
  logEpochEnd: number
}

function readPartitionData(reader: Reader, _version: number): PartitionData {
  const into: PartitionData = {
    partition: 0,
    leaderEpoch: 0,
    fromOffset: -1,
    logEpoch: -1,
    logEpochEnd: -1,
  }
  const { view } = reader
  const at = reader.take(8)
  into.partition = view.getInt32(at)
  into.leaderEpoch = view.getInt32(at + 4)
  for (let tags = reader.readTagCount(); tags > 0; tags--) {
    const tag = reader.readUnsignedVarint()
    const tagEnd = reader.readTagEnd()
    if (tag === 10000) {
      const at = reader.take(8)
      into.fromOffset = getInt64(view, at)
    } else if (tag === 10001) {
      into.logEpoch = reader.readInt32()
    } else if (tag === 10002) {
      const at = reader.take(8)
      into.logEpochEnd = getInt64(view, at)
    } else reader.position = tagEnd
    reader.endTag(tagEnd)
  }
  return into
}

function writePartitionData(writer: Writer, _version: number, value: PartitionData): void {
  const at = writer.reserve(8)
  writer.view.setInt32(at, value.partition)
  writer.view.setInt32(at + 4, value.leaderEpoch)
  const tagsMark = writer.beginTags()
  let tags = 0
  if (value.fromOffset !== -1) {
    const mark = writer.beginTag(10000)
    const at = writer.reserve(8)
    setInt64(writer.view, at, value.fromOffset)
    writer.endTag(mark)
    tags++
  }
  if (value.logEpoch !== -1) {
    const mark = writer.beginTag(10001)
    writer.writeInt32(value.logEpoch)
    writer.endTag(mark)
    tags++
  }
  if (value.logEpochEnd !== -1) {
    const mark = writer.beginTag(10002)
    const at = writer.reserve(8)
    setInt64(writer.view, at, value.logEpochEnd)
    writer.endTag(mark)
    tags++
  }
  writer.endTags(tagsMark, tags)
}

export interface ReadShareGroupStateResponse {
  results: ReadStateResult[]
}

export function readReadShareGroupStateResponse(reader: Reader, version: number): ReadShareGroupStateResponse {
  const into: ReadShareGroupStateResponse = {
    results: [],
  }
  into.results = readItems(reader, version, reader.readArrayCount(true, 18, 88), readReadStateResult)
  reader.skipTaggedFields()
  return into
}

export function writeReadShareGroupStateResponse(
  writer: Writer,
  version: number,
  value: ReadShareGroupStateResponse,
): void {
  writer.writeArrayCount(value.results.length, true)
  for (const item of value.results) writeReadStateResult(writer, version, item)
  writer.writeUnsignedVarint(0)
}

export interface ReadStateResult {
  topicId: string
  partitions: PartitionResult[]
}

function readReadStateResult(reader: Reader, version: number): ReadStateResult {
  const into: ReadStateResult = {
    topicId: ZERO_UUID,
    partitions: [],
  }
  into.topicId = reader.readUuid()
  into.partitions = readItems(reader, version, reader.readArrayCount(true, 21, 192), readPartitionResult)
  reader.skipTaggedFields()
  return into
}

function writeReadStateResult(writer: Writer, version: number, value: ReadStateResult): void {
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
  startOffset: number
  stateBatches: StateBatch[]
  nextOffset: number
  createdMs: number
  logEpoch: number
}

function readPartitionResult(reader: Reader, version: number): PartitionResult {
  const into: PartitionResult = {
    partition: 0,
    errorCode: 0,
    errorMessage: null,
    stateEpoch: 0,
    startOffset: 0,
    stateBatches: [],
    nextOffset: -1,
    createdMs: -1,
    logEpoch: -1,
  }
  const { view } = reader
  const at = reader.take(6)
  into.partition = view.getInt32(at)
  into.errorCode = view.getInt16(at + 4)
  into.errorMessage = reader.readNullableString(true)
  const at2 = reader.take(12)
  into.stateEpoch = view.getInt32(at2)
  into.startOffset = getInt64(view, at2 + 4)
  into.stateBatches = readItems(reader, version, reader.readArrayCount(true, 20, 128), readStateBatch)
  for (let tags = reader.readTagCount(); tags > 0; tags--) {
    const tag = reader.readUnsignedVarint()
    const tagEnd = reader.readTagEnd()
    if (tag === 10000) {
      const at = reader.take(8)
      into.nextOffset = getInt64(view, at)
    } else if (tag === 10001) {
      const at = reader.take(8)
      into.createdMs = getInt64(view, at)
    } else if (tag === 10002) {
      into.logEpoch = reader.readInt32()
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
  const at2 = writer.reserve(12)
  writer.view.setInt32(at2, value.stateEpoch)
  setInt64(writer.view, at2 + 4, value.startOffset)
  writer.writeArrayCount(value.stateBatches.length, true)
  for (const item of value.stateBatches) writeStateBatch(writer, version, item)
  if (value.errorCode !== 0) writer.noteError(value.errorCode)
  const tagsMark = writer.beginTags()
  let tags = 0
  if (value.nextOffset !== -1) {
    const mark = writer.beginTag(10000)
    const at = writer.reserve(8)
    setInt64(writer.view, at, value.nextOffset)
    writer.endTag(mark)
    tags++
  }
  if (value.createdMs !== -1) {
    const mark = writer.beginTag(10001)
    const at = writer.reserve(8)
    setInt64(writer.view, at, value.createdMs)
    writer.endTag(mark)
    tags++
  }
  if (value.logEpoch !== -1) {
    const mark = writer.beginTag(10002)
    writer.writeInt32(value.logEpoch)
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
