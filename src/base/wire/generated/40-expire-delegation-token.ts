// Generated from schema/40-expire-delegation-token.schema by scripts/generate-codecs.mjs: change that.
// ExpireDelegationToken: sets the expiry of a token, or removes the token.
//
// v2 flexible

import { getInt64, setInt64 } from '../../lib/int64.ts'
import { codecOf, type Unthrottled } from '../codec.ts'
import type { Reader } from '../reader.ts'
import type { Writer } from '../writer.ts'

export const expireDelegationTokenApi = {
  key: 40, name: 'ExpireDelegationToken', minVersion: 1, maxVersion: 2, flexibleFrom: 2,
  write: writeExpireDelegationTokenRequest, read: readExpireDelegationTokenResponse,
} as const
export const expireDelegationTokenCodec = /* @__PURE__ */ codecOf(
  expireDelegationTokenApi,
  readExpireDelegationTokenRequest,
  writeExpireDelegationTokenResponse,
)

export interface ExpireDelegationTokenRequest {
  hmac: Uint8Array
  expiryTimePeriodMs: number
}

export function readExpireDelegationTokenRequest(reader: Reader, version: number): ExpireDelegationTokenRequest {
  const flexible = version >= 2
  const into: ExpireDelegationTokenRequest = {
    hmac: new Uint8Array(0),
    expiryTimePeriodMs: 0,
  }
  const { view } = reader
  into.hmac = reader.readBytes(flexible)
  const at = reader.take(8)
  into.expiryTimePeriodMs = getInt64(view, at)
  if (flexible) reader.skipTaggedFields()
  return into
}

export function writeExpireDelegationTokenRequest(
  writer: Writer,
  version: number,
  value: ExpireDelegationTokenRequest,
): void {
  const flexible = version >= 2
  writer.writeBytes(value.hmac, flexible)
  const at = writer.reserve(8)
  setInt64(writer.view, at, value.expiryTimePeriodMs)
  if (flexible) writer.writeUnsignedVarint(0)
}

export interface ExpireDelegationTokenResponse {
  errorCode: number
  expiryTimestampMs: number
  throttleTimeMs: number
}

export function readExpireDelegationTokenResponse(reader: Reader, version: number): ExpireDelegationTokenResponse {
  const flexible = version >= 2
  const into: ExpireDelegationTokenResponse = {
    errorCode: 0,
    expiryTimestampMs: 0,
    throttleTimeMs: 0,
  }
  const { view } = reader
  const at = reader.take(14)
  into.errorCode = view.getInt16(at)
  into.expiryTimestampMs = getInt64(view, at + 2)
  into.throttleTimeMs = view.getInt32(at + 10)
  if (flexible) reader.skipTaggedFields()
  return into
}

export function writeExpireDelegationTokenResponse(
  writer: Writer,
  version: number,
  value: Unthrottled<ExpireDelegationTokenResponse> & Partial<ExpireDelegationTokenResponse>,
): void {
  const flexible = version >= 2
  const at = writer.reserve(14)
  writer.view.setInt16(at, value.errorCode)
  setInt64(writer.view, at + 2, value.expiryTimestampMs)
  writer.view.setInt32(at + 10, value.throttleTimeMs ?? 0)
  if (value.errorCode !== 0) writer.noteError(value.errorCode)
  if (flexible) writer.writeUnsignedVarint(0)
}
