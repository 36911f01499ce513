// Generated from schema/31-delete-acls.schema by scripts/generate-codecs.mjs: change that.
// DeleteAcls: removes the ACLs that filters match.
//
// v2 flexible   v3 users as resources

import { codecOf, type Unthrottled } from '../codec.ts'
import { type Reader, readItems } from '../reader.ts'
import type { Writer } from '../writer.ts'

export const deleteAclsApi = {
  key: 31, name: 'DeleteAcls', minVersion: 1, maxVersion: 3, flexibleFrom: 2,
  write: writeDeleteAclsRequest, read: readDeleteAclsResponse,
} as const
export const deleteAclsCodec = /* @__PURE__ */ codecOf(deleteAclsApi, readDeleteAclsRequest, writeDeleteAclsResponse)

export interface DeleteAclsRequest {
  filters: DeleteAclsFilter[]
}

export function readDeleteAclsRequest(reader: Reader, version: number): DeleteAclsRequest {
  const flexible = version >= 2
  const into: DeleteAclsRequest = {
    filters: [],
  }
  into.filters = readItems(reader, version, reader.readArrayCount(flexible, 8, 96), readDeleteAclsFilter)
  if (flexible) reader.skipTaggedFields()
  return into
}

export function writeDeleteAclsRequest(writer: Writer, version: number, value: DeleteAclsRequest): void {
  const flexible = version >= 2
  writer.writeArrayCount(value.filters.length, flexible)
  for (const item of value.filters) writeDeleteAclsFilter(writer, version, item)
  if (flexible) writer.writeUnsignedVarint(0)
}

export interface DeleteAclsFilter {
  resourceTypeFilter: number
  resourceNameFilter: string | null
  patternTypeFilter: number
  principalFilter: string | null
  hostFilter: string | null
  operation: number
  permissionType: number
}

function readDeleteAclsFilter(reader: Reader, version: number): DeleteAclsFilter {
  const flexible = version >= 2
  const into: DeleteAclsFilter = {
    resourceTypeFilter: 0,
    resourceNameFilter: '',
    patternTypeFilter: 3,
    principalFilter: '',
    hostFilter: '',
    operation: 0,
    permissionType: 0,
  }
  const { view } = reader
  into.resourceTypeFilter = reader.readInt8()
  into.resourceNameFilter = reader.readNullableString(flexible)
  into.patternTypeFilter = reader.readInt8()
  into.principalFilter = reader.readNullableString(flexible)
  into.hostFilter = reader.readNullableString(flexible)
  const at = reader.take(2)
  into.operation = view.getInt8(at)
  into.permissionType = view.getInt8(at + 1)
  if (flexible) reader.skipTaggedFields()
  return into
}

function writeDeleteAclsFilter(writer: Writer, version: number, value: DeleteAclsFilter): void {
  const flexible = version >= 2
  writer.writeInt8(value.resourceTypeFilter)
  writer.writeNullableString(value.resourceNameFilter, flexible)
  writer.writeInt8(value.patternTypeFilter)
  writer.writeNullableString(value.principalFilter, flexible)
  writer.writeNullableString(value.hostFilter, flexible)
  const at = writer.reserve(2)
  writer.view.setInt8(at, value.operation)
  writer.view.setInt8(at + 1, value.permissionType)
  if (flexible) writer.writeUnsignedVarint(0)
}

export interface DeleteAclsResponse {
  throttleTimeMs: number
  filterResults: DeleteAclsFilterResult[]
}

export function readDeleteAclsResponse(reader: Reader, version: number): DeleteAclsResponse {
  const flexible = version >= 2
  const into: DeleteAclsResponse = {
    throttleTimeMs: 0,
    filterResults: [],
  }
  into.throttleTimeMs = reader.readInt32()
  into.filterResults = readItems(reader, version, reader.readArrayCount(flexible, 5, 96), readDeleteAclsFilterResult)
  if (flexible) reader.skipTaggedFields()
  return into
}

export function writeDeleteAclsResponse(
  writer: Writer,
  version: number,
  value: Unthrottled<DeleteAclsResponse> & Partial<DeleteAclsResponse>,
): void {
  const flexible = version >= 2
  writer.writeInt32(value.throttleTimeMs ?? 0)
  writer.writeArrayCount(value.filterResults.length, flexible)
  for (const item of value.filterResults) writeDeleteAclsFilterResult(writer, version, item)
  if (flexible) writer.writeUnsignedVarint(0)
}

export interface DeleteAclsFilterResult {
  errorCode: number
  errorMessage: string | null
  matchingAcls: DeleteAclsMatchingAcl[]
}

function readDeleteAclsFilterResult(reader: Reader, version: number): DeleteAclsFilterResult {
  const flexible = version >= 2
  const into: DeleteAclsFilterResult = {
    errorCode: 0,
    errorMessage: '',
    matchingAcls: [],
  }
  into.errorCode = reader.readInt16()
  into.errorMessage = reader.readNullableString(flexible)
  into.matchingAcls = readItems(reader, version, reader.readArrayCount(flexible, 11, 112), readDeleteAclsMatchingAcl)
  if (flexible) reader.skipTaggedFields()
  return into
}

function writeDeleteAclsFilterResult(writer: Writer, version: number, value: DeleteAclsFilterResult): void {
  const flexible = version >= 2
  writer.writeInt16(value.errorCode)
  writer.writeNullableString(value.errorMessage, flexible)
  writer.writeArrayCount(value.matchingAcls.length, flexible)
  for (const item of value.matchingAcls) writeDeleteAclsMatchingAcl(writer, version, item)
  if (value.errorCode !== 0) writer.noteError(value.errorCode)
  if (flexible) writer.writeUnsignedVarint(0)
}

export interface DeleteAclsMatchingAcl {
  errorCode: number
  errorMessage: string | null
  resourceType: number
  resourceName: string
  patternType: number
  principal: string
  host: string
  operation: number
  permissionType: number
}

function readDeleteAclsMatchingAcl(reader: Reader, version: number): DeleteAclsMatchingAcl {
  const flexible = version >= 2
  const into: DeleteAclsMatchingAcl = {
    errorCode: 0,
    errorMessage: '',
    resourceType: 0,
    resourceName: '',
    patternType: 3,
    principal: '',
    host: '',
    operation: 0,
    permissionType: 0,
  }
  const { view } = reader
  into.errorCode = reader.readInt16()
  into.errorMessage = reader.readNullableString(flexible)
  into.resourceType = reader.readInt8()
  into.resourceName = reader.readString(flexible)
  into.patternType = reader.readInt8()
  into.principal = reader.readString(flexible)
  into.host = reader.readString(flexible)
  const at = reader.take(2)
  into.operation = view.getInt8(at)
  into.permissionType = view.getInt8(at + 1)
  if (flexible) reader.skipTaggedFields()
  return into
}

function writeDeleteAclsMatchingAcl(writer: Writer, version: number, value: DeleteAclsMatchingAcl): void {
  const flexible = version >= 2
  writer.writeInt16(value.errorCode)
  writer.writeNullableString(value.errorMessage, flexible)
  writer.writeInt8(value.resourceType)
  writer.writeString(value.resourceName, flexible)
  writer.writeInt8(value.patternType)
  writer.writeString(value.principal, flexible)
  writer.writeString(value.host, flexible)
  const at = writer.reserve(2)
  writer.view.setInt8(at, value.operation)
  writer.view.setInt8(at + 1, value.permissionType)
  if (value.errorCode !== 0) writer.noteError(value.errorCode)
  if (flexible) writer.writeUnsignedVarint(0)
}
