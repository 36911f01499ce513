// Schemas, records and values that are made to hurt, through the calls of the client, the command and the console.
import { once } from 'node:events'
import { runInNewContext } from 'node:vm'
import { Worker } from 'node:worker_threads'
import { expect, onTestFinished, test } from 'vitest'
import { bytesOf } from '../../../../src/services/registry/codec/output.ts'
import type { SchemaType } from '../../../../src/services/registry/format/schema.ts'
import { RecordCodecs } from '../../../../src/services/registry/record-codecs.ts'
import { Random } from '../../../kit/random.ts'
import { withSchemaId } from '../codec.ts'
import { record } from '../rest.ts'

const times = <Item>(length: number, make: (i: number) => Item) => Array.from({ length }, (_, i) => make(i))
const varint = (value: number) => bytesOf((output) => output.zigzag(value))
const proto = (body: string) => `syntax = "proto3"; ${body}`

/** The schema is a stored one, which no registry of ours has checked. */
async function codecsOf(schemaType: SchemaType, given: unknown) {
  const schema = typeof given === 'string' ? given : JSON.stringify(given)
  const codecs = new RecordCodecs(async () => ({ id: 1, schemaType, schema }))
  const decode = async (form: 'value' | 'json', value: Buffer) => {
    const decoded = (await codecs.decoder('t', 'value', form as 'value')({ key: null, value, headers: [] }))!
    return 'value' in decoded ? decoded.value : decoded.problem
  }
  return {
    encodeValue: await codecs.valueEncoder('/'),
    encode: await codecs.encoder('/'),
    decode,
    decodeBoth: (payload: Uint8Array) =>
      Promise.all((['value', 'json'] as const).map((form) => decode(form, withSchemaId(1, payload)))),
  }
}

const TOO_LONG = Array(2).fill(expect.stringContaining('too long'))
const TOO_DEEP = Array(2).fill(expect.stringContaining('nested deeper'))

test('a short record cannot decode to all memory', async () => {
  const doubling = times(60, (i) => ({
    type: 'record',
    name: `R${i}`,
    fields: times(i && 2, (n) => ({ name: `f${n}`, type: `R${i - 1}` })),
  }))
  expect(await (await codecsOf('AVRO', doubling)).decodeBoth(varint(59))).toEqual(TOO_LONG)

  const wide = proto(
    `message L { repeated W w = 1; } message W { ${times(5000, (i) => `int32 f${i} = ${i + 1};`).join('')} }`,
  )
  const empties = Buffer.concat([Buffer.of(0), Buffer.alloc(20_000, Buffer.of(10, 0))])
  expect(await (await codecsOf('PROTOBUF', wide)).decodeBoth(empties)).toEqual(TOO_LONG)

  const symbols = { type: 'array', items: { type: 'enum', name: 'E', symbols: ['A'.repeat(500_000)] } }
  const many = withSchemaId(1, Buffer.concat([varint(10_000), Buffer.alloc(10_001)]))
  expect(await (await codecsOf('AVRO', symbols)).decode('json', many)).toContain('too long')
})

test('a long record is delivered, however many items it has', async () => {
  const { encodeValue, decode } = await codecsOf('AVRO', { type: 'array', items: 'int' })
  expect(await decode('value', encodeValue(Array(3_000_000).fill(1)))).toHaveLength(3_000_000)
})

test('messages and unknown groups nest only so deep', async () => {
  const { decodeBoth } = await codecsOf('PROTOBUF', proto('message M { M m = 1; }'))
  const nested = bytesOf((output) => {
    output.byte(0)
    const starts = times(300, () => {
      output.byte(10)
      return output.openSized()
    })
    for (const start of starts.reverse()) output.closeSized(start, 1)
  })
  expect(await decodeBoth(nested)).toEqual(TOO_DEEP)
  expect(await decodeBoth(Buffer.concat([Buffer.of(0), Buffer.alloc(100_000, 0x13)]))).toEqual(TOO_DEEP)
})

test.each<[SchemaType, unknown]>([
  ['AVRO', record([{ name: 'next', type: ['null', 'Order'] }])],
  ['PROTOBUF', proto('message M { M next = 1; }')],
  ['JSON', {}],
])('%s refuses a value that contains itself, and what it would store as something else', async (type, schema) => {
  const { encodeValue } = await codecsOf(type, schema)
  const circle = { next: {} }
  circle.next = circle
  expect(() => encodeValue(circle)).toThrow('nested deeper')
  expect(() => encodeValue({ next: new Set([1]) })).toThrow('is of the class Set')
  expect(() => encodeValue({ next: new Date(Number.NaN) })).toThrow('is an invalid date')
})

test('recursive unions whose branches differ only at their end take a deep value, or name its fault', async () => {
  const branch = (name: string, last: string) => ({
    type: 'record',
    name,
    fields: [
      { name: 'next', type: ['null', 'A', 'B'] },
      { name: 'last', type: last },
    ],
  })
  const object = (type: string) => ({ properties: { next: { $ref: '#' }, last: { type } }, type: 'object' })
  const oneOf = [{ type: 'null' }, object('integer'), object('string')]
  const nested = (end: string) => `${'{"next":'.repeat(60)}${end}${',"last":"a"}'.repeat(60)}`
  const schemas: [SchemaType, unknown][] = [
    ['AVRO', [branch('A', 'int'), branch('B', 'string')]],
    ['JSON', { oneOf }],
    ['JSON', { oneOf, unevaluatedProperties: false }],
  ]
  for (const [type, schema] of schemas) {
    const { encode, decode } = await codecsOf(type, schema)
    const json = (await decode('json', encode(nested('null')))) as string
    expect(json.match(/"last":"a"/g)).toHaveLength(60)
    expect(() => encode(nested('true'))).toThrow(type === 'AVRO' ? '.next must be [null, A, B]' : 'breaks oneOf')
  }
})

