// Generated from schema/27-write-txn-markers.schema by scripts/generate-codecs.mjs: change that.
// WriteTxnMarkers: writes commit or abort markers to the partitions of transactions.

import { getInt64, setInt64 } from '../../lib/int64.ts'
import { codecOf } from '../codec.ts'
import { type Reader, readItems } from '../reader.ts'
import type { Writer } from '../writer.ts'

export const writeTxnMarkersApi = {
  key: 27, name: 'WriteTxnMarkers', minVersion: 1, maxVersion: 2, flexibleFrom: 1,
  write: writeWriteTxnMarkersRequest, read: readWriteTxnMarkersResponse,
} as const
export const writeTxnMarkersCodec = /* @__PURE__ */ codecOf(
  writeTxnMarkersApi,
  readWriteTxnMarkersRequest,
  writeWriteTxnMarkersResponse,
)

export interface WriteTxnMarkersRequest {
  markers: WritableTxnMarker[]
}

export function readWriteTxnMarkersRequest(reader: Reader, version: number): WriteTxnMarkersRequest {
  const into: WriteTxnMarkersRequest = {
    markers: [],
  }
  into.markers = readItems(reader, version, reader.readArrayCount(true, 17, 136), readWritableTxnMarker)
  reader.skipTaggedFields()
  return into
}

export function writeWriteTxnMarkersRequest(writer: Writer, version: number, value: WriteTxnMarkersRequest): void {
  writer.writeArrayCount(value.markers.length, true)
  for (const item of value.markers) writeWritableTxnMarker(writer, version, item)
  writer.writeUnsignedVarint(0)
}

export interface WritableTxnMarker {
  producerId: number
  producerEpoch: number
  transactionResult: boolean
  topics: WritableTxnMarkerTopic[]
  coordinatorEpoch: number
  transactionVersion: number
}

function readWritableTxnMarker(reader: Reader, version: number): WritableTxnMarker {
  const into: WritableTxnMarker = {
    producerId: 0,
    producerEpoch: 0,
    transactionResult: false,
    topics: [],
    coordinatorEpoch: 0,
    transactionVersion: 0,
  }
  const { view } = reader
  const at = reader.take(11)
  into.producerId = getInt64(view, at)
  into.producerEpoch = view.getInt16(at + 8)
  into.transactionResult = view.getInt8(at + 10) !== 0
  into.topics = readItems(reader, version, reader.readArrayCount(true, 3, 88), readWritableTxnMarkerTopic)
  into.coordinatorEpoch = reader.readInt32()
  if (version >= 2) into.transactionVersion = reader.readInt8()
  reader.skipTaggedFields()
  return into
}

function writeWritableTxnMarker(writer: Writer, version: number, value: WritableTxnMarker): void {
  const at = writer.reserve(11)
  setInt64(writer.view, at, value.producerId)
  writer.view.setInt16(at + 8, value.producerEpoch)
  writer.view.setInt8(at + 10, value.transactionResult ? 1 : 0)
  writer.writeArrayCount(value.topics.length, true)
  for (const item of value.topics) writeWritableTxnMarkerTopic(writer, version, item)
  writer.writeInt32(value.coordinatorEpoch)
  if (version >= 2) writer.writeInt8(value.transactionVersion)
  writer.writeUnsignedVarint(0)
}

export interface WritableTxnMarkerTopic {
  name: string
  partitionIndexes: number[]
}

function readWritableTxnMarkerTopic(reader: Reader, _version: number): WritableTxnMarkerTopic {
  const into: WritableTxnMarkerTopic = {
    name: '',
    partitionIndexes: [],
  }
  into.name = reader.readString(true)
  into.partitionIndexes = reader.readInt32s(reader.readArrayCount(true, 4, 104))
  reader.skipTaggedFields()
  return into
}

