// Values as JSON, and the types that keep a program from claiming that bytes are anything else.
import { isAnyArrayBuffer, isDate, isMap, isNativeError, isPromise, isRegExp, isSet } from 'node:util/types'
import { parseExactly } from '../../base/lib/long-integers.ts'
import { UndecodableError } from '../../client/log/errors.ts'
import type { LogRecord } from '../../client/log/records.ts'

/** The option that makes values JSON, without a registry. */
export interface JsonOptions<Value = unknown> {
  /**
   * A function also checks each parsed value, and its result is what the handler gets. If it throws, the record cannot
   * be decoded. The rejection of an async one says that only if it is a `SchemaError`, or a validation library's error.
   */
  readonly json: boolean | ((parsed: unknown) => Value | Promise<Value>)
}

/** It is `Then` if a value of this type needs no decoding, or if the type claims nothing. Otherwise it is `never`. */
type IfPlain<Value, Plain, Then> = unknown extends Value ? Then : [Value] extends [Plain | null] ? Then : never

/** Without `json` a handler gets bytes, unless the options have `schema`. So any other `Value` needs that. */
export type Decoded<Value> =
  | {
      /** The values are decoded by their schemas. */
      readonly schema: boolean
    }
  | IfPlain<Value, Uint8Array, unknown>

/** Without `json` a topic takes bytes or text, unless the options have `schema`. So any other `Value` needs that. */
export type TopicArguments<Options, Value> =
  | [
      options: Options & {
        /** The values are encoded by a schema. */
        readonly schema: boolean | object
      },
    ]
  | IfPlain<Value, Uint8Array | string, [options?: Options | undefined]>

/** @internal Returns or resolves to the record's value. */
export type Decode = (topic: string, record: LogRecord) => unknown

/** JSON is UTF-8, and a byte order mark is dropped. Other bytes must not turn into replacement characters. */
const UTF_8 = new TextDecoder('utf-8', { fatal: true })

const LOSING = [isMap, isSet, isPromise, isNativeError, isRegExp, isAnyArrayBuffer]
/** It ends the walk through a value with a circle, which `JSON.stringify` then names. */
const USUAL_DEPTH_MAX = 100

/** @internal Returns null without the option. */
export function jsonDecoderOf({ json = false, schema }: Partial<JsonOptions> & { schema?: unknown }): Decode | null {
  if (json === false) return null
  if (schema) throw new TypeError('json and schema exclude each other')
  return (topic, { value, offset }) => {
    if (value === null) return null
    const refuse = (cause: unknown): never => {
      const why = (cause as Error | null)?.message ?? cause
      throw new UndecodableError(`${topic}: the value at offset ${offset} cannot be decoded: ${why}`, { cause })
    }
    try {
      const parsed = parseExactly(UTF_8.decode(value))
      const checked = json === true ? parsed : json(parsed)
      return isPromise(checked) ? checked.catch(refuse) : checked
    } catch (cause) {
      return refuse(cause)
    }
  }
}

/** @internal With a function, the encoder also refuses a value that its consumers would. */
export function jsonEncoderOf(json: JsonOptions['json']): (value: unknown) => string {
  return (value) => {
    const text = isUsual(value, 0) ? JSON.stringify(value) : JSON.stringify(value, refuseLosses)
    if (text === undefined) throw new TypeError(`JSON cannot represent a ${typeof value}`)
    const checked = typeof json === 'function' ? json(parseExactly(text)) : null
    if (!isPromise(checked)) return text
    checked.catch(() => undefined)
    throw new TypeError("a send cannot wait for the topic's json function, so that must not be async")
  }
}

/** Returns true only for a value that `refuseLosses` leaves alone. A replacer makes `JSON.stringify` far slower. */
function isUsual(value: unknown, depth: number): boolean {
  if (typeof value === 'number') return Math.abs(value) <= Number.MAX_SAFE_INTEGER
  if (typeof value !== 'object') return typeof value === 'string' || typeof value === 'boolean' || value === undefined
  if (value === null) return true
  if (depth === USUAL_DEPTH_MAX) return false
  const { toJSON } = value as { toJSON?: unknown }
  if (toJSON !== undefined) return toJSON === Date.prototype.toJSON && isDate(value) && !Number.isNaN(value.getTime())
  if (Array.isArray(value)) {
    for (let i = 0; i < value.length; i++) if (!isUsual(value[i], depth + 1)) return false
    return true
  }
  // This is much quicker than asking for each class of `LOSING`.
  if (value.constructor !== Object && Object.prototype.toString.call(value) !== '[object Object]') return false
  for (const name in value) if (!isUsual((value as Record<string, unknown>)[name], depth + 1)) return false
  return true
}

/**
 * Writes a bigint as its digits, and so large a number with an exponent, so that each is read as what it was. Throws
 * for what JSON would silently turn into `null`, `{}` or a list of numbers. `each` has passed its `toJSON`.
 */
function refuseLosses(this: Record<string, unknown>, name: string, each: unknown): unknown {
  if (typeof each === 'bigint') return JSON.rawJSON(`${each}`)
  if (Number.isInteger(each) && !Number.isSafeInteger(each)) return JSON.rawJSON((each as number).toExponential())
  const given = this[name]
  const isLost =
    typeof given === 'object'
      ? ArrayBuffer.isView(given) || (isDate(given) && each === null) || LOSING.some((isOfKind) => isOfKind(each))
      : typeof given === 'number' && !Number.isFinite(given)
  if (!isLost) return each
  const what = typeof given === 'number' ? given : `of the class ${(given as object).constructor?.name}`
  throw new TypeError(`JSON cannot represent ${name || 'the value'}, which is ${what}`)
}
