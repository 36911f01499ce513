// The contract of the three formats for keys and values. A decoder or an encoder is made once for a schema, and then
// serves all its records. Pure.
import type { Form } from './input.ts'
import type { Output } from './output.ts'

export interface Codecs {
  decoder(form: Form): Decoder
  /** `message` chooses among the messages of a Protobuf file. */
  encoder(message?: string): Encoder
}

/**
 * Decodes the bytes from `at` on, which are those behind a record's schema id. It returns a program's value or a text
 * of JSON, by its form. It throws a `SchemaError`.
 */
export type Decoder = (bytes: Buffer, at: number) => unknown

/** Both calls write the bytes behind a record's schema id, or throw a `SchemaError`. */
export interface Encoder {
  writeValue(value: unknown, output: Output): void
  writeJson(json: string, output: Output): void
}
