// Generates the oracle's messages, and derives a program's value from the oracle's JSON.
import {
  create,
  type DescExtension,
  type DescField,
  type DescMessage,
  type JsonValue,
  type Message,
  type Registry,
  ScalarType,
  setExtension,
  toBinary,
} from '@bufbuild/protobuf'
import { reflect } from '@bufbuild/protobuf/reflect'
import { WireType } from '@bufbuild/protobuf/wire'
import { FeatureSet_FieldPresence } from '@bufbuild/protobuf/wkt'
import { mapValues, narrowed } from './exact-json.ts'
import { ROOTS, UNKNOWN_NUMBER, WELL_KNOWN } from './protobuf-schemas.ts'
import type { Choices } from './seeds.ts'

const FLOATS = [0, -0, 1, -1.5, 0.1, 1e10, 3.4028234663852886e38, Number.NaN, Infinity, -Infinity]
const DOUBLES = [...FLOATS, 1 / 3, 2 ** 53, 2 ** 63, 1e21, Number.MAX_VALUE, Number.MIN_VALUE]
const UNKNOWN_FIELDS = [
  { wireType: WireType.Varint, data: Buffer.from('ffffffffffffffffff01', 'hex') },
  { wireType: WireType.Bit32, data: Buffer.alloc(4, 8) },
  { wireType: WireType.Bit64, data: Buffer.alloc(8, 8) },
  { wireType: WireType.LengthDelimited, data: Buffer.of(2, 0xff, 0xff) },
  // This group has a number and another group in it, and ends with its own tag.
  { wireType: WireType.StartGroup, data: Buffer.from('080113080114ec04', 'hex') },
].map((field) => ({ no: UNKNOWN_NUMBER, ...field }))

export class Messages {
  readonly #c: Choices
  readonly #registry: Registry
  readonly #hasUnknown: boolean

  constructor(c: Choices, registry: Registry, hasUnknown = false) {
    this.#c = c
    this.#registry = registry
    this.#hasUnknown = hasUnknown
  }

