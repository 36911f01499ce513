// Compiles an Avro type to a writer of parsed JSON and of a program's values. Bytes may be strings of the characters 0
// to 255, as in Avro's own JSON. Pure.
import { hasNoField, type Mismatch, missing, mustBe, WELL_FORMED, type Write } from '../codec/mismatch.ts'
import { doubleOf, exactInteger, isPrintedAs, isWithinFloat } from '../codec/numbers.ts'
import { ByType, objectWriter } from '../codec/objects.ts'
import { bytesOf, type Output } from '../codec/output.ts'
import { isAbsent, isBytes, plainOf } from '../codec/plain.ts'
import { Digits, isObject, type JsonObject } from '../format/json.ts'
import { step } from '../format/steps.ts'
import { logicalBytesOf, logicalNumberOf, wantedBy } from './logical.ts'
import type { Field, RecordType, Type } from './types.ts'
import { Strain, unionWriter } from './unions.ts'

/**
 * A `default` has the underlying value of a logical type, and may have unknown fields. Java's `check` of it is looser
 * still: any string stands for bytes or a symbol.
 */
type Purpose = 'value' | 'default' | 'check'

const NOT_LATIN_1 = /[^\0-\xff]/

export class AvroWriters {
  readonly #purpose: Purpose
  readonly #ofDefaults: AvroWriters
  readonly #named = new ByType((type: Type) => (type.kind === 'record' ? this.#record(type) : this.#scalar(type)))

  constructor(purpose: Purpose) {
    this.#purpose = purpose
    this.#ofDefaults = purpose === 'value' ? new AvroWriters('default') : this
  }

  /** A union's value is plain, or wrapped as `{"type": value}`. A missing field takes its default. */
  of(type: Type): Write {
    if (type.kind === 'union') {
      const isValue = this.#purpose === 'value'
      return unionWriter(type, (branch) => (isValue ? this.of(branch) : unstrained(this.of(branch))), isValue)
    }
    if (type.kind === 'array') return arrayWriter(this.of(type.items))
    if (type.kind === 'map') return mapWriter(this.of(type.items))
    return 'name' in type ? this.#named.of(type) : this.#scalar(type)
  }

  #record({ name, fields }: RecordType): Write {
    const written = fields.map((field) => ({
      name: field.name,
      write: this.of(field.type),
      writeAbsent: this.#defaultWriter(field),
    }))
    return objectWriter(name, written, this.#purpose === 'value' ? keysChecker(fields) : () => undefined)
  }

  #defaultWriter({ type, default: value }: Field): (output: Output) => Mismatch | undefined {
    if (value === undefined) return missing
    let write: Write | undefined
    return (output) => {
      const { length } = output
      write ??= unstrained(this.#ofDefaults.of(type))
      const mismatch = write(value, output)
      step((output.length - length) >> 4)
      return mismatch
    }
  }

  #scalar(type: Type): Write {
    const hasLogical = this.#purpose === 'value'
    const isTextual = ['string', 'bytes', 'fixed', 'enum'].includes(type.kind)
    if (this.#purpose === 'check' && isTextual)
      return (value) => (typeof value === 'string' ? undefined : mustBe(() => wantedBy(type, false), value))
    const wanted = () => wantedBy(type, hasLogical)
    switch (type.kind) {
      case 'null':
        return (value) => (value === null ? undefined : mustBe(wanted, value))
      case 'boolean':
        return (value, output) => (typeof value === 'boolean' ? void output.byte(+value) : mustBe(wanted, value))
      case 'int':
      case 'long':
        return integerWriter(type, hasLogical, wanted)
      case 'float':
      case 'double':
        return floatWriter(type.kind === 'float', wanted)
      case 'enum': {
        const indexes = new Map<unknown, number>(type.symbols.map((symbol, i) => [symbol, i]))
        return (value, output) => {
          const index = indexes.get(value)
          return index === undefined ? mustBe(wanted, value) : void output.zigzag(index)
        }
      }
      case 'string': {
        const logical = hasLogical ? logicalBytesOf(type) : undefined
        return (value, output) =>
          typeof value !== 'string' || logical?.read(value) === null ? mustBe(wanted, value) : writeText(value, output)
      }
      default:
        return bytesWriter(type, hasLogical, wanted)
    }
  }
}

/** The checker throws a `SchemaError` if a field's default does not fit its type. */
export function defaultChecker(): (field: Field) => void {
  const writers = new AvroWriters('check')
  return (field) => void bytesOf((output) => writers.of(field.type)(field.default, output)?.refuse(field.name))
}

