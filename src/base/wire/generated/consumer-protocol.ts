// Generated from schema/consumer-protocol.schema by scripts/generate-codecs.mjs: change that.
// The bytes that consumers put into JoinGroup and SyncGroup. Each begins with an int16, its version.
// A later version only adds fields.

import { type Reader, readItems } from '../reader.ts'
import type { Writer } from '../writer.ts'

export interface ConsumerProtocolSubscription {
  topics: string[]
  userData: Uint8Array | null
  ownedPartitions: NamedPartitions[]
  generationId: number
  rackId: string | null
}

export function readConsumerProtocolSubscription(reader: Reader, version: number): ConsumerProtocolSubscription {
  const into: ConsumerProtocolSubscription = {
    topics: [],
    userData: null,
    ownedPartitions: [],
    generationId: -1,
    rackId: null,
  }
  into.topics = reader.readStrings(reader.readArrayCount(false, 2, 16), false)
  into.userData = reader.readNullableBytes(false)
  if (version >= 1) {
    into.ownedPartitions = readItems(reader, version, reader.readArrayCount(false, 6, 88), readNamedPartitions)
  }
  if (version >= 2) into.generationId = reader.readInt32()
  if (version >= 3) into.rackId = reader.readNullableString(false)
  return into
}

export function writeConsumerProtocolSubscription(
  writer: Writer,
  version: number,
  value: ConsumerProtocolSubscription,
): void {
  writer.writeArrayCount(value.topics.length, false)
  writer.writeStrings(value.topics, false)
  writer.writeNullableBytes(value.userData, false)
  if (version >= 1) {
    writer.writeArrayCount(value.ownedPartitions.length, false)
    for (const item of value.ownedPartitions) writeNamedPartitions(writer, version, item)
  }
  if (version >= 2) writer.writeInt32(value.generationId)
  if (version >= 3) writer.writeNullableString(value.rackId, false)
}

export interface NamedPartitions {
  topic: string
  partitions: number[]
}

function readNamedPartitions(reader: Reader, _version: number): NamedPartitions {
  const into: NamedPartitions = {
    topic: '',
    partitions: [],
  }
  into.topic = reader.readString(false)
  into.partitions = reader.readInt32s(reader.readArrayCount(false, 4, 16))
  return into
}

function writeNamedPartitions(writer: Writer, _version: number, value: NamedPartitions): void {
  writer.writeString(value.topic, false)
  writer.writeArrayCount(value.partitions.length, false)
  writer.writeInt32s(value.partitions)
}

export interface ConsumerProtocolAssignment {
  assignedPartitions: NamedPartitions[]
  userData: Uint8Array | null
}

export function readConsumerProtocolAssignment(reader: Reader, version: number): ConsumerProtocolAssignment {
  const into: ConsumerProtocolAssignment = {
    assignedPartitions: [],
    userData: null,
  }
  into.assignedPartitions = readItems(reader, version, reader.readArrayCount(false, 6, 88), readNamedPartitions)
  into.userData = reader.readNullableBytes(false)
  return into
}

export function writeConsumerProtocolAssignment(
  writer: Writer,
  version: number,
  value: ConsumerProtocolAssignment,
): void {
  writer.writeArrayCount(value.assignedPartitions.length, false)
  for (const item of value.assignedPartitions) writeNamedPartitions(writer, version, item)
  writer.writeNullableBytes(value.userData, false)
}
