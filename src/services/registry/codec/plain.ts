// Gives a program's values the few kinds that the formats write, one level at a time, so that none is copied as a
// whole. Pure.
import { isUint8Array } from 'node:util/types'
import { Digits } from '../format/json.ts'
import { dateText } from './times.ts'

const KEY_TYPES = ['string', 'number', 'bigint', 'boolean']

/**
 * Returns null, a boolean, a string, a number, a bigint, `Digits`, bytes, an array, or an object without a class. As in
 * JSON, `toJSON` is heeded and a function is undefined. A Map becomes an object.
 *
 * What could only be stored as something else becomes a symbol that describes it. No type takes a symbol.
 */
export function plainOf(value: unknown): unknown {
  if (typeof value !== 'object') return typeof value === 'function' ? undefined : value
  if (
    value === null ||
    (Array.isArray(value) ? typeof (value as { toJSON?: unknown }).toJSON !== 'function' : isPlainObject(value))
  )
    return value
  return converted(value, true)
}

/** Returns undefined for what an object has only by inheritance. */
export function ownOf(object: object, name: string): unknown {
  return Object.hasOwn(object, name) ? (object as Record<string, unknown>)[name] : undefined
}

/** Adds a member to a new object, whatever its name is. */
export function setOwn(object: Record<string, unknown>, name: string, value: unknown): void {
  if (name !== '__proto__') object[name] = value
  else Object.defineProperty(object, name, { value, enumerable: true, writable: true, configurable: true })
}

export function isAbsent(value: unknown): boolean {
  return value === undefined || typeof value === 'function'
}

export function isBytes(value: unknown): value is Uint8Array {
  return ArrayBuffer.isView(value) && isUint8Array(value)
}

function isPlainObject(value: { toJSON?: unknown }): boolean {
  return Object.getPrototypeOf(value) === Object.prototype && value.toJSON === undefined
}

/** As in JSON, the result of a `toJSON` is not asked for its own. */
function converted(value: { toJSON?: unknown }, heedsToJson: boolean): unknown {
  if (value instanceof Digits || isBytes(value)) return value
  if (value.toJSON === Date.prototype.toJSON) return dateText(value as Date) ?? Symbol('an invalid date')
  if (heedsToJson && typeof value.toJSON === 'function') {
    const json: unknown = value.toJSON()
    if (json === null && kindOf(value) === 'Date') return Symbol('an invalid date')
    if (json === undefined && value.toJSON.length > 0) return Symbol('a value whose toJSON needs its key')
    if (Array.isArray(json)) return json
    return typeof json !== 'object' || json === null ? plainOf(json) : converted(json, false)
  }
  const kind = kindOf(value)
  if (kind === 'Map') return objectOf(value as Map<unknown, unknown>)
  if (kind !== 'Object') return Symbol(`of the class ${kind}`)
  if (JSON.isRawJSON(value)) return Symbol('raw JSON')
  const copy = { ...value }
  if (typeof copy.toJSON === 'function') delete copy.toJSON
  return copy
}

function objectOf(map: ReadonlyMap<unknown, unknown>): object | symbol {
  const object = {}
  for (const [key, item] of map) {
    if (!KEY_TYPES.includes(typeof key)) return Symbol('a Map with a key that is no string or number')
    if (isAbsent(item)) continue
    if (Object.hasOwn(object, `${key}`)) return Symbol('a Map with two keys of the same text')
    setOwn(object, `${key}`, item)
  }
  return object
}

/** Unlike `instanceof`, this recognizes the objects of other realms, as in Jest. */
function kindOf(value: object): string {
  return Object.prototype.toString.call(value).slice('[object '.length, -1)
}