function writeWritableTxnMarkerTopic(writer: Writer, _version: number, value: WritableTxnMarkerTopic): void {
  writer.writeString(value.name, true)
  writer.writeArrayCount(value.partitionIndexes.length, true)
  writer.writeInt32s(value.partitionIndexes)
  writer.writeUnsignedVarint(0)
}

export interface WriteTxnMarkersResponse {
  markers: WritableTxnMarkerResult[]
}

export function readWriteTxnMarkersResponse(reader: Reader, version: number): WriteTxnMarkersResponse {
  const into: WriteTxnMarkersResponse = {
    markers: [],
  }
  into.markers = readItems(reader, version, reader.readArrayCount(true, 10, 104), readWritableTxnMarkerResult)
  reader.skipTaggedFields()
  return into
}

export function writeWriteTxnMarkersResponse(writer: Writer, version: number, value: WriteTxnMarkersResponse): void {
  writer.writeArrayCount(value.markers.length, true)
  for (const item of value.markers) writeWritableTxnMarkerResult(writer, version, item)
  writer.writeUnsignedVarint(0)
}

export interface WritableTxnMarkerResult {
  producerId: number
  topics: WritableTxnMarkerTopicResult[]
}

function readWritableTxnMarkerResult(reader: Reader, version: number): WritableTxnMarkerResult {
  const into: WritableTxnMarkerResult = {
    producerId: 0,
    topics: [],
  }
  const { view } = reader
  const at = reader.take(8)
  into.producerId = getInt64(view, at)
  into.topics = readItems(reader, version, reader.readArrayCount(true, 3, 88), readWritableTxnMarkerTopicResult)
  reader.skipTaggedFields()
  return into
}

function writeWritableTxnMarkerResult(writer: Writer, version: number, value: WritableTxnMarkerResult): void {
  const at = writer.reserve(8)
  setInt64(writer.view, at, value.producerId)
  writer.writeArrayCount(value.topics.length, true)
  for (const item of value.topics) writeWritableTxnMarkerTopicResult(writer, version, item)
  writer.writeUnsignedVarint(0)
}

export interface WritableTxnMarkerTopicResult {
  name: string
  partitions: WritableTxnMarkerPartitionResult[]
}

function readWritableTxnMarkerTopicResult(reader: Reader, version: number): WritableTxnMarkerTopicResult {
  const into: WritableTxnMarkerTopicResult = {
    name: '',
    partitions: [],
  }
  into.name = reader.readString(true)
  into.partitions = readItems(reader, version, reader.readArrayCount(true, 7, 56), readWritableTxnMarkerPartitionResult)
  reader.skipTaggedFields()
  return into
}

function writeWritableTxnMarkerTopicResult(writer: Writer, version: number, value: WritableTxnMarkerTopicResult): void {
  writer.writeString(value.name, true)
  writer.writeArrayCount(value.partitions.length, true)
  for (const item of value.partitions) writeWritableTxnMarkerPartitionResult(writer, version, item)
  writer.writeUnsignedVarint(0)
}

export interface WritableTxnMarkerPartitionResult {
  partitionIndex: number
  errorCode: number
}

function readWritableTxnMarkerPartitionResult(reader: Reader, _version: number): WritableTxnMarkerPartitionResult {
  const into: WritableTxnMarkerPartitionResult = {
    partitionIndex: 0,
    errorCode: 0,
  }
  const { view } = reader
  const at = reader.take(6)
  into.partitionIndex = view.getInt32(at)
  into.errorCode = view.getInt16(at + 4)
  reader.skipTaggedFields()
  return into
}

function writeWritableTxnMarkerPartitionResult(
  writer: Writer,
  _version: number,
  value: WritableTxnMarkerPartitionResult,
): void {
  const at = writer.reserve(6)
  writer.view.setInt32(at, value.partitionIndex)
  writer.view.setInt16(at + 4, value.errorCode)
  if (value.errorCode !== 0) writer.noteError(value.errorCode)
  writer.writeUnsignedVarint(0)
}
