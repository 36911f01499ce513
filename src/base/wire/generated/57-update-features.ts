// Generated from schema/57-update-features.schema by scripts/generate-codecs.mjs: change that.
// UpdateFeatures: finalizes the levels of features.
//
// v1 dry runs, and downgrades by kind   v2 top-level error only

import { codecOf, type Unthrottled } from '../codec.ts'
import { type Reader, readItems } from '../reader.ts'
import type { Writer } from '../writer.ts'

export const updateFeaturesApi = {
  key: 57, name: 'UpdateFeatures', minVersion: 0, maxVersion: 2, flexibleFrom: 0,
  write: writeUpdateFeaturesRequest, read: readUpdateFeaturesResponse,
} as const
export const updateFeaturesCodec = /* @__PURE__ */ codecOf(
  updateFeaturesApi,
  readUpdateFeaturesRequest,
  writeUpdateFeaturesResponse,
)

export interface UpdateFeaturesRequest {
  timeoutMs: number
  featureUpdates: FeatureUpdateKey[]
  validateOnly: boolean
}

export function readUpdateFeaturesRequest(reader: Reader, version: number): UpdateFeaturesRequest {
  const into: UpdateFeaturesRequest = {
    timeoutMs: 60000,
    featureUpdates: [],
    validateOnly: false,
  }
  into.timeoutMs = reader.readInt32()
  into.featureUpdates = readItems(reader, version, reader.readArrayCount(true, 5, 72), readFeatureUpdateKey)
  if (version >= 1) into.validateOnly = reader.readBool()
  reader.skipTaggedFields()
  return into
}

export function writeUpdateFeaturesRequest(writer: Writer, version: number, value: UpdateFeaturesRequest): void {
  writer.writeInt32(value.timeoutMs)
  writer.writeArrayCount(value.featureUpdates.length, true)
  for (const item of value.featureUpdates) writeFeatureUpdateKey(writer, version, item)
  if (version >= 1) writer.writeBool(value.validateOnly)
  writer.writeUnsignedVarint(0)
}

export interface FeatureUpdateKey {
  feature: string
  maxVersionLevel: number
  allowDowngrade: boolean
  upgradeType: number
}

function readFeatureUpdateKey(reader: Reader, version: number): FeatureUpdateKey {
  const into: FeatureUpdateKey = {
    feature: '',
    maxVersionLevel: 0,
    allowDowngrade: false,
    upgradeType: 1,
  }
  into.feature = reader.readString(true)
  into.maxVersionLevel = reader.readInt16()
  if (version <= 0) into.allowDowngrade = reader.readBool()
  if (version >= 1) into.upgradeType = reader.readInt8()
  reader.skipTaggedFields()
  return into
}

function writeFeatureUpdateKey(writer: Writer, version: number, value: FeatureUpdateKey): void {
  writer.writeString(value.feature, true)
  writer.writeInt16(value.maxVersionLevel)
  if (version <= 0) writer.writeBool(value.allowDowngrade)
  if (version >= 1) writer.writeInt8(value.upgradeType)
  writer.writeUnsignedVarint(0)
}

export interface UpdateFeaturesResponse {
  throttleTimeMs: number
  errorCode: number
  errorMessage: string | null
  results: UpdatableFeatureResult[]
}

export function readUpdateFeaturesResponse(reader: Reader, version: number): UpdateFeaturesResponse {
  const into: UpdateFeaturesResponse = {
    throttleTimeMs: 0,
    errorCode: 0,
    errorMessage: '',
    results: [],
  }
  const { view } = reader
  const at = reader.take(6)
  into.throttleTimeMs = view.getInt32(at)
  into.errorCode = view.getInt16(at + 4)
  into.errorMessage = reader.readNullableString(true)
  if (version <= 1) {
    into.results = readItems(reader, version, reader.readArrayCount(true, 5, 64), readUpdatableFeatureResult)
  }
  reader.skipTaggedFields()
  return into
}

export function writeUpdateFeaturesResponse(
  writer: Writer,
  version: number,
  value: Unthrottled<UpdateFeaturesResponse> & Partial<UpdateFeaturesResponse>,
): void {
  const at = writer.reserve(6)
  writer.view.setInt32(at, value.throttleTimeMs ?? 0)
  writer.view.setInt16(at + 4, value.errorCode)
  writer.writeNullableString(value.errorMessage, true)
  if (value.errorCode !== 0) writer.noteError(value.errorCode)
  if (version <= 1) {
    writer.writeArrayCount(value.results.length, true)
    for (const item of value.results) writeUpdatableFeatureResult(writer, version, item)
  }
  writer.writeUnsignedVarint(0)
}

export interface UpdatableFeatureResult {
  feature: string
  errorCode: number
  errorMessage: string | null
}

function readUpdatableFeatureResult(reader: Reader, _version: number): UpdatableFeatureResult {
  const into: UpdatableFeatureResult = {
    feature: '',
    errorCode: 0,
    errorMessage: '',
  }
  into.feature = reader.readString(true)
  into.errorCode = reader.readInt16()
  into.errorMessage = reader.readNullableString(true)
  reader.skipTaggedFields()
  return into
}

function writeUpdatableFeatureResult(writer: Writer, _version: number, value: UpdatableFeatureResult): void {
  writer.writeString(value.feature, true)
  writer.writeInt16(value.errorCode)
  writer.writeNullableString(value.errorMessage, true)
  if (value.errorCode !== 0) writer.noteError(value.errorCode)
  writer.writeUnsignedVarint(0)
}
