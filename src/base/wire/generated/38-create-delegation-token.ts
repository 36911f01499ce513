// Generated from schema/38-create-delegation-token.schema by scripts/generate-codecs.mjs: change that.
// CreateDelegationToken: a token that logs in as its owner.
//
// v2 flexible   v3 tokens for other users

import { getInt64, setInt64 } from '../../lib/int64.ts'
import { codecOf, type Unthrottled } from '../codec.ts'
import { type Reader, readItems } from '../reader.ts'
import type { Writer } from '../writer.ts'

export const createDelegationTokenApi = {
  key: 38, name: 'CreateDelegationToken', minVersion: 1, maxVersion: 3, flexibleFrom: 2,
  write: writeCreateDelegationTokenRequest, read: readCreateDelegationTokenResponse,
} as const
export const createDelegationTokenCodec = /* @__PURE__ */ codecOf(
  createDelegationTokenApi,
  readCreateDelegationTokenRequest,
  writeCreateDelegationTokenResponse,
)

export interface CreateDelegationTokenRequest {
  ownerPrincipalType: string | null
  ownerPrincipalName: string | null
  renewers: CreatableRenewers[]
  maxLifetimeMs: number
}

export function readCreateDelegationTokenRequest(reader: Reader, version: number): CreateDelegationTokenRequest {
  const flexible = version >= 2
  const into: CreateDelegationTokenRequest = {
    ownerPrincipalType: '',
    ownerPrincipalName: '',
    renewers: [],
    maxLifetimeMs: 0,
  }
  const { view } = reader
  if (version >= 3) {
    into.ownerPrincipalType = reader.readNullableString(true)
    into.ownerPrincipalName = reader.readNullableString(true)
  }
  into.renewers = readItems(reader, version, reader.readArrayCount(flexible, 3, 56), readCreatableRenewers)
  const at = reader.take(8)
  into.maxLifetimeMs = getInt64(view, at)
  if (flexible) reader.skipTaggedFields()
  return into
}

export function writeCreateDelegationTokenRequest(
  writer: Writer,
  version: number,
  value: CreateDelegationTokenRequest,
): void {
  const flexible = version >= 2
  if (version >= 3) {
    writer.writeNullableString(value.ownerPrincipalType, true)
    writer.writeNullableString(value.ownerPrincipalName, true)
  }
  writer.writeArrayCount(value.renewers.length, flexible)
  for (const item of value.renewers) writeCreatableRenewers(writer, version, item)
  const at = writer.reserve(8)
  setInt64(writer.view, at, value.maxLifetimeMs)
  if (flexible) writer.writeUnsignedVarint(0)
}

export interface CreatableRenewers {
  principalType: string
  principalName: string
}

function readCreatableRenewers(reader: Reader, version: number): CreatableRenewers {
  const flexible = version >= 2
  const into: CreatableRenewers = {
    principalType: '',
    principalName: '',
  }
  into.principalType = reader.readString(flexible)
  into.principalName = reader.readString(flexible)
  if (flexible) reader.skipTaggedFields()
  return into
}

function writeCreatableRenewers(writer: Writer, version: number, value: CreatableRenewers): void {
  const flexible = version >= 2
  writer.writeString(value.principalType, flexible)
  writer.writeString(value.principalName, flexible)
  if (flexible) writer.writeUnsignedVarint(0)
}

export interface CreateDelegationTokenResponse {
  errorCode: number
  principalType: string
  principalName: string
  tokenRequesterPrincipalType: string
  tokenRequesterPrincipalName: string
  issueTimestampMs: number
  expiryTimestampMs: number
  maxTimestampMs: number
  tokenId: string
  hmac: Uint8Array
  throttleTimeMs: number
}

export function readCreateDelegationTokenResponse(reader: Reader, version: number): CreateDelegationTokenResponse {
  const flexible = version >= 2
  const into: CreateDelegationTokenResponse = {
    errorCode: 0,
    principalType: '',
    principalName: '',
    tokenRequesterPrincipalType: '',
    tokenRequesterPrincipalName: '',
    issueTimestampMs: 0,
    expiryTimestampMs: 0,
    maxTimestampMs: 0,
    tokenId: '',
    hmac: new Uint8Array(0),
    throttleTimeMs: 0,
  }
  const { view } = reader
  into.errorCode = reader.readInt16()
  into.principalType = reader.readString(flexible)
  into.principalName = reader.readString(flexible)
  if (version >= 3) {
    into.tokenRequesterPrincipalType = reader.readString(true)
    into.tokenRequesterPrincipalName = reader.readString(true)
  }
  const at = reader.take(24)
  into.issueTimestampMs = getInt64(view, at)
  into.expiryTimestampMs = getInt64(view, at + 8)
  into.maxTimestampMs = getInt64(view, at + 16)
  into.tokenId = reader.readString(flexible)
  into.hmac = reader.readBytes(flexible)
  into.throttleTimeMs = reader.readInt32()
  if (flexible) reader.skipTaggedFields()
  return into
}

export function writeCreateDelegationTokenResponse(
  writer: Writer,
  version: number,
  value: Unthrottled<CreateDelegationTokenResponse> & Partial<CreateDelegationTokenResponse>,
): void {
  const flexible = version >= 2
  writer.writeInt16(value.errorCode)
  writer.writeString(value.principalType, flexible)
  writer.writeString(value.principalName, flexible)
  if (value.errorCode !== 0) writer.noteError(value.errorCode)
  if (version >= 3) {
    writer.writeString(value.tokenRequesterPrincipalType, true)
    writer.writeString(value.tokenRequesterPrincipalName, true)
  }
  const at = writer.reserve(24)
  setInt64(writer.view, at, value.issueTimestampMs)
  setInt64(writer.view, at + 8, value.expiryTimestampMs)
  setInt64(writer.view, at + 16, value.maxTimestampMs)
  writer.writeString(value.tokenId, flexible)
  writer.writeBytes(value.hmac, flexible)
  writer.writeInt32(value.throttleTimeMs ?? 0)
  if (flexible) writer.writeUnsignedVarint(0)
}
