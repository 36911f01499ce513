// Compiles an Avro type to a reader of its binary. Its results are what encode.ts takes back. Pure.
import { CONTAINER_ROOM, type Form, type Read, roomOf } from '../codec/input.ts'
import { printable } from '../codec/numbers.ts'
import { ByType, objectReader } from '../codec/objects.ts'
import { setOwn } from '../codec/plain.ts'
import { invalid } from '../format/schema.ts'
import { logicalBytesOf, logicalNumberOf } from './logical.ts'
import { hasPlainValues, type RecordType, type Type, type Union } from './types.ts'

/** A float times each of these is exact. One of them gives a float of a usual size seven digits before the point. */
const POWERS = Array.from({ length: 13 }, (_, exponent) => 10 ** exponent)

export class AvroReaders {
  readonly #form: Form
  readonly #records = new ByType((type: RecordType) => this.#record(type))

  constructor(form: Form) {
    this.#form = form
  }

  of(type: Type): Read {
    const isValue = this.#form === 'value'
    switch (type.kind) {
      case 'null':
        return () => null
      case 'boolean':
        return (input) => input.byte() !== 0
      case 'int':
      case 'long':
        return this.#integer(type)
      case 'float':
        return isValue ? readFloat : (input) => printable(readFloat(input))
      case 'double':
        return isValue ? readDouble : (input) => printable(readDouble(input))
      case 'string':
        return (input) => input.utf8(input.count(), false)
      case 'bytes':
      case 'fixed':
        return this.#bytes(type)
      case 'enum':
        return (input) => {
          const symbol = type.symbols[input.count()] ?? invalid(`${type.name} has no such symbol`)
          if (!isValue) input.occupy(symbol.length)
          return symbol
        }
      case 'array':
        return arrayReader(this.of(type.items), roomOf('', this.#form))
      case 'map':
        return mapReader(this.of(type.items), roomOf('', this.#form))
      case 'union':
        return this.#union(type)
      case 'record':
        return this.#records.of(type)
    }
  }

  #record({ fields }: RecordType): Read {
    const room = fields.reduce((sum, { name }) => sum + roomOf(name, this.#form), CONTAINER_ROOM)
    const readers = fields.map(({ name, type }) => ({ name, read: this.of(type) }))
    return objectReader(readers, room)
  }

  #union(union: Union): Read {
    const isPlain = hasPlainValues(union)
    const readers = union.branches.map((branch): Read => {
      const read = this.of(branch)
      if (isPlain || branch.kind === 'null') return read
      const name = 'name' in branch ? branch.name : branch.kind
      const room = CONTAINER_ROOM + roomOf(name, this.#form)
      return (input) => {
        input.occupy(room)
        const wrapper = {}
        setOwn(wrapper, name, read(input))
        return wrapper
      }
    })
    return (input) => (readers[input.count()] ?? invalid('a union has no such branch'))(input)
  }

  #integer(type: Type): Read {
    if (this.#form === 'value') return (input) => input.zigzag()
    const logical = this.#form === 'logical' ? logicalNumberOf(type) : undefined
    return (input) => {
      const value = input.zigzag()
      return logical?.show(value) ?? (typeof value === 'bigint' ? JSON.rawJSON(`${value}`) : value)
    }
  }

  #bytes(type: Type): Read {
    const size = type.kind === 'fixed' ? type.size : null
    const logical = logicalBytesOf(type)
    if (logical === undefined || !(logical.isOnlyForm || this.#form === 'logical'))
      return (input) => input.latin1(size ?? input.count())
    return (input) => {
      const shown = logical.show(input.take(size ?? input.count()))
      // A decimal's scale can make a long text of one byte.
      if (typeof shown === 'string') input.occupy(shown.length >> (this.#form === 'value' ? 3 : 0))
      return shown
    }
  }
}

const readDouble: Read<number> = (input) => input.fixed(8).getFloat64(0, true)

/** A float is given with seven digits if those are enough to tell it from its neighbours, so 0.1 stays 0.1. */
const readFloat: Read<number> = (input) => {
  const exact = input.fixed(4).getFloat32(0, true)
  const size = Math.abs(exact)
  if (size === 0) return exact
  let exponent = 0
  while (exponent < POWERS.length && size * POWERS[exponent]! < 1e6) exponent++
  const power = size < 1e7 ? POWERS[exponent] : undefined
  const short =
    power === undefined ? Number(exact.toPrecision(7)) : (Math.sign(exact) * Math.round(size * power)) / power
  return Math.fround(short) === exact ? short : exact
}

/** Returns the number of items in the next block, which is 0 at the end. */
const readBlockLength: Read<number> = (input) => {
  const count = input.count()
  // A negative count is followed by the block's size in bytes.
  if (count < 0) input.zigzag()
  return Math.abs(count)
}

function arrayReader(readItem: Read, itemRoom: number): Read {
  return (input) => {
    input.enter(CONTAINER_ROOM)
    const items: unknown[] = []
    for (let count = readBlockLength(input); count > 0; count = readBlockLength(input)) {
      input.occupy(count * itemRoom)
      for (let i = 0; i < count; i++) items.push(readItem(input))
    }
    input.depth--
    return items
  }
}

function mapReader(readItem: Read, itemRoom: number): Read {
  return (input) => {
    input.enter(CONTAINER_ROOM)
    const map = {}
    for (let count = readBlockLength(input); count > 0; count = readBlockLength(input)) {
      input.occupy(count * itemRoom)
      for (let i = 0; i < count; i++) setOwn(map, input.utf8(input.count(), false), readItem(input))
    }
    input.depth--
    return map
  }
}
