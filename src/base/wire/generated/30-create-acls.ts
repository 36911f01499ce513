// Generated from schema/30-create-acls.schema by scripts/generate-codecs.mjs: change that.
// CreateAcls: new ACLs.
//
// v2 flexible   v3 users as resources

import { codecOf, type Unthrottled } from '../codec.ts'
import { type Reader, readItems } from '../reader.ts'
import type { Writer } from '../writer.ts'

export const createAclsApi = {
  key: 30, name: 'CreateAcls', minVersion: 1, maxVersion: 3, flexibleFrom: 2,
  write: writeCreateAclsRequest, read: readCreateAclsResponse,
} as const
export const createAclsCodec = /* @__PURE__ */ codecOf(createAclsApi, readCreateAclsRequest, writeCreateAclsResponse)

export interface CreateAclsRequest {
  creations: AclCreation[]
}

export function readCreateAclsRequest(reader: Reader, version: number): CreateAclsRequest {
  const flexible = version >= 2
  const into: CreateAclsRequest = {
    creations: [],
  }
  into.creations = readItems(reader, version, reader.readArrayCount(flexible, 8, 96), readAclCreation)
  if (flexible) reader.skipTaggedFields()
  return into
}

export function writeCreateAclsRequest(writer: Writer, version: number, value: CreateAclsRequest): void {
  const flexible = version >= 2
  writer.writeArrayCount(value.creations.length, flexible)
  for (const item of value.creations) writeAclCreation(writer, version, item)
  if (flexible) writer.writeUnsignedVarint(0)
}

export interface AclCreation {
  resourceType: number
  resourceName: string
  resourcePatternType: number
  principal: string
  host: string
  operation: number
  permissionType: number
}

function readAclCreation(reader: Reader, version: number): AclCreation {
  const flexible = version >= 2
  const into: AclCreation = {
    resourceType: 0,
    resourceName: '',
    resourcePatternType: 3,
    principal: '',
    host: '',
    operation: 0,
    permissionType: 0,
  }
  const { view } = reader
  into.resourceType = reader.readInt8()
  into.resourceName = reader.readString(flexible)
  into.resourcePatternType = reader.readInt8()
  into.principal = reader.readString(flexible)
  into.host = reader.readString(flexible)
  const at = reader.take(2)
  into.operation = view.getInt8(at)
  into.permissionType = view.getInt8(at + 1)
  if (flexible) reader.skipTaggedFields()
  return into
}

function writeAclCreation(writer: Writer, version: number, value: AclCreation): void {
  const flexible = version >= 2
  writer.writeInt8(value.resourceType)
  writer.writeString(value.resourceName, flexible)
  writer.writeInt8(value.resourcePatternType)
  writer.writeString(value.principal, flexible)
  writer.writeString(value.host, flexible)
  const at = writer.reserve(2)
  writer.view.setInt8(at, value.operation)
  writer.view.setInt8(at + 1, value.permissionType)
  if (flexible) writer.writeUnsignedVarint(0)
}

export interface CreateAclsResponse {
  throttleTimeMs: number
  results: AclCreationResult[]
}

export function readCreateAclsResponse(reader: Reader, version: number): CreateAclsResponse {
  const flexible = version >= 2
  const into: CreateAclsResponse = {
    throttleTimeMs: 0,
    results: [],
  }
  into.throttleTimeMs = reader.readInt32()
  into.results = readItems(reader, version, reader.readArrayCount(flexible, 4, 56), readAclCreationResult)
  if (flexible) reader.skipTaggedFields()
  return into
}

export function writeCreateAclsResponse(
  writer: Writer,
  version: number,
  value: Unthrottled<CreateAclsResponse> & Partial<CreateAclsResponse>,
): void {
  const flexible = version >= 2
  writer.writeInt32(value.throttleTimeMs ?? 0)
  writer.writeArrayCount(value.results.length, flexible)
  for (const item of value.results) writeAclCreationResult(writer, version, item)
  if (flexible) writer.writeUnsignedVarint(0)
}

export interface AclCreationResult {
  errorCode: number
  errorMessage: string | null
}

function readAclCreationResult(reader: Reader, version: number): AclCreationResult {
  const flexible = version >= 2
  const into: AclCreationResult = {
    errorCode: 0,
    errorMessage: '',
  }
  into.errorCode = reader.readInt16()
  into.errorMessage = reader.readNullableString(flexible)
  if (flexible) reader.skipTaggedFields()
  return into
}

function writeAclCreationResult(writer: Writer, version: number, value: AclCreationResult): void {
  const flexible = version >= 2
  writer.writeInt16(value.errorCode)
  writer.writeNullableString(value.errorMessage, flexible)
  if (value.errorCode !== 0) writer.noteError(value.errorCode)
  if (flexible) writer.writeUnsignedVarint(0)
}
