// Avro's decimals: an unscaled integer in two's complement. They are shown as strings, whose digits every JSON reader
// keeps. Pure.
import { Input } from '../codec/input.ts'
import { type Decimal, DIGITS_MAX, decimalOf, rescaled } from '../codec/numbers.ts'
import { bytesOf } from '../codec/output.ts'
import { digitsOf, type JsonObject } from '../format/json.ts'
import { invalid } from '../format/schema.ts'
import { step } from '../format/steps.ts'
import type { Logical } from './types.ts'

/** `Buffer` reads and writes an integer of up to this many bytes as a number. */
const NUMBER_BYTES = 6

/** `size` is that of a fixed. Avro ignores a decimal whose precision or scale is no integer. */
export function decimal(properties: JsonObject, size: number | undefined): Logical<Buffer> | undefined {
  const precision = numberOf(properties.precision ?? `${DIGITS_MAX}`)
  const scale = numberOf(properties.scale ?? '0')
  if (!Number.isInteger(precision) || !Number.isInteger(scale)) return undefined
  return {
    wanted: `a decimal of at most ${precision} digits, ${scale} of them behind the point`,
    unit: `a decimal of the scale ${scale}`,
    isOnlyForm: true,
    show: (bytes) => textOf(bytes, scale),
    read(json) {
      const given = partsOf(json)
      if (given === null) return null
      requireShort(scale)
      step(Math.abs(scale - given.scale))
      const unscaled = rescaled(given, scale)
      if (unscaled === null || `${unscaled < 0n ? -unscaled : unscaled}`.length > precision) return null
      return twosComplementOf(unscaled, size)
    },
  }
}

/** Each value has its own scale. */
export const bigDecimal: Logical<Buffer> = {
  wanted: 'a decimal',
  unit: 'a big-decimal',
  isOnlyForm: true,
  show(bytes) {
    const input = new Input(bytes)
    return textOf(input.take(input.count()), input.count())
  },
  read(json) {
    const given = partsOf(json)
    if (given === null) return null
    const bytes = twosComplementOf(given.unscaled)!
    return bytesOf((output) => {
      output.zigzag(bytes.length)
      output.bytes(bytes)
      output.zigzag(given.scale)
    })
  },
}

function numberOf(json: unknown): number {
  return Number(typeof json === 'string' ? json : (digitsOf(json) ?? Number.NaN))
}

/** A number stands for its shortest digits, which are the ones that its writer has meant. */
function partsOf(json: unknown): Decimal | null {
  return decimalOf(typeof json === 'string' || typeof json === 'number' ? `${json}` : (digitsOf(json) ?? ''))
}

function twosComplementOf(unscaled: bigint, size?: number): Buffer | null {
  const least = ((unscaled < 0n ? ~unscaled : unscaled).toString(2).length >> 3) + 1
  const length = size ?? least
  requireShort(length)
  if (length < least) return null
  const digits = BigInt.asUintN(8 * length, unscaled).toString(16)
  return Buffer.from(digits.padStart(2 * length, '0'), 'hex')
}

function textOf(bytes: Buffer, scale: number): string {
  const { length } = bytes
  requireShort(length)
  requireShort(scale)
  const isShort = length > 0 && length <= NUMBER_BYTES
  const unscaled = isShort
    ? bytes.readIntBE(0, length)
    : BigInt.asIntN(8 * length, BigInt(`0x0${bytes.toString('hex')}`))
  const digits = `${unscaled < 0 ? -unscaled : unscaled}`
  const sign = unscaled < 0 ? '-' : ''
  if (scale <= 0) return digits === '0' ? digits : `${sign}${digits}${'0'.repeat(-scale)}`
  const padded = digits.padStart(scale + 1, '0')
  return `${sign}${padded.slice(0, -scale)}.${padded.slice(-scale)}`
}

function requireShort(digits: number): void {
  if (Math.abs(digits) > DIGITS_MAX) invalid(`a decimal has more than ${DIGITS_MAX} digits`)
}
