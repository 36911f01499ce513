// Generated from schema/24-add-partitions-to-txn.schema by scripts/generate-codecs.mjs: change that.
// AddPartitionsToTxn: partitions that a transaction will write to. Up to v3 producers send it, from v4 on brokers.
//
// v2 PRODUCER_FENCED   v3 flexible   v4 several transactions, verify_only   v5 TRANSACTION_ABORTABLE

import { getInt64, setInt64 } from '../../lib/int64.ts'
import { codecOf, type Unthrottled } from '../codec.ts'
import { type Reader, readItems } from '../reader.ts'
import type { Writer } from '../writer.ts'

export const addPartitionsToTxnApi = {
  key: 24, name: 'AddPartitionsToTxn', minVersion: 0, maxVersion: 5, flexibleFrom: 3,
  write: writeAddPartitionsToTxnRequest, read: readAddPartitionsToTxnResponse,
} as const
export const addPartitionsToTxnCodec = /* @__PURE__ */ codecOf(
  addPartitionsToTxnApi,
  readAddPartitionsToTxnRequest,
  writeAddPartitionsToTxnResponse,
)

export interface AddPartitionsToTxnRequest {
  transactions: AddPartitionsToTxnTransaction[]
  v3AndBelowTransactionalId: string
  v3AndBelowProducerId: number
  v3AndBelowProducerEpoch: number
  v3AndBelowTopics: AddPartitionsToTxnTopicV3[]
}

export function readAddPartitionsToTxnRequest(reader: Reader, version: number): AddPartitionsToTxnRequest {
  const flexible = version >= 3
  const into: AddPartitionsToTxnRequest = {
    transactions: [],
    v3AndBelowTransactionalId: '',
    v3AndBelowProducerId: 0,
    v3AndBelowProducerEpoch: 0,
    v3AndBelowTopics: [],
  }
  const { view } = reader
  if (version >= 4) {
    into.transactions = readItems(
      reader,
      version,
      reader.readArrayCount(true, 14, 128),
      readAddPartitionsToTxnTransaction,
    )
  }
  if (version <= 3) {
    into.v3AndBelowTransactionalId = reader.readString(flexible)
    const at = reader.take(10)
    into.v3AndBelowProducerId = getInt64(view, at)
    into.v3AndBelowProducerEpoch = view.getInt16(at + 8)
    into.v3AndBelowTopics = readItems(
      reader,
      version,
      reader.readArrayCount(flexible, 3, 88),
      readAddPartitionsToTxnTopicV3,
    )
  }
  if (flexible) reader.skipTaggedFields()
  return into
}

export function writeAddPartitionsToTxnRequest(
  writer: Writer,
  version: number,
  value: AddPartitionsToTxnRequest,
): void {
  const flexible = version >= 3
  if (version >= 4) {
    writer.writeArrayCount(value.transactions.length, true)
    for (const item of value.transactions) writeAddPartitionsToTxnTransaction(writer, version, item)
  }
  if (version <= 3) {
    writer.writeString(value.v3AndBelowTransactionalId, flexible)
    const at = writer.reserve(10)
    setInt64(writer.view, at, value.v3AndBelowProducerId)
    writer.view.setInt16(at + 8, value.v3AndBelowProducerEpoch)
    writer.writeArrayCount(value.v3AndBelowTopics.length, flexible)
    for (const item of value.v3AndBelowTopics) writeAddPartitionsToTxnTopicV3(writer, version, item)
  }
  if (flexible) writer.writeUnsignedVarint(0)
}

export interface AddPartitionsToTxnTransaction {
  transactionalId: string
  producerId: number
  producerEpoch: number
  verifyOnly: boolean
  topics: AddPartitionsToTxnTopic[]
}

function readAddPartitionsToTxnTransaction(reader: Reader, version: number): AddPartitionsToTxnTransaction {
  const into: AddPartitionsToTxnTransaction = {
    transactionalId: '',
    producerId: 0,
    producerEpoch: 0,
    verifyOnly: false,
    topics: [],
  }
  const { view } = reader
  into.transactionalId = reader.readString(true)
  const at = reader.take(11)
  into.producerId = getInt64(view, at)
  into.producerEpoch = view.getInt16(at + 8)
  into.verifyOnly = view.getInt8(at + 10) !== 0
  into.topics = readItems(reader, version, reader.readArrayCount(true, 3, 88), readAddPartitionsToTxnTopic)
  reader.skipTaggedFields()
  return into
}

