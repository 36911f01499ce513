// Generated from schema/17-sasl-handshake.schema by scripts/generate-codecs.mjs: change that.
// SaslHandshake: a client chooses its SASL mechanism.
//
// v0 tokens follow without headers   v1 tokens follow in SaslAuthenticate

import { codecOf } from '../codec.ts'
import type { Reader } from '../reader.ts'
import type { Writer } from '../writer.ts'

export const saslHandshakeApi = {
  key: 17, name: 'SaslHandshake', minVersion: 0, maxVersion: 1, flexibleFrom: Infinity,
  write: writeSaslHandshakeRequest, read: readSaslHandshakeResponse,
} as const
export const saslHandshakeCodec = /* @__PURE__ */ codecOf(
  saslHandshakeApi,
  readSaslHandshakeRequest,
  writeSaslHandshakeResponse,
)

export interface SaslHandshakeRequest {
  mechanism: string
}

export function readSaslHandshakeRequest(reader: Reader, _version: number): SaslHandshakeRequest {
  const into: SaslHandshakeRequest = {
    mechanism: '',
  }
  into.mechanism = reader.readString(false)
  return into
}

export function writeSaslHandshakeRequest(writer: Writer, _version: number, value: SaslHandshakeRequest): void {
  writer.writeString(value.mechanism, false)
}

export interface SaslHandshakeResponse {
  errorCode: number
  mechanisms: string[]
}

export function readSaslHandshakeResponse(reader: Reader, _version: number): SaslHandshakeResponse {
  const into: SaslHandshakeResponse = {
    errorCode: 0,
    mechanisms: [],
  }
  into.errorCode = reader.readInt16()
  into.mechanisms = reader.readStrings(reader.readArrayCount(false, 2, 16), false)
  return into
}

export function writeSaslHandshakeResponse(writer: Writer, _version: number, value: SaslHandshakeResponse): void {
  writer.writeInt16(value.errorCode)
  writer.writeArrayCount(value.mechanisms.length, false)
  writer.writeStrings(value.mechanisms, false)
  if (value.errorCode !== 0) writer.noteError(value.errorCode)
}
