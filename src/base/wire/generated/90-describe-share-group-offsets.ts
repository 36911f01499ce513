// Generated from schema/90-describe-share-group-offsets.schema by scripts/generate-codecs.mjs: change that.
// DescribeShareGroupOffsets (KIP-932): the start offsets and the lag of share groups.

import { ZERO_UUID } from '../../model/uuid.ts'
import { getInt64, setInt64 } from '../../lib/int64.ts'
import { codecOf, type Unthrottled } from '../codec.ts'
import { type Reader, readItems } from '../reader.ts'
import type { Writer } from '../writer.ts'

export const describeShareGroupOffsetsApi = {
  key: 90, name: 'DescribeShareGroupOffsets', minVersion: 0, maxVersion: 1, flexibleFrom: 0,
  write: writeDescribeShareGroupOffsetsRequest, read: readDescribeShareGroupOffsetsResponse,
} as const
export const describeShareGroupOffsetsCodec = /* @__PURE__ */ codecOf(
  describeShareGroupOffsetsApi,
  readDescribeShareGroupOffsetsRequest,
  writeDescribeShareGroupOffsetsResponse,
)

export interface DescribeShareGroupOffsetsRequest {
  groups: DescribeShareGroupOffsetsRequestGroup[]
}

export function readDescribeShareGroupOffsetsRequest(
  reader: Reader,
  version: number,
): DescribeShareGroupOffsetsRequest {
  const into: DescribeShareGroupOffsetsRequest = {
    groups: [],
  }
  into.groups = readItems(
    reader,
    version,
    reader.readArrayCount(true, 3, 88),
    readDescribeShareGroupOffsetsRequestGroup,
  )
  reader.skipTaggedFields()
  return into
}

export function writeDescribeShareGroupOffsetsRequest(
  writer: Writer,
  version: number,
  value: DescribeShareGroupOffsetsRequest,
): void {
  writer.writeArrayCount(value.groups.length, true)
  for (const item of value.groups) writeDescribeShareGroupOffsetsRequestGroup(writer, version, item)
  writer.writeUnsignedVarint(0)
}

export interface DescribeShareGroupOffsetsRequestGroup {
  groupId: string
  topics: DescribeShareGroupOffsetsRequestTopic[] | null
}

function readDescribeShareGroupOffsetsRequestGroup(
  reader: Reader,
  version: number,
): DescribeShareGroupOffsetsRequestGroup {
  const into: DescribeShareGroupOffsetsRequestGroup = {
    groupId: '',
    topics: [],
  }
  into.groupId = reader.readString(true)
  const topicsCount = reader.readNullableArrayCount(true, 3, 88)
  into.topics =
    topicsCount < 0
      ? null
      : readItems(reader, version, topicsCount, readDescribeShareGroupOffsetsRequestTopic)
  reader.skipTaggedFields()
  return into
}

function writeDescribeShareGroupOffsetsRequestGroup(
  writer: Writer,
  version: number,
  value: DescribeShareGroupOffsetsRequestGroup,
): void {
  writer.writeString(value.groupId, true)
  writer.writeNullableArrayCount(value.topics === null ? -1 : value.topics.length, true)
  if (value.topics !== null) {
    for (const item of value.topics) writeDescribeShareGroupOffsetsRequestTopic(writer, version, item)
  }
  writer.writeUnsignedVarint(0)
}

export interface DescribeShareGroupOffsetsRequestTopic {
  topicName: string
  partitions: number[]
}

function readDescribeShareGroupOffsetsRequestTopic(
  reader: Reader,
  _version: number,
): DescribeShareGroupOffsetsRequestTopic {
  const into: DescribeShareGroupOffsetsRequestTopic = {
    topicName: '',
    partitions: [],
  }
  into.topicName = reader.readString(true)
  into.partitions = reader.readInt32s(reader.readArrayCount(true, 4, 104))
  reader.skipTaggedFields()
  return into
}

function writeDescribeShareGroupOffsetsRequestTopic(
  writer: Writer,
  _version: number,
  value: DescribeShareGroupOffsetsRequestTopic,
): void {
  writer.writeString(value.topicName, true)
  writer.writeArrayCount(value.partitions.length, true)
  writer.writeInt32s(value.partitions)
  writer.writeUnsignedVarint(0)
}

export interface DescribeShareGroupOffsetsResponse {
  throttleTimeMs: number
  groups: DescribeShareGroupOffsetsResponseGroup[]
}

export function readDescribeShareGroupOffsetsResponse(
  reader: Reader,
  version: number,
): DescribeShareGroupOffsetsResponse {
  const into: DescribeShareGroupOffsetsResponse = {
    throttleTimeMs: 0,
    groups: [],
  }
  into.throttleTimeMs = reader.readInt32()
  into.groups = readItems(
    reader,
    version,
    reader.readArrayCount(true, 6, 104),
    readDescribeShareGroupOffsetsResponseGroup,
  )
  reader.skipTaggedFields()
  return into
}

