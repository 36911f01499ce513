// Generated from schema/56-alter-partition.schema by scripts/generate-codecs.mjs: change that.
// AlterPartition: a partition's leader proposes a new ISR to the controller.
//
// v2 topic ids   v3 broker epochs
//
// The tag 10000 is millrace's own. It names the member of the new ISR to which the leader hands the partition over.

import { ZERO_UUID } from '../../model/uuid.ts'
import { getInt64, setInt64 } from '../../lib/int64.ts'
import { codecOf, type Unthrottled } from '../codec.ts'
import { type Reader, readItems } from '../reader.ts'
import type { Writer } from '../writer.ts'

export const alterPartitionApi = {
  key: 56, name: 'AlterPartition', minVersion: 2, maxVersion: 3, flexibleFrom: 0,
  write: writeAlterPartitionRequest, read: readAlterPartitionResponse,
} as const
export const alterPartitionCodec = /* @__PURE__ */ codecOf(
  alterPartitionApi,
  readAlterPartitionRequest,
  writeAlterPartitionResponse,
)

export interface AlterPartitionRequest {
  brokerId: number
  brokerEpoch: number
  topics: RequestTopic[]
}

export function readAlterPartitionRequest(reader: Reader, version: number): AlterPartitionRequest {
  const into: AlterPartitionRequest = {
    brokerId: 0,
    brokerEpoch: -1,
    topics: [],
  }
  const { view } = reader
  const at = reader.take(12)
  into.brokerId = view.getInt32(at)
  into.brokerEpoch = getInt64(view, at + 4)
  into.topics = readItems(reader, version, reader.readArrayCount(true, 18, 88), readRequestTopic)
  reader.skipTaggedFields()
  return into
}

export function writeAlterPartitionRequest(writer: Writer, version: number, value: AlterPartitionRequest): void {
  const at = writer.reserve(12)
  writer.view.setInt32(at, value.brokerId)
  setInt64(writer.view, at + 4, value.brokerEpoch)
  writer.writeArrayCount(value.topics.length, true)
  for (const item of value.topics) writeRequestTopic(writer, version, item)
  writer.writeUnsignedVarint(0)
}

export interface RequestTopic {
  topicId: string
  partitions: RequestPartition[]
}

function readRequestTopic(reader: Reader, version: number): RequestTopic {
  const into: RequestTopic = {
    topicId: ZERO_UUID,
    partitions: [],
  }
  into.topicId = reader.readUuid()
  into.partitions = readItems(reader, version, reader.readArrayCount(true, 15, 160), readRequestPartition)
  reader.skipTaggedFields()
  return into
}

function writeRequestTopic(writer: Writer, version: number, value: RequestTopic): void {
  writer.writeUuid(value.topicId)
  writer.writeArrayCount(value.partitions.length, true)
  for (const item of value.partitions) writeRequestPartition(writer, version, item)
  writer.writeUnsignedVarint(0)
}

export interface RequestPartition {
  partitionIndex: number
  leaderEpoch: number
  newIsr: number[]
  newIsrWithEpochs: BrokerState[]
  leaderRecoveryState: number
  partitionEpoch: number
  successor?: number
}

function readRequestPartition(reader: Reader, version: number): RequestPartition {
  const into: RequestPartition = {
    partitionIndex: 0,
    leaderEpoch: 0,
    newIsr: [],
    newIsrWithEpochs: [],
    leaderRecoveryState: 0,
    partitionEpoch: 0,
  }
  const { view } = reader
  const at = reader.take(8)
  into.partitionIndex = view.getInt32(at)
  into.leaderEpoch = view.getInt32(at + 4)
  if (version <= 2) into.newIsr = reader.readInt32s(reader.readArrayCount(true, 4, 16))
  if (version >= 3) {
    into.newIsrWithEpochs = readItems(reader, version, reader.readArrayCount(true, 13, 72), readBrokerState)
  }
  const at2 = reader.take(5)
  into.leaderRecoveryState = view.getInt8(at2)
  into.partitionEpoch = view.getInt32(at2 + 1)
  for (let tags = reader.readTagCount(); tags > 0; tags--) {
    const tag = reader.readUnsignedVarint()
    const tagEnd = reader.readTagEnd()
    if (tag === 10000) {
      into.successor = reader.readInt32()
    } else reader.position = tagEnd
    reader.endTag(tagEnd)
  }
  return into
}

function writeRequestPartition(writer: Writer, version: number, value: RequestPartition): void {
  const at = writer.reserve(8)
  writer.view.setInt32(at, value.partitionIndex)
  writer.view.setInt32(at + 4, value.leaderEpoch)
  if (version <= 2) {
    writer.writeArrayCount(value.newIsr.length, true)
    writer.writeInt32s(value.newIsr)
  }
  if (version >= 3) {
    writer.writeArrayCount(value.newIsrWithEpochs.length, true)
    for (const item of value.newIsrWithEpochs) writeBrokerState(writer, version, item)
  }
  const at2 = writer.reserve(5)
  writer.view.setInt8(at2, value.leaderRecoveryState)
  writer.view.setInt32(at2 + 1, value.partitionEpoch)
  const tagsMark = writer.beginTags()
  let tags = 0
  if (value.successor !== undefined) {
    const mark = writer.beginTag(10000)
    writer.writeInt32(value.successor)
    writer.endTag(mark)
    tags++
  }
  writer.endTags(tagsMark, tags)
}

