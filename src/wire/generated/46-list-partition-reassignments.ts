// Generated from schema/46-list-partition-reassignments.schema by scripts/generate-codecs.mjs: change that.
// ListPartitionReassignments: the reassignments in progress.

import { codecOf, type Unthrottled } from '../codec.ts'
import { type Reader, readItems } from '../reader.ts'
import type { Writer } from '../writer.ts'

export const listPartitionReassignmentsApi = {
  key: 46, name: 'ListPartitionReassignments', minVersion: 0, maxVersion: 0, flexibleFrom: 0,
  write: writeListPartitionReassignmentsRequest, read: readListPartitionReassignmentsResponse,
} as const
export const listPartitionReassignmentsCodec = /* @__PURE__ */ codecOf(
  listPartitionReassignmentsApi,
  readListPartitionReassignmentsRequest,
  writeListPartitionReassignmentsResponse,
)

export interface ListPartitionReassignmentsRequest {
  timeoutMs: number
  topics: ListPartitionReassignmentsTopics[] | null
}

export function readListPartitionReassignmentsRequest(
  reader: Reader,
  version: number,
): ListPartitionReassignmentsRequest {
  const into: ListPartitionReassignmentsRequest = {
    timeoutMs: 60000,
    topics: null,
  }
  into.timeoutMs = reader.readInt32()
  const topicsCount = reader.readNullableArrayCount(true, 3, 88)
  into.topics = topicsCount < 0 ? null : readItems(reader, version, topicsCount, readListPartitionReassignmentsTopics)
  reader.skipTaggedFields()
  return into
}

export function writeListPartitionReassignmentsRequest(
  writer: Writer,
  version: number,
  value: ListPartitionReassignmentsRequest,
): void {
  writer.writeInt32(value.timeoutMs)
  writer.writeNullableArrayCount(value.topics === null ? -1 : value.topics.length, true)
  if (value.topics !== null) {
    for (const item of value.topics) writeListPartitionReassignmentsTopics(writer, version, item)
  }
  writer.writeUnsignedVarint(0)
}

export interface ListPartitionReassignmentsTopics {
  name: string
  partitionIndexes: number[]
}

function readListPartitionReassignmentsTopics(reader: Reader, _version: number): ListPartitionReassignmentsTopics {
  const into: ListPartitionReassignmentsTopics = {
    name: '',
    partitionIndexes: [],
  }
  into.name = reader.readString(true)
  into.partitionIndexes = reader.readInt32s(reader.readArrayCount(true, 4, 16))
  reader.skipTaggedFields()
  return into
}

function writeListPartitionReassignmentsTopics(
  writer: Writer,
  _version: number,
  value: ListPartitionReassignmentsTopics,
): void {
  writer.writeString(value.name, true)
  writer.writeArrayCount(value.partitionIndexes.length, true)
  writer.writeInt32s(value.partitionIndexes)
  writer.writeUnsignedVarint(0)
}

export interface ListPartitionReassignmentsResponse {
  throttleTimeMs: number
  errorCode: number
  errorMessage: string | null
  topics: OngoingTopicReassignment[]
}

export function readListPartitionReassignmentsResponse(
  reader: Reader,
  version: number,
): ListPartitionReassignmentsResponse {
  const into: ListPartitionReassignmentsResponse = {
    throttleTimeMs: 0,
    errorCode: 0,
    errorMessage: '',
    topics: [],
  }
  const { view } = reader
  const at = reader.take(6)
  into.throttleTimeMs = view.getInt32(at)
  into.errorCode = view.getInt16(at + 4)
  into.errorMessage = reader.readNullableString(true)
  into.topics = readItems(reader, version, reader.readArrayCount(true, 3, 88), readOngoingTopicReassignment)
  reader.skipTaggedFields()
  return into
}

export function writeListPartitionReassignmentsResponse(
  writer: Writer,
  version: number,
  value: Unthrottled<ListPartitionReassignmentsResponse> & Partial<ListPartitionReassignmentsResponse>,
): void {
  const at = writer.reserve(6)
  writer.view.setInt32(at, value.throttleTimeMs ?? 0)
  writer.view.setInt16(at + 4, value.errorCode)
  writer.writeNullableString(value.errorMessage, true)
  writer.writeArrayCount(value.topics.length, true)
  for (const item of value.topics) writeOngoingTopicReassignment(writer, version, item)
  if (value.errorCode !== 0) writer.noteError(value.errorCode)
  writer.writeUnsignedVarint(0)
}

export interface OngoingTopicReassignment {
  name: string
  partitions: OngoingPartitionReassignment[]
}

function readOngoingTopicReassignment(reader: Reader, version: number): OngoingTopicReassignment {
  const into: OngoingTopicReassignment = {
    name: '',
    partitions: [],
  }
  into.name = reader.readString(true)
  into.partitions = readItems(reader, version, reader.readArrayCount(true, 8, 168), readOngoingPartitionReassignment)
  reader.skipTaggedFields()
  return into
}

function writeOngoingTopicReassignment(writer: Writer, version: number, value: OngoingTopicReassignment): void {
  writer.writeString(value.name, true)
  writer.writeArrayCount(value.partitions.length, true)
  for (const item of value.partitions) writeOngoingPartitionReassignment(writer, version, item)
  writer.writeUnsignedVarint(0)
}

export interface OngoingPartitionReassignment {
  partitionIndex: number
  replicas: number[]
  addingReplicas: number[]
  removingReplicas: number[]
}

function readOngoingPartitionReassignment(reader: Reader, _version: number): OngoingPartitionReassignment {
  const into: OngoingPartitionReassignment = {
    partitionIndex: 0,
    replicas: [],
    addingReplicas: [],
    removingReplicas: [],
  }
  into.partitionIndex = reader.readInt32()
  into.replicas = reader.readInt32s(reader.readArrayCount(true, 4, 16))
  into.addingReplicas = reader.readInt32s(reader.readArrayCount(true, 4, 16))
  into.removingReplicas = reader.readInt32s(reader.readArrayCount(true, 4, 16))
  reader.skipTaggedFields()
  return into
}

function writeOngoingPartitionReassignment(
  writer: Writer,
  _version: number,
  value: OngoingPartitionReassignment,
): void {
  writer.writeInt32(value.partitionIndex)
  writer.writeArrayCount(value.replicas.length, true)
  writer.writeInt32s(value.replicas)
  writer.writeArrayCount(value.addingReplicas.length, true)
  writer.writeInt32s(value.addingReplicas)
  writer.writeArrayCount(value.removingReplicas.length, true)
  writer.writeInt32s(value.removingReplicas)
  writer.writeUnsignedVarint(0)
}
