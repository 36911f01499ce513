// Avro. `npm run verify -- schemas --only avro` holds the verdicts and the printing against Apache Avro's Java library.
import avsc from 'avsc'
import { expect, test } from 'vitest'
import { bytesOf } from '../../../src/services/registry/codec/output.ts'
import { pairOf, parse, rulesOf } from './generated.ts'
import { record } from './rest.ts'

const of = (type: unknown, more = {}) => record([{ name: 'a', type, ...more }])
const varint = (value: number) => bytesOf((output) => output.zigzag(value))
const suit = (symbols: string[], more = {}) => of({ type: 'enum', name: 'Suit', symbols, ...more })

test("a schema prints as Java's does, and a long default keeps its digits", () => {
  const schema = parse(
    'AVRO',
    `{"z":1, "fields":[{"default":9223372036854775807,"type":{"type":"long"},"name":"n"}], // why
    "doc":"a // b", "name":"shop.Order", "type":"record", "b":2}`,
  )
  const head =
    '{"type":"record","name":"Order","namespace":"shop","doc":"a // b","fields":[{"name":"n","type":"long","default":9223372036854775807}]'
  expect([schema.text, schema.normalized()]).toEqual([`${head},"z":1,"b":2}`, `${head},"b":2,"z":1}`])
})

test.each([
  [record([], '1st'), 'is not a name'],
  [of('int', { default: 'x' }), 'a must be int'],
  [of('int', { default: 2 ** 31 }), 'a must be int'],
  [of('Missing'), 'Order.a has the unknown type "Missing"'],
  [of(['int', 'int']), 'has int twice'],
  [of([['int']]), 'a union inside a union'],
  [suit(['A'], { default: 'B' }), 'none of its symbols'],
  [of('Order', { default: {} }), 'nested deeper'],
  ['['.repeat(100_000), 'nested deeper'],
])('an invalid schema is refused with its cause (%#)', (text, cause) =>
  expect(() => parse('AVRO', text)).toThrow(cause),
)

test.each([
  [of('long'), of('int'), ''],
  [of('int'), of('long'), 'Order.a TYPE_MISMATCH'],
  [of('int'), record([]), 'Order.a READER_FIELD_MISSING_DEFAULT_VALUE'],
  [of(['null', 'int'], { default: 1 }), record([]), ''],
  [of('int', { name: 'b', aliases: ['a'] }), of('int'), ''],
  [of(['null', 'int']), of(['null', 'string']), 'Order.a MISSING_UNION_BRANCH'],
  [record([], 'new.Order'), record([], 'old.Order'), ''],
  [record([], 'Sale'), record([]), 'Sale NAME_MISMATCH'],
  [suit(['A']), suit(['A', 'B']), 'Order.a MISSING_ENUM_SYMBOLS'],
  [suit(['A'], { default: 'A' }), suit(['A', 'B']), ''],
  [of(['null', 'Order']), of(['null', 'Order']), ''],
])('%s reading %s: %s', (reader, writer, rules) => expect(rulesOf('AVRO', reader, writer)).toBe(rules))

test('records of another library are decoded, and encoded back', () => {
  for (let seed = 1; seed <= 300; seed++) {
    // The library knows no logical types, so its random bytes are no decimals.
    const text = pairOf('AVRO', seed)[0].replace(/"(decimal|uuid)"/g, '"other"')
    // The library's generator, which has a fixed seed, does not end on a recursive type.
    if (text.includes('"items":"a.')) continue
    // It also refuses a union's default that is not of the first branch.
    const json = JSON.parse(text, (key, value) => (key === 'default' ? undefined : value))
    const type = avsc.Type.forSchema(json, { wrapUnions: true })
    const schema = parse('AVRO', text)
    const value = type.random()
    expect(type.fromBuffer(Buffer.from(schema.encode(schema.decode(type.toBuffer(value))))), `seed ${seed}`).toEqual(
      type.fromBuffer(type.toBuffer(value)),
    )
  }
})

test('a long keeps its digits, an optional value is plain, and a misspelled field is refused', () => {
  const schema = parse('AVRO', of(['null', 'long'], { default: null }))
  const back = (json: string) => schema.decode(Buffer.from(schema.encode(json)))
  expect(['{"a":-9223372036854775808}', '{"a":{"long":1}}', '{}'].map(back)).toEqual([
    '{"a":-9223372036854775808}',
    '{"a":1}',
    '{"a":null}',
  ])
  expect(() => back('{"A":1}')).toThrow('Order has no field "A"')
})

test('a few bytes cannot claim all memory, or the stack', () => {
  expect(() => parse('AVRO', { type: 'array', items: 'null' }).decode(varint(2 ** 50))).toThrow('too long')
  expect(() => parse('AVRO', '"string"').decode(varint(2 ** 50))).toThrow('ends too early')
  expect(() => parse('AVRO', of('Order')).decode(Buffer.of())).toThrow('nested deeper')
})

