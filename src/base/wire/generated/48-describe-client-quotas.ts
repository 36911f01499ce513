// Generated from schema/48-describe-client-quotas.schema by scripts/generate-codecs.mjs: change that.
// DescribeClientQuotas: the quotas of clients and users.
//
// v1 flexible

import { codecOf, type Unthrottled } from '../codec.ts'
import { type Reader, readItems } from '../reader.ts'
import type { Writer } from '../writer.ts'

export const describeClientQuotasApi = {
  key: 48, name: 'DescribeClientQuotas', minVersion: 0, maxVersion: 1, flexibleFrom: 1,
  write: writeDescribeClientQuotasRequest, read: readDescribeClientQuotasResponse,
} as const
export const describeClientQuotasCodec = /* @__PURE__ */ codecOf(
  describeClientQuotasApi,
  readDescribeClientQuotasRequest,
  writeDescribeClientQuotasResponse,
)

export interface DescribeClientQuotasRequest {
  components: ComponentData[]
  strict: boolean
}

export function readDescribeClientQuotasRequest(reader: Reader, version: number): DescribeClientQuotasRequest {
  const flexible = version >= 1
  const into: DescribeClientQuotasRequest = {
    components: [],
    strict: false,
  }
  into.components = readItems(reader, version, reader.readArrayCount(flexible, 4, 64), readComponentData)
  into.strict = reader.readBool()
  if (flexible) reader.skipTaggedFields()
  return into
}

export function writeDescribeClientQuotasRequest(
  writer: Writer,
  version: number,
  value: DescribeClientQuotasRequest,
): void {
  const flexible = version >= 1
  writer.writeArrayCount(value.components.length, flexible)
  for (const item of value.components) writeComponentData(writer, version, item)
  writer.writeBool(value.strict)
  if (flexible) writer.writeUnsignedVarint(0)
}

export interface ComponentData {
  entityType: string
  matchType: number
  match: string | null
}

function readComponentData(reader: Reader, version: number): ComponentData {
  const flexible = version >= 1
  const into: ComponentData = {
    entityType: '',
    matchType: 0,
    match: '',
  }
  into.entityType = reader.readString(flexible)
  into.matchType = reader.readInt8()
  into.match = reader.readNullableString(flexible)
  if (flexible) reader.skipTaggedFields()
  return into
}

function writeComponentData(writer: Writer, version: number, value: ComponentData): void {
  const flexible = version >= 1
  writer.writeString(value.entityType, flexible)
  writer.writeInt8(value.matchType)
  writer.writeNullableString(value.match, flexible)
  if (flexible) writer.writeUnsignedVarint(0)
}

export interface DescribeClientQuotasResponse {
  throttleTimeMs: number
  errorCode: number
  errorMessage: string | null
  entries: EntryData[] | null
}

export function readDescribeClientQuotasResponse(reader: Reader, version: number): DescribeClientQuotasResponse {
  const flexible = version >= 1
  const into: DescribeClientQuotasResponse = {
    throttleTimeMs: 0,
    errorCode: 0,
    errorMessage: '',
    entries: [],
  }
  const { view } = reader
  const at = reader.take(6)
  into.throttleTimeMs = view.getInt32(at)
  into.errorCode = view.getInt16(at + 4)
  into.errorMessage = reader.readNullableString(flexible)
  const entriesCount = reader.readNullableArrayCount(flexible, 3, 120)
  into.entries = entriesCount < 0 ? null : readItems(reader, version, entriesCount, readEntryData)
  if (flexible) reader.skipTaggedFields()
  return into
}

export function writeDescribeClientQuotasResponse(
  writer: Writer,
  version: number,
  value: Unthrottled<DescribeClientQuotasResponse> & Partial<DescribeClientQuotasResponse>,
): void {
  const flexible = version >= 1
  const at = writer.reserve(6)
  writer.view.setInt32(at, value.throttleTimeMs ?? 0)
  writer.view.setInt16(at + 4, value.errorCode)
  writer.writeNullableString(value.errorMessage, flexible)
  writer.writeNullableArrayCount(value.entries === null ? -1 : value.entries.length, flexible)
  if (value.entries !== null) {
    for (const item of value.entries) writeEntryData(writer, version, item)
  }
  if (value.errorCode !== 0) writer.noteError(value.errorCode)
  if (flexible) writer.writeUnsignedVarint(0)
}

export interface EntryData {
  entity: EntityData[]
  values: ValueData[]
}

function readEntryData(reader: Reader, version: number): EntryData {
  const flexible = version >= 1
  const into: EntryData = {
    entity: [],
    values: [],
  }
  into.entity = readItems(reader, version, reader.readArrayCount(flexible, 3, 56), readEntityData)
  into.values = readItems(reader, version, reader.readArrayCount(flexible, 10, 72), readValueData)
  if (flexible) reader.skipTaggedFields()
  return into
}

function writeEntryData(writer: Writer, version: number, value: EntryData): void {
  const flexible = version >= 1
  writer.writeArrayCount(value.entity.length, flexible)
  for (const item of value.entity) writeEntityData(writer, version, item)
  writer.writeArrayCount(value.values.length, flexible)
  for (const item of value.values) writeValueData(writer, version, item)
  if (flexible) writer.writeUnsignedVarint(0)
}

export interface EntityData {
  entityType: string
  entityName: string | null
}

function readEntityData(reader: Reader, version: number): EntityData {
  const flexible = version >= 1
  const into: EntityData = {
    entityType: '',
    entityName: '',
  }
  into.entityType = reader.readString(flexible)
  into.entityName = reader.readNullableString(flexible)
  if (flexible) reader.skipTaggedFields()
  return into
}

function writeEntityData(writer: Writer, version: number, value: EntityData): void {
  const flexible = version >= 1
  writer.writeString(value.entityType, flexible)
  writer.writeNullableString(value.entityName, flexible)
  if (flexible) writer.writeUnsignedVarint(0)
}

export interface ValueData {
  key: string
  value: number
}

function readValueData(reader: Reader, version: number): ValueData {
  const flexible = version >= 1
  const into: ValueData = {
    key: '',
    value: 0,
  }
  const { view } = reader
  into.key = reader.readString(flexible)
  const at = reader.take(8)
  into.value = view.getFloat64(at)
  if (flexible) reader.skipTaggedFields()
  return into
}

function writeValueData(writer: Writer, version: number, value: ValueData): void {
  const flexible = version >= 1
  writer.writeString(value.key, flexible)
  const at = writer.reserve(8)
  writer.view.setFloat64(at, value.value)
  if (flexible) writer.writeUnsignedVarint(0)
}