function writeAddPartitionsToTxnTransaction(
  writer: Writer,
  version: number,
  value: AddPartitionsToTxnTransaction,
): void {
  writer.writeString(value.transactionalId, true)
  const at = writer.reserve(11)
  setInt64(writer.view, at, value.producerId)
  writer.view.setInt16(at + 8, value.producerEpoch)
  writer.view.setInt8(at + 10, value.verifyOnly ? 1 : 0)
  writer.writeArrayCount(value.topics.length, true)
  for (const item of value.topics) writeAddPartitionsToTxnTopic(writer, version, item)
  writer.writeUnsignedVarint(0)
}

export interface AddPartitionsToTxnTopic {
  name: string
  partitions: number[]
}

function readAddPartitionsToTxnTopic(reader: Reader, _version: number): AddPartitionsToTxnTopic {
  const into: AddPartitionsToTxnTopic = {
    name: '',
    partitions: [],
  }
  into.name = reader.readString(true)
  into.partitions = reader.readInt32s(reader.readArrayCount(true, 4, 104))
  reader.skipTaggedFields()
  return into
}

function writeAddPartitionsToTxnTopic(writer: Writer, _version: number, value: AddPartitionsToTxnTopic): void {
  writer.writeString(value.name, true)
  writer.writeArrayCount(value.partitions.length, true)
  writer.writeInt32s(value.partitions)
  writer.writeUnsignedVarint(0)
}

export interface AddPartitionsToTxnTopicV3 {
  name: string
  partitions: number[]
}

function readAddPartitionsToTxnTopicV3(reader: Reader, version: number): AddPartitionsToTxnTopicV3 {
  const flexible = version >= 3
  const into: AddPartitionsToTxnTopicV3 = {
    name: '',
    partitions: [],
  }
  into.name = reader.readString(flexible)
  into.partitions = reader.readInt32s(reader.readArrayCount(flexible, 4, 104))
  if (flexible) reader.skipTaggedFields()
  return into
}

function writeAddPartitionsToTxnTopicV3(writer: Writer, version: number, value: AddPartitionsToTxnTopicV3): void {
  const flexible = version >= 3
  writer.writeString(value.name, flexible)
  writer.writeArrayCount(value.partitions.length, flexible)
  writer.writeInt32s(value.partitions)
  if (flexible) writer.writeUnsignedVarint(0)
}

export interface AddPartitionsToTxnResponse {
  throttleTimeMs: number
  errorCode: number
  resultsByTransaction: AddPartitionsToTxnResult[]
  resultsByTopicV3AndBelow: AddPartitionsToTxnTopicResultV3[]
}

export function readAddPartitionsToTxnResponse(reader: Reader, version: number): AddPartitionsToTxnResponse {
  const flexible = version >= 3
  const into: AddPartitionsToTxnResponse = {
    throttleTimeMs: 0,
    errorCode: 0,
    resultsByTransaction: [],
    resultsByTopicV3AndBelow: [],
  }
  into.throttleTimeMs = reader.readInt32()
  if (version >= 4) {
    into.errorCode = reader.readInt16()
    into.resultsByTransaction = readItems(
      reader,
      version,
      reader.readArrayCount(true, 3, 88),
      readAddPartitionsToTxnResult,
    )
  }
  if (version <= 3) {
    into.resultsByTopicV3AndBelow = readItems(
      reader,
      version,
      reader.readArrayCount(flexible, 3, 88),
      readAddPartitionsToTxnTopicResultV3,
    )
  }
  if (flexible) reader.skipTaggedFields()
  return into
}

export function writeAddPartitionsToTxnResponse(
  writer: Writer,
  version: number,
  value: Unthrottled<AddPartitionsToTxnResponse> & Partial<AddPartitionsToTxnResponse>,
): void {
  const flexible = version >= 3
  writer.writeInt32(value.throttleTimeMs ?? 0)
  if (version >= 4) {
    writer.writeInt16(value.errorCode)
    writer.writeArrayCount(value.resultsByTransaction.length, true)
    for (const item of value.resultsByTransaction) writeAddPartitionsToTxnResult(writer, version, item)
    if (value.errorCode !== 0) writer.noteError(value.errorCode)
  }
  if (version <= 3) {
    writer.writeArrayCount(value.resultsByTopicV3AndBelow.length, flexible)
    for (const item of value.resultsByTopicV3AndBelow) writeAddPartitionsToTxnTopicResultV3(writer, version, item)
  }
  if (flexible) writer.writeUnsignedVarint(0)
}

export interface AddPartitionsToTxnResult {
  transactionalId: string
  topicResults: AddPartitionsToTxnTopicResult[]
}

function readAddPartitionsToTxnResult(reader: Reader, version: number): AddPartitionsToTxnResult {
  const into: AddPartitionsToTxnResult = {
    transactionalId: '',
    topicResults: [],
  }
  into.transactionalId = reader.readString(true)
  into.topicResults = readItems(reader, version, reader.readArrayCount(true, 3, 88), readAddPartitionsToTxnTopicResult)
  reader.skipTaggedFields()
  return into
}

