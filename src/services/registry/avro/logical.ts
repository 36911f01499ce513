// Converts Avro's logical types between the JSON that people read and write, and the underlying value. Nothing is
// rounded. Pure.

import { guidText } from '../../../base/wire/schema-id.ts'
import { integerOf } from '../codec/input.ts'
import { exactInteger } from '../codec/numbers.ts'
import { DAY_SECONDS, dayText, timeOf, timeText } from '../codec/times.ts'
import { isObject } from '../format/json.ts'
import { counted } from '../format/steps.ts'
import { bigDecimal, decimal } from './decimal.ts'
import { type Logical, nameOf, type Type } from './types.ts'

type LogicalNumber = Logical<number | bigint, string | null>

const FRACTION_DIGITS: Readonly<Record<string, number>> = { millis: 3, micros: 6, nanos: 9 }
const UUID = /^[\da-f]{8}(-[\da-f]{4}){3}-[\da-f]{12}$/i
const DURATION_PARTS = ['months', 'days', 'milliseconds']
const NO_BYTES = Buffer.alloc(0)

/** Returns the logical type of an int or a long. Avro ignores one that is unknown, or is on the wrong type. */
export function logicalNumberOf(type: Type): LogicalNumber | undefined {
  const name = logicalNameOf(type)
  if (name === '' || type.kind !== (name === 'date' || name === 'time-millis' ? 'int' : 'long')) return undefined
  if (name === 'date') return DATE
  const [, kind, unit] = /^(time|timestamp|local-timestamp)-(millis|micros|nanos)$/.exec(name) ?? []
  if (unit === undefined) return undefined
  const digits = FRACTION_DIGITS[unit]!
  const logical = kind === 'time' ? time(digits) : moment(digits, kind === 'timestamp')
  return { ...logical, unit: `${unit} since ${kind === 'time' ? 'midnight' : '1970'}` }
}

/** Returns the logical type of bytes, a fixed or a string. */
export function logicalBytesOf(type: Type): Logical<Buffer> | undefined {
  const name = logicalNameOf(type)
  const size = type.kind === 'fixed' ? type.size : undefined
  if (name === 'decimal' && (type.kind === 'bytes' || type.kind === 'fixed')) return decimal(type.properties, size)
  if (name === 'big-decimal' && type.kind === 'bytes') return bigDecimal
  if (name === 'uuid' && (type.kind === 'string' || size === 16)) return uuid(size === 16)
  return name === 'duration' && size === 12 ? DURATION : undefined
}

/** Says in words what a type takes. */
export function wantedBy(type: Type, hasLogical: boolean): string {
  if (type.kind === 'union') return `[${type.branches.map((branch) => wantedBy(branch, hasLogical)).join(', ')}]`
  if (type.kind === 'enum') return counted(`one of ${type.symbols.join(', ')}`)
  return (hasLogical && (logicalBytesOf(type) ?? logicalNumberOf(type))?.wanted) || nameOf(type)
}

function logicalNameOf(type: Type): string {
  return type.kind !== 'union' && typeof type.properties.logicalType === 'string' ? type.properties.logicalType : ''
}

function moment(digits: number, hasZone: boolean): LogicalNumber {
  const perSecond = 10 ** digits
  const unitNanos = 10 ** (9 - digits)
  const zone = hasZone ? 'Z' : ''
  return {
    wanted: `a number, or a time that exists, like "2026-01-31T12:00:00.${'0'.repeat(digits)}${zone}"`,
    show(value) {
      const rest = typeof value === 'number' ? value % perSecond : Number(value % BigInt(perSecond))
      const seconds = typeof value === 'number' ? (value - rest) / perSecond : Number(value / BigInt(perSecond))
      return rest < 0 ? timeText(seconds - 1, rest + perSecond, digits, zone) : timeText(seconds, rest, digits, zone)
    },
    read(json) {
      const time = typeof json === 'string' ? timeOf(json, hasZone) : null
      if (time === null || time.nanos % unitNanos !== 0) return null
      const whole = time.seconds * perSecond
      if (Math.abs(whole) < 2 ** 52) return whole + time.nanos / unitNanos
      return integerOf(BigInt(time.seconds) * BigInt(perSecond) + BigInt(time.nanos / unitNanos))
    },
  }
}

function time(digits: number): LogicalNumber {
  const { show, read } = moment(digits, false)
  const firstDay = '1970-01-01T'
  return {
    wanted: `a number, or a time like "12:00:00.${'0'.repeat(digits)}"`,
    show: (value) => show(value)?.split(firstDay)[1] ?? null,
    read: (json) => (typeof json === 'string' ? read(firstDay + json) : null),
  }
}

const DATE: LogicalNumber = {
  wanted: 'a number, or a date that exists, like "2026-01-31"',
  unit: 'days since 1970',
  show: (days) => dayText(Number(days)),
  read(json) {
    const time = typeof json === 'string' ? timeOf(`${json}T00:00:00`, false) : null
    return time === null ? null : time.seconds / DAY_SECONDS
  },
}

/** A string stays its own underlying value, so `read` only checks it. */
function uuid(isBinary: boolean): Logical<Buffer> {
  return {
    wanted: 'a UUID',
    show: (bytes) => guidText(bytes.toString('hex')),
    read(json) {
      if (typeof json !== 'string' || !UUID.test(json)) return null
      return isBinary ? Buffer.from(json.replaceAll('-', ''), 'hex') : NO_BYTES
    },
  }
}

const DURATION: Logical<Buffer> = {
  wanted: `an object with the numbers ${DURATION_PARTS.join(', ')}`,
  show: (bytes) => Object.fromEntries(DURATION_PARTS.map((part, i) => [part, bytes.readUInt32LE(4 * i)])),
  read(json) {
    if (!isObject(json) || Object.keys(json).length !== DURATION_PARTS.length) return null
    const counts = DURATION_PARTS.map((part) => Number(exactInteger(json[part]) ?? -1))
    return counts.every((count) => count === count >>> 0) ? Buffer.from(Uint32Array.from(counts).buffer) : null
  },
}
