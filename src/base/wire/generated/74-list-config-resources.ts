// Generated from schema/74-list-config-resources.schema by scripts/generate-codecs.mjs: change that.
// ListConfigResources: the resources that have configs, by type.
//
// v0 client metrics subscriptions only

import { codecOf, type Unthrottled } from '../codec.ts'
import { type Reader, readItems } from '../reader.ts'
import type { Writer } from '../writer.ts'

export const listConfigResourcesApi = {
  key: 74, name: 'ListConfigResources', minVersion: 0, maxVersion: 1, flexibleFrom: 0,
  write: writeListConfigResourcesRequest, read: readListConfigResourcesResponse,
} as const
export const listConfigResourcesCodec = /* @__PURE__ */ codecOf(
  listConfigResourcesApi,
  readListConfigResourcesRequest,
  writeListConfigResourcesResponse,
)

export interface ListConfigResourcesRequest {
  resourceTypes: number[]
}

export function readListConfigResourcesRequest(reader: Reader, version: number): ListConfigResourcesRequest {
  const into: ListConfigResourcesRequest = {
    resourceTypes: [],
  }
  if (version >= 1) into.resourceTypes = reader.readInt8s(reader.readArrayCount(true, 1, 16))
  reader.skipTaggedFields()
  return into
}

export function writeListConfigResourcesRequest(
  writer: Writer,
  version: number,
  value: ListConfigResourcesRequest,
): void {
  if (version >= 1) {
    writer.writeArrayCount(value.resourceTypes.length, true)
    writer.writeInt8s(value.resourceTypes)
  }
  writer.writeUnsignedVarint(0)
}

export interface ListConfigResourcesResponse {
  throttleTimeMs: number
  errorCode: number
  configResources: ConfigResource[]
}

export function readListConfigResourcesResponse(reader: Reader, version: number): ListConfigResourcesResponse {
  const into: ListConfigResourcesResponse = {
    throttleTimeMs: 0,
    errorCode: 0,
    configResources: [],
  }
  const { view } = reader
  const at = reader.take(6)
  into.throttleTimeMs = view.getInt32(at)
  into.errorCode = view.getInt16(at + 4)
  into.configResources = readItems(reader, version, reader.readArrayCount(true, 2, 56), readConfigResource)
  reader.skipTaggedFields()
  return into
}

export function writeListConfigResourcesResponse(
  writer: Writer,
  version: number,
  value: Unthrottled<ListConfigResourcesResponse> & Partial<ListConfigResourcesResponse>,
): void {
  const at = writer.reserve(6)
  writer.view.setInt32(at, value.throttleTimeMs ?? 0)
  writer.view.setInt16(at + 4, value.errorCode)
  writer.writeArrayCount(value.configResources.length, true)
  for (const item of value.configResources) writeConfigResource(writer, version, item)
  if (value.errorCode !== 0) writer.noteError(value.errorCode)
  writer.writeUnsignedVarint(0)
}

export interface ConfigResource {
  resourceName: string
  resourceType: number
}

function readConfigResource(reader: Reader, version: number): ConfigResource {
  const into: ConfigResource = {
    resourceName: '',
    resourceType: 16,
  }
  into.resourceName = reader.readString(true)
  if (version >= 1) into.resourceType = reader.readInt8()
  reader.skipTaggedFields()
  return into
}

function writeConfigResource(writer: Writer, version: number, value: ConfigResource): void {
  writer.writeString(value.resourceName, true)
  if (version >= 1) writer.writeInt8(value.resourceType)
  writer.writeUnsignedVarint(0)
}
