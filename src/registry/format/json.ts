// Reads and writes JSON whose numbers keep their digits. Pure.
import { isDeeperThan } from '../../model/json-depth.ts'
import { losslessJson } from './libraries.ts'
import { DEPTH_MAX, invalid, orInvalid } from './schema.ts'

export type JsonObject = Readonly<Record<string, unknown>>

const STRING_OR_BLANKS = /("[^"\\]*(?:\\.[^"\\]*)*")|\s+/g

export function parseJson(text: string): unknown {
  if (isDeeperThan(text, DEPTH_MAX)) invalid(`it is nested deeper than ${DEPTH_MAX} levels`)
  const options = { onDuplicateKey: ({ newValue }: { newValue: unknown }) => newValue }
  return orInvalid('it is not JSON', () => losslessJson().parse(text, null, options))
}

export function printJson(value: unknown): string {
  return losslessJson().stringify(value) ?? 'nothing'
}

/** The text is valid JSON. Unlike an object, it keeps the order of keys that look like numbers. */
export function withoutBlanks(text: string): string {
  return text.replace(STRING_OR_BLANKS, '$1')
}

/** Returns null if the value is not a number of `parseJson`. */
export function digitsOf(value: unknown): string | null {
  return losslessJson().isLosslessNumber(value) ? value.value : null
}

export function isObject(value: unknown): value is JsonObject {
  return typeof value === 'object' && value !== null && !Array.isArray(value) && digitsOf(value) === null
}

export function withSortedKeys<Value>(value: Value): Value {
  if (Array.isArray(value)) return value.map(withSortedKeys) as Value
  if (!isObject(value)) return value
  const keys = Object.keys(value).sort()
  return Object.fromEntries(keys.map((key) => [key, withSortedKeys(value[key])])) as Value
}

/** Quotes a value for a message. */
export function excerpt(value: unknown): string {
  const text = printJson(value)
  return text.length > 80 ? `${text.slice(0, 80)}…` : text
}