function writeAddPartitionsToTxnResult(writer: Writer, version: number, value: AddPartitionsToTxnResult): void {
  writer.writeString(value.transactionalId, true)
  writer.writeArrayCount(value.topicResults.length, true)
  for (const item of value.topicResults) writeAddPartitionsToTxnTopicResult(writer, version, item)
  writer.writeUnsignedVarint(0)
}

export interface AddPartitionsToTxnTopicResult {
  name: string
  resultsByPartition: AddPartitionsToTxnPartitionResult[]
}

function readAddPartitionsToTxnTopicResult(reader: Reader, version: number): AddPartitionsToTxnTopicResult {
  const into: AddPartitionsToTxnTopicResult = {
    name: '',
    resultsByPartition: [],
  }
  into.name = reader.readString(true)
  into.resultsByPartition = readItems(
    reader,
    version,
    reader.readArrayCount(true, 7, 56),
    readAddPartitionsToTxnPartitionResult,
  )
  reader.skipTaggedFields()
  return into
}

function writeAddPartitionsToTxnTopicResult(
  writer: Writer,
  version: number,
  value: AddPartitionsToTxnTopicResult,
): void {
  writer.writeString(value.name, true)
  writer.writeArrayCount(value.resultsByPartition.length, true)
  for (const item of value.resultsByPartition) writeAddPartitionsToTxnPartitionResult(writer, version, item)
  writer.writeUnsignedVarint(0)
}

export interface AddPartitionsToTxnPartitionResult {
  partitionIndex: number
  partitionErrorCode: number
}

function readAddPartitionsToTxnPartitionResult(reader: Reader, _version: number): AddPartitionsToTxnPartitionResult {
  const into: AddPartitionsToTxnPartitionResult = {
    partitionIndex: 0,
    partitionErrorCode: 0,
  }
  const { view } = reader
  const at = reader.take(6)
  into.partitionIndex = view.getInt32(at)
  into.partitionErrorCode = view.getInt16(at + 4)
  reader.skipTaggedFields()
  return into
}

function writeAddPartitionsToTxnPartitionResult(
  writer: Writer,
  _version: number,
  value: AddPartitionsToTxnPartitionResult,
): void {
  const at = writer.reserve(6)
  writer.view.setInt32(at, value.partitionIndex)
  writer.view.setInt16(at + 4, value.partitionErrorCode)
  writer.writeUnsignedVarint(0)
}

export interface AddPartitionsToTxnTopicResultV3 {
  name: string
  resultsByPartition: AddPartitionsToTxnPartitionResultV3[]
}

function readAddPartitionsToTxnTopicResultV3(reader: Reader, version: number): AddPartitionsToTxnTopicResultV3 {
  const flexible = version >= 3
  const into: AddPartitionsToTxnTopicResultV3 = {
    name: '',
    resultsByPartition: [],
  }
  into.name = reader.readString(flexible)
  into.resultsByPartition = readItems(
    reader,
    version,
    reader.readArrayCount(flexible, 6, 56),
    readAddPartitionsToTxnPartitionResultV3,
  )
  if (flexible) reader.skipTaggedFields()
  return into
}

function writeAddPartitionsToTxnTopicResultV3(
  writer: Writer,
  version: number,
  value: AddPartitionsToTxnTopicResultV3,
): void {
  const flexible = version >= 3
  writer.writeString(value.name, flexible)
  writer.writeArrayCount(value.resultsByPartition.length, flexible)
  for (const item of value.resultsByPartition) writeAddPartitionsToTxnPartitionResultV3(writer, version, item)
  if (flexible) writer.writeUnsignedVarint(0)
}

export interface AddPartitionsToTxnPartitionResultV3 {
  partitionIndex: number
  partitionErrorCode: number
}

function readAddPartitionsToTxnPartitionResultV3(reader: Reader, version: number): AddPartitionsToTxnPartitionResultV3 {
  const flexible = version >= 3
  const into: AddPartitionsToTxnPartitionResultV3 = {
    partitionIndex: 0,
    partitionErrorCode: 0,
  }
  const { view } = reader
  const at = reader.take(6)
  into.partitionIndex = view.getInt32(at)
  into.partitionErrorCode = view.getInt16(at + 4)
  if (flexible) reader.skipTaggedFields()
  return into
}

function writeAddPartitionsToTxnPartitionResultV3(
  writer: Writer,
  version: number,
  value: AddPartitionsToTxnPartitionResultV3,
): void {
  const flexible = version >= 3
  const at = writer.reserve(6)
  writer.view.setInt32(at, value.partitionIndex)
  writer.view.setInt16(at + 4, value.partitionErrorCode)
  if (flexible) writer.writeUnsignedVarint(0)
}
