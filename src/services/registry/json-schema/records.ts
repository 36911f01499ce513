// Decodes and encodes the records of a JSON Schema, which are JSON in UTF-8. Only what is written is checked. Pure.
import { parseExactly } from '../../../base/lib/long-integers.ts'
import type { Decoder, Encoder } from '../codec/codecs.ts'
import { type Form, textOf } from '../codec/input.ts'
import { Mismatch, mustBe } from '../codec/mismatch.ts'
import { isBytes, plainOf, setOwn } from '../codec/plain.ts'
import {
  type JsonObject,
  parsedBy,
  parseJson,
  printJson,
  withBigints,
  withoutBlanks,
  withoutEscapes,
} from '../format/json.ts'
import { DEPTH_MAX, invalid } from '../format/schema.ts'
import type { Rules } from './rules.ts'
import { isUsualScalar, Validator } from './validate.ts'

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
  const validator = new Validator()
  const check = validator.checkOf(rules)
  const mismatchOf = (value: unknown, levels = 0) => {
    try {
      return check.of(value, null, levels)
    } finally {
      validator.retries.clear()
    }
  }
  return {
    writeValue(given, output) {
      if (mismatchOf(given, DEPTH_MAX + 1) === undefined) return void output.utf8(JSON.stringify(given))
      const found = { hasLongInteger: false }
      const value = jsonOf(given, 0, found) ?? null
      const mismatch = value instanceof Mismatch ? value : mismatchOf(value)
      mismatch?.refuse(WHOLE)
      output.utf8(found.hasLongInteger ? JSON.stringify(value, withLongIntegers) : JSON.stringify(value))
    },
    writeJson(json, output) {
      const value = parsedBy(parseExactly, json)
      const keyCount = keyCountOf(value, 0)
      mismatchOf(value)?.refuse(WHOLE)
      // The check has seen only the last value of a repeated key, so only that one is stored.
      const text = withoutBlanks(json)
      const checked = countOf('":', text) === keyCount ? text : printJson(parseJson(text))
      if (!output.utf8(checked)) invalid('it has half of a surrogate pair')
    },
  }
}

function keyCountOf(value: unknown, depth: number): number {
  if (typeof value !== 'object' || value === null) return 0
  if (depth >= DEPTH_MAX) tooDeep()
  let count = 0
  if (Array.isArray(value)) for (const item of value) count += keyCountOf(item, depth + 1)
  else for (const key in value) count += 1 + keyCountOf((value as JsonObject)[key], depth + 1)
  return count
}

function countOf(part: string, text: string): number {
  let count = 0
  for (let at = text.indexOf(part); at >= 0; at = text.indexOf(part, at + part.length)) count++
  return count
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
function withLongIntegers(this: JsonObject, key: string, value: unknown): unknown {
  const isLong = typeof this[key] === 'number' && Math.abs(value as number) > Number.MAX_SAFE_INTEGER
  return isLong ? JSON.rawJSON((value as number).toExponential()) : withBigints.call(this, key, value)
}

function tooDeep(): never {
  return invalid(`it is nested deeper than ${DEPTH_MAX} levels`)
}