test('a type may be used before its definition, and be defined twice alike', () => {
  const lid = (size: number) => ({ type: 'fixed', name: 'Lid', size })
  const textOf = (...types: unknown[]) => parse('AVRO', record(types.map((type, i) => ({ name: `f${i}`, type })))).text
  expect([textOf('Lid', lid(1)), textOf(lid(1), lid(1))]).toEqual(Array(2).fill(textOf(lid(1), 'Lid')))
  expect(() => textOf(lid(1), lid(2))).toThrow('Lid is defined twice, and differently')
})

const logical = (type: string, logicalType: string, more = {}) => ({ type, logicalType, name: 'F', ...more })
const money = logical('bytes', 'decimal', { precision: 4, scale: 2 })
const instant = logical('long', 'timestamp-millis')
const UUID = '00112233-4455-6677-8899-aabbccddeeff'

test.each<[object, string, unknown, unknown?]>([
  [money, '0404e2', '12.50', 12.5],
  [money, '040080', '1.28', '128e-2'],
  [money, '0280', '-1.28'],
  [{ ...money, type: 'fixed', size: 3 }, 'fffffb', '-0.05'],
  [['null', money], '020200', '0.00', { bytes: 0 }],
  [logical('bytes', 'big-decimal'), '080404e204', '12.50'],
  [logical('int', 'date'), '01', '1969-12-31', -1],
  [logical('int', 'time-millis'), 'd00f', '00:00:01.000', '00:00:01'],
  [logical('long', 'time-micros'), '01', -1],
  [instant, '01', '1969-12-31T23:59:59.999Z', '1970-01-01T01:59:59.999+02:00'],
  [instant, '8080808080808010', 2 ** 52],
  [
    [instant, 'string'],
    `0228${Buffer.from('1970-01-01T00:00:00Z').toString('hex')}`,
    { string: '1970-01-01T00:00:00Z' },
    '1970-01-01T00:00:00Z',
  ],
  [logical('long', 'local-timestamp-nanos'), '02', '1970-01-01T00:00:00.000000001', 1],
  [logical('fixed', 'uuid', { size: 16 }), UUID.replaceAll('-', ''), UUID],
  [logical('fixed', 'duration', { size: 12 }), '010000000200000003000000', { months: 1, days: 2, milliseconds: 3 }],
])('%j stores %s for %j', (type, hex, shown, other = shown) => {
  const schema = parse('AVRO', of(type))
  expect([shown, other].map((a) => Buffer.from(schema.encode(JSON.stringify({ a }))).toString('hex'))).toEqual([
    hex,
    hex,
  ])
  expect(JSON.parse(schema.decode(Buffer.from(hex, 'hex')))).toEqual({ a: shown })
  expect(Buffer.from(schema.encode(schema.decode(Buffer.from(hex, 'hex'), false))).toString('hex')).toBe(hex)
})

test.each([
  [money, ['12.505', '100.00', '12,50', '']],
  [{ ...money, type: 'fixed', size: 1 }, ['1.28']],
  [instant, ['2026-02-30T00:00:00Z', '2026-01-01T00:00:00', '2026-01-01T00:00:00.0001Z']],
  [logical('string', 'uuid'), ['kettle']],
])('%j refuses %j', (type, values) => {
  for (const a of values)
    expect(() => parse('AVRO', of(type)).encode(JSON.stringify({ a }))).toThrow('Order.a must be a')
})

test('30 February is refused with the cause', () => {
  expect(() => parse('AVRO', of(logical('int', 'date'))).encode('{"a":"2026-02-30"}')).toThrow('a date that exists')
})

test.each([
  [{ ...money, scale: 3 }, money, 'Order.a LOGICAL_TYPE_MISMATCH'],
  [['null', { ...money, scale: 1 }], ['null', money], 'Order.a LOGICAL_TYPE_MISMATCH'],
  [{ ...money, precision: 9 }, money, ''],
  [logical('bytes', 'big-decimal'), money, 'Order.a LOGICAL_TYPE_MISMATCH'],
  [logical('long', 'timestamp-micros'), instant, 'Order.a LOGICAL_TYPE_MISMATCH'],
  [instant, logical('int', 'date'), 'Order.a LOGICAL_TYPE_MISMATCH'],
  [logical('long', 'local-timestamp-millis'), instant, ''],
  [instant, 'long', ''],
  ['bytes', money, ''],
])('%j reading %j: %s', (reader, writer, rules) => expect(rulesOf('AVRO', of(reader), of(writer))).toBe(rules))

test('a decimal whose scale is no integer is plain bytes', () => {
  expect(parse('AVRO', of({ ...money, scale: 'two' })).decode(Buffer.of(2, 0x31))).toBe('{"a":"1"}')
})

test("a decimal's default has its bytes", () => {
  expect([...parse('AVRO', of(money, { default: '1' })).encode('{}')]).toEqual([2, 0x31])
})
