// Generates values of Avro's primitive and logical types, each in all its forms. The forms follow the specification and
// the manual, and use none of the code that is under test.
import { narrowed } from './exact-json.ts'
import type { Choices } from './seeds.ts'

export interface Sample {
  /** The oracle takes this form, which has no logical types. */
  oracle: unknown
  /** A program gets this form. */
  value: unknown
  /** A program may give this form, which leaves out some fields that have defaults. */
  given: unknown
  /** The JSON with logical types has this form. */
  shown: unknown
  /** A schema has this form as a default. */
  literal: unknown
}

export interface Kind {
  schema: unknown
  /** A union wraps a value in this name, and has no two branches with the same one. */
  name: string
  /** A default has only finite numbers, and only the first branch of each union. */
  sample(depth: number, isDefault: boolean): Sample
}

const ODD = [-0, Number.NaN, Number.POSITIVE_INFINITY, Number.NEGATIVE_INFINITY]
const FLOATS = [0, 1, -1.5, 0.1, 7.65432, 1e10, 2 ** 24 + 2, 3.4028234663852886e38, 1.1754943508222875e-38]
const DOUBLES = [...FLOATS, 1 / 3, 2 ** 53, -(2 ** 53), 2 ** 63, 1e21, Number.MAX_VALUE, Number.MIN_VALUE]
const DIGITS = { millis: 3, micros: 6, nanos: 9 } as const
const DAY_NANOS = 86_400n * 10n ** 9n
/** Only the years 0 to 9999 have a text, so any other time is shown as its number. */
const FIRST_NANOS = Temporal.Instant.from('0000-01-01T00:00Z').epochNanoseconds
const END_NANOS = Temporal.Instant.from('+010000-01-01T00:00Z').epochNanoseconds

export function plain(value: unknown): Sample {
  return { oracle: value, value, given: value, shown: value, literal: value }
}

/** `name` is for a type that needs one. */
export function scalarKind(c: Choices, name: string): Kind {
  return c.oneOf([primitive, primitive, primitive, named, time, decimal, otherLogical])(c, name)
}

function primitive(c: Choices): Kind {
  const float = (usual: number[], isDefault: boolean) => c.oneOf(isDefault || !c.chance(5) ? usual : ODD)
  const samples: Record<string, Kind['sample']> = {
    null: () => plain(null),
    boolean: () => plain(c.chance(2)),
    int: () => integer('int', c.integer(32)),
    long: () => integer('long', c.integer(64)),
    float: (_, isDefault) => plain(float(FLOATS, isDefault)),
    double: (_, isDefault) => plain(float([...DOUBLES, c.below(2 ** 32) / 997], isDefault)),
    string: () => plain(c.text()),
    bytes: () => binary(c.bytes()),
  }
  const [name, sample] = c.oneOf(Object.entries(samples))
  // Avro ignores a logical type that it does not know.
  return { name, sample, schema: c.oneOf([name, name, { type: name }, { type: name, logicalType: 'unheard-of' }]) }
}

function named(c: Choices, name: string): Kind {
  const size = 1 + c.below(5)
  if (c.chance(2)) return { name, schema: { type: 'fixed', name, size }, sample: () => binary(c.bytes(size)) }
  const symbols = ['FIRST', ...c.list(0, c.chance(5) ? 200 : 3, (i) => `S${i}`)]
  return { name, schema: { type: 'enum', name, symbols }, sample: () => plain(c.oneOf(symbols)) }
}

