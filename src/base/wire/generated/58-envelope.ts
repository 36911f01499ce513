// Generated from schema/58-envelope.schema by scripts/generate-codecs.mjs: change that.
// Envelope: a broker forwards a client's request to the controller, unchanged and with its principal.

import { codecOf } from '../codec.ts'
import type { Reader } from '../reader.ts'
import type { Writer } from '../writer.ts'

export const envelopeApi = {
  key: 58, name: 'Envelope', minVersion: 0, maxVersion: 0, flexibleFrom: 0,
  write: writeEnvelopeRequest, read: readEnvelopeResponse,
} as const
export const envelopeCodec = /* @__PURE__ */ codecOf(envelopeApi, readEnvelopeRequest, writeEnvelopeResponse)

export interface EnvelopeRequest {
  requestData: Uint8Array
  requestPrincipal: Uint8Array | null
  clientHostAddress: Uint8Array
}

export function readEnvelopeRequest(reader: Reader, _version: number): EnvelopeRequest {
  const into: EnvelopeRequest = {
    requestData: new Uint8Array(0),
    requestPrincipal: new Uint8Array(0),
    clientHostAddress: new Uint8Array(0),
  }
  into.requestData = reader.readBytes(true)
  into.requestPrincipal = reader.readNullableBytes(true)
  into.clientHostAddress = reader.readBytes(true)
  reader.skipTaggedFields()
  return into
}

export function writeEnvelopeRequest(writer: Writer, _version: number, value: EnvelopeRequest): void {
  writer.writeBytes(value.requestData, true)
  writer.writeNullableBytes(value.requestPrincipal, true)
  writer.writeBytes(value.clientHostAddress, true)
  writer.writeUnsignedVarint(0)
}

export interface EnvelopeResponse {
  responseData: Uint8Array | null
  errorCode: number
}

export function readEnvelopeResponse(reader: Reader, _version: number): EnvelopeResponse {
  const into: EnvelopeResponse = {
    responseData: null,
    errorCode: 0,
  }
  into.responseData = reader.readNullableBytes(true)
  into.errorCode = reader.readInt16()
  reader.skipTaggedFields()
  return into
}

export function writeEnvelopeResponse(writer: Writer, _version: number, value: EnvelopeResponse): void {
  writer.writeNullableBytes(value.responseData, true)
  writer.writeInt16(value.errorCode)
  if (value.errorCode !== 0) writer.noteError(value.errorCode)
  writer.writeUnsignedVarint(0)
}
