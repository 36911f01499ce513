// Generated from schema/65-describe-transactions.schema by scripts/generate-codecs.mjs: change that.
// DescribeTransactions: the state of transactions, and the partitions that have no marker yet.

import { getInt64, setInt64 } from '../../lib/int64.ts'
import { codecOf, type Unthrottled } from '../codec.ts'
import { type Reader, readItems } from '../reader.ts'
import type { Writer } from '../writer.ts'

export const describeTransactionsApi = {
  key: 65, name: 'DescribeTransactions', minVersion: 0, maxVersion: 0, flexibleFrom: 0,
  write: writeDescribeTransactionsRequest, read: readDescribeTransactionsResponse,
} as const
export const describeTransactionsCodec = /* @__PURE__ */ codecOf(
  describeTransactionsApi,
  readDescribeTransactionsRequest,
  writeDescribeTransactionsResponse,
)

export interface DescribeTransactionsRequest {
  transactionalIds: string[]
}

export function readDescribeTransactionsRequest(reader: Reader, _version: number): DescribeTransactionsRequest {
  const into: DescribeTransactionsRequest = {
    transactionalIds: [],
  }
  into.transactionalIds = reader.readStrings(reader.readArrayCount(true, 1, 16), true)
  reader.skipTaggedFields()
  return into
}

export function writeDescribeTransactionsRequest(
  writer: Writer,
  _version: number,
  value: DescribeTransactionsRequest,
): void {
  writer.writeArrayCount(value.transactionalIds.length, true)
  writer.writeStrings(value.transactionalIds, true)
  writer.writeUnsignedVarint(0)
}

export interface DescribeTransactionsResponse {
  throttleTimeMs: number
  transactionStates: TransactionState[]
}

export function readDescribeTransactionsResponse(reader: Reader, version: number): DescribeTransactionsResponse {
  const into: DescribeTransactionsResponse = {
    throttleTimeMs: 0,
    transactionStates: [],
  }
  into.throttleTimeMs = reader.readInt32()
  into.transactionStates = readItems(reader, version, reader.readArrayCount(true, 28, 168), readTransactionState)
  reader.skipTaggedFields()
  return into
}

export function writeDescribeTransactionsResponse(
  writer: Writer,
  version: number,
  value: Unthrottled<DescribeTransactionsResponse> & Partial<DescribeTransactionsResponse>,
): void {
  writer.writeInt32(value.throttleTimeMs ?? 0)
  writer.writeArrayCount(value.transactionStates.length, true)
  for (const item of value.transactionStates) writeTransactionState(writer, version, item)
  writer.writeUnsignedVarint(0)
}

export interface TransactionState {
  errorCode: number
  transactionalId: string
  transactionState: string
  transactionTimeoutMs: number
  transactionStartTimeMs: number
  producerId: number
  producerEpoch: number
  topics: TransactionTopicData[]
}

function readTransactionState(reader: Reader, version: number): TransactionState {
  const into: TransactionState = {
    errorCode: 0,
    transactionalId: '',
    transactionState: '',
    transactionTimeoutMs: 0,
    transactionStartTimeMs: 0,
    producerId: 0,
    producerEpoch: 0,
    topics: [],
  }
  const { view } = reader
  into.errorCode = reader.readInt16()
  into.transactionalId = reader.readString(true)
  into.transactionState = reader.readString(true)
  const at = reader.take(22)
  into.transactionTimeoutMs = view.getInt32(at)
  into.transactionStartTimeMs = getInt64(view, at + 4)
  into.producerId = getInt64(view, at + 12)
  into.producerEpoch = view.getInt16(at + 20)
  into.topics = readItems(reader, version, reader.readArrayCount(true, 3, 88), readTransactionTopicData)
  reader.skipTaggedFields()
  return into
}

function writeTransactionState(writer: Writer, version: number, value: TransactionState): void {
  writer.writeInt16(value.errorCode)
  writer.writeString(value.transactionalId, true)
  writer.writeString(value.transactionState, true)
  const at = writer.reserve(22)
  writer.view.setInt32(at, value.transactionTimeoutMs)
  setInt64(writer.view, at + 4, value.transactionStartTimeMs)
  setInt64(writer.view, at + 12, value.producerId)
  writer.view.setInt16(at + 20, value.producerEpoch)
  writer.writeArrayCount(value.topics.length, true)
  for (const item of value.topics) writeTransactionTopicData(writer, version, item)
  if (value.errorCode !== 0) writer.noteError(value.errorCode)
  writer.writeUnsignedVarint(0)
}

export interface TransactionTopicData {
  topic: string
  partitions: number[]
}

function readTransactionTopicData(reader: Reader, _version: number): TransactionTopicData {
  const into: TransactionTopicData = {
    topic: '',
    partitions: [],
  }
  into.topic = reader.readString(true)
  into.partitions = reader.readInt32s(reader.readArrayCount(true, 4, 16))
  reader.skipTaggedFields()
  return into
}

function writeTransactionTopicData(writer: Writer, _version: number, value: TransactionTopicData): void {
  writer.writeString(value.topic, true)
  writer.writeArrayCount(value.partitions.length, true)
  writer.writeInt32s(value.partitions)
  writer.writeUnsignedVarint(0)
}
