// Reads and writes JSON whose numbers keep their digits. Pure.
import { isDeeperThan } from '../../../base/model/json-depth.ts'
import { losslessJson } from './libraries.ts'
import { DEPTH_MAX, invalid, orInvalid } from './schema.ts'
import { step } from './steps.ts'

export type JsonObject = Readonly<Record<string, unknown>>

/** A string that is not closed reaches to the end, so that no part of a text is searched twice. */
const STRING = /"[^"\\]*(?:\\[\s\S][^"\\]*)*"?/
const NUMBER = /-?\d[\d.eE+-]*/

/** Replaces the matches of a pattern that lie outside the strings of a JSON text. */
export function replaceOutsideStrings(text: string, pattern: RegExp, replace: (match: string) => string): string {
  return text.replace(new RegExp(`${STRING.source}|${pattern.source}`, 'g'), (match) =>
    match[0] === '"' ? match : replace(match),
  )
}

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
  return replaceOutsideStrings(text, /\s+/, () => '')
}

/** Spells each number with a fraction or an exponent as Java prints a double. */
export function withJavaDoubles(text: string): string {
  return replaceOutsideStrings(text, NUMBER, (digits) => {
    const size = Math.abs(Number(digits))
    if (!/[.e]/i.test(digits) || !Number.isFinite(size)) return digits
    const [head, exponent] = size === 0 || (size >= 1e-3 && size < 1e7) ? [`${size}`] : size.toExponential().split('e')
    return `${digits[0] === '-' ? '-' : ''}${head}${head!.includes('.') ? '' : '.0'}${exponent ? `E${Number(exponent)}` : ''}`
  })
}

/** Spells equal numbers alike, without rounding any. */
export function withExactNumbers(text: string): string {
  return replaceOutsideStrings(text, NUMBER, (number) => {
    const [, sign, whole, fraction = '', exponent = 0] = /^(-?)(\d+)(?:\.(\d+))?(?:e(.+))?/i.exec(number)!
    const digits = /[1-9](?:\d*[1-9])?/.exec(whole + fraction)
    return digits === null ? '0' : `${sign}0.${digits[0]}e${Number(exponent) + whole!.length - digits.index}`
  })
}

/** Returns null unless the value is a number of `parseJson`, a bigint, or a finite number. */
export function digitsOf(value: unknown): string | null {
  if (typeof value === 'bigint') return `${value}`
  if (typeof value === 'number')
    return Number.isInteger(value) ? `${BigInt(value)}` : Number.isFinite(value) ? `${value}` : null
  return losslessJson().isLosslessNumber(value) ? value.value : null
}

export function isObject(value: unknown): value is JsonObject {
  if (typeof value !== 'object' || value === null || Array.isArray(value)) return false
  return !ArrayBuffer.isView(value) && digitsOf(value) === null
}

export function withSortedKeys<Value>(value: Value): Value {
  if (Array.isArray(value)) return value.map(withSortedKeys) as Value
  if (!isObject(value)) return value
  const keys = Object.keys(value).sort()
  return Object.fromEntries(keys.map((key) => [key, withSortedKeys(value[key])])) as Value
}

/** Quotes a value for a message. */
export function excerpt(value: unknown): string {
  const text = typeof value === 'number' ? `${value}` : ArrayBuffer.isView(value) ? 'bytes' : printJson(value)
  step(text.length >> 1)
  return text.length > 80 ? `${text.slice(0, 80)}…` : text
}
