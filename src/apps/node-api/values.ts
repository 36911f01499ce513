// Values as JSON, and the types that keep a program from claiming that bytes are anything else.
import { isMap, isSet } from 'node:util/types'
import { UndecodableError } from '../../client/log/errors.ts'
import type { LogRecord } from '../../client/log/records.ts'

/** The option that makes values JSON, without a registry. */
export interface JsonOptions<Value = unknown> {
  /**
   * A function also checks each parsed value, and its result is what the handler gets. If it throws, the record cannot
   * be decoded.
   */
  readonly json: boolean | ((parsed: unknown) => Value)
}

/** It is `Then` if a value of this type needs no decoding, or if the type claims nothing. Otherwise it is `never`. */
type IfPlain<Value, Plain, Then> = unknown extends Value ? Then : [Value] extends [Plain | null] ? Then : never

/** Without `json` a handler gets bytes, unless the options have `schema`. So any other `Value` needs that. */
export type Decoded<Value> = { readonly schema: boolean } | IfPlain<Value, Uint8Array, unknown>

/** Without `json` a topic takes bytes or text, unless the options have `schema`. So any other `Value` needs that. */
export type TopicArguments<Options, Value> =
  | [options: Options & { readonly schema: boolean | object }]
  | IfPlain<Value, Uint8Array | string, [options?: Options | undefined]>

/** @internal Returns or resolves to the record's value. */
export type Decode = (topic: string, record: LogRecord) => unknown

/** JSON is UTF-8, and a byte order mark is dropped. Other bytes must not turn into replacement characters. */
const UTF_8 = new TextDecoder('utf-8', { fatal: true })

/** @internal Returns null without the option. */
export function jsonDecoderOf({ json = false, schema }: Partial<JsonOptions> & { schema?: unknown }): Decode | null {
  if (json === false) return null
  if (schema) throw new TypeError('json and schema exclude each other')
  return (topic, { value, offset }) => {
    if (value === null) return null
    try {
      const parsed: unknown = JSON.parse(UTF_8.decode(value))
      return json === true ? parsed : json(parsed)
    } catch (cause) {
      const why = (cause as Error | null)?.message ?? cause
      throw new UndecodableError(`${topic}: the value at offset ${offset} cannot be decoded: ${why}`, { cause })
    }
  }
}

/** @internal Throws a TypeError for what JSON would silently turn into something else. */
export function encodeJson(value: unknown): string {
  const text = JSON.stringify(value, (name, each) => {
    const isLost = isMap(each) || isSet(each) || (typeof each === 'number' && !Number.isFinite(each))
    if (isLost) throw new TypeError(`JSON cannot represent ${name || 'the value'}, which is ${each}`)
    return each
  })
  if (text === undefined) throw new TypeError(`JSON cannot represent a ${typeof value}`)
  return text
}
