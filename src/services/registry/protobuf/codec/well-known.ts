// Gives the well-known types the forms that they have in Protobuf's JSON. Pure.
//
// Not every valid message has such a form. A Timestamp, a Duration or a FieldMask without one keeps its fields, and an
// Any of an unknown type has its bytes as "@value". The writers take those back.
import type { DescField, DescMessage, Registry } from '@bufbuild/protobuf'
import type { Input, Read } from '../../codec/input.ts'
import { hasNoField, Mismatch, mustBe, type Write } from '../../codec/mismatch.ts'
import { SPECIAL_FLOATS } from '../../codec/numbers.ts'
import { bytesOf, type Output } from '../../codec/output.ts'
import { isAbsent, isBytes, plainOf } from '../../codec/plain.ts'
import { timeOf, timeText } from '../../codec/times.ts'
import { excerpt, isObject, type JsonObject } from '../../format/json.ts'
import { SchemaError } from '../../format/schema.ts'
import { scalarNameOf } from './fields.ts'
import { readPart } from './wire.ts'

/** The conversions between a form and the object that any other message would be. */
interface JsonForm {
  /** The types and names of its fields, since a schema may define another message of the same name. */
  readonly fields: string
  show(message: JsonObject): unknown
  take(value: unknown): unknown | Mismatch
}

const PACKAGE = 'google.protobuf.'
const NANOS_MAX = 999_999_999
/** The years of a Timestamp are 1 to 9999, and a Duration has 10,000 at most. */
const SECONDS = { least: -62_135_596_800, max: 253_402_300_799, durationMax: 315_576_000_000 }

const TIMESTAMP: JsonForm = {
  fields: 'int64 seconds, int32 nanos',
  show(message) {
    const seconds = Number(message.seconds)
    const nanos = Number(message.nanos)
    if (!(isTimestamp(seconds) && nanos >= 0 && nanos <= NANOS_MAX)) return message
    const digits = digitsFor(nanos)
    return timeText(seconds, nanos / 10 ** (9 - digits), digits, 'Z')
  },
  take(value) {
    if (isObject(value)) return value
    const time = typeof value === 'string' ? timeOf(value, true) : null
    const wanted = 'a time that exists, like "2026-01-31T12:00:00Z"'
    return time !== null && isTimestamp(time.seconds) ? time : mustBe(wanted, value)
  },
}

const DURATION: JsonForm = {
  fields: 'int64 seconds, int32 nanos',
  show(message) {
    const seconds = Number(message.seconds)
    const nanos = Number(message.nanos)
    if (!(Math.abs(seconds) <= SECONDS.durationMax && Math.abs(nanos) <= NANOS_MAX && seconds * nanos >= 0))
      return message
    const fraction = `.${`${Math.abs(nanos)}`.padStart(9, '0')}`.slice(0, nanos === 0 ? 0 : 1 + digitsFor(nanos))
    return `${seconds < 0 || nanos < 0 ? '-' : ''}${Math.abs(seconds)}${fraction}s`
  },
  take(value) {
    if (isObject(value)) return value
    const [, minus, whole, fraction = ''] =
      (typeof value === 'string' && /^(-?)(\d+)(?:\.(\d{1,9}))?s$/.exec(value)) || []
    if (!(Number(whole) <= SECONDS.durationMax)) return mustBe('a duration like "1.5s"', value)
    return { seconds: Number(`${minus}${whole}`), nanos: Number(`${minus}${fraction.padEnd(9, '0')}`) }
  },
}

const FIELD_MASK: JsonForm = {
  fields: 'list string paths',
  show(message) {
    const paths = message.paths as string[]
    if (paths.some((path) => /^$|[A-Z,]|_(?![a-z])/.test(path))) return message
    return paths.join().replace(/_(.)/g, (_, letter: string) => letter.toUpperCase())
  },
  take(value) {
    if (isObject(value)) return value
    if (typeof value !== 'string' || value.includes('_')) return mustBe('paths like "user.displayName,photo"', value)
    return { paths: value === '' ? [] : value.replace(/[A-Z]/g, (letter) => `_${letter.toLowerCase()}`).split(',') }
  },
}

const VALUE: JsonForm = {
  fields:
    'enum null_value, double number_value, string string_value, bool bool_value, message struct_value, message list_value',
  show(message) {
    const { number_value: number, struct_value: struct } = message
    if (typeof number === 'string') return { '@number': number }
    const key = numberKeyOf(struct)
    if (key !== undefined) return { [`@${key}`]: (struct as JsonObject)[key] }
    return message.string_value ?? Object.values(message)[0] ?? null
  },
  take(value) {
    if (typeof value === 'symbol' || isBytes(value)) return mustBe('a value of JSON', value)
    if (value === null) return { null_value: null }
    if (typeof value === 'string') return { string_value: value }
    if (typeof value === 'boolean') return { bool_value: value }
    if (!isObject(value)) return Array.isArray(value) ? { list_value: value } : { number_value: value }
    const key = numberKeyOf(value)
    if (key === undefined) return { struct_value: value }
    return key === '@number' ? { number_value: value[key] } : { struct_value: { [key.slice(1)]: value[key] } }
  },
}

/** JSON has a number that is not finite as `{"@number":"NaN"}`. A Struct that looks like that gets another @. */
function numberKeyOf(object: unknown): string | undefined {
  const [key, other] = isObject(object) ? Object.keys(object) : []
  const isOne = key !== undefined && other === undefined && /^@+number$/.test(key)
  return isOne && SPECIAL_FLOATS.includes((object as JsonObject)[key]) ? key : undefined
}

