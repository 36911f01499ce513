// Generated from schema/44-incremental-alter-configs.schema by scripts/generate-codecs.mjs: change that.
// IncrementalAlterConfigs: sets or deletes single configs, or appends to and subtracts from a list.

import { codecOf, type Unthrottled } from '../codec.ts'
import { type Reader, readItems } from '../reader.ts'
import type { Writer } from '../writer.ts'

export const incrementalAlterConfigsApi = {
  key: 44, name: 'IncrementalAlterConfigs', minVersion: 0, maxVersion: 1, flexibleFrom: 1,
  write: writeIncrementalAlterConfigsRequest, read: readIncrementalAlterConfigsResponse,
} as const
export const incrementalAlterConfigsCodec = /* @__PURE__ */ codecOf(
  incrementalAlterConfigsApi,
  readIncrementalAlterConfigsRequest,
  writeIncrementalAlterConfigsResponse,
)

export interface IncrementalAlterConfigsRequest {
  resources: IncrementalAlterConfigsResource[]
  validateOnly: boolean
  mirrorChanges?: Uint8Array
  call?: Uint8Array
}

export function readIncrementalAlterConfigsRequest(reader: Reader, version: number): IncrementalAlterConfigsRequest {
  const flexible = version >= 1
  const into: IncrementalAlterConfigsRequest = {
    resources: [],
    validateOnly: false,
  }
  into.resources = readItems(
    reader,
    version,
    reader.readArrayCount(flexible, 4, 96),
    readIncrementalAlterConfigsResource,
  )
  into.validateOnly = reader.readBool()
  if (flexible) {
    for (let tags = reader.readTagCount(); tags > 0; tags--) {
      const tag = reader.readUnsignedVarint()
      const tagEnd = reader.readTagEnd()
      if (tag === 10000) {
        into.mirrorChanges = reader.readBytes(true)
      } else if (tag === 10001) {
        into.call = reader.readBytes(true)
      } else reader.position = tagEnd
      reader.endTag(tagEnd)
    }
  }
  return into
}

export function writeIncrementalAlterConfigsRequest(
  writer: Writer,
  version: number,
  value: IncrementalAlterConfigsRequest,
): void {
  const flexible = version >= 1
  writer.writeArrayCount(value.resources.length, flexible)
  for (const item of value.resources) writeIncrementalAlterConfigsResource(writer, version, item)
  writer.writeBool(value.validateOnly)
  if (flexible) {
    const tagsMark = writer.beginTags()
    let tags = 0
    if (value.mirrorChanges !== undefined) {
      const mark = writer.beginTag(10000)
      writer.writeBytes(value.mirrorChanges, true)
      writer.endTag(mark)
      tags++
    }
    if (value.call !== undefined) {
      const mark = writer.beginTag(10001)
      writer.writeBytes(value.call, true)
      writer.endTag(mark)
      tags++
    }
    writer.endTags(tagsMark, tags)
  }
}

export interface IncrementalAlterConfigsResource {
  resourceType: number
  resourceName: string
  configs: IncrementallyAlterableConfig[]
}

function readIncrementalAlterConfigsResource(reader: Reader, version: number): IncrementalAlterConfigsResource {
  const flexible = version >= 1
  const into: IncrementalAlterConfigsResource = {
    resourceType: 0,
    resourceName: '',
    configs: [],
  }
  into.resourceType = reader.readInt8()
  into.resourceName = reader.readString(flexible)
  into.configs = readItems(reader, version, reader.readArrayCount(flexible, 4, 72), readIncrementallyAlterableConfig)
  if (flexible) reader.skipTaggedFields()
  return into
}

function writeIncrementalAlterConfigsResource(
  writer: Writer,
  version: number,
  value: IncrementalAlterConfigsResource,
): void {
  const flexible = version >= 1
  writer.writeInt8(value.resourceType)
  writer.writeString(value.resourceName, flexible)
  writer.writeArrayCount(value.configs.length, flexible)
  for (const item of value.configs) writeIncrementallyAlterableConfig(writer, version, item)
  if (flexible) writer.writeUnsignedVarint(0)
}

export interface IncrementallyAlterableConfig {
  name: string
  configOperation: number
  value: string | null
  ifUnset?: boolean
}

