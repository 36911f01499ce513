// Decides which integer or double a value is, and how a decoded one is printed. Pure.
import { Digits, digitsOf, withExactNumbers } from '../format/json.ts'
import { integerOf } from './input.ts'

export const SPECIAL_FLOATS: readonly unknown[] = ['NaN', 'Infinity', '-Infinity']
const DECIMAL = /^([+-]?\d+)(?:\.(\d+))?(?:e([+-]?\d{1,3}))?$/i
/** No decimal that we convert has more digits, since the work grows faster than their number. */
export const DIGITS_MAX = 2000

/** The value is `unscaled` divided by ten to the power of `scale`. */
export interface Decimal {
  readonly unscaled: bigint
  readonly scale: number
}

/** Returns null unless the text is a decimal number. */
export function decimalOf(text: string): Decimal | null {
  const [, whole, fraction = '', exponent = 0] = (text.length <= DIGITS_MAX && DECIMAL.exec(text)) || []
  return whole === undefined ? null : { unscaled: BigInt(whole + fraction), scale: fraction.length - Number(exponent) }
}

/** Returns the unscaled value at another scale, or null if it would have to be rounded. */
export function rescaled({ unscaled, scale }: Decimal, wanted: number): bigint | null {
  if (scale === wanted) return unscaled
  const factor = 10n ** BigInt(Math.abs(wanted - scale))
  return scale < wanted ? unscaled * factor : unscaled % factor === 0n ? unscaled / factor : null
}

/** Returns the integer that a number, a bigint or `Digits` is exactly, or null. */
export function exactInteger(value: unknown): number | bigint | null {
  if (typeof value === 'number') return Number.isInteger(value) ? value : null
  if (typeof value === 'bigint') return integerOf(value)
  const decimal = value instanceof Digits ? decimalOf(value.text) : null
  const integer = decimal === null ? null : rescaled(decimal, 0)
  return integer === null ? null : integerOf(integer)
}

/**
 * Returns the double of a number, a bigint, `Digits` or the name of a special float, or null. A fraction is rounded, as
 * every reader of JSON rounds it. An integer must be a double, or in JSON the digits that one is printed with.
 */
export function doubleOf(value: unknown): number | null {
  if (typeof value === 'number') return value
  if (SPECIAL_FLOATS.includes(value)) return Number(value)
  const digits = digitsOf(value)
  const number = Number(digits)
  if (digits === null || !Number.isFinite(number)) return null
  if (/[.e]/i.test(digits) || digits === digitsOf(number)) return number
  return value instanceof Digits && isPrintedAs(number, digits) ? number : null
}

/** Returns whether the shortest text of the number has the value of these digits. */
export function isPrintedAs(number: number, digits: string): boolean {
  return withExactNumbers(`${number}`) === withExactNumbers(digits)
}

/** Returns whether a float holds the number, if rounded. */
export function isWithinFloat(number: number): boolean {
  return Number.isFinite(Math.fround(number)) || !Number.isFinite(number)
}

/** Returns what `JSON.stringify` prints as a text that is read back as this number. */
export function printable(number: number): unknown {
  if (!Number.isFinite(number)) return `${number}`
  return Object.is(number, -0) ? JSON.rawJSON('-0') : number
}
