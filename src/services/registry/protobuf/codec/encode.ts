// Compiles a Protobuf message to a writer of its JSON and of a program's values. Pure.
import type { DescMessage } from '@bufbuild/protobuf'
import { hasNoField, Mismatch, missing, mustBe, type Write } from '../../codec/mismatch.ts'
import { ByType, objectWriter, type WrittenField } from '../../codec/objects.ts'
import { isAbsent, ownOf, plainOf } from '../../codec/plain.ts'
import { excerpt, isObject, type JsonObject } from '../../format/json.ts'
import { step } from '../../format/steps.ts'
import { type Element, type Field, hasNull, type Messages, tagOf, Wire } from './fields.ts'
import { enumWriter, scalarWriter, USUAL_SCALARS } from './scalars.ts'
import { wellKnownWriter } from './well-known.ts'

/** Two spellings of one number would be two keys for a program, and one in the record. */
const INTEGER_KEY = /^(0|-?[1-9]\d*)$/

export class MessageWriters {
  readonly #messages: Messages
  readonly #writers = new ByType((type: DescMessage) => {
    const writerOf = (each: DescMessage) => this.of(each)
    return wellKnownWriter(type, this.#compile(type), this.#messages.registry, writerOf)
  })

  constructor(messages: Messages) {
    this.#messages = messages
  }

  /** The writer writes the fields, without a length before them. */
  of(type: DescMessage): Write {
    return this.#writers.of(type)
  }

  #compile(type: DescMessage): Write {
    const fields = this.#messages.fieldsOf(type)
    const names = new Set(fields.map(({ name }) => name))
    // A field's own name counts before the JSON name of another, and of two equal JSON names the first.
    const byKey = new Map(fields.map((field) => [field.name, field]))
    for (const field of fields) byKey.getOrInsert(field.jsonName, field)
    const written = fields.map((field) => ({
      name: field.name,
      alias: !names.has(field.jsonName) && byKey.get(field.jsonName) === field ? field.jsonName : undefined,
      isExclusive: field.oneof !== null,
      write: this.#fieldWriter(field),
      usual: usualInCode(field),
      writeAbsent: field.shape === 'required' ? missing : undefined,
    }))
    return objectWriter(type.typeName, written, keysChecker(byKey))
  }

  #fieldWriter({ number, element, shape, key, isPacked }: Field): Write {
    if (key !== null) return mapWriter(number, keyWriter(key, this.#tagged(1, key)), this.#tagged(2, element))
    if (isPacked) return packedWriter(number, listWriter(this.#untagged(element)))
    if (shape === 'list') return listWriter(this.#tagged(number, element))
    if (shape === 'implicit') return implicitWriter(tagOf(number, element.wire), this.#untagged(element), element)
    const write = this.#tagged(number, element)
    if (shape === 'required' || hasNull(element)) return write
    return (value, output) => (value === null ? undefined : write(value, output))
  }

  #untagged(element: Element): Write {
    if (element.kind === 'scalar') return scalarWriter(element.name)
    return element.kind === 'enum' ? enumWriter(element.type) : this.of(element.type)
  }

  #tagged(number: number, element: Element): Write {
    const write = this.#untagged(element)
    const tag = tagOf(number, element.wire)
    if (element.kind === 'message' && element.wire === Wire.Sized) return sizedWriter(number, write)
    const endTag = element.wire === Wire.StartGroup ? tagOf(number, Wire.EndGroup) : null
    return (value, output) => {
      output.varint(tag)
      return write(value, output) ?? (endTag === null ? undefined : void output.varint(endTag))
    }
  }
}

/** A scalar that is no default has the same binary in each shape of a single field. */
function usualInCode({ number, element, shape }: Field): WrittenField['usual'] {
  const isSingleScalar = element.kind === 'scalar' && shape !== 'list' && shape !== 'map'
  const usual = isSingleScalar ? USUAL_SCALARS[element.name] : undefined
  return usual && { test: usual.test, write: `output.varint(${tagOf(number, element.wire)}), ${usual.write}` }
}

/** The binary of a default is all zeros, and that of -0 is not. */
function implicitWriter(tag: number, write: Write, element: Element): Write {
  const takesNull = hasNull(element)
  return (value, output) => {
    if (value === null && !takesNull) return undefined
    const before = output.length
    output.varint(tag)
    const start = output.length
    const mismatch = write(value, output)
    if (output.isZeroFrom(start)) output.length = before
    return mismatch
  }
}

function sizedWriter(number: number, write: Write): Write {
  const tag = tagOf(number, Wire.Sized)
  return (value, output) => {
    output.varint(tag)
    const start = output.openSized()
    return write(value, output) ?? void output.closeSized(start, 1)
  }
}

function packedWriter(number: number, writeItems: Write): Write {
  const write = sizedWriter(number, writeItems)
  return (items, output) =>
    items === null || (Array.isArray(items) && items.length === 0) ? undefined : write(items, output)
}

function listWriter(writeItem: Write): Write {
  return (items, output) => {
    if (!Array.isArray(items)) return items === null ? undefined : mustBe('a list', items)
    step(items.length)
    for (let i = 0; i < items.length; i++) {
      const mismatch = writeItem(plainOf(items[i]) ?? null, output)
      if (mismatch !== undefined) return mismatch.within(i)
    }
    return undefined
  }
}

/** The key of an object is a string, whatever the map's type is. */
function keyWriter(element: Element, write: Write): Write {
  const name = element.kind === 'scalar' ? element.name : ''
  if (name === 'string') return write
  return (key, output) => {
    if (name === 'bool') return write(key === 'true' ? true : key === 'false' ? false : key, output)
    return INTEGER_KEY.test(key as string) ? write(key, output) : mustBe(name, key)
  }
}

function mapWriter(number: number, writeKey: Write, writeItem: Write): Write {
  const tag = tagOf(number, Wire.Sized)
  return (map, output) => {
    if (!isObject(map)) return map === null ? undefined : mustBe('a map', map)
    const keys = Object.keys(map)
    step(keys.length)
    for (const key of keys) {
      const item = plainOf(map[key])
      if (item === undefined) continue
      output.varint(tag)
      const start = output.openSized()
      const mismatch = writeKey(key, output) ?? writeItem(item, output)
      if (mismatch !== undefined) return mismatch.within(key)
      output.closeSized(start, 1)
    }
    return undefined
  }
}

function keysChecker(byKey: ReadonlyMap<string, Field>): (object: JsonObject) => Mismatch | undefined {
  return (object) => {
    let members: Map<string, string> | undefined
    for (const key in object) {
      const field = byKey.get(key)
      if (key === field?.name && field.oneof === null) continue
      const value = object[key]
      if (isAbsent(value) || !Object.hasOwn(object, key)) continue
      if (field === undefined) return hasNoField(key)
      if (key !== field.name && !isAbsent(ownOf(object, field.name))) return hasBoth(key, field.name, 'one field')
      if (field.oneof === null || (value === null && !hasNull(field.element))) continue
      members ??= new Map()
      const first = members.getOrInsert(field.oneof, key)
      if (first !== key) return hasBoth(first, key, `members of the oneof ${field.oneof}`)
    }
    return undefined
  }
}

function hasBoth(one: string, other: string, what: string): Mismatch {
  return new Mismatch(() => `has both ${excerpt(one)} and ${excerpt(other)}, which are ${what}`)
}