export function writeDescribeShareGroupOffsetsResponse(
  writer: Writer,
  version: number,
  value: Unthrottled<DescribeShareGroupOffsetsResponse> & Partial<DescribeShareGroupOffsetsResponse>,
): void {
  writer.writeInt32(value.throttleTimeMs ?? 0)
  writer.writeArrayCount(value.groups.length, true)
  for (const item of value.groups) writeDescribeShareGroupOffsetsResponseGroup(writer, version, item)
  writer.writeUnsignedVarint(0)
}

export interface DescribeShareGroupOffsetsResponseGroup {
  groupId: string
  topics: DescribeShareGroupOffsetsResponseTopic[]
  errorCode: number
  errorMessage: string | null
}

function readDescribeShareGroupOffsetsResponseGroup(
  reader: Reader,
  version: number,
): DescribeShareGroupOffsetsResponseGroup {
  const into: DescribeShareGroupOffsetsResponseGroup = {
    groupId: '',
    topics: [],
    errorCode: 0,
    errorMessage: null,
  }
  into.groupId = reader.readString(true)
  into.topics = readItems(
    reader,
    version,
    reader.readArrayCount(true, 19, 96),
    readDescribeShareGroupOffsetsResponseTopic,
  )
  into.errorCode = reader.readInt16()
  into.errorMessage = reader.readNullableString(true)
  reader.skipTaggedFields()
  return into
}

function writeDescribeShareGroupOffsetsResponseGroup(
  writer: Writer,
  version: number,
  value: DescribeShareGroupOffsetsResponseGroup,
): void {
  writer.writeString(value.groupId, true)
  writer.writeArrayCount(value.topics.length, true)
  for (const item of value.topics) writeDescribeShareGroupOffsetsResponseTopic(writer, version, item)
  writer.writeInt16(value.errorCode)
  writer.writeNullableString(value.errorMessage, true)
  if (value.errorCode !== 0) writer.noteError(value.errorCode)
  writer.writeUnsignedVarint(0)
}

export interface DescribeShareGroupOffsetsResponseTopic {
  topicName: string
  topicId: string
  partitions: DescribeShareGroupOffsetsResponsePartition[]
}

function readDescribeShareGroupOffsetsResponseTopic(
  reader: Reader,
  version: number,
): DescribeShareGroupOffsetsResponseTopic {
  const into: DescribeShareGroupOffsetsResponseTopic = {
    topicName: '',
    topicId: ZERO_UUID,
    partitions: [],
  }
  into.topicName = reader.readString(true)
  into.topicId = reader.readUuid()
  into.partitions = readItems(
    reader,
    version,
    reader.readArrayCount(true, 20, 120),
    readDescribeShareGroupOffsetsResponsePartition,
  )
  reader.skipTaggedFields()
  return into
}

function writeDescribeShareGroupOffsetsResponseTopic(
  writer: Writer,
  version: number,
  value: DescribeShareGroupOffsetsResponseTopic,
): void {
  writer.writeString(value.topicName, true)
  writer.writeUuid(value.topicId)
  writer.writeArrayCount(value.partitions.length, true)
  for (const item of value.partitions) writeDescribeShareGroupOffsetsResponsePartition(writer, version, item)
  writer.writeUnsignedVarint(0)
}

export interface DescribeShareGroupOffsetsResponsePartition {
  partitionIndex: number
  startOffset: number
  leaderEpoch: number
  lag: number
  errorCode: number
  errorMessage: string | null
}

function readDescribeShareGroupOffsetsResponsePartition(
  reader: Reader,
  version: number,
): DescribeShareGroupOffsetsResponsePartition {
  const into: DescribeShareGroupOffsetsResponsePartition = {
    partitionIndex: 0,
    startOffset: 0,
    leaderEpoch: 0,
    lag: -1,
    errorCode: 0,
    errorMessage: null,
  }
  const { view } = reader
  const at = reader.take(16)
  into.partitionIndex = view.getInt32(at)
  into.startOffset = getInt64(view, at + 4)
  into.leaderEpoch = view.getInt32(at + 12)
  if (version >= 1) {
    const at2 = reader.take(8)
    into.lag = getInt64(view, at2)
  }
  into.errorCode = reader.readInt16()
  into.errorMessage = reader.readNullableString(true)
  reader.skipTaggedFields()
  return into
}

function writeDescribeShareGroupOffsetsResponsePartition(
  writer: Writer,
  version: number,
  value: DescribeShareGroupOffsetsResponsePartition,
): void {
  const at = writer.reserve(16)
  writer.view.setInt32(at, value.partitionIndex)
  setInt64(writer.view, at + 4, value.startOffset)
  writer.view.setInt32(at + 12, value.leaderEpoch)
  if (version >= 1) {
    const at2 = writer.reserve(8)
    setInt64(writer.view, at2, value.lag)
  }
  writer.writeInt16(value.errorCode)
  writer.writeNullableString(value.errorMessage, true)
  if (value.errorCode !== 0) writer.noteError(value.errorCode)
  writer.writeUnsignedVarint(0)
}
