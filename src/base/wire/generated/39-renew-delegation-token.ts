// Generated from schema/39-renew-delegation-token.schema by scripts/generate-codecs.mjs: change that.
// RenewDelegationToken: postpones the expiry of a token.
//
// v2 flexible

import { getInt64, setInt64 } from '../../lib/int64.ts'
import { codecOf, type Unthrottled } from '../codec.ts'
import type { Reader } from '../reader.ts'
import type { Writer } from '../writer.ts'

export const renewDelegationTokenApi = {
  key: 39, name: 'RenewDelegationToken', minVersion: 1, maxVersion: 2, flexibleFrom: 2,
  write: writeRenewDelegationTokenRequest, read: readRenewDelegationTokenResponse,
} as const
export const renewDelegationTokenCodec = /* @__PURE__ */ codecOf(
  renewDelegationTokenApi,
  readRenewDelegationTokenRequest,
  writeRenewDelegationTokenResponse,
)

export interface RenewDelegationTokenRequest {
  hmac: Uint8Array
  renewPeriodMs: number
}

export function readRenewDelegationTokenRequest(reader: Reader, version: number): RenewDelegationTokenRequest {
  const flexible = version >= 2
  const into: RenewDelegationTokenRequest = {
    hmac: new Uint8Array(0),
    renewPeriodMs: 0,
  }
  const { view } = reader
  into.hmac = reader.readBytes(flexible)
  const at = reader.take(8)
  into.renewPeriodMs = getInt64(view, at)
  if (flexible) reader.skipTaggedFields()
  return into
}

export function writeRenewDelegationTokenRequest(
  writer: Writer,
  version: number,
  value: RenewDelegationTokenRequest,
): void {
  const flexible = version >= 2
  writer.writeBytes(value.hmac, flexible)
  const at = writer.reserve(8)
  setInt64(writer.view, at, value.renewPeriodMs)
  if (flexible) writer.writeUnsignedVarint(0)
}

export interface RenewDelegationTokenResponse {
  errorCode: number
  expiryTimestampMs: number
  throttleTimeMs: number
}

export function readRenewDelegationTokenResponse(reader: Reader, version: number): RenewDelegationTokenResponse {
  const flexible = version >= 2
  const into: RenewDelegationTokenResponse = {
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

export function writeRenewDelegationTokenResponse(
  writer: Writer,
  version: number,
  value: Unthrottled<RenewDelegationTokenResponse> & Partial<RenewDelegationTokenResponse>,
): void {
  const flexible = version >= 2
  const at = writer.reserve(14)
  writer.view.setInt16(at, value.errorCode)
  setInt64(writer.view, at + 2, value.expiryTimestampMs)
  writer.view.setInt32(at + 10, value.throttleTimeMs ?? 0)
  if (value.errorCode !== 0) writer.noteError(value.errorCode)
  if (flexible) writer.writeUnsignedVarint(0)
}
