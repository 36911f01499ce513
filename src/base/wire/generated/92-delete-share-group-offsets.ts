// Generated from schema/92-delete-share-group-offsets.schema by scripts/generate-codecs.mjs: change that.
// DeleteShareGroupOffsets (KIP-932): deletes an empty share group's state for some topics.

import { ZERO_UUID } from '../../model/uuid.ts'
import { codecOf, type Unthrottled } from '../codec.ts'
import { type Reader, readItems } from '../reader.ts'
import type { Writer } from '../writer.ts'

export const deleteShareGroupOffsetsApi = {
  key: 92, name: 'DeleteShareGroupOffsets', minVersion: 0, maxVersion: 0, flexibleFrom: 0,
  write: writeDeleteShareGroupOffsetsRequest, read: readDeleteShareGroupOffsetsResponse,
} as const
export const deleteShareGroupOffsetsCodec = /* @__PURE__ */ codecOf(
  deleteShareGroupOffsetsApi,
  readDeleteShareGroupOffsetsRequest,
  writeDeleteShareGroupOffsetsResponse,
)

export interface DeleteShareGroupOffsetsRequest {
  groupId: string
  topics: DeleteShareGroupOffsetsRequestTopic[]
}

export function readDeleteShareGroupOffsetsRequest(reader: Reader, version: number): DeleteShareGroupOffsetsRequest {
  const into: DeleteShareGroupOffsetsRequest = {
    groupId: '',
    topics: [],
  }
  into.groupId = reader.readString(true)
  into.topics = readItems(reader, version, reader.readArrayCount(true, 2, 48), readDeleteShareGroupOffsetsRequestTopic)
  reader.skipTaggedFields()
  return into
}

export function writeDeleteShareGroupOffsetsRequest(
  writer: Writer,
  version: number,
  value: DeleteShareGroupOffsetsRequest,
): void {
  writer.writeString(value.groupId, true)
  writer.writeArrayCount(value.topics.length, true)
  for (const item of value.topics) writeDeleteShareGroupOffsetsRequestTopic(writer, version, item)
  writer.writeUnsignedVarint(0)
}

export interface DeleteShareGroupOffsetsRequestTopic {
  topicName: string
}

function readDeleteShareGroupOffsetsRequestTopic(
  reader: Reader,
  _version: number,
): DeleteShareGroupOffsetsRequestTopic {
  const into: DeleteShareGroupOffsetsRequestTopic = {
    topicName: '',
  }
  into.topicName = reader.readString(true)
  reader.skipTaggedFields()
  return into
}

function writeDeleteShareGroupOffsetsRequestTopic(
  writer: Writer,
  _version: number,
  value: DeleteShareGroupOffsetsRequestTopic,
): void {
  writer.writeString(value.topicName, true)
  writer.writeUnsignedVarint(0)
}

export interface DeleteShareGroupOffsetsResponse {
  throttleTimeMs: number
  errorCode: number
  errorMessage: string | null
  responses: DeleteShareGroupOffsetsResponseTopic[]
}

export function readDeleteShareGroupOffsetsResponse(reader: Reader, version: number): DeleteShareGroupOffsetsResponse {
  const into: DeleteShareGroupOffsetsResponse = {
    throttleTimeMs: 0,
    errorCode: 0,
    errorMessage: null,
    responses: [],
  }
  const { view } = reader
  const at = reader.take(6)
  into.throttleTimeMs = view.getInt32(at)
  into.errorCode = view.getInt16(at + 4)
  into.errorMessage = reader.readNullableString(true)
  into.responses = readItems(
    reader,
    version,
    reader.readArrayCount(true, 21, 72),
    readDeleteShareGroupOffsetsResponseTopic,
  )
  reader.skipTaggedFields()
  return into
}

export function writeDeleteShareGroupOffsetsResponse(
  writer: Writer,
  version: number,
  value: Unthrottled<DeleteShareGroupOffsetsResponse> & Partial<DeleteShareGroupOffsetsResponse>,
): void {
  const at = writer.reserve(6)
  writer.view.setInt32(at, value.throttleTimeMs ?? 0)
  writer.view.setInt16(at + 4, value.errorCode)
  writer.writeNullableString(value.errorMessage, true)
  writer.writeArrayCount(value.responses.length, true)
  for (const item of value.responses) writeDeleteShareGroupOffsetsResponseTopic(writer, version, item)
  if (value.errorCode !== 0) writer.noteError(value.errorCode)
  writer.writeUnsignedVarint(0)
}

export interface DeleteShareGroupOffsetsResponseTopic {
  topicName: string
  topicId: string
  errorCode: number
  errorMessage: string | null
}

function readDeleteShareGroupOffsetsResponseTopic(
  reader: Reader,
  _version: number,
): DeleteShareGroupOffsetsResponseTopic {
  const into: DeleteShareGroupOffsetsResponseTopic = {
    topicName: '',
    topicId: ZERO_UUID,
    errorCode: 0,
    errorMessage: null,
  }
  into.topicName = reader.readString(true)
  into.topicId = reader.readUuid()
  into.errorCode = reader.readInt16()
  into.errorMessage = reader.readNullableString(true)
  reader.skipTaggedFields()
  return into
}

function writeDeleteShareGroupOffsetsResponseTopic(
  writer: Writer,
  _version: number,
  value: DeleteShareGroupOffsetsResponseTopic,
): void {
  writer.writeString(value.topicName, true)
  writer.writeUuid(value.topicId)
  writer.writeInt16(value.errorCode)
  writer.writeNullableString(value.errorMessage, true)
  if (value.errorCode !== 0) writer.noteError(value.errorCode)
  writer.writeUnsignedVarint(0)
}
