// What large and hostile schemas cost, in steps.
import { expect, test } from 'vitest'
import type { SchemaType } from '../../../src/services/registry/format/schema.ts'
import { STEPS_MAX, stepsTaken, withinSteps } from '../../../src/services/registry/format/steps.ts'
import { matcherOf } from '../../../src/services/registry/json-schema/pattern.ts'
import { LinkedFile } from '../../../src/services/registry/protobuf/linked-file.ts'
import { Parser } from '../../../src/services/registry/protobuf/parse.ts'
import { ParsedSchemas } from '../../../src/services/registry/state/parsed-schemas.ts'
import { schemaRecord } from '../../../src/services/registry/state/records.ts'
import { State } from '../../../src/services/registry/state/state.ts'
import { parse, rulesOf } from './generated.ts'

const times = <Item>(length: number, make: (i: number) => Item) => Array.from({ length }, (_, i) => make(i))
const event = (i: number) => ({ type: 'object', required: ['kind'], properties: { kind: { const: i } } })

/** Returns how many times the steps grow for ten times the size. */
function growthOf(work: (size: number) => void): number {
  const [small, large] = [100, 1000].map((size) =>
    withinSteps(() => {
      work(size)
      return stepsTaken()
    }),
  )
  return large! / small!
}

test.each<[string, SchemaType, (items: number[]) => unknown]>([
  ['an enum', 'JSON', (items) => ({ enum: items })],
  ['a oneOf of constants', 'JSON', (items) => ({ oneOf: items.map((i) => ({ const: i })) })],
  ['a oneOf of events', 'JSON', (items) => ({ oneOf: items.map(event) })],
  [
    'an anyOf of references',
    'JSON',
    (items) => ({ anyOf: items.map((i) => ({ $ref: `#/$defs/${i}` })), $defs: { ...times(items.length, event) } }),
  ],
  ['a oneOf beside an enum', 'JSON', (items) => ({ properties: { kind: { enum: items } }, oneOf: items.map(event) })],
  [
    'an allOf',
    'JSON',
    (items) => ({ allOf: items.map((i) => ({ properties: { [i]: i % 100 === 0 || { type: 'null' } } })) }),
  ],
  ['a union', 'AVRO', (items) => items.map((i) => ({ type: 'record', name: `E${i}`, fields: [] }))],
  [
    'a list of oneofs',
    'PROTOBUF',
    (items) => `message M { ${items.map((i) => `oneof o${i} { int32 f${i} = ${i + 1}; }`).join('')} }`,
  ],
])('%s grows and changes its order at a linear cost', (_, type, of) => {
  const grow = (size: number) =>
    expect(rulesOf(type, of(times(size + 1, (i) => size - i)), of(times(size, Number)))).toBe('')
  expect(growthOf(grow)).toBeLessThan(12)
})

test.each(['^(\\w+\\s?)*$', '(?=(a+)+$)a', '(?<=^(a|aa)*)b'])('%s fails at a linear cost', (pattern) => {
  expect(growthOf((size) => expect(matcherOf(pattern)(`${'a'.repeat(size)}!`)).toBe(false))).toBeLessThan(12)
})

test('work that doubles with each level is ended', () => {
  const $defs = { ...times(60, (i) => ({ allOf: times(2, () => ({ $ref: `#/$defs/${i + 1}` })) })), 60: {} }
  const doubling = { $ref: '#/$defs/0', $defs }
  const records = times(60, (i) => ({
    type: 'record',
    name: `R${i}`,
    fields: times(i && 2, (n) => ({ name: `f${n}`, type: `R${i - 1}`, default: {} })),
  }))
  for (const work of [
    () => rulesOf('JSON', doubling, {}),
    () => parse('JSON', doubling).encode('1'),
    () => parse('AVRO', records),
  ])
    expect(() => withinSteps<unknown>(work, 100_000 - STEPS_MAX)).toThrow('more than 100000 steps')
})

test('importers share a loaded file', () => {
  const common = new LinkedFile(new Parser('message Head {}').file, [])
  const [one, other] = times(2, () =>
    new LinkedFile(new Parser('message E { optional Head h = 1; }').file, [['c', common]]).registry(),
  )
  expect(one!.getMessage('E')!.fields[0]!.message!.file).toBe(other!.getMessage('Head')!.file)
})

test('the weight of a schema and the limit on its references do not depend on what is cached', () => {
  const state = new State()
  const chain = times(202, (i) => ({
    subject: 's',
    version: i + 1,
    id: i + 1,
    guid: '',
    deleted: false,
    schemaType: 'AVRO' as const,
    schema: '"int"',
    references: times(i && 1, () => ({ name: 'n', subject: 's', version: i })),
  }))
  for (const each of chain) state.apply(schemaRecord(each))
  const warm = new ParsedSchemas(state)
  expect(warm.parse(chain[200]!, 'new').weight).toBe(warm.parse(chain[200]!, 'new').weight)
  for (const schemas of [warm, new ParsedSchemas(state)])
    expect(() => schemas.parse(chain[201]!, 'new')).toThrow('deeper than 200')
})