  make(type: DescMessage, depth = 3): Message {
    const c = this.#c
    const special = this.#wellKnown(type.typeName, depth)
    if (special !== undefined) return create(type, special)
    const message = reflect(type)
    const wrapped = (field: DescField) => {
      const item = this.#item(field, depth)
      return field.message ? reflect(field.message, item as Message) : item
    }
    for (const field of type.fields) {
      const isRequired = field.presence === FeatureSet_FieldPresence.LEGACY_REQUIRED
      if (!isRequired && (c.chance(4) || (depth <= 0 && field.message))) continue
      if (field.fieldKind === 'list') {
        const isLong = field.scalar !== undefined && field.scalar !== ScalarType.STRING && c.chance(9)
        for (const item of c.list(0, isLong ? 40 : 3, () => wrapped(field))) message.get(field).add(item)
      } else if (field.fieldKind === 'map') {
        for (const key of c.list(0, 3, () => this.#scalar(field.mapKey))) message.get(field).set(key, wrapped(field))
      } else message.set(field, wrapped(field))
    }
    if (this.#hasUnknown) message.setUnknown(c.some(1, 3, UNKNOWN_FIELDS))
    for (const each of this.#registry) {
      if (each.kind !== 'extension' || each.extendee !== type || c.chance(3)) continue
      const item = () => this.#item(each, depth)
      setExtension(message.message, each, each.fieldKind === 'list' ? c.list(1, 3, item) : item())
    }
    return message.message
  }

  #item(field: DescField | DescExtension, depth: number): unknown {
    if (field.message) return this.make(field.message, depth - 1)
    if (!field.enum) return this.#scalar(field.scalar!)
    return field.enum.open && this.#c.chance(3) ? Number(this.#c.integer(32)) : this.#c.oneOf(field.enum.values).number
  }

  #scalar(type: ScalarType): unknown {
    const c = this.#c
    if (type === ScalarType.BOOL) return c.chance(2)
    if (type === ScalarType.STRING) return c.text()
    if (type === ScalarType.BYTES) return new Uint8Array(c.bytes())
    if (type === ScalarType.FLOAT) return Math.fround(c.oneOf(FLOATS))
    if (type === ScalarType.DOUBLE) return c.oneOf(DOUBLES)
    const isSigned = !/^(UINT|FIXED)/.test(ScalarType[type])
    return isLong(type) ? c.integer(64, isSigned) : Number(c.integer(32, isSigned))
  }

  /** These types have a form in JSON only for some of their values. */
  #wellKnown(name: string, depth: number): Record<string, unknown> | undefined {
    const c = this.#c
    const nanos = () => c.oneOf([0, 1, 1000, 120_000_000, 999_999_999, c.below(1e9)])
    const typeOf = (each: string) => this.#registry.getMessage(each)!
    const inner = (each: string) => this.make(typeOf(`google.protobuf.${each}`), depth - 1)
    switch (name) {
      case 'google.protobuf.Timestamp':
        return { seconds: c.oneOf([-62_135_596_800n, 253_402_300_799n, 0n, c.integer(36)]), nanos: nanos() }
      case 'google.protobuf.Duration': {
        const sign = c.oneOf([1, -1])
        const seconds = c.oneOf([0n, 315_576_000_000n, c.integer(36, false)])
        return { seconds: BigInt(sign) * seconds, nanos: (sign * nanos()) | 0 }
      }
      case 'google.protobuf.FieldMask':
        return { paths: c.some(0, 3, ['a', 'unit_price', 'line.unit_price', 'a1.b_c_d']) }
      case 'google.protobuf.Value': {
        const flat = [
          () => ({ case: 'nullValue', value: 0 }),
          () => ({ case: 'boolValue', value: c.chance(2) }),
          () => ({ case: 'stringValue', value: c.text() }),
          () => ({ case: 'numberValue', value: c.oneOf(DOUBLES.filter(Number.isFinite)) }),
        ]
        const nested = [
          () => ({ case: 'structValue', value: inner('Struct') }),
          () => ({ case: 'listValue', value: inner('ListValue') }),
        ]
        return { kind: c.oneOf(depth > 0 ? [...flat, ...nested] : flat)() }
      }
      case 'google.protobuf.Struct':
        return { fields: Object.fromEntries(c.list(0, 3, () => [c.text(), inner('Value')])) }
      case 'google.protobuf.ListValue':
        return { values: c.list(0, 3, () => inner('Value')) }
      case 'google.protobuf.Any': {
        if (depth < 0 || c.chance(12)) return {}
        const type = typeOf(c.oneOf(c.oneOf([WELL_KNOWN, [...Object.keys(ROOTS), 'depot.Item', name]])))
        return { typeUrl: `type.googleapis.com/${type.typeName}`, value: toBinary(type, this.make(type, depth - 1)) }
      }
      default:
        return undefined
    }
  }
}

/** A program has 64-bit integers, NaN and the infinities as numbers, where the JSON has strings. */
export function programValueOf(type: DescMessage, json: JsonValue, registry: Registry): unknown {
  const object = json as Record<string, JsonValue>
  if (type.typeName === 'google.protobuf.Any') {
    const { '@type': url, ...rest } = object
    if (url === undefined) return {}
    const packed = registry.getMessage(`${url}`.split('/').at(-1)!)!
    const convert = (each: JsonValue) => programValueOf(packed, each, registry)
    const hasOwnForm = WELL_KNOWN.includes(packed.typeName) && 'value' in rest
    return { '@type': url, ...(hasOwnForm ? { value: convert(rest.value!) } : (convert(rest) as object)) }
  }
  if (WELL_KNOWN.includes(type.typeName))
    return type.file.name.endsWith('wrappers') ? item(type.fields[0]!, json) : json
  return mapValues(object, (value, key) => {
    const field = type.fields.find(({ name }) => name === key) ?? registry.getExtension(key.slice(1, -1))!
    if (field.fieldKind === 'list') return (value as JsonValue[]).map((each) => item(field, each))
    if (field.fieldKind === 'map') return mapValues(value as Record<string, JsonValue>, (each) => item(field, each))
    return item(field, value)
  })

  function item({ message, scalar }: DescField | DescExtension, value: JsonValue): unknown {
    if (message) return programValueOf(message, value, registry)
    if (scalar === ScalarType.FLOAT || scalar === ScalarType.DOUBLE) return Number(value)
    return scalar !== undefined && isLong(scalar) ? narrowed(BigInt(value as string)) : value
  }
}

function isLong(type: ScalarType): boolean {
  return ScalarType[type].endsWith('64')
}
