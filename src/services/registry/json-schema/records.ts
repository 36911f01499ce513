// Decodes and encodes the records of a JSON Schema, which are JSON in UTF-8. Only what is written is checked. Pure.
import { parseExactly } from '../../../base/lib/long-integers.ts'
import { isDeeperThan } from '../../../base/model/json-depth.ts'
import type { Decoder, Encoder } from '../codec/codecs.ts'
import { type Form, textOf } from '../codec/input.ts'
import { Mismatch, mustBe } from '../codec/mismatch.ts'
import { isBytes, plainOf, setOwn } from '../codec/plain.ts'
import { type JsonObject, parsedBy, withoutBlanks, withoutEscapes } from '../format/json.ts'
import { DEPTH_MAX, invalid } from '../format/schema.ts'
import type { Rules } from './rules.ts'
import { Validator } from './validate.ts'

const WHOLE = '$'

interface Found {
  hasLongInteger: boolean
}

export function jsonDecoder(form: Form): Decoder {
  return (bytes, at) => {
    const text = textOf(bytes, at, bytes.length, true)
    if (form === 'value') return parsedBy(parseExactly, text)
    parsedBy(JSON.parse, text)
    return withoutEscapes(withoutBlanks(text))
  }
}

export function jsonEncoder(rules: Rules): Encoder {
  const check = new Validator().checkOf(rules)
  return {
    writeValue(given, output) {
      if (check.of(given, null, DEPTH_MAX + 1) === undefined) return void output.utf8(JSON.stringify(given))
      const found = { hasLongInteger: false }
      const value = jsonOf(given, 0, found) ?? null
      const mismatch = value instanceof Mismatch ? value : check.of(value, null)
      mismatch?.refuse(WHOLE)
      output.utf8(found.hasLongInteger ? JSON.stringify(value, withLongIntegers) : JSON.stringify(value))
    },
    writeJson(json, output) {
      if (json.length > 2 * DEPTH_MAX && isDeeperThan(json, DEPTH_MAX)) tooDeep()
      check.of(parsedBy(parseExactly, json), null)?.refuse(WHOLE)
      if (!output.utf8(withoutBlanks(json))) invalid('it has half of a surrogate pair')
    },
  }
}

/**
 * Returns what JSON has of a program's value, or a mismatch. A part is copied only if something in it changes.
 */
function jsonOf(given: unknown, depth: number, found: Found): unknown {
  const value = plainOf(given)
  if (typeof value === 'object' && value !== null && !isBytes(value)) {
    if (depth >= DEPTH_MAX) tooDeep()
    return Array.isArray(value) ? arrayOf(value, depth + 1, found) : objectOf(value as JsonObject, depth + 1, found)
  }
  if (value === undefined || value === null || isUsualScalar(value)) return value
  if (typeof value !== 'bigint' && !Number.isFinite(value)) return mustBe('a value of JSON', value)
  found.hasLongInteger = true
  return value
}

function isUsualScalar(value: unknown): boolean {
  if (typeof value === 'number') return Math.abs(value) <= Number.MAX_SAFE_INTEGER
  return typeof value === 'string' || typeof value === 'boolean'
}

function arrayOf(items: readonly unknown[], depth: number, found: Found): unknown {
  // `JSON.stringify` would print what the `toJSON` of an array's class returns, which is not what is checked.
  let copy = 'toJSON' in items ? [...items] : undefined
  for (let i = 0; i < items.length; i++) {
    const given = items[i]
    if (isUsualScalar(given)) continue
    const item = jsonOf(given, depth, found) ?? null
    if (item === given) continue
    if (item instanceof Mismatch) return item.within(i)
    copy ??= [...items]
    copy[i] = item
  }
  return copy ?? items
}

function objectOf(object: JsonObject, depth: number, found: Found): unknown {
  let copy: Record<string, unknown> | undefined
  for (const key in object) {
    const given = object[key]
    if (isUsualScalar(given)) continue
    const member = jsonOf(given, depth, found)
    if (member === given && member !== undefined) continue
    if (member instanceof Mismatch) return member.within(key)
    copy ??= { ...object }
    if (member === undefined) delete copy[key]
    else setOwn(copy, key, member)
  }
  return copy ?? object
}

/** So large a number gets an exponent, so that it does not come back as a bigint. */
function withLongIntegers(_: string, value: unknown): unknown {
  if (typeof value === 'bigint') return JSON.rawJSON(`${value}`)
  return typeof value === 'number' && Math.abs(value) > Number.MAX_SAFE_INTEGER
    ? JSON.rawJSON(value.toExponential())
    : value
}

function tooDeep(): never {
  return invalid(`it is nested deeper than ${DEPTH_MAX} levels`)
}