/** A default is what its schema says, so a union's goes to the first branch that takes it. */
function unstrained(write: Write): Write {
  return (value, output) => {
    const { strain } = output
    const mismatch = write(value, output)
    output.strain = strain
    return mismatch
  }
}

function writeText(text: string, output: Output): Mismatch | undefined {
  return output.sizedUtf8(text, 2) ? undefined : mustBe(WELL_FORMED, text)
}

function integerWriter(type: Type, hasLogical: boolean, wanted: () => string): Write {
  const limit = type.kind === 'int' ? 2 ** 31 : 2 ** 63
  const logical = hasLogical ? logicalNumberOf(type) : undefined
  return (value, output) => {
    const integer = Number.isInteger(value) ? (value as number) : (exactInteger(value) ?? logical?.read(value) ?? null)
    if (integer === null || integer >= limit || integer < -limit) return mustBe(wanted, value)
    if (typeof value === 'string') output.strain += Strain.TextAsTime
    else if (integer === 0 && Object.is(value, -0)) output.strain += Strain.OtherKind
    return void output.zigzag(integer)
  }
}

function floatWriter(isSingle: boolean, wanted: () => string): Write {
  return (value, output) => {
    const number = typeof value === 'number' ? value : doubleOf(value)
    if (number === null || (isSingle && !isWithinFloat(number))) return mustBe(wanted, value)
    if (typeof value !== 'number') output.strain += strainOfDouble(value, number)
    if (!isSingle) return void output.double(number)
    if (Math.fround(number) !== number && !Number.isNaN(number)) output.strain += Strain.Rounded
    return void output.float(number)
  }
}

/** An integer beyond 2^53 would come back as a number, and not as a bigint. */
function strainOfDouble(value: unknown, number: number): number {
  if (!(value instanceof Digits)) return Strain.OtherKind
  if (!/[.e]/i.test(value.text)) return Number.isSafeInteger(number) ? 0 : Strain.OtherKind
  return isPrintedAs(number, value.text) ? 0 : Strain.Rounded
}

function bytesWriter(type: Type, hasLogical: boolean, wanted: () => string): Write {
  const size = type.kind === 'fixed' ? type.size : null
  const logical = hasLogical ? logicalBytesOf(type) : undefined
  return (value, output) => {
    const bytes = logical?.read(value) ?? (logical?.isOnlyForm ? null : value)
    const isText = typeof bytes === 'string' && !NOT_LATIN_1.test(bytes)
    if (!(isText || isBytes(bytes)) || (size !== null && bytes.length !== size)) return mustBe(wanted, value)
    if (typeof value !== 'object' || value instanceof Digits) output.strain += Strain.OtherKind
    if (size === null) output.zigzag(bytes.length)
    return typeof bytes === 'string' ? void output.encoded(bytes, 'latin1') : void output.bytes(bytes)
  }
}

function arrayWriter(writeItem: Write): Write {
  return (items, output) => {
    if (!Array.isArray(items)) return mustBe('array', items)
    const { length } = items
    step(length)
    output.enter()
    if (length > 0) output.zigzag(length)
    for (let i = 0; i < length; i++) {
      const mismatch = writeItem(plainOf(items[i]) ?? null, output)
      if (mismatch !== undefined) return mismatch.within(i)
    }
    output.depth--
    return void output.byte(0)
  }
}

function mapWriter(writeItem: Write): Write {
  return (map, output) => {
    if (!isObject(map)) return mustBe('map', map)
    const keys: string[] = []
    const items: unknown[] = []
    for (const key of Object.keys(map)) {
      const item = plainOf(map[key])
      if (item === undefined) continue
      keys.push(key)
      items.push(item)
    }
    step(keys.length)
    output.enter()
    if (keys.length > 0) output.zigzag(keys.length)
    for (let i = 0; i < keys.length; i++) {
      const mismatch = writeText(keys[i]!, output) ?? writeItem(items[i], output)
      if (mismatch !== undefined) return mismatch.within(keys[i]!)
    }
    output.depth--
    return void output.byte(0)
  }
}

function keysChecker(fields: readonly Field[]): (object: JsonObject) => Mismatch | undefined {
  const known = new Set(fields.map(({ name }) => name))
  return (object) => {
    for (const key in object)
      if (!known.has(key) && Object.hasOwn(object, key) && !isAbsent(object[key])) return hasNoField(key)
    return undefined
  }
}
