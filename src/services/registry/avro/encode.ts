// Encodes parsed JSON, or a program's value, as Avro's binary. Bytes may be strings of the characters 0 to 255, as in
// Avro's own JSON. Pure.
import { digitsOf, excerpt, isObject, type JsonObject } from '../format/json.ts'
import { DEPTH_MAX, invalid, SchemaError } from '../format/schema.ts'
import { counted, step } from '../format/steps.ts'
import { bufferOf, isBytes } from '../format/values.ts'
import { varint } from '../format/varint.ts'
import { logicalBytesOf, logicalNumberOf } from './logical.ts'
import { type Field, nameOf, type RecordType, type Type } from './types.ts'

interface Place {
  readonly path: string
  readonly depth: number
  /** Java checks a default loosely: it may have unknown fields, and any string stands for bytes or a symbol. */
  readonly isLoose: boolean
  /** A default has the underlying value of a logical type. */
  readonly isDefault: boolean
}

const FAILURE_STEPS = 50
const NOTHING = Buffer.alloc(0)

/** A union's value is plain, or wrapped as `{"type": value}`. A missing field takes its default. */
export function encodeAvro(type: Type, value: unknown): Buffer {
  return encode(type, value, { path: nameOf(type), depth: 0, isLoose: false, isDefault: false })
}

export function checkDefault(field: Field): void {
  encode(field.type, field.default, { path: field.name, depth: 0, isLoose: true, isDefault: true })
}

function encode(type: Type, value: unknown, place: Place): Buffer {
  if (place.depth > DEPTH_MAX) invalid(`it is nested deeper than ${DEPTH_MAX} levels`)
  const bytes = bytesOf(type, value, place)
  step((bytes?.length ?? 0) >> 4)
  if (bytes !== null) return bytes
  step(FAILURE_STEPS)
  const wanted = place.isLoose ? nameOf(type) : counted(wantedBy(type))
  return invalid(`${place.path} ${value === undefined ? 'is missing' : `must be ${wanted}, and is ${excerpt(value)}`}`)
}

function wantedBy(type: Type): string {
  if (type.kind === 'union') return `[${type.branches.map(wantedBy).join(', ')}]`
  if (type.kind === 'enum') return `one of ${type.symbols.join(', ')}`
  return (logicalBytesOf(type) ?? logicalNumberOf(type))?.wanted ?? nameOf(type)
}

/** Returns null if the value has another type. */
function bytesOf(type: Type, value: unknown, place: Place): Buffer | null {
  step(typeof value === 'string' ? 5 + (value.length >> 4) : 5)
  const logical = place.isDefault ? undefined : logicalBytesOf(type)
  const converted = logical?.read(value)
  if (converted) return type.kind === 'fixed' ? converted : sized(converted)
  if (logical?.isOnlyForm) return null
  switch (type.kind) {
    case 'null':
      return value === null ? NOTHING : null
    case 'boolean':
      return typeof value === 'boolean' ? Buffer.of(Number(value)) : null
    case 'int':
    case 'long': {
      const digits = digitsOf(value) ?? (place.isDefault ? null : logicalNumberOf(type)?.read(value))
      return integer(`${digits ?? ''}`, type.kind === 'int' ? 32 : 64)
    }
    case 'float':
    case 'double': {
      const number = floatOf(value)
      const Floats = type.kind === 'float' ? Float32Array : Float64Array
      if (number === null) return null
      const floats = Floats.of(number)
      const overflows = typeof value === 'number' && Number.isFinite(value) && !Number.isFinite(floats[0])
      return overflows ? null : Buffer.from(floats.buffer)
    }
    case 'array':
      return Array.isArray(value) ? block(value.map((item, i) => encode(type.items, item, inside(place, i)))) : null
    case 'map': {
      const entry = ([key, item]: [string, unknown]) =>
        Buffer.concat([sized(Buffer.from(key)), encode(type.items, item, inside(place, key))])
      return isObject(value) ? block(entriesOf(value).map(entry)) : null
    }
    case 'record':
      return isObject(value) ? record(type, value, place) : null
    case 'union':
      return union(type.branches, value, place)
    default:
      if (isBytes(value)) return type.kind === 'bytes' || type.kind === 'fixed' ? binary(type, bufferOf(value)) : null
      return typeof value !== 'string' ? null : place.isLoose ? NOTHING : textual(type, value)
  }
}

