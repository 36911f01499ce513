// Avro's decimals: an unscaled integer in two's complement. They are shown as strings, whose digits every JSON reader
// keeps. Pure.
import { digitsOf, type JsonObject } from '../format/json.ts'
import { invalid } from '../format/schema.ts'
import { step } from '../format/steps.ts'
import { Input, varint } from '../format/varint.ts'
import type { Logical } from './types.ts'

const DIGITS_MAX = 2000

/** `size` is that of a fixed. */
export function decimal(properties: JsonObject, size: number | undefined): Logical<Buffer> {
  const precision = integerOf(properties.precision ?? `${DIGITS_MAX}`)
  const scale = integerOf(properties.scale ?? '0')
  return {
    wanted: `a decimal of at most ${precision} digits, ${scale} of them behind the point`,
    isOnlyForm: true,
    show: (bytes) => textOf(bytes, scale),
    read(json) {
      const given = partsOf(json)
      if (given === null) return null
      requireShort(scale)
      step(Math.abs(scale - given.scale))
      const factor = 10n ** BigInt(Math.abs(scale - given.scale))
      if (given.scale > scale && given.unscaled % factor !== 0n) return null
      const unscaled = given.scale > scale ? given.unscaled / factor : given.unscaled * factor
      return `${unscaled}`.replace('-', '').length > precision ? null : bytesOf(unscaled, size)
    },
  }
}

/** Each value has its own scale. */
export const bigDecimal: Logical<Buffer> = {
  wanted: 'a decimal',
  isOnlyForm: true,
  show(bytes) {
    const input = new Input(bytes)
    return textOf(input.take(input.count()), input.count())
  },
  read(json) {
    const given = partsOf(json)
    if (given === null) return null
    const bytes = bytesOf(given.unscaled)!
    return Buffer.concat([varint(bytes.length), bytes, varint(given.scale)])
  },
}

function integerOf(json: unknown): number {
  const value = Number(typeof json === 'string' ? json : (digitsOf(json) ?? Number.NaN))
  return Number.isInteger(value) ? value : invalid('the precision or the scale of a decimal is not an integer')
}

function partsOf(json: unknown): { unscaled: bigint; scale: number } | null {
  const text = typeof json === 'string' ? json : (digitsOf(json) ?? '')
  const [, whole, fraction = '', exponent = 0] = /^([+-]?\d+)(?:\.(\d+))?(?:e([+-]?\d{1,3}))?$/i.exec(text) ?? []
  if (whole === undefined) return null
  requireShort(text.length)
  return { unscaled: BigInt(whole + fraction), scale: fraction.length - Number(exponent) }
}

function bytesOf(unscaled: bigint, size?: number): Buffer | null {
  const least = ((unscaled < 0n ? ~unscaled : unscaled).toString(2).length >> 3) + 1
  const length = size ?? least
  requireShort(length)
  return length < least
    ? null
    : Buffer.from(
        BigInt.asUintN(8 * length, unscaled)
          .toString(16)
          .padStart(2 * length, '0'),
        'hex',
      )
}

function textOf(bytes: Buffer, scale: number): string {
  for (const count of [bytes.length, scale]) requireShort(count)
  const unscaled = BigInt.asIntN(8 * bytes.length, BigInt(`0x0${bytes.toString('hex')}`))
  if (scale <= 0) return `${unscaled * 10n ** BigInt(-scale)}`
  const digits = `${unscaled}`.replace('-', '').padStart(scale + 1, '0')
  return `${unscaled < 0n ? '-' : ''}${digits.slice(0, -scale)}.${digits.slice(-scale)}`
}

function requireShort(digits: number): void {
  if (Math.abs(digits) > DIGITS_MAX) invalid(`a decimal has more than ${DIGITS_MAX} digits`)
}
