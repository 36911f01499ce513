// Generated from schema/41-describe-delegation-token.schema by scripts/generate-codecs.mjs: change that.
// DescribeDelegationToken: the tokens of some owners, or all.
//
// v2 flexible   v3 the requester

import { getInt64, setInt64 } from '../../lib/int64.ts'
import { codecOf, type Unthrottled } from '../codec.ts'
import { type Reader, readItems } from '../reader.ts'
import type { Writer } from '../writer.ts'

export const describeDelegationTokenApi = {
  key: 41, name: 'DescribeDelegationToken', minVersion: 1, maxVersion: 3, flexibleFrom: 2,
  write: writeDescribeDelegationTokenRequest, read: readDescribeDelegationTokenResponse,
} as const
export const describeDelegationTokenCodec = /* @__PURE__ */ codecOf(
  describeDelegationTokenApi,
  readDescribeDelegationTokenRequest,
  writeDescribeDelegationTokenResponse,
)

export interface DescribeDelegationTokenRequest {
  owners: DescribeDelegationTokenOwner[] | null
}

export function readDescribeDelegationTokenRequest(reader: Reader, version: number): DescribeDelegationTokenRequest {
  const flexible = version >= 2
  const into: DescribeDelegationTokenRequest = {
    owners: [],
  }
  const ownersCount = reader.readNullableArrayCount(flexible, 3, 56)
  into.owners = ownersCount < 0 ? null : readItems(reader, version, ownersCount, readDescribeDelegationTokenOwner)
  if (flexible) reader.skipTaggedFields()
  return into
}

export function writeDescribeDelegationTokenRequest(
  writer: Writer,
  version: number,
  value: DescribeDelegationTokenRequest,
): void {
  const flexible = version >= 2
  writer.writeNullableArrayCount(value.owners === null ? -1 : value.owners.length, flexible)
  if (value.owners !== null) {
    for (const item of value.owners) writeDescribeDelegationTokenOwner(writer, version, item)
  }
  if (flexible) writer.writeUnsignedVarint(0)
}

export interface DescribeDelegationTokenOwner {
  principalType: string
  principalName: string
}

function readDescribeDelegationTokenOwner(reader: Reader, version: number): DescribeDelegationTokenOwner {
  const flexible = version >= 2
  const into: DescribeDelegationTokenOwner = {
    principalType: '',
    principalName: '',
  }
  into.principalType = reader.readString(flexible)
  into.principalName = reader.readString(flexible)
  if (flexible) reader.skipTaggedFields()
  return into
}

function writeDescribeDelegationTokenOwner(writer: Writer, version: number, value: DescribeDelegationTokenOwner): void {
  const flexible = version >= 2
  writer.writeString(value.principalType, flexible)
  writer.writeString(value.principalName, flexible)
  if (flexible) writer.writeUnsignedVarint(0)
}

export interface DescribeDelegationTokenResponse {
  errorCode: number
  tokens: DescribedDelegationToken[]
  throttleTimeMs: number
}

export function readDescribeDelegationTokenResponse(reader: Reader, version: number): DescribeDelegationTokenResponse {
  const flexible = version >= 2
  const into: DescribeDelegationTokenResponse = {
    errorCode: 0,
    tokens: [],
    throttleTimeMs: 0,
  }
  into.errorCode = reader.readInt16()
  into.tokens = readItems(reader, version, reader.readArrayCount(flexible, 30, 200), readDescribedDelegationToken)
  into.throttleTimeMs = reader.readInt32()
  if (flexible) reader.skipTaggedFields()
  return into
}

export function writeDescribeDelegationTokenResponse(
  writer: Writer,
  version: number,
  value: Unthrottled<DescribeDelegationTokenResponse> & Partial<DescribeDelegationTokenResponse>,
): void {
  const flexible = version >= 2
  writer.writeInt16(value.errorCode)
  writer.writeArrayCount(value.tokens.length, flexible)
  for (const item of value.tokens) writeDescribedDelegationToken(writer, version, item)
  writer.writeInt32(value.throttleTimeMs ?? 0)
  if (value.errorCode !== 0) writer.noteError(value.errorCode)
  if (flexible) writer.writeUnsignedVarint(0)
}

export interface DescribedDelegationToken {
  principalType: string
  principalName: string
  tokenRequesterPrincipalType: string
  tokenRequesterPrincipalName: string
  issueTimestamp: number
  expiryTimestamp: number
  maxTimestamp: number
  tokenId: string
  hmac: Uint8Array
  renewers: DescribedDelegationTokenRenewer[]
}

function readDescribedDelegationToken(reader: Reader, version: number): DescribedDelegationToken {
  const flexible = version >= 2
  const into: DescribedDelegationToken = {
    principalType: '',
    principalName: '',
    tokenRequesterPrincipalType: '',
    tokenRequesterPrincipalName: '',
    issueTimestamp: 0,
    expiryTimestamp: 0,
    maxTimestamp: 0,
    tokenId: '',
    hmac: new Uint8Array(0),
    renewers: [],
  }
  const { view } = reader
  into.principalType = reader.readString(flexible)
  into.principalName = reader.readString(flexible)
  if (version >= 3) {
    into.tokenRequesterPrincipalType = reader.readString(true)
    into.tokenRequesterPrincipalName = reader.readString(true)
  }
  const at = reader.take(24)
  into.issueTimestamp = getInt64(view, at)
  into.expiryTimestamp = getInt64(view, at + 8)
  into.maxTimestamp = getInt64(view, at + 16)
  into.tokenId = reader.readString(flexible)
  into.hmac = reader.readBytes(flexible)
  into.renewers = readItems(
    reader,
    version,
    reader.readArrayCount(flexible, 3, 56),
    readDescribedDelegationTokenRenewer,
  )
  if (flexible) reader.skipTaggedFields()
  return into
}

function writeDescribedDelegationToken(writer: Writer, version: number, value: DescribedDelegationToken): void {
  const flexible = version >= 2
  writer.writeString(value.principalType, flexible)
  writer.writeString(value.principalName, flexible)
  if (version >= 3) {
    writer.writeString(value.tokenRequesterPrincipalType, true)
    writer.writeString(value.tokenRequesterPrincipalName, true)
  }
  const at = writer.reserve(24)
  setInt64(writer.view, at, value.issueTimestamp)
  setInt64(writer.view, at + 8, value.expiryTimestamp)
  setInt64(writer.view, at + 16, value.maxTimestamp)
  writer.writeString(value.tokenId, flexible)
  writer.writeBytes(value.hmac, flexible)
  writer.writeArrayCount(value.renewers.length, flexible)
  for (const item of value.renewers) writeDescribedDelegationTokenRenewer(writer, version, item)
  if (flexible) writer.writeUnsignedVarint(0)
}

export interface DescribedDelegationTokenRenewer {
  principalType: string
  principalName: string
}

function readDescribedDelegationTokenRenewer(reader: Reader, version: number): DescribedDelegationTokenRenewer {
  const flexible = version >= 2
  const into: DescribedDelegationTokenRenewer = {
    principalType: '',
    principalName: '',
  }
  into.principalType = reader.readString(flexible)
  into.principalName = reader.readString(flexible)
  if (flexible) reader.skipTaggedFields()
  return into
}

function writeDescribedDelegationTokenRenewer(
  writer: Writer,
  version: number,
  value: DescribedDelegationTokenRenewer,
): void {
  const flexible = version >= 2
  writer.writeString(value.principalType, flexible)
  writer.writeString(value.principalName, flexible)
  if (flexible) writer.writeUnsignedVarint(0)
}
