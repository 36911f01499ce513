// Decodes Avro's binary as a program's value, or as JSON text, both of which encode.ts takes back. Pure.
//
// A few bytes can claim billions of items that take no room, so the limit is on the output, which every item adds to.
import { DECODED_CHARACTERS_MAX, DEPTH_MAX, invalid } from '../format/schema.ts'
import { integerOf } from '../format/values.ts'
import { Input } from '../format/varint.ts'
import { logicalBytesOf, logicalNumberOf } from './logical.ts'
import { nameOf, type Type } from './types.ts'

const ITEMS_MAX = 1 << 20

/** Builds the output from the inside out. */
interface Form<Output> {
  scalar(value: unknown): Output
  array(items: Output[]): Output
  object(entries: [string, Output][]): Output
}

const VALUE: Form<unknown> = {
  scalar: (value) => value,
  array: (items) => items,
  object: Object.fromEntries,
}

export function decodeAvroValue(root: Type, payload: Buffer): unknown {
  return decode(root, payload, false, VALUE)
}

export function decodeAvro(root: Type, payload: Buffer, showsLogical: boolean): string {
  let length = 0
  const counted = (text: string) => {
    length += text.length + 1
    return length > DECODED_CHARACTERS_MAX ? invalid('its JSON is too long') : text
  }
  return decode<string>(root, payload, showsLogical, {
    scalar: (value) => counted(jsonOf(value)),
    array: (items) => `[${items.join()}]`,
    object: (entries) => `{${entries.map(([key, item]) => `${counted(JSON.stringify(key))}:${item}`).join()}}`,
  })
}

function decode<Output>(root: Type, payload: Buffer, showsLogical: boolean, form: Form<Output>): Output {
  const input = new Input(payload)
  let itemCount = 0

  function read(type: Type, depth: number): Output {
    if (depth > DEPTH_MAX) invalid(`it is nested deeper than ${DEPTH_MAX} levels`)
    if (++itemCount > ITEMS_MAX) invalid('its JSON is too long')
    if (type.kind === 'union') return readUnion(type.branches, depth)
    if (type.kind === 'record')
      return form.object(type.fields.map((field) => [field.name, read(field.type, depth + 1)]))
    if (!('items' in type)) return form.scalar(scalar(type, input, showsLogical))
    if (type.kind === 'array') return form.array(readBlocks(() => read(type.items, depth + 1)))
    return form.object(readBlocks(() => [input.take(input.count()).toString(), read(type.items, depth + 1)]))
  }

  /** An optional value is plain. Among several types, the value is wrapped in the name of its own. */
  function readUnion(branches: readonly Type[], depth: number): Output {
    const branch = branches[input.count()] ?? invalid('a union has no such branch')
    const isWrapped = branch.kind !== 'null' && branches.some((other) => other !== branch && other.kind !== 'null')
    const value = read(branch, depth)
    return isWrapped ? form.object([[nameOf(branch), value]]) : value
  }

  function readBlocks<Item>(readItem: () => Item): Item[] {
    const items: Item[] = []
    for (let count = input.count(); count !== 0; count = input.count()) {
      // A negative count is followed by the block's size in bytes.
      if (count < 0) input.long()
      for (let i = 0; i < Math.abs(count); i++) items.push(readItem())
    }
    return items
  }

  const output = read(root, 0)
  if (input.left > 0) invalid(`${input.left} bytes follow the record`)
  return output
}

function scalar(type: Type, input: Input, showsLogical: boolean): unknown {
  switch (type.kind) {
    case 'null':
      return null
    case 'boolean':
      return input.take(1)[0] !== 0
    case 'int':
    case 'long': {
      const value = input.long()
      return (showsLogical && logicalNumberOf(type)?.show(value)) || integerOf(value)
    }
    case 'float': {
      const exact = input.take(4).readFloatLE()
      const short = Number(exact.toPrecision(7))
      return Object.is(Math.fround(short), exact) ? short : exact
    }
    case 'double':
      return input.take(8).readDoubleLE()
    case 'enum':
      return type.symbols[input.count()] ?? invalid(`${type.name} has no such symbol`)
    default: {
      const bytes = input.take(type.kind === 'fixed' ? type.size : input.count())
      if (bytes.length > DECODED_CHARACTERS_MAX) invalid('its JSON is too long')
      const logical = logicalBytesOf(type)
      const shown = showsLogical || logical?.isOnlyForm ? logical?.show(bytes) : null
      return shown ?? bytes.toString(type.kind === 'string' ? 'utf8' : 'latin1')
    }
  }
}

function jsonOf(value: unknown): string {
  if (typeof value === 'bigint') return `${value}`
  return typeof value === 'number' && !Number.isFinite(value) ? `"${value}"` : JSON.stringify(value)
}
