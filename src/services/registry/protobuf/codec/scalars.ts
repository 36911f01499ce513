// Reads and writes Protobuf's scalars and enums, in the forms of its JSON. A program gets 64-bit integers, NaN and the
// infinities as numbers or bigints instead. Pure.
import type { DescEnum } from '@bufbuild/protobuf'
import { type Form, type Input, integerOf, type Read } from '../../codec/input.ts'
import { mustBe, WELL_FORMED, type Write } from '../../codec/mismatch.ts'
import { decimalOf, doubleOf, exactInteger, isWithinFloat, printable } from '../../codec/numbers.ts'
import type { Usual } from '../../codec/objects.ts'
import type { Output } from '../../codec/output.ts'
import { isBytes } from '../../codec/plain.ts'
import { Digits } from '../../format/json.ts'
import { invalid } from '../../format/schema.ts'
import type { ScalarName } from './fields.ts'

type Integer = number | bigint

const NULL_VALUE = 'google.protobuf.NullValue'
/** Both alphabets are taken, with padding or without. */
const BASE64 = /^[\w+/-]*={0,2}$/

export function readLength(input: Input): number {
  const length = input.varint()
  return typeof length === 'number' ? length : invalid('the record ends too early')
}

const READERS: Readonly<Record<ScalarName, Read>> = {
  bool: (input) => input.varint() !== 0,
  int32: (input) => input.varint32(),
  uint32: (input) => input.varint32() >>> 0,
  sint32(input) {
    const value = input.varint32()
    return (value >>> 1) ^ -(value & 1)
  },
  int64(input) {
    const value = input.varint()
    return typeof value === 'number' ? value : integerOf(BigInt.asIntN(64, value))
  },
  uint64(input) {
    const value = input.varint()
    return typeof value === 'number' ? value : integerOf(value)
  },
  sint64: (input) => input.zigzag(),
  fixed32: (input) => input.fixed(4).getUint32(0, true),
  sfixed32: (input) => input.fixed(4).getInt32(0, true),
  fixed64: (input) => integerOf(input.fixed(8).getBigUint64(0, true)),
  sfixed64: (input) => integerOf(input.fixed(8).getBigInt64(0, true)),
  float: (input) => input.fixed(4).getFloat32(0, true),
  double: (input) => input.fixed(8).getFloat64(0, true),
  string: (input) => input.utf8(readLength(input), false),
  bytes: (input) => input.base64(readLength(input)),
}

const readCheckedText: Read = (input) => input.utf8(readLength(input), true)

export function scalarReader(name: ScalarName, checksUtf8: boolean, form: Form): Read {
  const read = READERS[name]
  if (name === 'string' && checksUtf8) return readCheckedText
  if (form === 'value') return read
  if (name === 'float' || name === 'double') return (input) => printable(read(input) as number)
  return name.endsWith('64') ? (input) => `${read(input)}` : read
}

/** The reader returns a number that has no name as it is, or undefined if the enum is closed. */
export function enumReader({ typeName, values, open }: DescEnum, form: Form): Read {
  const names = new Map(values.toReversed().map(({ number, name }) => [number, name]))
  return (input) => {
    const number = input.varint32()
    if (number === 0 && typeName === NULL_VALUE) return null
    const name = names.get(number)
    if (name === undefined) return open ? number : undefined
    if (form !== 'value') input.occupy(name.length)
    return name
  }
}

/** A negative number takes ten bytes, whatever its type. */
function writeVarint(value: Integer, output: Output): void {
  if (typeof value === 'number' && value >= 0 && value <= Number.MAX_SAFE_INTEGER) output.varint(value)
  else output.bigVarint(BigInt(value))
}

const writeZigzag = (value: Integer, output: Output) => output.zigzag(value)
const writeFixed32 = (value: Integer, output: Output) => output.int32(Number(value))
const writeFixed64 = (value: Integer, output: Output) => output.int64(BigInt(value))

/** Any number may also be given as a string. */
function unquoted(value: unknown): unknown {
  return typeof value === 'string' && decimalOf(value) !== null ? new Digits(value) : value
}

