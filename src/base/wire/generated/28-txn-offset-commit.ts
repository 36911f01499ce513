// Generated from schema/28-txn-offset-commit.schema by scripts/generate-codecs.mjs: change that.
// TxnOffsetCommit: commits a group's offsets within a transaction.
//
// v2 leader epoch   v3 flexible; member and generation   v4 TRANSACTION_ABORTABLE   v5 adds the group   v6 topic ids

import { ZERO_UUID } from '../../model/uuid.ts'
import { getInt64, setInt64 } from '../../lib/int64.ts'
import { codecOf, type Unthrottled } from '../codec.ts'
import { type Reader, readItems } from '../reader.ts'
import type { Writer } from '../writer.ts'

export const txnOffsetCommitApi = {
  key: 28, name: 'TxnOffsetCommit', minVersion: 0, maxVersion: 6, flexibleFrom: 3,
  write: writeTxnOffsetCommitRequest, read: readTxnOffsetCommitResponse,
} as const
export const txnOffsetCommitCodec = /* @__PURE__ */ codecOf(
  txnOffsetCommitApi,
  readTxnOffsetCommitRequest,
  writeTxnOffsetCommitResponse,
)

export interface TxnOffsetCommitRequest {
  transactionalId: string
  groupId: string
  producerId: number
  producerEpoch: number
  generationId: number
  memberId: string
  groupInstanceId: string | null
  topics: TxnOffsetCommitRequestTopic[]
}

export function readTxnOffsetCommitRequest(reader: Reader, version: number): TxnOffsetCommitRequest {
  const flexible = version >= 3
  const into: TxnOffsetCommitRequest = {
    transactionalId: '',
    groupId: '',
    producerId: 0,
    producerEpoch: 0,
    generationId: -1,
    memberId: '',
    groupInstanceId: null,
    topics: [],
  }
  const { view } = reader
  into.transactionalId = reader.readString(flexible)
  into.groupId = reader.readString(flexible)
  const at = reader.take(10)
  into.producerId = getInt64(view, at)
  into.producerEpoch = view.getInt16(at + 8)
  if (version >= 3) {
    into.generationId = reader.readInt32()
    into.memberId = reader.readString(true)
    into.groupInstanceId = reader.readNullableString(true)
  }
  into.topics = readItems(reader, version, reader.readArrayCount(flexible, 3, 96), readTxnOffsetCommitRequestTopic)
  if (flexible) reader.skipTaggedFields()
  return into
}

export function writeTxnOffsetCommitRequest(writer: Writer, version: number, value: TxnOffsetCommitRequest): void {
  const flexible = version >= 3
  writer.writeString(value.transactionalId, flexible)
  writer.writeString(value.groupId, flexible)
  const at = writer.reserve(10)
  setInt64(writer.view, at, value.producerId)
  writer.view.setInt16(at + 8, value.producerEpoch)
  if (version >= 3) {
    writer.writeInt32(value.generationId)
    writer.writeString(value.memberId, true)
    writer.writeNullableString(value.groupInstanceId, true)
  }
  writer.writeArrayCount(value.topics.length, flexible)
  for (const item of value.topics) writeTxnOffsetCommitRequestTopic(writer, version, item)
  if (flexible) writer.writeUnsignedVarint(0)
}

export interface TxnOffsetCommitRequestTopic {
  name: string
  topicId: string
  partitions: TxnOffsetCommitRequestPartition[]
}

function readTxnOffsetCommitRequestTopic(reader: Reader, version: number): TxnOffsetCommitRequestTopic {
  const flexible = version >= 3
  const into: TxnOffsetCommitRequestTopic = {
    name: '',
    topicId: ZERO_UUID,
    partitions: [],
  }
  if (version <= 5) into.name = reader.readString(flexible)
  if (version >= 6) into.topicId = reader.readUuid()
  into.partitions = readItems(
    reader,
    version,
    reader.readArrayCount(flexible, 14, 88),
    readTxnOffsetCommitRequestPartition,
  )
  if (flexible) reader.skipTaggedFields()
  return into
}

function writeTxnOffsetCommitRequestTopic(writer: Writer, version: number, value: TxnOffsetCommitRequestTopic): void {
  const flexible = version >= 3
  if (version <= 5) writer.writeString(value.name, flexible)
  if (version >= 6) writer.writeUuid(value.topicId)
  writer.writeArrayCount(value.partitions.length, flexible)
  for (const item of value.partitions) writeTxnOffsetCommitRequestPartition(writer, version, item)
  if (flexible) writer.writeUnsignedVarint(0)
}

export interface TxnOffsetCommitRequestPartition {
  partitionIndex: number
  committedOffset: number
  committedLeaderEpoch: number
  committedMetadata: string | null
}