function readIncrementallyAlterableConfig(reader: Reader, version: number): IncrementallyAlterableConfig {
  const flexible = version >= 1
  const into: IncrementallyAlterableConfig = {
    name: '',
    configOperation: 0,
    value: '',
  }
  into.name = reader.readString(flexible)
  into.configOperation = reader.readInt8()
  into.value = reader.readNullableString(flexible)
  if (flexible) {
    for (let tags = reader.readTagCount(); tags > 0; tags--) {
      const tag = reader.readUnsignedVarint()
      const tagEnd = reader.readTagEnd()
      if (tag === 10000) {
        into.ifUnset = reader.readBool()
      } else reader.position = tagEnd
      reader.endTag(tagEnd)
    }
  }
  return into
}

function writeIncrementallyAlterableConfig(writer: Writer, version: number, value: IncrementallyAlterableConfig): void {
  const flexible = version >= 1
  writer.writeString(value.name, flexible)
  writer.writeInt8(value.configOperation)
  writer.writeNullableString(value.value, flexible)
  if (flexible) {
    const tagsMark = writer.beginTags()
    let tags = 0
    if (value.ifUnset !== undefined) {
      const mark = writer.beginTag(10000)
      writer.writeBool(value.ifUnset)
      writer.endTag(mark)
      tags++
    }
    writer.endTags(tagsMark, tags)
  }
}

export interface IncrementalAlterConfigsResponse {
  throttleTimeMs: number
  responses: IncrementalAlterConfigsResourceResponse[]
  callResult?: Uint8Array
}

export function readIncrementalAlterConfigsResponse(reader: Reader, version: number): IncrementalAlterConfigsResponse {
  const flexible = version >= 1
  const into: IncrementalAlterConfigsResponse = {
    throttleTimeMs: 0,
    responses: [],
  }
  into.throttleTimeMs = reader.readInt32()
  into.responses = readItems(
    reader,
    version,
    reader.readArrayCount(flexible, 6, 72),
    readIncrementalAlterConfigsResourceResponse,
  )
  if (flexible) {
    for (let tags = reader.readTagCount(); tags > 0; tags--) {
      const tag = reader.readUnsignedVarint()
      const tagEnd = reader.readTagEnd()
      if (tag === 10000) {
        into.callResult = reader.readBytes(true)
      } else reader.position = tagEnd
      reader.endTag(tagEnd)
    }
  }
  return into
}

export function writeIncrementalAlterConfigsResponse(
  writer: Writer,
  version: number,
  value: Unthrottled<IncrementalAlterConfigsResponse> & Partial<IncrementalAlterConfigsResponse>,
): void {
  const flexible = version >= 1
  writer.writeInt32(value.throttleTimeMs ?? 0)
  writer.writeArrayCount(value.responses.length, flexible)
  for (const item of value.responses) writeIncrementalAlterConfigsResourceResponse(writer, version, item)
  if (flexible) {
    const tagsMark = writer.beginTags()
    let tags = 0
    if (value.callResult !== undefined) {
      const mark = writer.beginTag(10000)
      writer.writeBytes(value.callResult, true)
      writer.endTag(mark)
      tags++
    }
    writer.endTags(tagsMark, tags)
  }
}

export interface IncrementalAlterConfigsResourceResponse {
  errorCode: number
  errorMessage: string | null
  resourceType: number
  resourceName: string
}

function readIncrementalAlterConfigsResourceResponse(
  reader: Reader,
  version: number,
): IncrementalAlterConfigsResourceResponse {
  const flexible = version >= 1
  const into: IncrementalAlterConfigsResourceResponse = {
    errorCode: 0,
    errorMessage: '',
    resourceType: 0,
    resourceName: '',
  }
  into.errorCode = reader.readInt16()
  into.errorMessage = reader.readNullableString(flexible)
  into.resourceType = reader.readInt8()
  into.resourceName = reader.readString(flexible)
  if (flexible) reader.skipTaggedFields()
  return into
}

function writeIncrementalAlterConfigsResourceResponse(
  writer: Writer,
  version: number,
  value: IncrementalAlterConfigsResourceResponse,
): void {
  const flexible = version >= 1
  writer.writeInt16(value.errorCode)
  writer.writeNullableString(value.errorMessage, flexible)
  writer.writeInt8(value.resourceType)
  writer.writeString(value.resourceName, flexible)
  if (value.errorCode !== 0) writer.noteError(value.errorCode)
  if (flexible) writer.writeUnsignedVarint(0)
}
