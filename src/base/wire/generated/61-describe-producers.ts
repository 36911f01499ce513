// Generated from schema/61-describe-producers.schema by scripts/generate-codecs.mjs: change that.
// DescribeProducers: the producer state of partitions.

import { getInt64, setInt64 } from '../../lib/int64.ts'
import { codecOf, type Unthrottled } from '../codec.ts'
import { type Reader, readItems } from '../reader.ts'
import type { Writer } from '../writer.ts'

export const describeProducersApi = {
  key: 61, name: 'DescribeProducers', minVersion: 0, maxVersion: 0, flexibleFrom: 0,
  write: writeDescribeProducersRequest, read: readDescribeProducersResponse,
} as const
export const describeProducersCodec = /* @__PURE__ */ codecOf(
  describeProducersApi,
  readDescribeProducersRequest,
  writeDescribeProducersResponse,
)

export interface DescribeProducersRequest {
  topics: TopicRequest[]
  call?: Uint8Array
}

export function readDescribeProducersRequest(reader: Reader, version: number): DescribeProducersRequest {
  const into: DescribeProducersRequest = {
    topics: [],
  }
  into.topics = readItems(reader, version, reader.readArrayCount(true, 3, 88), readTopicRequest)
  for (let tags = reader.readTagCount(); tags > 0; tags--) {
    const tag = reader.readUnsignedVarint()
    const tagEnd = reader.readTagEnd()
    if (tag === 10000) {
      into.call = reader.readBytes(true)
    } else reader.position = tagEnd
    reader.endTag(tagEnd)
  }
  return into
}

export function writeDescribeProducersRequest(writer: Writer, version: number, value: DescribeProducersRequest): void {
  writer.writeArrayCount(value.topics.length, true)
  for (const item of value.topics) writeTopicRequest(writer, version, item)
  const tagsMark = writer.beginTags()
  let tags = 0
  if (value.call !== undefined) {
    const mark = writer.beginTag(10000)
    writer.writeBytes(value.call, true)
    writer.endTag(mark)
    tags++
  }
  writer.endTags(tagsMark, tags)
}

export interface TopicRequest {
  name: string
  partitionIndexes: number[]
}

function readTopicRequest(reader: Reader, _version: number): TopicRequest {
  const into: TopicRequest = {
    name: '',
    partitionIndexes: [],
  }
  into.name = reader.readString(true)
  into.partitionIndexes = reader.readInt32s(reader.readArrayCount(true, 4, 104))
  reader.skipTaggedFields()
  return into
}

function writeTopicRequest(writer: Writer, _version: number, value: TopicRequest): void {
  writer.writeString(value.name, true)
  writer.writeArrayCount(value.partitionIndexes.length, true)
  writer.writeInt32s(value.partitionIndexes)
  writer.writeUnsignedVarint(0)
}

export interface DescribeProducersResponse {
  throttleTimeMs: number
  topics: TopicResponse[]
  callResult?: Uint8Array
}

export function readDescribeProducersResponse(reader: Reader, version: number): DescribeProducersResponse {
  const into: DescribeProducersResponse = {
    throttleTimeMs: 0,
    topics: [],
  }
  into.throttleTimeMs = reader.readInt32()
  into.topics = readItems(reader, version, reader.readArrayCount(true, 3, 88), readTopicResponse)
  for (let tags = reader.readTagCount(); tags > 0; tags--) {
    const tag = reader.readUnsignedVarint()
    const tagEnd = reader.readTagEnd()
    if (tag === 10000) {
      into.callResult = reader.readBytes(true)
    } else reader.position = tagEnd
    reader.endTag(tagEnd)
  }
  return into
}

