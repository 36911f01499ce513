// Generated from schema/29-describe-acls.schema by scripts/generate-codecs.mjs: change that.
// DescribeAcls: the ACLs that match a filter.
//
// v2 flexible   v3 users as resources

import { codecOf, type Unthrottled } from '../codec.ts'
import { type Reader, readItems } from '../reader.ts'
import type { Writer } from '../writer.ts'

export const describeAclsApi = {
  key: 29, name: 'DescribeAcls', minVersion: 1, maxVersion: 3, flexibleFrom: 2,
  write: writeDescribeAclsRequest, read: readDescribeAclsResponse,
} as const
export const describeAclsCodec = /* @__PURE__ */ codecOf(
  describeAclsApi,
  readDescribeAclsRequest,
  writeDescribeAclsResponse,
)

export interface DescribeAclsRequest {
  resourceTypeFilter: number
  resourceNameFilter: string | null
  patternTypeFilter: number
  principalFilter: string | null
  hostFilter: string | null
  operation: number
  permissionType: number
}

export function readDescribeAclsRequest(reader: Reader, version: number): DescribeAclsRequest {
  const flexible = version >= 2
  const into: DescribeAclsRequest = {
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

export function writeDescribeAclsRequest(writer: Writer, version: number, value: DescribeAclsRequest): void {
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

export interface DescribeAclsResponse {
  throttleTimeMs: number
  errorCode: number
  errorMessage: string | null
  resources: DescribeAclsResource[]
}

export function readDescribeAclsResponse(reader: Reader, version: number): DescribeAclsResponse {
  const flexible = version >= 2
  const into: DescribeAclsResponse = {
    throttleTimeMs: 0,
    errorCode: 0,
    errorMessage: '',
    resources: [],
  }
  const { view } = reader
  const at = reader.take(6)
  into.throttleTimeMs = view.getInt32(at)
  into.errorCode = view.getInt16(at + 4)
  into.errorMessage = reader.readNullableString(flexible)
  into.resources = readItems(reader, version, reader.readArrayCount(flexible, 5, 104), readDescribeAclsResource)
  if (flexible) reader.skipTaggedFields()
  return into
}

export function writeDescribeAclsResponse(
  writer: Writer,
  version: number,
  value: Unthrottled<DescribeAclsResponse> & Partial<DescribeAclsResponse>,
): void {
  const flexible = version >= 2
  const at = writer.reserve(6)
  writer.view.setInt32(at, value.throttleTimeMs ?? 0)
  writer.view.setInt16(at + 4, value.errorCode)
  writer.writeNullableString(value.errorMessage, flexible)
  writer.writeArrayCount(value.resources.length, flexible)
  for (const item of value.resources) writeDescribeAclsResource(writer, version, item)
  if (value.errorCode !== 0) writer.noteError(value.errorCode)
  if (flexible) writer.writeUnsignedVarint(0)
}

export interface DescribeAclsResource {
  resourceType: number
  resourceName: string
  patternType: number
  acls: AclDescription[]
}

function readDescribeAclsResource(reader: Reader, version: number): DescribeAclsResource {
  const flexible = version >= 2
  const into: DescribeAclsResource = {
    resourceType: 0,
    resourceName: '',
    patternType: 3,
    acls: [],
  }
  into.resourceType = reader.readInt8()
  into.resourceName = reader.readString(flexible)
  into.patternType = reader.readInt8()
  into.acls = readItems(reader, version, reader.readArrayCount(flexible, 5, 72), readAclDescription)
  if (flexible) reader.skipTaggedFields()
  return into
}

function writeDescribeAclsResource(writer: Writer, version: number, value: DescribeAclsResource): void {
  const flexible = version >= 2
  writer.writeInt8(value.resourceType)
  writer.writeString(value.resourceName, flexible)
  writer.writeInt8(value.patternType)
  writer.writeArrayCount(value.acls.length, flexible)
  for (const item of value.acls) writeAclDescription(writer, version, item)
  if (flexible) writer.writeUnsignedVarint(0)
}

export interface AclDescription {
  principal: string
  host: string
  operation: number
  permissionType: number
}

function readAclDescription(reader: Reader, version: number): AclDescription {
  const flexible = version >= 2
  const into: AclDescription = {
    principal: '',
    host: '',
    operation: 0,
    permissionType: 0,
  }
  const { view } = reader
  into.principal = reader.readString(flexible)
  into.host = reader.readString(flexible)
  const at = reader.take(2)
  into.operation = view.getInt8(at)
  into.permissionType = view.getInt8(at + 1)
  if (flexible) reader.skipTaggedFields()
  return into
}

function writeAclDescription(writer: Writer, version: number, value: AclDescription): void {
  const flexible = version >= 2
  writer.writeString(value.principal, flexible)
  writer.writeString(value.host, flexible)
  const at = writer.reserve(2)
  writer.view.setInt8(at, value.operation)
  writer.view.setInt8(at + 1, value.permissionType)
  if (flexible) writer.writeUnsignedVarint(0)
}