function time(c: Choices): Kind {
  const family = c.oneOf(['date', 'time', 'timestamp', 'local-timestamp'] as const)
  const unit = c.oneOf(family === 'time' ? (['millis', 'micros'] as const) : (['millis', 'micros', 'nanos'] as const))
  const logicalType = family === 'date' ? family : `${family}-${unit}`
  const type = logicalType === 'date' || logicalType === 'time-millis' ? 'int' : 'long'
  const bits = type === 'int' ? 32 : 64
  const unitNanos = family === 'date' ? DAY_NANOS : 10n ** BigInt(9 - DIGITS[unit])
  const first = family === 'time' ? 0n : FIRST_NANOS / unitNanos
  const end = (family === 'time' ? DAY_NANOS : END_NANOS) / unitNanos
  const show = (count: bigint) => {
    const instant = Temporal.Instant.fromEpochNanoseconds(count * unitNanos)
    const text = instant.toString({ fractionalSecondDigits: DIGITS[unit] })
    const local = text.slice(0, -1)
    return { date: text.slice(0, 10), time: local.slice(11), timestamp: text, 'local-timestamp': local }[family]
  }
  const sample = () => {
    const edge = c.oneOf([first - 1n, first, end - 1n, end])
    const count = BigInt.asIntN(bits, c.oneOf([edge, c.integer(bits), c.integer(bits) % end, c.integer(64) % end]))
    return { ...integer(type, count), ...(count >= first && count < end && { shown: show(count) }) }
  }
  return { name: type, schema: { type, logicalType }, sample }
}

function decimal(c: Choices, name: string): Kind {
  const precision = c.oneOf([1, 4, 9, 15, 16, 18, 19, 38])
  const scale = c.below(precision + 1)
  const limit = 10n ** BigInt(precision)
  const size = c.chance(2) ? twosComplement(limit).length + c.below(2) : undefined
  const unscaled = () => c.oneOf([limit - 1n, 1n - limit, c.integer(64), c.integer(64) * c.integer(64)]) % limit
  const sampleOf = (bytes: Buffer, text: string) => ({ ...binary(bytes), value: text, given: text, shown: text })
  if (c.chance(4)) {
    const sample = () => {
      const digits = unscaled()
      const ownScale = c.below(20)
      const bytes = twosComplement(digits)
      // Both the length and the scale are below 64, so each takes one byte of zigzag.
      return sampleOf(Buffer.of(2 * bytes.length, ...bytes, 2 * ownScale), decimalText(digits, ownScale))
    }
    return { name: 'bytes', schema: { type: 'bytes', logicalType: 'big-decimal' }, sample }
  }
  const base = size === undefined ? { type: 'bytes' } : { type: 'fixed', name, size }
  return {
    name: base.name ?? 'bytes',
    schema: { ...base, logicalType: 'decimal', precision, scale },
    sample() {
      const digits = unscaled()
      return sampleOf(twosComplement(digits, size), decimalText(digits, scale))
    },
  }
}

function otherLogical(c: Choices, name: string): Kind {
  const uuidOf = (bytes: Buffer) => bytes.toString('hex').replace(/(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-')
  const durationOf = (bytes: Buffer) => ({
    months: bytes.readUInt32LE(0),
    days: bytes.readUInt32LE(4),
    milliseconds: bytes.readUInt32LE(8),
  })
  const fixed = (logicalType: string, size: number, show: (bytes: Buffer) => unknown): Kind => ({
    name,
    schema: { type: 'fixed', name, size, logicalType },
    sample() {
      const bytes = c.bytes(size)
      return { ...binary(bytes), shown: show(bytes) }
    },
  })
  return c.oneOf([
    { name: 'string', schema: { type: 'string', logicalType: 'uuid' }, sample: () => plain(uuidOf(c.bytes(16))) },
    fixed('uuid', 16, uuidOf),
    fixed('duration', 12, durationOf),
  ])
}

function integer(type: 'int' | 'long', value: bigint): Sample {
  return { ...plain(narrowed(value)), oracle: type === 'long' ? value : Number(value) }
}

function binary(bytes: Buffer): Sample {
  return { ...plain(bytes.toString('latin1')), oracle: bytes }
}

function twosComplement(value: bigint, size?: number): Buffer {
  let least = 1
  while (BigInt.asIntN(8 * least, value) !== value) least++
  const length = size ?? least
  return Buffer.from(Array.from({ length }, (_, i) => Number((value >> BigInt(8 * (length - 1 - i))) & 0xffn)))
}

function decimalText(unscaled: bigint, scale: number): string {
  const size = unscaled < 0n ? -unscaled : unscaled
  const unit = 10n ** BigInt(scale)
  const fraction = scale === 0 ? '' : `.${`${unit + (size % unit)}`.slice(1)}`
  return `${unscaled < 0n ? '-' : ''}${size / unit}${fraction}`
}