export interface BrokerState {
  brokerId: number
  brokerEpoch: number
}

function readBrokerState(reader: Reader, _version: number): BrokerState {
  const into: BrokerState = {
    brokerId: 0,
    brokerEpoch: -1,
  }
  const { view } = reader
  const at = reader.take(12)
  into.brokerId = view.getInt32(at)
  into.brokerEpoch = getInt64(view, at + 4)
  reader.skipTaggedFields()
  return into
}

function writeBrokerState(writer: Writer, _version: number, value: BrokerState): void {
  const at = writer.reserve(12)
  writer.view.setInt32(at, value.brokerId)
  setInt64(writer.view, at + 4, value.brokerEpoch)
  writer.writeUnsignedVarint(0)
}

export interface AlterPartitionResponse {
  throttleTimeMs: number
  errorCode: number
  topics: ResponseTopic[]
}

export function readAlterPartitionResponse(reader: Reader, version: number): AlterPartitionResponse {
  const into: AlterPartitionResponse = {
    throttleTimeMs: 0,
    errorCode: 0,
    topics: [],
  }
  const { view } = reader
  const at = reader.take(6)
  into.throttleTimeMs = view.getInt32(at)
  into.errorCode = view.getInt16(at + 4)
  into.topics = readItems(reader, version, reader.readArrayCount(true, 18, 88), readResponseTopic)
  reader.skipTaggedFields()
  return into
}

export function writeAlterPartitionResponse(
  writer: Writer,
  version: number,
  value: Unthrottled<AlterPartitionResponse> & Partial<AlterPartitionResponse>,
): void {
  const at = writer.reserve(6)
  writer.view.setInt32(at, value.throttleTimeMs ?? 0)
  writer.view.setInt16(at + 4, value.errorCode)
  writer.writeArrayCount(value.topics.length, true)
  for (const item of value.topics) writeResponseTopic(writer, version, item)
  if (value.errorCode !== 0) writer.noteError(value.errorCode)
  writer.writeUnsignedVarint(0)
}

export interface ResponseTopic {
  topicId: string
  partitions: ResponsePartition[]
}

function readResponseTopic(reader: Reader, version: number): ResponseTopic {
  const into: ResponseTopic = {
    topicId: ZERO_UUID,
    partitions: [],
  }
  into.topicId = reader.readUuid()
  into.partitions = readItems(reader, version, reader.readArrayCount(true, 21, 128), readResponsePartition)
  reader.skipTaggedFields()
  return into
}

function writeResponseTopic(writer: Writer, version: number, value: ResponseTopic): void {
  writer.writeUuid(value.topicId)
  writer.writeArrayCount(value.partitions.length, true)
  for (const item of value.partitions) writeResponsePartition(writer, version, item)
  writer.writeUnsignedVarint(0)
}

export interface ResponsePartition {
  partitionIndex: number
  errorCode: number
  leaderId: number
  leaderEpoch: number
  isr: number[]
  leaderRecoveryState: number
  partitionEpoch: number
}

function readResponsePartition(reader: Reader, _version: number): ResponsePartition {
  const into: ResponsePartition = {
    partitionIndex: 0,
    errorCode: 0,
    leaderId: 0,
    leaderEpoch: 0,
    isr: [],
    leaderRecoveryState: 0,
    partitionEpoch: 0,
  }
  const { view } = reader
  const at = reader.take(14)
  into.partitionIndex = view.getInt32(at)
  into.errorCode = view.getInt16(at + 4)
  into.leaderId = view.getInt32(at + 6)
  into.leaderEpoch = view.getInt32(at + 10)
  into.isr = reader.readInt32s(reader.readArrayCount(true, 4, 16))
  const at2 = reader.take(5)
  into.leaderRecoveryState = view.getInt8(at2)
  into.partitionEpoch = view.getInt32(at2 + 1)
  reader.skipTaggedFields()
  return into
}

function writeResponsePartition(writer: Writer, _version: number, value: ResponsePartition): void {
  const at = writer.reserve(14)
  writer.view.setInt32(at, value.partitionIndex)
  writer.view.setInt16(at + 4, value.errorCode)
  writer.view.setInt32(at + 6, value.leaderId)
  writer.view.setInt32(at + 10, value.leaderEpoch)
  writer.writeArrayCount(value.isr.length, true)
  writer.writeInt32s(value.isr)
  const at2 = writer.reserve(5)
  writer.view.setInt8(at2, value.leaderRecoveryState)
  writer.view.setInt32(at2 + 1, value.partitionEpoch)
  if (value.errorCode !== 0) writer.noteError(value.errorCode)
  writer.writeUnsignedVarint(0)
}
