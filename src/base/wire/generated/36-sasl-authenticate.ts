// Generated from schema/36-sasl-authenticate.schema by scripts/generate-codecs.mjs: change that.
// SaslAuthenticate: one step of a SASL exchange.
//
// v1 session lifetime   v2 flexible

import { getInt64, setInt64 } from '../../lib/int64.ts'
import { codecOf } from '../codec.ts'
import type { Reader } from '../reader.ts'
import type { Writer } from '../writer.ts'

export const saslAuthenticateApi = {
  key: 36, name: 'SaslAuthenticate', minVersion: 0, maxVersion: 2, flexibleFrom: 2,
  write: writeSaslAuthenticateRequest, read: readSaslAuthenticateResponse,
} as const
export const saslAuthenticateCodec = /* @__PURE__ */ codecOf(
  saslAuthenticateApi,
  readSaslAuthenticateRequest,
  writeSaslAuthenticateResponse,
)

export interface SaslAuthenticateRequest {
  authBytes: Uint8Array
}

export function readSaslAuthenticateRequest(reader: Reader, version: number): SaslAuthenticateRequest {
  const flexible = version >= 2
  const into: SaslAuthenticateRequest = {
    authBytes: new Uint8Array(0),
  }
  into.authBytes = reader.readBytes(flexible)
  if (flexible) reader.skipTaggedFields()
  return into
}

export function writeSaslAuthenticateRequest(writer: Writer, version: number, value: SaslAuthenticateRequest): void {
  const flexible = version >= 2
  writer.writeBytes(value.authBytes, flexible)
  if (flexible) writer.writeUnsignedVarint(0)
}

export interface SaslAuthenticateResponse {
  errorCode: number
  errorMessage: string | null
  authBytes: Uint8Array
  sessionLifetimeMs: number
}

export function readSaslAuthenticateResponse(reader: Reader, version: number): SaslAuthenticateResponse {
  const flexible = version >= 2
  const into: SaslAuthenticateResponse = {
    errorCode: 0,
    errorMessage: '',
    authBytes: new Uint8Array(0),
    sessionLifetimeMs: 0,
  }
  const { view } = reader
  into.errorCode = reader.readInt16()
  into.errorMessage = reader.readNullableString(flexible)
  into.authBytes = reader.readBytes(flexible)
  if (version >= 1) {
    const at = reader.take(8)
    into.sessionLifetimeMs = getInt64(view, at)
  }
  if (flexible) reader.skipTaggedFields()
  return into
}

export function writeSaslAuthenticateResponse(writer: Writer, version: number, value: SaslAuthenticateResponse): void {
  const flexible = version >= 2
  writer.writeInt16(value.errorCode)
  writer.writeNullableString(value.errorMessage, flexible)
  writer.writeBytes(value.authBytes, flexible)
  if (value.errorCode !== 0) writer.noteError(value.errorCode)
  if (version >= 1) {
    const at = writer.reserve(8)
    setInt64(writer.view, at, value.sessionLifetimeMs)
  }
  if (flexible) writer.writeUnsignedVarint(0)
}
