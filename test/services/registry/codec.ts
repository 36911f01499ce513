// Gives a schema's decoders and encoders the plain calls that tests need. Scripts use this file too.

import type { Codecs, Decoder, Encoder } from '../../../src/services/registry/codec/codecs.ts'
import type { Form } from '../../../src/services/registry/codec/input.ts'
import { bytesOf } from '../../../src/services/registry/codec/output.ts'

/** A payload has no schema id. Protobuf's begins with the positions of its message. */
export interface Codec {
  encode(json: string, message?: string): Buffer
  decode(payload: Buffer, showsLogical?: boolean): string
  encodeValue(value: unknown, message?: string): Buffer
  decodeValue(payload: Buffer): unknown
}

/** As in the product, each decoder and encoder is made once, so what it keeps from one record meets the next. */
export function codecOf(schema: Codecs): Codec {
  const decoders = new Map<Form, Decoder>()
  const encoders = new Map<string | undefined, Encoder>()
  const decoder = (form: Form) => decoders.getOrInsertComputed(form, () => schema.decoder(form))
  const encoder = (message?: string) => encoders.getOrInsertComputed(message, () => schema.encoder(message))
  return {
    encode: (json, message) => bytesOf((output) => encoder(message).writeJson(json, output)),
    decode: (payload, showsLogical = true) => decoder(showsLogical ? 'logical' : 'json')(payload, 0) as string,
    encodeValue: (value, message) => bytesOf((output) => encoder(message).writeValue(value, output)),
    decodeValue: (payload) => decoder('value')(payload, 0),
  }
}

/** Puts a schema id before a payload, as Confluent's serializers do. */
export function withSchemaId(id: number, payload: Uint8Array): Buffer {
  const bytes = Buffer.concat([Buffer.alloc(5), payload])
  bytes.writeInt32BE(id, 1)
  return bytes
}
