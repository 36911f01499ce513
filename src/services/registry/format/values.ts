// Turns a program's value into a tree that the formats encode. It refuses what it could only store as something else.
// Pure.
import { digitsOf } from './json.ts'
import { DEPTH_MAX, invalid } from './schema.ts'

const KEY_TYPES = ['string', 'number', 'bigint', 'boolean']

/**
 * Returns a tree of null, booleans, strings, numbers, bigints, bytes, arrays and objects. A Map becomes an object. As
 * in JSON, `toJSON` is heeded, and a field that is undefined or a function is left out.
 */
export function treeOf(value: unknown, path = 'the value', depth = 0): unknown {
  if (depth > DEPTH_MAX) invalid(`it is nested deeper than ${DEPTH_MAX} levels`)
  if (isAbsent(value) || typeof value === 'symbol') invalid(`${path} is ${typeof value}`)
  if (typeof value !== 'object' || value === null || isBytes(value) || digitsOf(value) !== null) return value

  const inner = (item: unknown, key: unknown) => treeOf(item, `${path}.${key}`, depth + 1)
  if (Array.isArray(value)) return Array.from(value, (item, index) => inner(item ?? null, index))
  const kind = kindOf(value)
  if ('toJSON' in value && typeof value.toJSON === 'function') {
    const converted = value.toJSON()
    if (kind === 'Date' && converted === null) invalid(`${path} is an invalid date`)
    return treeOf(converted, path, depth + 1)
  }
  if (kind !== 'Map' && kind !== 'Object') invalid(`${path} is a ${kind}, which no schema has`)

  const entries = kind === 'Map' ? [...(value as Map<unknown, unknown>)] : Object.entries(value)
  if (entries.some(([key]) => !KEY_TYPES.includes(typeof key))) invalid(`${path} has a key that is no string or number`)
  const present = entries.filter(([, item]) => !isAbsent(item))
  const tree = Object.fromEntries(present.map(([key, item]) => [key, inner(item, key)]))
  if (Object.keys(tree).length < present.length) invalid(`${path} has two keys with the same text`)
  return tree
}

export function isBytes(value: unknown): value is Uint8Array {
  return ArrayBuffer.isView(value) && kindOf(value) === 'Uint8Array'
}

export function bufferOf(bytes: Uint8Array): Buffer {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length)
}

/** An integer is a number wherever a number can hold it. */
export function integerOf(value: bigint): number | bigint {
  return Number.isSafeInteger(Number(value)) ? Number(value) : value
}

function isAbsent(value: unknown): boolean {
  return value === undefined || typeof value === 'function'
}

/** Unlike `instanceof`, this recognizes the objects of other realms, as in Jest. */
function kindOf(value: object): string {
  return Object.prototype.toString.call(value).slice('[object '.length, -1)
}