function floatOf(value: unknown): number | null {
  if (typeof value === 'number') return value
  if (typeof value === 'bigint') return digitsOf(Number(value)) === `${value}` ? Number(value) : null
  const digits = digitsOf(value) ?? ['NaN', 'Infinity', '-Infinity'].find((each) => each === value)
  return digits === undefined ? null : Number(digits)
}

function integer(digits: string, bits: number): Buffer | null {
  return /^-?\d{1,19}$/.test(digits) && BigInt.asIntN(bits, BigInt(digits)) === BigInt(digits)
    ? varint(BigInt(digits))
    : null
}

function textual(type: Type, text: string): Buffer | null {
  if (type.kind === 'string') return sized(Buffer.from(text))
  if (type.kind === 'enum') {
    step(type.symbols.length >> 6)
    return type.symbols.includes(text) ? varint(type.symbols.indexOf(text)) : null
  }
  const bytes = Buffer.from(text, 'latin1')
  return bytes.toString('latin1') === text ? binary(type, bytes) : null
}

function binary(type: Type, bytes: Buffer): Buffer | null {
  return type.kind !== 'fixed' ? sized(bytes) : bytes.length === type.size ? bytes : null
}

function record({ fields }: RecordType, value: JsonObject, place: Place): Buffer {
  step(fields.length)
  const names = new Set(fields.map(({ name }) => name))
  const [unknown] = entriesOf(value).find(([key]) => !names.has(key)) ?? []
  if (unknown !== undefined && !place.isLoose) {
    step(FAILURE_STEPS)
    invalid(`${place.path} has no field ${excerpt(unknown)}`)
  }
  const encoded = fields.map(({ name, type, default: fallback }) =>
    Object.hasOwn(value, name)
      ? encode(type, value[name], inside(place, name))
      : encode(type, fallback, { ...inside(place, name), isDefault: true }),
  )
  return Buffer.concat(encoded)
}

function union(branches: readonly Type[], value: unknown, place: Place): Buffer | null {
  step(branches.length >> 2)
  const attempts = branches.map((_, index) => ({ index, value }))
  // A text stays a text if the union has a branch for that, although it may look like a time.
  const isTime = ({ index }: { index: number }) => Number(logicalNumberOf(branches[index]!) !== undefined)
  if (typeof value === 'string') attempts.sort((a, b) => isTime(a) - isTime(b))
  // A number is rounded to a float only if no other branch takes it.
  const isRounding = ({ index }: { index: number }) => Number(branches[index]!.kind === 'float')
  const number = floatOf(value)
  if (typeof value !== 'string' && number !== null && Math.fround(number) !== number) {
    attempts.sort((a, b) => isRounding(a) - isRounding(b))
  }
  const entries = isObject(value) && !place.isLoose ? entriesOf(value) : []
  const named = entries.length === 1 ? branches.findIndex((branch) => nameOf(branch) === entries[0]![0]) : -1
  if (named >= 0) attempts.unshift({ index: named, value: entries[0]![1] })
  let failure: SchemaError | undefined
  for (const attempt of attempts) {
    try {
      const bytes = bytesOf(branches[attempt.index]!, attempt.value, place)
      if (bytes !== null) return Buffer.concat([varint(attempt.index), bytes])
    } catch (error) {
      if (!(error instanceof SchemaError)) throw error
      failure ??= error
    }
  }
  if (failure !== undefined) throw failure
  return null
}

function entriesOf(value: JsonObject): [string, unknown][] {
  const entries = Object.entries(value)
  step(entries.length)
  return entries
}

function inside(place: Place, key: string | number): Place {
  return { ...place, path: `${place.path}.${key}`, depth: place.depth + 1 }
}

function sized(bytes: Buffer): Buffer {
  return Buffer.concat([varint(bytes.length), bytes])
}

function block(items: readonly Buffer[]): Buffer {
  return items.length === 0 ? varint(0) : Buffer.concat([varint(items.length), ...items, varint(0)])
}
