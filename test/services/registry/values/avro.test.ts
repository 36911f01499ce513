// Holds Avro's values against avsc. `SCHEMA_SEEDS` raises the number of seeds.
import avsc from 'avsc'
import { expect, test } from 'vitest'
import { SchemaError } from '../../../../src/services/registry/format/schema.ts'
import type { Codec } from '../codec.ts'
import { parse } from '../generated.ts'
import type { Sample } from './avro-scalars.ts'
import { AvroSchemas } from './avro-schemas.ts'
import { mapValues, parsedLike, textOf } from './exact-json.ts'
import { forSeeds } from './seeds.ts'

const LONG = avsc.types.LongType.__with({
  fromBuffer: (bytes: Buffer) => bytes.readBigInt64LE(),
  toBuffer(value: bigint) {
    const bytes = Buffer.alloc(8)
    bytes.writeBigInt64LE(value)
    return bytes
  },
  fromJSON: BigInt,
  toJSON: String,
  isValid: (value: unknown) => typeof value === 'bigint',
  compare: (a: bigint, b: bigint) => Number(a > b) - Number(a < b),
})

function oracleOf(schema: unknown, imports: readonly unknown[] = []): avsc.Type {
  const typeHook = (each: unknown) => (each === 'long' || Object(each).type === 'long' ? LONG : undefined)
  const options = { wrapUnions: true, registry: {}, typeHook }
  return [...imports, schema].map((each) => avsc.Type.forSchema(each as avsc.Schema, options)).at(-1)!
}

function codecFor(schema: unknown, imports: Record<string, unknown> = {}): Codec {
  const references = mapValues(imports, (each) => parse('AVRO', textOf(each)))
  return parse('AVRO', textOf(schema), references)
}

const hex = (bytes: Buffer) => bytes.toString('hex')
const holding = (type: unknown, name = 'Box') => ({ type: 'record', name, fields: [{ name: 'a', type }] })

function forSamples(property: (codec: Codec, sample: Sample, bytes: Buffer) => void): void {
  forSeeds(120, (c, note) => {
    const { root, imports } = new AvroSchemas(c)
    const schemas = textOf([root.schema, imports])
    note(schemas)
    const oracle = oracleOf(root.schema, Object.values(imports))
    const codec = codecFor(root.schema, imports)
    for (let i = 0; i < 5; i++) {
      const sample = root.sample(4, false)
      note(`${textOf(sample.given).slice(0, 1500)} of ${schemas}`)
      property(codec, sample, oracle.toBuffer(sample.oracle))
    }
  })
}

test("a program's value has the oracle's bytes, with logical types in either form", () =>
  forSamples((codec, { given, shown }, bytes) => {
    for (const value of [given, shown]) expect(hex(codec.encodeValue(value))).toBe(hex(bytes))
  }))

test("a JSON text has the oracle's bytes, with logical types in either form", () =>
  forSamples((codec, { given, shown }, bytes) => {
    for (const value of [given, shown]) expect(hex(codec.encode(textOf(value)))).toBe(hex(bytes))
  }))

test("the oracle's bytes decode as a program's value, which encodes as the same bytes", () =>
  forSamples((codec, { value }, bytes) => {
    const decoded = codec.decodeValue(bytes)
    expect(decoded).toEqual(value)
    expect(hex(codec.encodeValue(decoded))).toBe(hex(bytes))
  }))

test("the oracle's bytes decode as the manual's JSON, which encodes as the same bytes", () =>
  forSamples((codec, { value, shown }, bytes) => {
    for (const showsLogical of [true, false]) {
      const form = showsLogical ? shown : value
      const json = codec.decode(bytes, showsLogical)
      expect(parsedLike(form, json)).toEqual(parsedLike(form, textOf(form)))
      expect(hex(codec.encode(json))).toBe(hex(bytes))
    }
  }))

const logical = (type: string, logicalType: string, more = {}) => ({ type, logicalType, ...more })
const fixed = (size: number) => ({ type: 'fixed', name: 'Lid', size })
const suit = (...symbols: string[]) => ({ type: 'enum', name: 'Suit', symbols })
const MONEY = logical('bytes', 'decimal', { precision: 4, scale: 2 })
const INSTANT = logical('long', 'timestamp-millis')
const nameOf = (type: unknown): string => Object(type).name ?? Object(type).type ?? type

