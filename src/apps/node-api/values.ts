// Values as JSON, and the types that keep a program from claiming that bytes are anything else.
import {
  isAnyArrayBuffer,
  isBoxedPrimitive,
  isDate,
  isMap,
  isNativeError,
  isPromise,
  isRegExp,
  isSet,
} from 'node:util/types'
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
/** It ends the walk through a circular value, which `JSON.stringify` then names. */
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
    const text = printed(value)
    if (text === undefined) throw new TypeError(`JSON cannot represent a ${typeof value}`)
    const checked = typeof json === 'function' ? json(parseExactly(text)) : null
    if (!isPromise(checked)) return text
    checked.catch(() => undefined)
    throw new TypeError("a send cannot wait for the topic's json function, so that must not be async")
  }
}

/** A replacer makes `JSON.stringify` far slower, so it is used only for a value that needs it. */
function printed(value: unknown): string | undefined {
  const found = { isUnusual: false }
  const copy = usualCopy(value, 0, found)
  return found.isUnusual ? JSON.stringify(copy, refuseLosses) : JSON.stringify(copy)
}

/** Copies up to the first part that `refuseLosses` must see. So each getter is read once, here or by the printing. */
function usualCopy(value: unknown, depth: number, found: { isUnusual: boolean }): unknown {
  if (isUsualScalar(value)) return value
  const toJson = typeof value === 'object' ? (value as { toJSON?: unknown }).toJSON : null
  if (toJson === Date.prototype.toJSON && isDate(value) && !Number.isNaN(value.getTime())) return value
  const isArray = Array.isArray(value)
  // The first test is much quicker than the second.
  const isContainer = isArray || value!.constructor === Object || isOrdinary(value)
  found.isUnusual = toJson !== undefined || !isContainer || depth === USUAL_DEPTH_MAX
  if (found.isUnusual) return value

  if (isArray) {
    const items = new Array<unknown>(value.length)
    for (let i = 0; i < items.length; i++) items[i] = found.isUnusual ? value[i] : usualCopy(value[i], depth + 1, found)
    return items
  }
  const members: Record<string, unknown> = { ...(value as object) }
  for (const name in members) {
    const member = members[name]
    if (isUsualScalar(member) || !Object.hasOwn(members, name)) continue
    members[name] = usualCopy(member, depth + 1, found)
    if (found.isUnusual) break
  }
  return members
}

function isUsualScalar(value: unknown): boolean {
  if (typeof value === 'number') return Math.abs(value) <= Number.MAX_SAFE_INTEGER
  return typeof value === 'string' || typeof value === 'boolean' || value === undefined || value === null
}

/** It is false for raw JSON, and for the objects of built-in classes such as Map, Error and Headers. */
function isOrdinary(value: unknown): boolean {
  return Object.prototype.toString.call(value) === '[object Object]' && !JSON.isRawJSON(value)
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
    typeof each === 'number'
      ? !Number.isFinite(each)
      : ArrayBuffer.isView(given) || (isDate(given) && each === null) || hidesItsData(each)
  if (!isLost) return each
  const what = typeof each === 'number' ? each : `of the class ${(given as object).constructor?.name}`
  throw new TypeError(`JSON cannot represent ${name || 'the value'}, which is ${what}`)
}

function hidesItsData(value: unknown): boolean {
  if (typeof value !== 'object' || value === null || Array.isArray(value) || isBoxedPrimitive(value)) return false
  return LOSING.some((isOfKind) => isOfKind(value)) || (!isOrdinary(value) && Object.keys(value).length === 0)
}
