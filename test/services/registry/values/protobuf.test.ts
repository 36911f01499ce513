// Holds Protobuf's values against the codec of @bufbuild/protobuf. `SCHEMA_SEEDS` raises the number of seeds.
import { create, type DescMessage, fromBinary, type Registry, toBinary, toJson } from '@bufbuild/protobuf'
import { expect, test } from 'vitest'
import { orError, SchemaError } from '../../../../src/services/registry/format/schema.ts'
import type { Codec } from '../codec.ts'
import { textOf } from './exact-json.ts'
import { Messages, programValueOf } from './protobuf-messages.ts'
import { type Generated, generatedFile, IMPORTS, loaded, ROOTS } from './protobuf-schemas.ts'
import { Choices, forSeeds } from './seeds.ts'

const hex = (bytes: Buffer) => bytes.toString('hex')

/** One message of a generated file, as both implementations see it. */
class Subject {
  readonly codec: Codec
  readonly type: DescMessage
  readonly registry: Registry

  constructor(codec: Codec, type: DescMessage, registry: Registry) {
    this.codec = codec
    this.type = type
    this.registry = registry
  }

  bytes(c: Choices, hasUnknown = false): Uint8Array {
    return toBinary(this.type, new Messages(c, this.registry, hasUnknown).make(this.type))
  }

  payloadOf(bytes: Uint8Array): Buffer {
    return Buffer.concat([Buffer.from(ROOTS[this.type.typeName]!), bytes])
  }

  jsonOf(bytes: Uint8Array, useProtoFieldName = true, alwaysEmitImplicit = true) {
    const { type, registry } = this
    return toJson(type, fromBinary(type, bytes), { registry, useProtoFieldName, alwaysEmitImplicit })
  }

  textOf(bytes: Uint8Array): string {
    return JSON.stringify(this.jsonOf(bytes))
  }

  valueOf(bytes: Uint8Array): unknown {
    return programValueOf(this.type, this.jsonOf(bytes), this.registry)
  }

  isReadByOracle(bytes: Uint8Array): boolean {
    try {
      this.jsonOf(bytes)
      return true
    } catch {
      return false
    }
  }
}

const FILE_COUNT = 50
/** Parsing takes longer than all else, so the tests share the files of the usual seeds. */
const files = new Map<number, Generated>()

function forSubjects(property: (subject: Subject, c: Choices) => void): void {
  forSeeds(FILE_COUNT, (c, note, seed) => {
    const generate = () => generatedFile(new Choices(-seed))
    const { schema, registry, text } = seed <= FILE_COUNT ? files.getOrInsertComputed(seed, generate) : generate()
    const codec = schema
    for (const name of Object.keys(ROOTS)) {
      note(`${name} of ${text}`)
      const subject = new Subject(codec, registry.getMessage(name)!, registry)
      for (let i = 0; i < 2; i++) property(subject, c)
    }
  })
}

test("the oracle's JSON has the oracle's bytes, by either kind of name, with and without zeros", () =>
  forSubjects((subject, c) => {
    const bytes = subject.bytes(c)
    for (const useProtoFieldName of [true, false]) {
      const json = subject.jsonOf(bytes, useProtoFieldName, c.chance(2))
      const { codec, type } = subject
      for (const ours of [codec.encode(textOf(json), type.typeName), codec.encodeValue(json, type.typeName)])
        expect(hex(ours)).toBe(hex(subject.payloadOf(bytes)))
    }
  }))

test("the oracle's bytes decode as the oracle's JSON, which encodes as the same bytes", () =>
  forSubjects((subject, c) => {
    const bytes = subject.bytes(c)
    const payload = subject.payloadOf(bytes)
    const json = subject.codec.decode(payload)
    expect(JSON.parse(json)).toEqual(subject.jsonOf(bytes))
    expect(hex(subject.codec.encode(json, subject.type.typeName))).toBe(hex(payload))
  }))

test("a program's value has numbers and bigints, also inside an Any", () =>
  forSubjects((subject, c) => {
    const bytes = subject.bytes(c)
    expect(subject.codec.decodeValue(subject.payloadOf(bytes))).toEqual(subject.valueOf(bytes))
  }))

test("a program's value has the oracle's bytes", () =>
  forSubjects((subject, c) => {
    const bytes = subject.bytes(c)
    const ours = subject.codec.encodeValue(subject.valueOf(bytes), subject.type.typeName)
    expect(hex(ours)).toBe(hex(subject.payloadOf(bytes)))
  }))

test('two messages in a row decode as their merge', () => {
  const counts = { merged: 0, skipped: 0 }
  forSubjects((subject, c) => {
    const parts = [subject.bytes(c), subject.bytes(c)]
    const bytes = Buffer.concat(parts)
    // A merge may give a Duration two signs, or an Any the bytes of another type. Unlike protoc, the oracle then reads
    // a field in another encoding than its own.
    const isRead = subject.isReadByOracle(bytes) && !parts.every((part) => subject.textOf(part).includes('"@type"'))
    counts[isRead ? 'merged' : 'skipped']++
    if (isRead) expect(JSON.parse(subject.codec.decode(subject.payloadOf(bytes)))).toEqual(subject.jsonOf(bytes))
  })
  expect(counts.merged).toBeGreaterThan(3 * counts.skipped)
})

test('unknown fields of each wire type are skipped, at any depth', () =>
  forSubjects((subject, c) => {
    const bytes = subject.bytes(c, true)
    expect(JSON.parse(subject.codec.decode(subject.payloadOf(bytes)))).toEqual(subject.jsonOf(bytes))
  }))