test('what is stored as JSON is what was checked', async () => {
  const integers = { additionalProperties: { type: 'integer' } }
  const { encode, encodeValue } = await codecsOf('JSON', { anyOf: [{ type: 'null' }, integers] })
  expect(`${encode('{"n":"text", "n":2.0}').subarray(5)}`).toBe('{"n":2.0}')
  expect(() => encodeValue({ n: 'text' })).toThrow('$.n is "text", which breaks type integer')

  Object.assign(BigInt.prototype, { toJSON: () => 'text' })
  onTestFinished(() => void Reflect.deleteProperty(BigInt.prototype, 'toJSON'))
  expect(`${encodeValue({ n: 2n ** 60n + 1n }).subarray(5)}`).toBe('{"n":1152921504606846977}')
})

test('many sparse messages of a wide type are delivered', async () => {
  const columns = times(60, (i) => `string column_name_${i} = ${i + 2};`).join('')
  const schema = proto(`message M { repeated Row rows = 1; } message Row { int32 id = 1; ${columns} }`)
  const { encodeValue, decode } = await codecsOf('PROTOBUF', schema)
  const bytes = encodeValue({ rows: times(10_000, (id) => ({ id })) })
  expect(JSON.parse((await decode('json', bytes)) as string).rows).toHaveLength(10_000)
})

test('a pattern with millions of sets of states is matched in a small heap', async () => {
  const random = new Random(1)
  const text = `${times(100_000, () => random.oneOf(['a', 'b'])).join('')}a${'b'.repeat(24)}`
  const module = new URL('../../../../src/services/registry/json-schema/pattern.ts', import.meta.url)
  const program = `const { parentPort, workerData } = require('node:worker_threads')
    import('${module}').then(({ matcherOf }) => parentPort.postMessage(workerData.map(matcherOf('a[ab]{24}$'))))`
  const workerData = [text, `${text.slice(-100)}b`]
  const resourceLimits = { maxOldGenerationSizeMb: 64 }
  const worker = new Worker(program, { eval: true, execArgv: [], workerData, resourceLimits })
  expect(await once(worker, 'message')).toEqual([[true, false]])
})

test('a pattern with a backreference is not tried for ever', async () => {
  const { encodeValue } = await codecsOf('JSON', { pattern: '^(a+)+\\1$' })
  expect(() => encodeValue(`${'a'.repeat(40)}!`)).toThrow('too many tries')
})

const NAMES = ['__proto__', 'constructor', 'toJSON', '"]);throw 1//', '\u2028`\\']

test("a field's name is never code, and never an object's prototype", async () => {
  const value = Object.fromEntries(NAMES.map((name, i) => [name, i + 1]))
  const schemas: [SchemaType, unknown][] = [
    ['AVRO', record(NAMES.map((name) => ({ name, type: 'int' })))],
    ['JSON', { required: NAMES, additionalProperties: { type: 'integer' } }],
    ['PROTOBUF', proto('message M { int32 __proto__ = 1; int32 constructor = 2; int32 toJSON = 3; }')],
  ]
  for (const [type, schema] of schemas) {
    const entries = Object.entries(value).slice(0, type === 'PROTOBUF' ? 3 : undefined)
    const { encodeValue, encode, decode } = await codecsOf(type, schema)
    const bytes = encodeValue(Object.fromEntries(entries))
    const decoded = (await decode('value', bytes)) as object
    expect([Object.entries(decoded), Object.getPrototypeOf(decoded)]).toEqual([entries, Object.prototype])
    expect(encode((await decode('json', bytes)) as string)).toEqual(bytes)
  }
})

test('classes, other realms, and a toJSON that sends a record of its own give the bytes of a plain value', async () => {
  const fields = [
    { name: 'at', type: { type: 'long', logicalType: 'timestamp-millis' } },
    { name: 'tags', type: { type: 'map', values: 'bytes' } },
  ]
  const { encodeValue } = await codecsOf('AVRO', record(fields))
  const plain = { at: 5, tags: { a: '\x01' } }
  const values = [
    runInNewContext("({ at: new Date(5), tags: new Map([['a', Uint8Array.of(1)]]) })"),
    { at: 5, tags: Object.assign(Object.create({ inherited: 'x' }), plain.tags) },
    Object.assign(new (class Order {})(), plain, { note: undefined }),
    { at: 5, tags: { toJSON: () => encodeValue({ at: 1, tags: {} }) && plain.tags } },
  ]
  expect(values.map(encodeValue)).toEqual(Array(4).fill(encodeValue(plain)))

  const inner = record([{ name: 'n', type: 'int', default: 0 }], 'Inner')
  const nested = await codecsOf('AVRO', record([{ name: 'inner', type: JSON.parse(inner) }]))
  expect(nested.encodeValue({ inner: Object.create({ n: 7 }) })).toEqual(nested.encodeValue({ inner: {} }))
})