/** The form is that of the message's only field. Null would leave that out. */
function ofOnly(type: string, field: string, wanted: string): JsonForm {
  return {
    fields: `${type} ${field}`,
    show: (message) => message[field],
    take: (value) => (value === null ? mustBe(wanted, value) : { [field]: value }),
  }
}

const WRAPPED = ['Double', 'Float', 'Int64', 'UInt64', 'Int32', 'UInt32', 'Bool', 'String', 'Bytes']

const FORMS: ReadonlyMap<string, JsonForm> = new Map([
  ['Timestamp', TIMESTAMP],
  ['Duration', DURATION],
  ['FieldMask', FIELD_MASK],
  ['Value', VALUE],
  ['Struct', ofOnly('map', 'fields', 'an object')],
  ['ListValue', ofOnly('list', 'values', 'a list')],
  ...WRAPPED.map((name) => [`${name}Value`, ofOnly(name.toLowerCase(), 'value', name.toLowerCase())] as const),
])

/** `readFields` reads the message as any other. */
export function wellKnownReader(
  type: DescMessage,
  readFields: Read,
  registry: Registry,
  readerOf: (type: DescMessage) => Read,
): Read {
  const form = formOf(type)
  if (form !== undefined) return (input) => form.show(readFields(input) as JsonObject)
  if (!isAny(type)) return readFields
  return (input) => {
    const { type_url: url = '', value: base64 = '' } = readFields(input) as Record<string, string>
    if (url === '' && base64 === '') return {}
    const packed = packedType(url, registry)
    const value = packed === undefined ? undefined : unpacked(input, Buffer.from(base64, 'base64'), readerOf(packed))
    if (value === undefined) return { '@type': url, '@value': base64 }
    return hasForm(packed!) ? { '@type': url, value } : { '@type': url, ...value }
  }
}

/** `writeFields` writes the message as any other. */
export function wellKnownWriter(
  type: DescMessage,
  writeFields: Write,
  registry: Registry,
  writerOf: (type: DescMessage) => Write,
): Write {
  const form = formOf(type)
  if (form === undefined && !isAny(type)) return writeFields
  return (value, output) => {
    const message = form === undefined ? packedAny(value, output, registry, writerOf) : form.take(value)
    return message instanceof Mismatch ? message : writeFields(message, output)
  }
}

/** Returns undefined if the bytes are no such message. To the record around it, an Any is only bytes. */
function unpacked(input: Input, packed: Buffer, read: Read): object | null | undefined {
  const { bytes, at, end, depth } = input
  try {
    input.enter(packed.length >> 4)
    return readPart(input, packed, 0, packed.length, read) as object | null
  } catch (error) {
    if (error instanceof SchemaError) return undefined
    throw error
  } finally {
    Object.assign(input, { bytes, at, end, depth })
  }
}

function packedAny(any: unknown, outer: Output, registry: Registry, writerOf: (type: DescMessage) => Write): unknown {
  if (!isObject(any)) return mustBe('an object with a "@type"', any)
  const { '@type': url, ...members } = any
  const keys = Object.keys(members).filter((key) => !isAbsent(members[key]))
  if (url === undefined && keys.length === 0) return {}
  if (typeof url !== 'string') return mustBe('an object with a "@type"', any)
  if (keys.length === 1 && keys[0] === '@value') return { type_url: url, value: members['@value'] }

  const packed = packedType(url, registry)
  if (packed === undefined)
    return new Mismatch(() => `has the type ${excerpt(url)}, which the schema lacks: give its bytes as "@value"`)
  const stray = hasForm(packed) ? keys.find((key) => key !== 'value') : undefined
  if (stray !== undefined) return hasNoField(stray)
  let mismatch: Mismatch | undefined
  const value = bytesOf((output) => {
    output.depth = outer.depth
    output.enter()
    mismatch = writerOf(packed)(hasForm(packed) ? plainOf(members.value) : members, output)
  })
  return mismatch ?? { type_url: url, value }
}

function packedType(url: string, registry: Registry): DescMessage | undefined {
  return registry.getMessage(url.slice(url.lastIndexOf('/') + 1))
}

function formOf(type: DescMessage): JsonForm | undefined {
  const form = type.typeName.startsWith(PACKAGE) ? FORMS.get(type.typeName.slice(PACKAGE.length)) : undefined
  return form !== undefined && hasFields(type, form.fields) ? form : undefined
}

function isAny(type: DescMessage): boolean {
  return type.typeName === `${PACKAGE}Any` && hasFields(type, 'string type_url, bytes value')
}

/** An Any has the form of such a message as its "value". */
function hasForm(type: DescMessage): boolean {
  return isAny(type) || formOf(type) !== undefined
}

function hasFields({ fields }: DescMessage, wanted: string): boolean {
  const typeOf = ({ fieldKind, scalar }: DescField) => {
    const name = scalar === undefined ? '' : scalarNameOf(scalar)
    return fieldKind === 'scalar' ? name : `${fieldKind} ${name}`.trim()
  }
  return fields.map((field) => `${typeOf(field)} ${field.name}`).join(', ') === wanted
}

function isTimestamp(seconds: number): boolean {
  return seconds >= SECONDS.least && seconds <= SECONDS.max
}

/** A fraction of a second has 0, 3, 6 or 9 digits. */
function digitsFor(nanos: number): number {
  return nanos === 0 ? 0 : nanos % 1e6 === 0 ? 3 : nanos % 1e3 === 0 ? 6 : 9
}
