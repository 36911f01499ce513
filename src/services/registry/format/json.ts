// Reads and writes JSON whose numbers keep their digits. Pure.
import { isDeeperThan } from '../../../base/model/json-depth.ts'
import { DEPTH_MAX, invalid } from './schema.ts'
import { step } from './steps.ts'

export type JsonObject = Readonly<Record<string, unknown>>

/** A string that is not closed reaches to the end, so that no part of a text is searched twice. */
const STRING = /"[^"\\]*(?:\\[\s\S][^"\\]*)*"?/
const NUMBER = /-?\d[\d.eE+-]*/
const EXCERPT_LENGTH = 80

/**
 * A number that a double may not hold has 16 digits or an exponent. Both patterns may also match within a string. They
 * begin with what is rare and then look behind, as in long-integers.ts.
 */
const LONG_NUMBERS = new RegExp(String.raw`${'[\\d.]'.repeat(16)}(?<=(?:^|[:,[\s])-?[\d.]{16})[\d.]*`, 'g')
const EXPONENT = /\d[eE][\d+-](?<=(?:^|[:,[\s])-?[\d.]{1,40}[eE].)/
/** A blank outside a string is beside one of these characters, or at an end of the text. */
const BLANK = /[ \t\n\r](?:(?<=^.|[,:[{].)|[,:\]}]|$)/s
const STRING_OR_BLANKS = new RegExp(`(${STRING.source})|\\s+`, 'g')

/** A number of JSON as it was written. */
export class Digits {
  readonly text: string

  constructor(text: string) {
    this.text = text
  }

  toJSON(): unknown {
    return JSON.rawJSON(this.text)
  }
}

/** Replaces the matches of a pattern that lie outside the strings of a JSON text. */
export function replaceOutsideStrings(text: string, pattern: RegExp, replace: (match: string) => string): string {
  return text.replace(new RegExp(`${STRING.source}|${pattern.source}`, 'g'), (match) =>
    match[0] === '"' ? match : replace(match),
  )
}

/** Each number becomes `Digits`. */
export function parseJson(text: string): unknown {
  if (isDeeperThan(text, DEPTH_MAX)) invalid(`it is nested deeper than ${DEPTH_MAX} levels`)
  return parsedBy(parseDigits, text)
}

/** Works like `parseJson` if a number needs it. Otherwise numbers stay numbers, which is several times quicker. */
export function parseValue(text: string): unknown {
  const isPlain = (text.match(LONG_NUMBERS) ?? []).every(isShortest) && !EXPONENT.test(text)
  return isPlain ? parsedBy(JSON.parse, text) : parseJson(text)
}

/** Turns the error of a parser of JSON into a `SchemaError`. */
export function parsedBy(parse: (text: string) => unknown, text: string): unknown {
  try {
    return parse(text)
  } catch (error) {
    return invalid(`it is not JSON: ${(error as Error).message}`)
  }
}

function parseDigits(text: string): unknown {
  return JSON.parse(text, (_, value, context?: { readonly source?: string }) =>
    typeof value === 'number' ? new Digits(context!.source!) : value,
  )
}

/** Returns whether a double is printed with just these digits, and holds them. */
function isShortest(digits: string): boolean {
  const number = Number(digits)
  return `${number}` === digits && number <= Number.MAX_SAFE_INTEGER
}

export function printJson(value: unknown): string {
  return JSON.stringify(value, withBigints) ?? 'nothing'
}

/** This is a replacer. It looks at the holder, because many programs give `BigInt` a `toJSON`. */
export function withBigints(this: JsonObject, key: string, value: unknown): unknown {
  return typeof this[key] === 'bigint' ? JSON.rawJSON(`${this[key]}`) : value
}

/** The text is valid JSON. Unlike an object, it keeps the order of keys that look like numbers. */
export function withoutBlanks(text: string): string {
  return BLANK.test(text) ? text.replace(STRING_OR_BLANKS, '$1') : text
}

/** The text has no blanks, and the value is what it parses to. Throws if that is nested too deeply. */
export function hasRepeatedKey(text: string, value: unknown): boolean {
  const keyCount = keyCountOf(value, 0)
  // The first count is quick, and too high only if a string has those characters.
  return countOf('":', text) > keyCount && countOf(':', text.replace(new RegExp(STRING, 'g'), '')) > keyCount
}

function keyCountOf(value: unknown, depth: number): number {
  if (typeof value !== 'object' || value === null || value instanceof Digits) return 0
  if (depth >= DEPTH_MAX) invalid(`it is nested deeper than ${DEPTH_MAX} levels`)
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

/** The text is valid JSON. Its strings get only the escapes that they need. */
export function withoutEscapes(text: string): string {
  if (!text.includes('\\u') && !text.includes('\\/')) return text
  return text.replace(new RegExp(STRING, 'g'), (string) => JSON.stringify(JSON.parse(string)))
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

/** Returns null unless the value is `Digits`, a bigint, or a finite number. */
export function digitsOf(value: unknown): string | null {
  if (typeof value === 'bigint') return `${value}`
  if (typeof value === 'number')
    return Number.isInteger(value) ? `${BigInt(value)}` : Number.isFinite(value) ? `${value}` : null
  return value instanceof Digits ? value.text : null
}

export function isObject(value: unknown): value is JsonObject {
  if (typeof value !== 'object' || value === null || Array.isArray(value)) return false
  return !ArrayBuffer.isView(value) && !(value instanceof Digits)
}

export function withSortedKeys<Value>(value: Value): Value {
  if (Array.isArray(value)) return value.map(withSortedKeys) as Value
  if (!isObject(value)) return value
  const keys = Object.keys(value).sort()
  return Object.fromEntries(keys.map((key) => [key, withSortedKeys(value[key])])) as Value
}

/** Quotes a value for a message. It may be a program's, with circles and of any size. */
export function excerpt(value: unknown): string {
  if (typeof value === 'symbol') return value.description || 'a symbol'
  if (typeof value === 'number' || ArrayBuffer.isView(value)) return typeof value === 'number' ? `${value}` : 'bytes'
  const text = printJson(beginningOf(value, { left: EXCERPT_LENGTH }))
  return text.length > EXCERPT_LENGTH ? `${text.slice(0, EXCERPT_LENGTH)}…` : text
}

/** Returns a copy that lacks the members which an excerpt would not reach. */
function beginningOf(value: unknown, members: { left: number }): unknown {
  if (typeof value === 'string') return value.slice(0, EXCERPT_LENGTH)
  if (!Array.isArray(value) && !isObject(value)) return ArrayBuffer.isView(value) ? 'bytes' : value
  const keys = Object.keys(value)
  step(keys.length)
  const reached = keys.slice(0, EXCERPT_LENGTH).flatMap((key) => {
    return members.left-- > 0 ? [[key, beginningOf((value as JsonObject)[key], members)] as const] : []
  })
  return Array.isArray(value) ? reached.map(([, item]) => item) : Object.fromEntries(reached)
}
