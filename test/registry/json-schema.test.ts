import { Ajv } from 'ajv'
import { expect, test } from 'vitest'
import { Document } from '../../src/registry/json-schema/compile.ts'
import { accepts } from '../../src/registry/json-schema/validate.ts'
import { Random } from '../kit/random.ts'
import { jsonValue, pairOf, parse, rulesOf } from './generated.ts'

const SEEDS = Number(process.env.SCHEMA_SEEDS ?? 1000)
const [text, integer, number] = ['string', 'integer', 'number'].map((type) => ({ type }))
const open = (properties: object, more = {}) => ({ type: 'object', properties, ...more })
const closed = (properties: object, more = {}) => open(properties, { additionalProperties: false, ...more })
const event = (kind: string) => open({ kind: { const: kind } }, { required: ['kind'] })

test('a schema keeps the order of its keys and the digits of its numbers', () => {
  const schema = parse('JSON', '{ "title": "a b", "properties": { "2": {}, "1": {} }, "maximum": 9223372036854775807 }')
  expect(schema.text).toBe('{"title":"a b","properties":{"2":{},"1":{}},"maximum":9223372036854775807}')
  expect(schema.normalized()).toBe('{"maximum":9223372036854775807,"properties":{"1":{},"2":{}},"title":"a b"}')
})

test('each draft has its meta-schema', () => {
  expect(() => parse('JSON', open({ a: { type: 'text' } }))).toThrow('#/properties/a/type must be')
  expect(() => parse('JSON', { $schema: 'https://json-schema.org/draft/2020-12/schema', items: [text] })).toThrow(
    '#/items',
  )
  expect(rulesOf('JSON', { minimum: 1, exclusiveMinimum: true }, { minimum: 1 })).toBe('$ CONSTRAINT_NARROWED')
})

test.each([
  [open({ a: text }), open({}), '$.a PROPERTY_ADDED_TO_OPEN_CONTENT_MODEL', ''],
  [closed({}), closed({ a: text }), '$.a PROPERTY_REMOVED_FROM_CLOSED_CONTENT_MODEL', ''],
  [closed({ a: text }), closed({}), '', ''],
  [open({}), open({ a: text }), '', ''],
  [open({ a: number }), open({ a: integer }), '', ''],
  [open({ a: integer }), open({ a: number }), '$.a TYPE_NARROWED', '$.a TYPE_NARROWED'],
  [closed({ a: text }, { required: ['a'] }), closed({}), '$.a REQUIRED_PROPERTY_ADDED', '$.a REQUIRED_PROPERTY_ADDED'],
  [{ enum: [1, 2] }, { enum: [1] }, '', ''],
  [{ oneOf: [{ type: 'null' }, text] }, { type: ['string', 'null'] }, '', ''],
  [{ oneOf: ['a', 'b', 'c'].map(event) }, { oneOf: ['a', 'b'].map(event) }, '', ''],
  [{ oneOf: [open({ a: text }), open({ b: text })] }, open({ a: text }), '$ ONE_OF_AMBIGUOUS', ''],
  [closed({ next: { $ref: '#' }, a: text }), closed({ next: { $ref: '#' } }), '', ''],
])('%j reading %j', (reader, writer, strictly, leniently) => {
  expect([false, true].map((isLenient) => rulesOf('JSON', reader, writer, isLenient))).toEqual([strictly, leniently])
})

test('a change in a referenced schema counts, by name, id, pointer and anchor', () => {
  for (const $ref of ['money.json#/$defs/a~1b', 'urn:money#amount']) {
    const using = (type = number) =>
      parse('JSON', open({ price: { $ref } }), {
        'money.json': parse('JSON', { $id: 'urn:money', $defs: { 'a/b': { ...type, $anchor: 'amount' } } }),
      })
    expect(using().problemsReading(using(integer), false)).toEqual([])
    expect(using(integer).problemsReading(using(), false)).toMatchObject([{ path: '$.price' }])
  }
})

/** In a loop, ajv gives an empty array the `contains` verdict of the array before it. The minimum that `contains` implies prevents that. */
function withExplicitMinimum(_: string, value: { contains?: unknown; minItems?: number } | null) {
  return value?.contains === undefined ? value : { ...value, minItems: Math.max(1, value.minItems ?? 0) }
}

test('generated data of an accepted writer is valid for its reader, by another validator', () => {
  const random = new Random(1)
  const values = Array.from({ length: 400 }, () => jsonValue(random))
  let [accepted, read] = [0, 0]
  for (let seed = 1; seed <= SEEDS; seed++) {
    const pair = pairOf('JSON', seed)
    expect(rulesOf('JSON', pair[0], pair[0]), `seed ${seed}`).toBe('')
    if (rulesOf('JSON', ...pair) !== '') continue
    const [reads, writes] = pair.map((each) =>
      new Ajv({ strict: false, meta: false, validateSchema: false, allErrors: true }).compile(
        JSON.parse(each, withExplicitMinimum),
      ),
    )
    const written = values.filter((value) => writes!(value))
    expect(
      written.filter((value) => !reads!(value)),
      `seed ${seed}: ${pair}`,
    ).toEqual([])
    const { rules } = new Document(JSON.parse(pair[1]), new Map(), true)
    expect(
      values.filter((value) => accepts(rules, value) !== writes!(value)),
      `seed ${seed}: ${pair[1]}`,
    ).toEqual([])
    accepted++
    read += written.length
  }
  expect(accepted).toBeGreaterThan(SEEDS / 4)
  expect(read).toBeGreaterThan(accepted * 50)
})
