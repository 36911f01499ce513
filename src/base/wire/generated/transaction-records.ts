// Generated from schema/transaction-records.schema by scripts/generate-codecs.mjs: change that.
// Records of __transaction_state, as Kafka's transaction coordinators write them.
//
// A key begins with an int16 that is 0, a value with its version. A null value is a tombstone.
//
// The tag 10000 is millrace's own. Kafka has that epoch only in memory.

import { getInt64, setInt64 } from '../../lib/int64.ts'
import { type Reader, readItems } from '../reader.ts'
import type { Writer } from '../writer.ts'

export interface TransactionLogKey {
  transactionalId: string
}

export function readTransactionLogKey(reader: Reader, _version: number): TransactionLogKey {
  const into: TransactionLogKey = {
    transactionalId: '',
  }
  into.transactionalId = reader.readString(false)
  return into
}

export function writeTransactionLogKey(writer: Writer, _version: number, value: TransactionLogKey): void {
  writer.writeString(value.transactionalId, false)
}

export interface TransactionLogValue {
  producerId: number
  previousProducerId: number
  nextProducerId: number
  producerEpoch: number
  transactionTimeoutMs: number
  transactionStatus: number
  transactionPartitions: PartitionsSchema[] | null
  transactionLastUpdateTimestampMs: number
  transactionStartTimestampMs: number
  clientTransactionVersion: number
  nextProducerEpoch: number
  lastProducerEpoch: number
}

export function readTransactionLogValue(reader: Reader, version: number): TransactionLogValue {
  const flexible = version >= 1
  const into: TransactionLogValue = {
    producerId: 0,
    previousProducerId: -1,
    nextProducerId: -1,
    producerEpoch: 0,
    transactionTimeoutMs: 0,
    transactionStatus: 0,
    transactionPartitions: [],
    transactionLastUpdateTimestampMs: 0,
    transactionStartTimestampMs: 0,
    clientTransactionVersion: 0,
    nextProducerEpoch: -1,
    lastProducerEpoch: -1,
  }
  const { view } = reader
  const at = reader.take(15)
  into.producerId = getInt64(view, at)
  into.producerEpoch = view.getInt16(at + 8)
  into.transactionTimeoutMs = view.getInt32(at + 10)
  into.transactionStatus = view.getInt8(at + 14)
  const transactionPartitionsCount = reader.readNullableArrayCount(flexible, 3, 88)
  into.transactionPartitions =
    transactionPartitionsCount < 0
      ? null
      : readItems(reader, version, transactionPartitionsCount, readPartitionsSchema)
  const at2 = reader.take(16)
  into.transactionLastUpdateTimestampMs = getInt64(view, at2)
  into.transactionStartTimestampMs = getInt64(view, at2 + 8)
  if (flexible) {
    for (let tags = reader.readTagCount(); tags > 0; tags--) {
      const tag = reader.readUnsignedVarint()
      const tagEnd = reader.readTagEnd()
      if (tag === 0) {
        const at = reader.take(8)
        into.previousProducerId = getInt64(view, at)
      } else if (tag === 1) {
        const at = reader.take(8)
        into.nextProducerId = getInt64(view, at)
      } else if (tag === 2) {
        into.clientTransactionVersion = reader.readInt16()
      } else if (tag === 3) {
        into.nextProducerEpoch = reader.readInt16()
      } else if (tag === 10000) {
        into.lastProducerEpoch = reader.readInt16()
      } else reader.position = tagEnd
      reader.endTag(tagEnd)
    }
  }
  return into
}

export function writeTransactionLogValue(writer: Writer, version: number, value: TransactionLogValue): void {
  const flexible = version >= 1
  const at = writer.reserve(15)
  setInt64(writer.view, at, value.producerId)
  writer.view.setInt16(at + 8, value.producerEpoch)
  writer.view.setInt32(at + 10, value.transactionTimeoutMs)
  writer.view.setInt8(at + 14, value.transactionStatus)
  writer.writeNullableArrayCount(
    value.transactionPartitions === null ? -1 : value.transactionPartitions.length,
    flexible,
  )
  if (value.transactionPartitions !== null) {
    for (const item of value.transactionPartitions) writePartitionsSchema(writer, version, item)
  }
  const at2 = writer.reserve(16)
  setInt64(writer.view, at2, value.transactionLastUpdateTimestampMs)
  setInt64(writer.view, at2 + 8, value.transactionStartTimestampMs)
  if (flexible) {
    const tagsMark = writer.beginTags()
    let tags = 0
    if (value.previousProducerId !== -1) {
      const mark = writer.beginTag(0)
      const at = writer.reserve(8)
      setInt64(writer.view, at, value.previousProducerId)
      writer.endTag(mark)
      tags++
    }
    if (value.nextProducerId !== -1) {
      const mark = writer.beginTag(1)
      const at = writer.reserve(8)
      setInt64(writer.view, at, value.nextProducerId)
      writer.endTag(mark)
      tags++
    }
    if (value.clientTransactionVersion !== 0) {
      const mark = writer.beginTag(2)
      writer.writeInt16(value.clientTransactionVersion)
      writer.endTag(mark)
      tags++
    }
    if (value.nextProducerEpoch !== -1) {
      const mark = writer.beginTag(3)
      writer.writeInt16(value.nextProducerEpoch)
      writer.endTag(mark)
      tags++
    }
    if (value.lastProducerEpoch !== -1) {
      const mark = writer.beginTag(10000)
      writer.writeInt16(value.lastProducerEpoch)
      writer.endTag(mark)
      tags++
    }
    writer.endTags(tagsMark, tags)
  }
}

export interface PartitionsSchema {
  topic: string
  partitionIds: number[]
}

function readPartitionsSchema(reader: Reader, version: number): PartitionsSchema {
  const flexible = version >= 1
  const into: PartitionsSchema = {
    topic: '',
    partitionIds: [],
  }
  into.topic = reader.readString(flexible)
  into.partitionIds = reader.readInt32s(reader.readArrayCount(flexible, 4, 16))
  if (flexible) reader.skipTaggedFields()
  return into
}

function writePartitionsSchema(writer: Writer, version: number, value: PartitionsSchema): void {
  const flexible = version >= 1
  writer.writeString(value.topic, flexible)
  writer.writeArrayCount(value.partitionIds.length, flexible)
  writer.writeInt32s(value.partitionIds)
  if (flexible) writer.writeUnsignedVarint(0)
}
