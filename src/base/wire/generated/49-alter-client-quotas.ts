// Generated from schema/49-alter-client-quotas.schema by scripts/generate-codecs.mjs: change that.
// AlterClientQuotas: sets and removes the quotas of users, clients and addresses.
//
// v1 flexible

import { codecOf, type Unthrottled } from '../codec.ts'
import { type Reader, readItems } from '../reader.ts'
import type { Writer } from '../writer.ts'

export const alterClientQuotasApi = {
  key: 49, name: 'AlterClientQuotas', minVersion: 0, maxVersion: 1, flexibleFrom: 1,
  write: writeAlterClientQuotasRequest, read: readAlterClientQuotasResponse,
} as const
export const alterClientQuotasCodec = /* @__PURE__ */ codecOf(
  alterClientQuotasApi,
  readAlterClientQuotasRequest,
  writeAlterClientQuotasResponse,
)

export interface AlterClientQuotasRequest {
  entries: AlteredEntry[]
  validateOnly: boolean
}

export function readAlterClientQuotasRequest(reader: Reader, version: number): AlterClientQuotasRequest {
  const flexible = version >= 1
  const into: AlterClientQuotasRequest = {
    entries: [],
    validateOnly: false,
  }
  into.entries = readItems(reader, version, reader.readArrayCount(flexible, 3, 120), readAlteredEntry)
  into.validateOnly = reader.readBool()
  if (flexible) reader.skipTaggedFields()
  return into
}

export function writeAlterClientQuotasRequest(writer: Writer, version: number, value: AlterClientQuotasRequest): void {
  const flexible = version >= 1
  writer.writeArrayCount(value.entries.length, flexible)
  for (const item of value.entries) writeAlteredEntry(writer, version, item)
  writer.writeBool(value.validateOnly)
  if (flexible) writer.writeUnsignedVarint(0)
}

export interface AlteredEntry {
  entity: AlteredEntity[]
  ops: OpData[]
}

function readAlteredEntry(reader: Reader, version: number): AlteredEntry {
  const flexible = version >= 1
  const into: AlteredEntry = {
    entity: [],
    ops: [],
  }
  into.entity = readItems(reader, version, reader.readArrayCount(flexible, 3, 56), readAlteredEntity)
  into.ops = readItems(reader, version, reader.readArrayCount(flexible, 11, 80), readOpData)
  if (flexible) reader.skipTaggedFields()
  return into
}

function writeAlteredEntry(writer: Writer, version: number, value: AlteredEntry): void {
  const flexible = version >= 1
  writer.writeArrayCount(value.entity.length, flexible)
  for (const item of value.entity) writeAlteredEntity(writer, version, item)
  writer.writeArrayCount(value.ops.length, flexible)
  for (const item of value.ops) writeOpData(writer, version, item)
  if (flexible) writer.writeUnsignedVarint(0)
}

export interface AlteredEntity {
  entityType: string
  entityName: string | null
}

function readAlteredEntity(reader: Reader, version: number): AlteredEntity {
  const flexible = version >= 1
  const into: AlteredEntity = {
    entityType: '',
    entityName: '',
  }
  into.entityType = reader.readString(flexible)
  into.entityName = reader.readNullableString(flexible)
  if (flexible) reader.skipTaggedFields()
  return into
}

function writeAlteredEntity(writer: Writer, version: number, value: AlteredEntity): void {
  const flexible = version >= 1
  writer.writeString(value.entityType, flexible)
  writer.writeNullableString(value.entityName, flexible)
  if (flexible) writer.writeUnsignedVarint(0)
}

export interface OpData {
  key: string
  value: number
  remove: boolean
}

function readOpData(reader: Reader, version: number): OpData {
  const flexible = version >= 1
  const into: OpData = {
    key: '',
    value: 0,
    remove: false,
  }
  const { view } = reader
  into.key = reader.readString(flexible)
  const at = reader.take(9)
  into.value = view.getFloat64(at)
  into.remove = view.getInt8(at + 8) !== 0
  if (flexible) reader.skipTaggedFields()
  return into
}

function writeOpData(writer: Writer, version: number, value: OpData): void {
  const flexible = version >= 1
  writer.writeString(value.key, flexible)
  const at = writer.reserve(9)
  writer.view.setFloat64(at, value.value)
  writer.view.setInt8(at + 8, value.remove ? 1 : 0)
  if (flexible) writer.writeUnsignedVarint(0)
}

export interface AlterClientQuotasResponse {
  throttleTimeMs: number
  entries: EntryResult[]
}

export function readAlterClientQuotasResponse(reader: Reader, version: number): AlterClientQuotasResponse {
  const flexible = version >= 1
  const into: AlterClientQuotasResponse = {
    throttleTimeMs: 0,
    entries: [],
  }
  into.throttleTimeMs = reader.readInt32()
  into.entries = readItems(reader, version, reader.readArrayCount(flexible, 5, 96), readEntryResult)
  if (flexible) reader.skipTaggedFields()
  return into
}

export function writeAlterClientQuotasResponse(
  writer: Writer,
  version: number,
  value: Unthrottled<AlterClientQuotasResponse> & Partial<AlterClientQuotasResponse>,
): void {
  const flexible = version >= 1
  writer.writeInt32(value.throttleTimeMs ?? 0)
  writer.writeArrayCount(value.entries.length, flexible)
  for (const item of value.entries) writeEntryResult(writer, version, item)
  if (flexible) writer.writeUnsignedVarint(0)
}

export interface EntryResult {
  errorCode: number
  errorMessage: string | null
  entity: ResultEntity[]
}

function readEntryResult(reader: Reader, version: number): EntryResult {
  const flexible = version >= 1
  const into: EntryResult = {
    errorCode: 0,
    errorMessage: '',
    entity: [],
  }
  into.errorCode = reader.readInt16()
  into.errorMessage = reader.readNullableString(flexible)
  into.entity = readItems(reader, version, reader.readArrayCount(flexible, 3, 56), readResultEntity)
  if (flexible) reader.skipTaggedFields()
  return into
}

function writeEntryResult(writer: Writer, version: number, value: EntryResult): void {
  const flexible = version >= 1
  writer.writeInt16(value.errorCode)
  writer.writeNullableString(value.errorMessage, flexible)
  writer.writeArrayCount(value.entity.length, flexible)
  for (const item of value.entity) writeResultEntity(writer, version, item)
  if (value.errorCode !== 0) writer.noteError(value.errorCode)
  if (flexible) writer.writeUnsignedVarint(0)
}

export interface ResultEntity {
  entityType: string
  entityName: string | null
}

function readResultEntity(reader: Reader, version: number): ResultEntity {
  const flexible = version >= 1
  const into: ResultEntity = {
    entityType: '',
    entityName: '',
  }
  into.entityType = reader.readString(flexible)
  into.entityName = reader.readNullableString(flexible)
  if (flexible) reader.skipTaggedFields()
  return into
}

function writeResultEntity(writer: Writer, version: number, value: ResultEntity): void {
  const flexible = version >= 1
  writer.writeString(value.entityType, flexible)
  writer.writeNullableString(value.entityName, flexible)
  if (flexible) writer.writeUnsignedVarint(0)
}