test('truncated bytes are refused, or decode as the oracle decodes them', () => {
  const counts = { refused: 0, decoded: 0 }
  forSubjects((subject, c) => {
    const whole = subject.bytes(c, c.chance(4))
    for (let i = 0; i < 3; i++) {
      const bytes = whole.subarray(0, c.below(whole.length + 1))
      const payload = subject.payloadOf(bytes)
      const json = orError(() => subject.codec.decode(payload))
      const isRefused = json instanceof SchemaError
      counts[isRefused ? 'refused' : 'decoded']++
      expect(orError(() => subject.codec.decodeValue(payload)) instanceof SchemaError).toBe(isRefused)
      if (!isRefused) expect(JSON.parse(json)).toEqual(subject.jsonOf(bytes))
    }
  })
  expect(Math.min(counts.refused, counts.decoded)).toBeGreaterThan(50)
})

const ODD = loaded(`syntax = "proto3"; ${IMPORTS} message Odd {
  google.protobuf.Any any = 1; google.protobuf.Timestamp time = 2; google.protobuf.Duration span = 3;
  google.protobuf.FieldMask mask = 4; google.protobuf.Value value = 5; optional double real = 6; }`)

function oddPayloadOf(fields: Record<string, unknown>): Buffer {
  const type = ODD.registry.getMessage('Odd')!
  return Buffer.concat([Buffer.of(0), toBinary(type, create(type, fields))])
}

/** The record must come back from its value and from its JSON, both alone and inside an Any. */
function expectDelivery(fields: Record<string, unknown>, value: object): void {
  const codec = ODD.schema
  const alone = oddPayloadOf(fields)
  const packed = oddPayloadOf({ any: { typeUrl: 'type.googleapis.com/Odd', value: alone.subarray(1) } })
  expect(codec.decodeValue(alone)).toEqual(value)
  expect(codec.decodeValue(packed)).toEqual({ any: { '@type': 'type.googleapis.com/Odd', ...value } })
  for (const payload of [alone, packed]) {
    expect(hex(codec.encodeValue(codec.decodeValue(payload)))).toBe(hex(payload))
    expect(hex(codec.encode(codec.decode(payload)))).toBe(hex(payload))
  }
}

test('an Any of an unknown type keeps its URL and its bytes', () =>
  forSeeds(20, (c) => {
    const typeUrl = c.oneOf(['type.googleapis.com/other.Event', 'example.com/a/b/Event', 'Event'])
    const value = c.bytes()
    const any = { '@type': typeUrl, '@value': value.toString('base64') }
    expectDelivery({ any: { typeUrl, value } }, { any })
    expect(JSON.parse(ODD.schema.decode(oddPayloadOf({ any: { typeUrl, value } })))).toEqual({ any })
  }))

test('an Any of a known type keeps a URL of another host', () =>
  expectDelivery({ any: { typeUrl: 'example.com/types/Odd' } }, { any: { '@type': 'example.com/types/Odd' } }))

test.each<[field: string, seconds: number | bigint, nanos: number]>([
  ['time', 253_402_300_800, 0],
  ['time', -62_135_596_801, 5],
  ['time', 2n ** 63n - 1n, 0],
  ['time', 0, -1],
  ['time', 1, 1_000_000_000],
  ['span', 315_576_000_001, 0],
  ['span', -315_576_000_001, -5],
  ['span', -(2n ** 63n), 0],
  ['span', 1, -1],
  ['span', -1, 1],
  ['span', 0, 1_000_000_000],
])('a %s of %s seconds and %s nanos is out of range, and keeps its fields', (field, seconds, nanos) =>
  expectDelivery({ [field]: { seconds: BigInt(seconds), nanos } }, { [field]: { seconds, nanos } }),
)

test.each([[['unitPrice']], [['a', 'line_1']], [['a__b']], [['a_']], [['a,b']], [['']]])(
  'a FieldMask of %j has no text, and keeps its paths',
  (paths) => expectDelivery({ mask: { paths } }, { mask: { paths } }),
)

test.each([Number.NaN, Infinity, -Infinity])('%s in a Value is that number for a program', (value) => {
  const fields = { value: { kind: { case: 'numberValue', value } } }
  expectDelivery(fields, { value })
  expect(ODD.schema.decode(oddPayloadOf(fields))).toBe(`{"value":{"@number":"${value}"}}`)
})

test.each([
  ['@number', 'NaN', '@@number'],
  ['@@number', 'Infinity', '@@@number'],
  ['@number', 'seven', '@number'],
])('a Struct with the only member %s of %s is not taken for a number', (key, text, shownKey) => {
  const struct = { fields: { [key]: { kind: { case: 'stringValue', value: text } } } }
  expectDelivery({ value: { kind: { case: 'structValue', value: struct } } }, { value: { [shownKey]: text } })
})

test('-0 keeps its sign', () => expectDelivery({ real: -0 }, { real: -0 }))

test.each([
  ['a packed field that comes unpacked', '08010802', { packed: [1, 2], loose: [] }],
  ['an unpacked field that comes packed', '12020102', { packed: [], loose: [1, 2] }],
  ['a number that a closed enum does not have', '1807', { packed: [], loose: [] }],
])('%s is read as the oracle reads it', (_, bytes, expected) => {
  const { schema, registry } = loaded(`syntax = "proto2"; enum Kind { CUP = 1; } message M {
    repeated int32 packed = 1 [packed = true]; repeated int32 loose = 2; optional Kind kind = 3; }`)
  const subject = new Subject(schema, registry.getMessage('M')!, registry)
  expect(subject.jsonOf(Buffer.from(bytes, 'hex'))).toEqual(expected)
  expect(subject.codec.decodeValue(Buffer.from(`00${bytes}`, 'hex'))).toEqual(expected)
})