/** Each rival could be made to take the value. */
const CONTESTS: [value: unknown, winner: unknown, rivals: unknown[]][] = [
  ['café', 'string', ['bytes', fixed(4)]],
  ['12.50', 'string', [MONEY, fixed(5)]],
  ['2026-01-31', 'string', [logical('int', 'date'), 'bytes']],
  ['12:00:00.000', 'string', [logical('int', 'time-millis'), logical('long', 'time-micros')]],
  ['2026-01-31T12:00:00.000Z', 'string', [INSTANT, 'bytes']],
  ['00112233-4455-6677-8899-aabbccddeeff', 'string', [{ ...fixed(16), logicalType: 'uuid' }, 'bytes']],
  ['NaN', 'string', ['double', 'float']],
  ['CLUB', suit('CLUB'), ['bytes', fixed(4)]],
  ['Infinity', suit('Infinity'), ['double', 'bytes']],
  [2n ** 53n + 1n, 'long', ['double', 'float', 'int']],
  [2n ** 60n, 'long', ['double', 'float']],
  [2n ** 63n - 1n, 'long', ['double', 'float']],
  [-(2n ** 63n), 'long', ['double', 'float']],
  [2 ** 24 + 1, 'int', ['float']],
  [0.1, 'double', ['float', 'long', MONEY]],
  [12.5, 'double', [MONEY, 'int']],
  [1e300, 'double', ['float', 'long']],
]

const CASES = CONTESTS.map(([value, winner, rivals]) => ({ text: textOf(value), value, winner, rivals }))

test.each(CASES)('$text goes to the branch that holds it exactly and as its own kind', ({ value, winner, rivals }) =>
  forSeeds(25, (c, note) => {
    const types = c.shuffled([winner, ...c.some(1, 3, rivals), ...c.some(0, 2, ['null', 'boolean'])])
    // The branches may differ only deep inside records.
    const depth = c.below(3)
    const isList = depth > 0 && c.chance(3)
    let branches = isList ? types.map((items) => ({ type: 'array', items })) : types
    let given = isList ? [value] : value
    for (let level = 0; level < depth; level++) {
      branches = branches.map((type, i) => holding(type, `R${level}_${i}`))
      given = { a: given }
    }
    const schema = holding(branches)
    note(textOf(schema))
    const bytes = oracleOf(schema).toBuffer({ a: { [nameOf(branches[types.indexOf(winner)])]: given } })
    const codec = codecFor(schema)
    expect([codec.encodeValue({ a: given }), codec.encode(textOf({ a: given }))].map(hex)).toEqual(
      [bytes, bytes].map(hex),
    )
  }),
)

test("an optional map whose only key is its type's name keeps that key", () => {
  const schema = holding(['null', { type: 'map', values: { type: 'map', values: 'int' } }])
  const bytes = oracleOf(schema).toBuffer({ a: { map: { map: {} } } })
  const codec = codecFor(schema)
  expect(codec.decodeValue(bytes)).toEqual({ a: { map: {} } })
  expect(hex(codec.encodeValue({ a: { map: {} } }))).toBe(hex(bytes))
})

function expectRefusal(type: unknown, a: unknown): void {
  const codec = codecFor(holding(type))
  expect(() => codec.encodeValue({ a })).toThrow(SchemaError)
  expect(() => codec.encode(textOf({ a }))).toThrow(SchemaError)
}

test('a string with a lone surrogate is refused, as a value and as a key', () =>
  forSeeds(30, (c, note) => {
    const text = c.text() + c.oneOf(['\ud800', '\udbff', '\udc00', '\udfff', '\udc00\ud800']) + c.text()
    note(textOf(text))
    expectRefusal(c.oneOf(['string', ['null', 'string'], ['bytes', 'string']]), text)
    expectRefusal({ type: 'map', values: 'int' }, { [text]: 1 })
  }))

test('a double takes an integer only if it holds it exactly', () => {
  const codec = codecFor(holding('double'))
  const oracle = oracleOf(holding('double'))
  const verdicts = new Set<boolean>()
  forSeeds(300, (c, note) => {
    const a = c.integer(64) * c.oneOf([1n, 1n, 1024n])
    const isHeld = BigInt(Number(a)) === a
    note(`${a}`)
    verdicts.add(isHeld)
    if (!isHeld && `${Number(a)}` === `${a}`) {
      // These are the digits that JSON has for a double.
      expect(codec.decode(codec.encode(textOf({ a })))).toBe(textOf({ a }))
      return expect(() => codec.encodeValue({ a })).toThrow(SchemaError)
    }
    if (!isHeld) return expectRefusal(c.oneOf(['double', ['null', 'double'], ['double', 'int']]), a)
    const bytes = oracle.toBuffer({ a: Number(a) })
    expect([codec.encodeValue({ a }), codec.encode(textOf({ a }))]).toEqual([bytes, bytes])
  })
  expect(verdicts.size).toBe(2)
})

test.each([
  ['int', 2 ** 31],
  ['int', -(2 ** 31) - 1],
  ['int', 1.5],
  ['long', 2n ** 63n],
  ['long', -(2n ** 63n) - 1n],
  ['bytes', '\u0100'],
  [fixed(2), 'abc'],
])('%j refuses %s, which lies just beyond it', (type, value) => expectRefusal(type, value))