function readTxnOffsetCommitRequestPartition(reader: Reader, version: number): TxnOffsetCommitRequestPartition {
  const flexible = version >= 3
  const into: TxnOffsetCommitRequestPartition = {
    partitionIndex: 0,
    committedOffset: 0,
    committedLeaderEpoch: -1,
    committedMetadata: '',
  }
  const { view } = reader
  const at = reader.take(12)
  into.partitionIndex = view.getInt32(at)
  into.committedOffset = getInt64(view, at + 4)
  if (version >= 2) into.committedLeaderEpoch = reader.readInt32()
  into.committedMetadata = reader.readNullableString(flexible)
  if (flexible) reader.skipTaggedFields()
  return into
}

function writeTxnOffsetCommitRequestPartition(
  writer: Writer,
  version: number,
  value: TxnOffsetCommitRequestPartition,
): void {
  const flexible = version >= 3
  const at = writer.reserve(12)
  writer.view.setInt32(at, value.partitionIndex)
  setInt64(writer.view, at + 4, value.committedOffset)
  if (version >= 2) writer.writeInt32(value.committedLeaderEpoch)
  writer.writeNullableString(value.committedMetadata, flexible)
  if (flexible) writer.writeUnsignedVarint(0)
}

export interface TxnOffsetCommitResponse {
  throttleTimeMs: number
  topics: TxnOffsetCommitResponseTopic[]
}

export function readTxnOffsetCommitResponse(reader: Reader, version: number): TxnOffsetCommitResponse {
  const flexible = version >= 3
  const into: TxnOffsetCommitResponse = {
    throttleTimeMs: 0,
    topics: [],
  }
  into.throttleTimeMs = reader.readInt32()
  into.topics = readItems(reader, version, reader.readArrayCount(flexible, 3, 96), readTxnOffsetCommitResponseTopic)
  if (flexible) reader.skipTaggedFields()
  return into
}

export function writeTxnOffsetCommitResponse(
  writer: Writer,
  version: number,
  value: Unthrottled<TxnOffsetCommitResponse> & Partial<TxnOffsetCommitResponse>,
): void {
  const flexible = version >= 3
  writer.writeInt32(value.throttleTimeMs ?? 0)
  writer.writeArrayCount(value.topics.length, flexible)
  for (const item of value.topics) writeTxnOffsetCommitResponseTopic(writer, version, item)
  if (flexible) writer.writeUnsignedVarint(0)
}

export interface TxnOffsetCommitResponseTopic {
  name: string
  topicId: string
  partitions: TxnOffsetCommitResponsePartition[]
}

function readTxnOffsetCommitResponseTopic(reader: Reader, version: number): TxnOffsetCommitResponseTopic {
  const flexible = version >= 3
  const into: TxnOffsetCommitResponseTopic = {
    name: '',
    topicId: ZERO_UUID,
    partitions: [],
  }
  if (version <= 5) into.name = reader.readString(flexible)
  if (version >= 6) into.topicId = reader.readUuid()
  into.partitions = readItems(
    reader,
    version,
    reader.readArrayCount(flexible, 6, 56),
    readTxnOffsetCommitResponsePartition,
  )
  if (flexible) reader.skipTaggedFields()
  return into
}

function writeTxnOffsetCommitResponseTopic(writer: Writer, version: number, value: TxnOffsetCommitResponseTopic): void {
  const flexible = version >= 3
  if (version <= 5) writer.writeString(value.name, flexible)
  if (version >= 6) writer.writeUuid(value.topicId)
  writer.writeArrayCount(value.partitions.length, flexible)
  for (const item of value.partitions) writeTxnOffsetCommitResponsePartition(writer, version, item)
  if (flexible) writer.writeUnsignedVarint(0)
}

export interface TxnOffsetCommitResponsePartition {
  partitionIndex: number
  errorCode: number
}

function readTxnOffsetCommitResponsePartition(reader: Reader, version: number): TxnOffsetCommitResponsePartition {
  const flexible = version >= 3
  const into: TxnOffsetCommitResponsePartition = {
    partitionIndex: 0,
    errorCode: 0,
  }
  const { view } = reader
  const at = reader.take(6)
  into.partitionIndex = view.getInt32(at)
  into.errorCode = view.getInt16(at + 4)
  if (flexible) reader.skipTaggedFields()
  return into
}

function writeTxnOffsetCommitResponsePartition(
  writer: Writer,
  version: number,
  value: TxnOffsetCommitResponsePartition,
): void {
  const flexible = version >= 3
  const at = writer.reserve(6)
  writer.view.setInt32(at, value.partitionIndex)
  writer.view.setInt16(at + 4, value.errorCode)
  if (value.errorCode !== 0) writer.noteError(value.errorCode)
  if (flexible) writer.writeUnsignedVarint(0)
}