function integerWriter(name: ScalarName, write: (value: Integer, output: Output) => void): Write {
  const size = name.endsWith('64') ? 2 ** 64 : 2 ** 32
  const least = /^(u|fixed)/.test(name) ? 0 : -size / 2
  const limit = least + size
  return (value, output) => {
    const integer = Number.isInteger(value) ? (value as number) : exactInteger(unquoted(value))
    return integer === null || integer < least || integer >= limit ? mustBe(name, value) : void write(integer, output)
  }
}

const WRITERS: Readonly<Record<ScalarName, Write>> = {
  bool: (value, output) => (typeof value === 'boolean' ? void output.byte(+value) : mustBe('bool', value)),
  int32: integerWriter('int32', writeVarint),
  uint32: integerWriter('uint32', writeVarint),
  sint32: integerWriter('sint32', writeZigzag),
  int64: integerWriter('int64', writeVarint),
  uint64: integerWriter('uint64', writeVarint),
  sint64: integerWriter('sint64', writeZigzag),
  fixed32: integerWriter('fixed32', writeFixed32),
  sfixed32: integerWriter('sfixed32', writeFixed32),
  fixed64: integerWriter('fixed64', writeFixed64),
  sfixed64: integerWriter('sfixed64', writeFixed64),
  float(value, output) {
    const number = typeof value === 'number' ? value : doubleOf(unquoted(value))
    return number === null || !isWithinFloat(number) ? mustBe('float', value) : void output.float(number)
  },
  double(value, output) {
    const number = typeof value === 'number' ? value : doubleOf(unquoted(value))
    return number === null ? mustBe('double', value) : void output.double(number)
  },
  string(value, output) {
    if (typeof value !== 'string') return mustBe('string', value)
    return output.sizedUtf8(value, 1) ? undefined : mustBe(WELL_FORMED, value)
  },
  bytes(value, output) {
    if (isBytes(value)) {
      output.varint(value.length)
      return void output.bytes(value)
    }
    if (typeof value !== 'string' || !isBase64(value)) return mustBe('bytes, or their base64', value)
    const start = output.openSized()
    output.encoded(value, 'base64')
    return void output.closeSized(start, 1)
  },
}

const POSITIVE_INT32 = {
  test: `typeof value === 'number' && value === (value | 0) && value > 0`,
  write: 'output.varint(value)',
}
const POSITIVE_INT64 = { test: 'Number.isSafeInteger(value) && value > 0', write: 'output.varint(value)' }

/** The most common values, which a message's own function writes without a call of their writer. None is a default. */
export const USUAL_SCALARS: Readonly<Partial<Record<ScalarName, Usual>>> = {
  bool: { test: 'value === true', write: 'output.byte(1)' },
  int32: POSITIVE_INT32,
  uint32: POSITIVE_INT32,
  int64: POSITIVE_INT64,
  uint64: POSITIVE_INT64,
  double: { test: `typeof value === 'number' && value !== 0`, write: 'output.double(value)' },
  string: {
    test: `typeof value === 'string' && value !== ''`,
    write: 'output.sizedUtf8(value, 1) ? undefined : mustBe(WELL_FORMED, value)',
  },
}

/** `Buffer` would pass over other characters, and over one that is left at the end. */
function isBase64(text: string): boolean {
  return BASE64.test(text) && (text.endsWith('=') ? text.length % 4 === 0 : text.length % 4 !== 1)
}

export function scalarWriter(name: ScalarName): Write {
  return WRITERS[name]
}

export function enumWriter({ typeName, values, open }: DescEnum): Write {
  const numbers = new Map<unknown, number>(values.map(({ number, name }) => [name, number]))
  if (typeName === NULL_VALUE) numbers.set(null, 0)
  const known = new Set(numbers.values())
  const wanted = () => `one of ${values.map(({ name }) => name).join(', ')}`
  return (value, output) => {
    const number = numbers.get(value) ?? exactInteger(value)
    const isTaken = typeof number === 'number' && number === (number | 0) && (open || known.has(number))
    return isTaken ? void writeVarint(number, output) : mustBe(wanted, value)
  }
}
