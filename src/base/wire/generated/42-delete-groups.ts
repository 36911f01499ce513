// Generated from schema/42-delete-groups.schema by scripts/generate-codecs.mjs: change that.
// DeleteGroups: groups without members, with their offsets.
//
// v2 flexible   v3 error message

import { codecOf, type Unthrottled } from '../codec.ts'
import { type Reader, readItems } from '../reader.ts'
import type { Writer } from '../writer.ts'

export const deleteGroupsApi = {
  key: 42, name: 'DeleteGroups', minVersion: 0, maxVersion: 3, flexibleFrom: 2,
  write: writeDeleteGroupsRequest, read: readDeleteGroupsResponse,
} as const
export const deleteGroupsCodec = /* @__PURE__ */ codecOf(
  deleteGroupsApi,
  readDeleteGroupsRequest,
  writeDeleteGroupsResponse,
)

export interface DeleteGroupsRequest {
  groupsNames: string[]
}

export function readDeleteGroupsRequest(reader: Reader, version: number): DeleteGroupsRequest {
  const flexible = version >= 2
  const into: DeleteGroupsRequest = {
    groupsNames: [],
  }
  into.groupsNames = reader.readStrings(reader.readArrayCount(flexible, 1, 16), flexible)
  if (flexible) reader.skipTaggedFields()
  return into
}

export function writeDeleteGroupsRequest(writer: Writer, version: number, value: DeleteGroupsRequest): void {
  const flexible = version >= 2
  writer.writeArrayCount(value.groupsNames.length, flexible)
  writer.writeStrings(value.groupsNames, flexible)
  if (flexible) writer.writeUnsignedVarint(0)
}

export interface DeleteGroupsResponse {
  throttleTimeMs: number
  results: DeletableGroupResult[]
}

export function readDeleteGroupsResponse(reader: Reader, version: number): DeleteGroupsResponse {
  const flexible = version >= 2
  const into: DeleteGroupsResponse = {
    throttleTimeMs: 0,
    results: [],
  }
  into.throttleTimeMs = reader.readInt32()
  into.results = readItems(reader, version, reader.readArrayCount(flexible, 4, 64), readDeletableGroupResult)
  if (flexible) reader.skipTaggedFields()
  return into
}

export function writeDeleteGroupsResponse(
  writer: Writer,
  version: number,
  value: Unthrottled<DeleteGroupsResponse> & Partial<DeleteGroupsResponse>,
): void {
  const flexible = version >= 2
  writer.writeInt32(value.throttleTimeMs ?? 0)
  writer.writeArrayCount(value.results.length, flexible)
  for (const item of value.results) writeDeletableGroupResult(writer, version, item)
  if (flexible) writer.writeUnsignedVarint(0)
}

export interface DeletableGroupResult {
  groupId: string
  errorCode: number
  errorMessage: string | null
}

function readDeletableGroupResult(reader: Reader, version: number): DeletableGroupResult {
  const flexible = version >= 2
  const into: DeletableGroupResult = {
    groupId: '',
    errorCode: 0,
    errorMessage: null,
  }
  into.groupId = reader.readString(flexible)
  into.errorCode = reader.readInt16()
  if (version >= 3) into.errorMessage = reader.readNullableString(true)
  if (flexible) reader.skipTaggedFields()
  return into
}

function writeDeletableGroupResult(writer: Writer, version: number, value: DeletableGroupResult): void {
  const flexible = version >= 2
  writer.writeString(value.groupId, flexible)
  writer.writeInt16(value.errorCode)
  if (value.errorCode !== 0) writer.noteError(value.errorCode)
  if (version >= 3) writer.writeNullableString(value.errorMessage, true)
  if (flexible) writer.writeUnsignedVarint(0)
}
