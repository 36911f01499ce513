import { execFileSync, spawnSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { createFileRegistry, type DescField, type DescMessage, fromBinary, toBinary } from '@bufbuild/protobuf'
import { isReflectMessage, type ReflectMessage, reflect } from '@bufbuild/protobuf/reflect'
import { FileDescriptorProtoSchema, FileDescriptorSetSchema } from '@bufbuild/protobuf/wkt'
import { expect, onTestFinished, test } from 'vitest'
import type { Schema } from '../../../src/services/registry/format/schema.ts'
import { BUILT_IN } from '../../../src/services/registry/protobuf/built-in.ts'
import { removeDirectory, temporaryDirectory } from '../../kit/directories.ts'
import { Random } from '../../kit/random.ts'
import { LONG } from '../../kit/tier.ts'
import { pairOf, parse, rulesOf } from './generated.ts'

const SEEDS = Number(process.env.SCHEMA_SEEDS ?? 1000)
const FOLDER = join(import.meta.dirname, 'protos')
/** CI installs it. */
const hasProtoc = spawnSync('protoc', ['--version']).status === 0
const sample = (name: string) => parse('PROTOBUF', readFileSync(join(FOLDER, name), 'utf8'))
const descriptorOf = (schema: Schema) =>
  fromBinary(FileDescriptorProtoSchema, Buffer.from(schema.serialized!(), 'base64'))
const of = (body: string, syntax = 3) =>
  `syntax = "proto${syntax}"; message M { ${body} } message N {} enum E { Z = 0; }`

test.runIf(hasProtoc).each(['order.proto', 'legacy.proto'])(
  "%s gives protoc's descriptor, from its text and from that descriptor",
  (name) => {
    const directory = temporaryDirectory('protoc')
    onTestFinished(() => removeDirectory(directory))
    execFileSync('protoc', [`-o${directory}/set`, name], { cwd: FOLDER })
    const theirs = fromBinary(FileDescriptorSetSchema, readFileSync(`${directory}/set`)).file[0]!
    const given = parse('PROTOBUF', Buffer.from(toBinary(FileDescriptorProtoSchema, theirs)).toString('base64'))
    theirs.name = 'default'
    const expected = fromBinary(FileDescriptorProtoSchema, Buffer.from(toBinary(FileDescriptorProtoSchema, theirs)))
    for (const schema of [sample(name), parse('PROTOBUF', sample(name).text), given])
      expect(descriptorOf(schema)).toEqual(expected)
    expect(given.identity(false)).toBe(sample(name).identity(false))
  },
)

test('printing drops comments, and every form keeps the positions of messages and map entries', () => {
  const schema = sample('order.proto')
  expect(schema.text).not.toContain('comment')
  for (const form of [schema.text, schema.normalized(), schema.serialized!()])
    expect(descriptorOf(parse('PROTOBUF', form)).messageType[0]!.nestedType.map(({ name }) => name)).toEqual([
      'First',
      'LinesByIdEntry',
      'Line',
    ])
  const edition = parse(
    'PROTOBUF',
    'edition = "2023"; message M { reserved b; int32 a = 1 [features.field_presence = IMPLICIT]; }',
  )
  expect(parse('PROTOBUF', edition.serialized!()).serialized!()).toBe(edition.serialized!())
})

test("the built-in files need no reference, and Confluent's options not even an import", () => {
  const imports = [...BUILT_IN.keys()].map((name) => `import "${name}";`).join('')
  const schema = parse('PROTOBUF', of('google.type.Date day = 1;') + imports)
  expect(schema.decode(Buffer.from(schema.encode('{"day":{"year":2026}}')))).toBe(
    '{"day":{"year":2026,"month":0,"day":0}}',
  )
  const tagged = parse('PROTOBUF', of('string a = 1 [(confluent.field_meta).tags = "PII", (unknown) = 1];'))
  expect(tagged.text).toContain('(unknown) = 1')
  expect(parse('PROTOBUF', tagged.serialized!()).text).toContain('[(confluent.field_meta) = { tags: "PII" }]')
})

test.each([
  [of('\nint32 a = 1'), "line 2: expected ';'"],
  [of('Missing a = 1;'), 'M.a has the unknown type Missing'],
  [of('int32 a = 1; int32 b = 1;'), 'M.b has the number 1'],
  [of('int32 a = 1; int32 a = 2;'), 'defined twice'],
  [of('required int32 a = 1;'), 'only proto2'],
  [`${of('other.T a = 1;')} import "other.proto";`, 'name its file in "references"'],
  ['/* '.repeat(300_000), 'is not closed'],
  ['message M {', 'found the end'],
  ['message M {'.repeat(5000), 'nested deeper'],
  ['enum E { A = 0; } message M {} extend E { optional int32 a = 1; }', 'it cannot be loaded'],
  ['nonsense', 'neither a .proto file'],
])('an invalid schema is refused with its cause (%#)', (text, cause) =>
  expect(() => parse('PROTOBUF', text)).toThrow(cause),
)

test.each([
  [of('E b = 1; string c = 2;'), of('uint64 a = 1; double d = 3;'), ''],
  [of('sint32 a = 1;'), of('int32 a = 1;'), 'M.a FIELD_SCALAR_KIND_CHANGED'],
  [of('M a = 1;'), of('N a = 1;'), 'M.a FIELD_NAMED_TYPE_CHANGED'],
  [`${of('')} package p;`, of(''), 'package PACKAGE_CHANGED'],
  [of(''), of('message I {}'), 'M.I MESSAGE_REMOVED'],
  [
    of('required int32 a = 1;', 2),
    of('required int32 b = 2;', 2),
    'M.b REQUIRED_FIELD_REMOVED; M.a REQUIRED_FIELD_ADDED',
  ],
  [of('oneof o { int32 a = 1; }'), of('oneof o { int32 a = 1; int32 b = 2; }'), 'M.b ONEOF_FIELD_REMOVED'],
  [of('oneof o { int32 a = 1; int32 b = 2; }'), of('int32 a = 1; int32 b = 2;'), 'M.o MULTIPLE_FIELDS_MOVED_TO_ONEOF'],
  [of('oneof o { int32 a = 1; int32 b = 2; }'), of('int32 a = 1;'), ''],
  [of('map<string, int64> b = 1;'), of('map<string, int32> a = 1; optional int32 c = 2; map<bool, N> d = 3;'), ''],
  [of('int32 a = 1;'), of('repeated int32 a = 1;'), 'M.a FIELD_NUMERIC_LABEL_CHANGED'],
])('%s reading %s: %s', (reader, writer, rules) => expect(rulesOf('PROTOBUF', reader, writer)).toBe(rules))

test.each([
  `${of('int32 a = 1 [(checks.least) = [1, 2]];')} import "checks.proto";`,
  `${of('.pg-prod.2nd.N a = 1;')} package pg-prod.2nd;`,
  of('google.protobuf.Timestamp a = 1; confluent.type.Variant b = 2;'),
  of('reserved 1, "b"; int32 a = 1 [default = "3"]; enum X { NONE = 0; } enum Y { NONE = 1; }'),
])("%s is taken as Confluent's registry takes it, and has records", (text) => {
  const schema = parse('PROTOBUF', text)
  expect(parse('PROTOBUF', schema.text).identity(false)).toBe(schema.identity(false))
  expect(schema.decode(Buffer.from(schema.encode('{}')))).toMatch(/^{/)
  expect(descriptorOf(schema).dependency).toEqual(
    text.includes('google') ? ['google/protobuf/timestamp.proto', 'confluent/type/variant.proto'] : [],
  )
})

test('an imported message may move to another package, and its fields still count', () => {
  const using = (name: string, type: string) =>
    parse('PROTOBUF', `import "m.proto"; message O { optional ${name}.M m = 1; }`, {
      'm.proto': parse('PROTOBUF', `${of(`${type} a = 1;`)} package ${name};`),
    })
  expect(
    ['int64', 'string'].map((type) => using('b', type).problemsReading(using('a', 'int32'), false).length),
  ).toEqual([0, 1])
})

test('a position behind a map is decoded only if one message fits, and is not written if Java would mistake it', () => {
  const schema = parse(
    'PROTOBUF',
    of('map<string, string> m = 1; message A { int32 a = 1; int32 x = 3; } message B { int32 b = 2; int32 y = 3; }'),
  )
  const second = (tag: number) => JSON.parse(schema.decode(Buffer.of(4, 0, 2, tag << 3, 7)))
  expect([second(1).a, second(2).b]).toEqual([7, 7])
  expect(() => second(3)).toThrow('may stand for M.A or M.B')
  expect(() => schema.encode('{}', 'M.A')).toThrow('Java would read M.A as M.B')
})

test('a change in an imported message counts', () => {
  const using = (type: string) =>
    parse('PROTOBUF', 'import "m.proto"; message O { optional M m = 1; }', {
      'm.proto': parse('PROTOBUF', of(`${type} a = 1;`)),
    })
  expect(using('string').problemsReading(using('int32'), false)).toMatchObject([{ path: 'M.a' }])
})

test('a record names its message by positions, by one 0, or not at all', () => {
  const schema = sample('order.proto')
  const line = Buffer.from(schema.encode('{"amounts":[9223372036854775807]}', 'Order.Line'))
  expect([...line.subarray(0, 3)]).toEqual([4, 0, 4])
  expect(schema.decode(line)).toBe('{"unit":"PIECE","amounts":["9223372036854775807"]}')
  for (const bytes of [
    [0, 8, 7],
    [8, 7],
  ])
    expect(JSON.parse(schema.decode(Buffer.from(bytes))).id).toBe('7')
})

/** Every scalar is 1, which each type can hold. */
function filled(type: DescMessage, random: Random, depth: number): ReflectMessage {
  const message = reflect(type)
  const one = ({ message, scalar }: DescField) =>
    message
      ? filled(message, random, depth - 1)
      : (({ 8: true, 9: '1', 12: Buffer.from('1') } as Record<number, unknown>)[scalar!] ?? 1)
  for (const field of type.fields.filter(() => depth > 0 && !random.chance(5))) {
    if (field.fieldKind === 'list') message.get(field).add(one(field))
    else if (field.fieldKind === 'map') message.get(field).set('key', one(field))
    else message.set(field, one(field))
  }
  return message
}

/** Returns the values of the fields that both know, as the reader sees them. */
function seen(read: ReflectMessage, written: ReflectMessage): number[] {
  const first = (message: ReflectMessage, field: DescField) =>
    field.fieldKind === 'list'
      ? message.get(field).get(0)
      : field.fieldKind === 'map'
        ? message.get(field).get('key')
        : message.get(field)
  return written.fields.flatMap((field) => {
    const own = read.fields.find(({ number }) => number === field.number)
    if (own === undefined || !written.isSet(field)) return []
    const value = read.isSet(own) ? first(read, own) : 0
    if (isReflectMessage(value)) return seen(value, first(written, field) as ReflectMessage)
    return Number(ArrayBuffer.isView(value) ? Buffer.from(value as Uint8Array) : value)
  })
}

test('generated data of an accepted writer is read by its reader, with every field that both know', LONG, () => {
  let accepted = 0
  let fields = 0
  for (let seed = 1; seed <= SEEDS; seed++) {
    const pair = pairOf('PROTOBUF', seed)
    if (rulesOf('PROTOBUF', ...pair) !== '') continue
    const [reader, writer] = pair.map(
      (text) => createFileRegistry(descriptorOf(parse('PROTOBUF', text)), () => undefined).getMessage('A')!,
    )
    for (let i = 0, random = new Random(seed); i < 5; i++) {
      const written = filled(writer!, random, 3)
      const values = seen(reflect(reader!, fromBinary(reader!, toBinary(writer!, written.message))), written)
      expect(
        values.filter((value) => value !== 1),
        `seed ${seed}: ${pair}`,
      ).toEqual([])
      fields += values.length
    }
    accepted++
  }
  expect(accepted).toBeGreaterThan(SEEDS / 4)
  expect(fields).toBeGreaterThan(accepted * 5)
})

test('a Timestamp on 30 February is refused with the cause', () => {
  const schema = parse('PROTOBUF', of('repeated google.protobuf.Timestamp a = 1;'))
  const leapDay = { a: ['2028-02-29T12:00:00Z'] }
  const noDay = { a: ['2028-02-30T12:00:00Z'] }
  expect(JSON.parse(schema.decode(Buffer.from(schema.encode(JSON.stringify(leapDay)))))).toEqual(leapDay)
  expect(schema.encodeValue(leapDay)).toEqual(schema.encode(JSON.stringify(leapDay)))
  expect(() => schema.encode(JSON.stringify(noDay))).toThrow('must be a time that exists')
  expect(() => schema.encodeValue(noDay)).toThrow('must be a time that exists')
})

test("a message with a well-known name and other fields is not taken for Google's", () => {
  const schema = parse('PROTOBUF', 'syntax = "proto3"; package google.protobuf; message FieldMask { int32 paths = 1; }')
  expect(schema.decode(schema.encode('{"paths":7}'))).toBe('{"paths":7}')
})

test('JSON with a repeated key is refused, and a text that looks like a key is not', () => {
  const schema = parse('PROTOBUF', of('string a = 1; map<string, int32> b = 2;'))
  for (const json of ['{"a":"x", "a" : "y"}', '{"b":{"k":1,"k":2}}'])
    expect(() => schema.encode(json)).toThrow('has a key twice')
  expect(schema.decodeValue(schema.encode('{"a":"\\"a\\":1"}'))).toMatchObject({ a: '"a":1' })
})
