// Converts Avro's logical types between the JSON that people read and write, and the underlying value. Nothing is
// rounded. Pure.

import { instantOf } from '../../../base/lib/instant.ts'
import { guidText } from '../../../base/wire/schema-id.ts'
import { digitsOf, isObject } from '../format/json.ts'
import { bigDecimal, decimal } from './decimal.ts'
import type { Logical, Type } from './types.ts'

const DAY_SECONDS = 86_400n
const FRACTION_DIGITS: Readonly<Record<string, number>> = { millis: 3, micros: 6, nanos: 9 }
/** `Temporal` would also take a leap second, as the second before it. */
const MOMENT = /^(\d{4}-\d\d-\d\dT\d\d:\d\d:[0-5]\d(?:\.\d{1,9})?)(Z|[+-]\d\d:\d\d)?$/
const UUID = /^[\da-f]{8}(-[\da-f]{4}){3}-[\da-f]{12}$/i
const DURATION_PARTS = ['months', 'days', 'milliseconds']

/** Returns the logical type of an int or a long. Avro ignores one that is unknown, or is on the wrong type. */
export function logicalNumberOf(type: Type): Logical<bigint> | undefined {
  const name = logicalNameOf(type)
  if (name === '' || type.kind !== (name === 'date' || name === 'time-millis' ? 'int' : 'long')) return undefined
  if (name === 'date') return DATE
  const [, kind, unit] = /^(time|timestamp|local-timestamp)-(millis|micros|nanos)$/.exec(name) ?? []
  if (unit === undefined) return undefined
  return kind === 'time' ? time(FRACTION_DIGITS[unit]!) : moment(FRACTION_DIGITS[unit]!, kind === 'timestamp')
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

function logicalNameOf(type: Type): string {
  return type.kind !== 'union' && typeof type.properties.logicalType === 'string' ? type.properties.logicalType : ''
}

function moment(digits: number, hasZone: boolean): Logical<bigint, string | null> {
  const perSecond = 10n ** BigInt(digits)
  const unitNanos = 10n ** BigInt(9 - digits)
  const zone = hasZone ? 'Z' : ''
  return {
    wanted: `a number, or a time that exists, like "2026-01-31T12:00:00.${'0'.repeat(digits)}${zone}"`,
    show(value) {
      const fraction = ((value % perSecond) + perSecond) % perSecond
      const text: string | null = new Date(Number((value - fraction) / perSecond) * 1000).toJSON()
      return text?.length === 24 ? `${text.slice(0, 20)}${`${fraction}`.padStart(digits, '0')}${zone}` : null
    },
    read(json) {
      const [, local, offset] = (typeof json === 'string' && MOMENT.exec(json)) || []
      if (local === undefined || hasZone !== (offset !== undefined)) return null
      const nanos = instantOf(local + (offset ?? 'Z'))?.epochNanoseconds
      return nanos === undefined || nanos % unitNanos !== 0n ? null : nanos / unitNanos
    },
  }
}

function time(digits: number): Logical<bigint> {
  const { show, read } = moment(digits, false)
  const firstDay = '1970-01-01T'
  return {
    wanted: `a number, or a time like "12:00:00.${'0'.repeat(digits)}"`,
    show: (value) => show(value)?.split(firstDay)[1] ?? null,
    read: (json) => (typeof json === 'string' ? read(firstDay + json) : null),
  }
}

const SECONDS = moment(0, false)

const DATE: Logical<bigint> = {
  wanted: 'a number, or a date that exists, like "2026-01-31"',
  show: (days) => SECONDS.show(days * DAY_SECONDS)?.slice(0, 10) ?? null,
  read(json) {
    const seconds = typeof json === 'string' ? SECONDS.read(`${json}T00:00:00`) : null
    return seconds === null ? null : seconds / DAY_SECONDS
  },
}

function uuid(isBinary: boolean): Logical<Buffer> {
  return {
    wanted: 'a UUID',
    isOnlyForm: !isBinary,
    show: (bytes) => (isBinary ? guidText(bytes.toString('hex')) : bytes.toString()),
    read(json) {
      if (typeof json !== 'string' || !UUID.test(json)) return null
      return isBinary ? Buffer.from(json.replaceAll('-', ''), 'hex') : Buffer.from(json)
    },
  }
}

const DURATION: Logical<Buffer> = {
  wanted: `an object with the numbers ${DURATION_PARTS.join(', ')}`,
  show: (bytes) => Object.fromEntries(DURATION_PARTS.map((part, i) => [part, bytes.readUInt32LE(4 * i)])),
  read(json) {
    if (!isObject(json) || Object.keys(json).length !== DURATION_PARTS.length) return null
    const counts = DURATION_PARTS.map((part) => Number(digitsOf(json[part]) ?? -1))
    return counts.every((count) => count === count >>> 0) ? Buffer.from(Uint32Array.from(counts).buffer) : null
  },
}