export function writeDescribeProducersResponse(
  writer: Writer,
  version: number,
  value: Unthrottled<DescribeProducersResponse> & Partial<DescribeProducersResponse>,
): void {
  writer.writeInt32(value.throttleTimeMs ?? 0)
  writer.writeArrayCount(value.topics.length, true)
  for (const item of value.topics) writeTopicResponse(writer, version, item)
  const tagsMark = writer.beginTags()
  let tags = 0
  if (value.callResult !== undefined) {
    const mark = writer.beginTag(10000)
    writer.writeBytes(value.callResult, true)
    writer.endTag(mark)
    tags++
  }
  writer.endTags(tagsMark, tags)
}

export interface TopicResponse {
  name: string
  partitions: PartitionResponse[]
}

function readTopicResponse(reader: Reader, version: number): TopicResponse {
  const into: TopicResponse = {
    name: '',
    partitions: [],
  }
  into.name = reader.readString(true)
  into.partitions = readItems(reader, version, reader.readArrayCount(true, 9, 104), readPartitionResponse)
  reader.skipTaggedFields()
  return into
}

function writeTopicResponse(writer: Writer, version: number, value: TopicResponse): void {
  writer.writeString(value.name, true)
  writer.writeArrayCount(value.partitions.length, true)
  for (const item of value.partitions) writePartitionResponse(writer, version, item)
  writer.writeUnsignedVarint(0)
}

export interface PartitionResponse {
  partitionIndex: number
  errorCode: number
  errorMessage: string | null
  activeProducers: ProducerState[]
}

function readPartitionResponse(reader: Reader, version: number): PartitionResponse {
  const into: PartitionResponse = {
    partitionIndex: 0,
    errorCode: 0,
    errorMessage: null,
    activeProducers: [],
  }
  const { view } = reader
  const at = reader.take(6)
  into.partitionIndex = view.getInt32(at)
  into.errorCode = view.getInt16(at + 4)
  into.errorMessage = reader.readNullableString(true)
  into.activeProducers = readItems(reader, version, reader.readArrayCount(true, 37, 136), readProducerState)
  reader.skipTaggedFields()
  return into
}

function writePartitionResponse(writer: Writer, version: number, value: PartitionResponse): void {
  const at = writer.reserve(6)
  writer.view.setInt32(at, value.partitionIndex)
  writer.view.setInt16(at + 4, value.errorCode)
  writer.writeNullableString(value.errorMessage, true)
  writer.writeArrayCount(value.activeProducers.length, true)
  for (const item of value.activeProducers) writeProducerState(writer, version, item)
  if (value.errorCode !== 0) writer.noteError(value.errorCode)
  writer.writeUnsignedVarint(0)
}

export interface ProducerState {
  producerId: number
  producerEpoch: number
  lastSequence: number
  lastTimestamp: number
  coordinatorEpoch: number
  currentTxnStartOffset: number
}

function readProducerState(reader: Reader, _version: number): ProducerState {
  const into: ProducerState = {
    producerId: 0,
    producerEpoch: 0,
    lastSequence: -1,
    lastTimestamp: -1,
    coordinatorEpoch: 0,
    currentTxnStartOffset: -1,
  }
  const { view } = reader
  const at = reader.take(36)
  into.producerId = getInt64(view, at)
  into.producerEpoch = view.getInt32(at + 8)
  into.lastSequence = view.getInt32(at + 12)
  into.lastTimestamp = getInt64(view, at + 16)
  into.coordinatorEpoch = view.getInt32(at + 24)
  into.currentTxnStartOffset = getInt64(view, at + 28)
  reader.skipTaggedFields()
  return into
}

function writeProducerState(writer: Writer, _version: number, value: ProducerState): void {
  const at = writer.reserve(36)
  setInt64(writer.view, at, value.producerId)
  writer.view.setInt32(at + 8, value.producerEpoch)
  writer.view.setInt32(at + 12, value.lastSequence)
  setInt64(writer.view, at + 16, value.lastTimestamp)
  writer.view.setInt32(at + 24, value.coordinatorEpoch)
  setInt64(writer.view, at + 28, value.currentTxnStartOffset)
  writer.writeUnsignedVarint(0)
}
