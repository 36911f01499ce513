import { Ajv } from 'ajv'
import { expect, test } from 'vitest'
import { once } from '../../../src/services/registry/format/libraries.ts'
import { Document } from '../../../src/services/registry/json-schema/compile.ts'
import { matcherOf } from '../../../src/services/registry/json-schema/pattern.ts'
import { accepts } from '../../../src/services/registry/json-schema/validate.ts'
import { Random } from '../../kit/random.ts'
import { LONG } from '../../kit/tier.ts'
import { jsonValue, pairOf, parse, rulesOf } from './generated.ts'

const SEEDS = Number(process.env.SCHEMA_SEEDS ?? 1000)
const [text, integer, number] = ['string', 'integer', 'number'].map((type) => ({ type }))
const open = (properties: object, more = {}) => ({ type: 'object', properties, ...more })
const closed = (properties: object, more = {}) => open(properties, { additionalProperties: false, ...more })
const composed = (properties: object) => ({ allOf: [open(properties)], unevaluatedProperties: false })
const event = (kind: string) => open({ kind: { const: kind } }, { required: ['kind'] })

test('a schema keeps the order of its keys and the digits of its numbers', () => {
  const schema = parse('JSON', '{ "title": "a b", "properties": { "2": {}, "1": {} }, "maximum": 9223372036854775807 }')
  expect(schema.text).toBe('{"title":"a b","properties":{"2":{},"1":{}},"maximum":9223372036854775807}')
  expect(schema.normalized()).toBe('{"maximum":9223372036854775807,"properties":{"1":{},"2":{}},"title":"a b"}')
})

test('keywords are checked by their draft', () => {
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
  [{ oneOf: [open({ a: text }), open({ b: text })] }, open({ a: text }), '', ''],
  [{ oneOf: [event('a')] }, { oneOf: ['a', 'b'].map(event) }, '$ SUM_TYPE_NARROWED', '$ SUM_TYPE_NARROWED'],
  [closed({ a: { default: 1 } }, { required: ['a'] }), closed({}), '', ''],
  [closed({}), open({}), '$.* CONSTRAINT_NARROWED', ''],
  [{ contains: number }, { contains: integer }, '', ''],
  [composed({ a: number }), composed({ a: integer }), '', ''],
  [composed({}), composed({ a: integer }), '$ UNDECIDED', '$ UNDECIDED'],
  [{ enum: [1, 1], examples: 'a', definitions: { unused: 1 } }, { enum: [] }, '', ''],
  [closed({ next: { $ref: '#' }, a: text }), closed({ next: { $ref: '#' } }), '', ''],
])('%j reading %j', (reader, writer, strictly, leniently) => {
  expect([false, true].map((isLenient) => rulesOf('JSON', reader, writer, isLenient))).toEqual([strictly, leniently])
})

test('the properties of a pattern may be widened, but not narrowed', () => {
  const [wide, narrow] = [number, integer].map((type) => closed({}, { patternProperties: { '^a': type } }))
  expect([rulesOf('JSON', wide!, narrow!), rulesOf('JSON', narrow!, wide!)]).toEqual(['', '$.* CONSTRAINT_NARROWED'])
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

/**
 * In a loop, ajv gives an empty array the `contains` verdict of the array before it. The minimum that `contains`
 * implies prevents that.
 */
function withExplicitMinimum(_: string, value: { contains?: unknown; minItems?: number } | null) {
  return value?.contains === undefined ? value : { ...value, minItems: Math.max(1, value.minItems ?? 0) }
}

function withOverlaps(_: string, value: { oneOf?: unknown; allOf?: unknown[] } | null) {
  return value?.oneOf === undefined
    ? value
    : { ...value, oneOf: undefined, allOf: [...(value.allOf ?? []), { anyOf: value.oneOf }] }
}

test('generated data of an accepted writer is valid for its reader, by another validator', LONG, () => {
  const random = new Random(1)
  const values = Array.from({ length: 400 }, () => jsonValue(random))
  let accepted = 0
  let read = 0
  for (let seed = 1; seed <= SEEDS; seed++) {
    const pair = pairOf('JSON', seed)
    expect(rulesOf('JSON', pair[0], pair[0]), `seed ${seed}`).toBe('')
    if (rulesOf('JSON', ...pair) !== '') continue
    const compiled = (each: string) =>
      new Ajv({ strict: false, meta: false, validateSchema: false, allErrors: true }).compile(
        JSON.parse(each, withExplicitMinimum),
      )
    const [reads, writes] = pair.map(compiled)
    // A value may match several branches of the reader's oneOf.
    const overlapping = once(() => compiled(JSON.stringify(JSON.parse(pair[0], withOverlaps))))
    const written = values.filter((value) => writes!(value))
    expect(
      written.filter((value) => !reads!(value) && !overlapping()(value)),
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

test("generated patterns match what JavaScript's own engine matches", () => {
  const random = new Random(1)
  const some = (max: number, make: () => string) => Array.from({ length: random.below(max + 1) }, make).join('')
  const count = () => random.oneOf(['', '', '', '*', '+?', '?', '{2}', '{1,}', '{0,2}'])
  const patternOf = (depth: number): string =>
    some(4, () => {
      const choice = random.below(depth === 0 ? 3 : 5)
      if (choice === 0) return random.oneOf(['^', '$', '\\b', '\\B', '|'])
      if (choice < 3)
        return random.oneOf(['a', 'b', '.', '[^a\\]]', '\\w', '\\p{L}', '\\u00e9', '\\x20', '\\(']) + count()
      if (choice === 3) return `(${random.oneOf(['', '?:'])}${patternOf(depth - 1)})${count()}`
      return `(?${random.oneOf(['=', '!', '<=', '<!'])}${patternOf(depth - 1)})`
    })
  for (let i = 0; i < 5 * SEEDS; i++) {
    const pattern = patternOf(2)
    const text = some(6, () => random.oneOf([...'aab é(\n']))
    expect(matcherOf(pattern)(text), `${pattern} on ${text}`).toBe(new RegExp(pattern, 'u').test(text))
  }
  expect([matcherOf('^.$')('🫖'), matcherOf('^\\_[\\w-.]{1,99999}{$')('_a-b{')]).toEqual([true, true])
})

test('a pattern that no value could be checked against is refused with its schema', () => {
  expect(() => parse('JSON', open({ a: { pattern: 'a++' } }))).toThrow('the pattern "a++" cannot be used')
  expect(() => parse('JSON', { patternProperties: { '(': true } })).toThrow('the pattern "(" cannot be used')
  expect(() => parse('JSON', { pattern: '[\\p{IsLatin}]' })).toThrow('cannot be used: Invalid property name')
  expect(matcherOf('(?i)\\Akettle\\z')('KeTTle')).toBe(true)
})

test.each([
  [String.raw`^\p{Alnum}+$`, 'Oak42', 'p{Alnum}'],
  [String.raw`^[\p{Punct}\p{Digit}]+\P{Blank}$`, '[4`2]x', '42 '],
  [String.raw`^\Q1+[a\\E.$`, '1+[a\\b', '11[a\\b'],
  [String.raw`^\x{41}$`, 'A', 'x'.repeat(41)],
  [String.raw`^a\h\R$`, 'a\t\r\n', 'ahR'],
  [String.raw`^[\p{L}\_]+$`, 'Köln_', 'p{L}'],
  [String.raw`^\\p\\Q$`, '\\p\\Q', '\\p'],
])('the pattern %s means what it does in Java', (pattern, taken, refused) => {
  expect([taken, refused].map(matcherOf(pattern))).toEqual([true, false])
})

test('a value for a meta-schema has the keywords of a schema', () => {
  const schema = parse('JSON', open({ a: { $ref: 'http://json-schema.org/draft-07/schema#' } }))
  expect(`${schema.encodeValue({ a: text })}`).toBe('{"a":{"type":"string"}}')
  expect(() => schema.encodeValue({ a: 1 })).toThrow('$.a is 1, which breaks type boolean or object')
  expect(() => schema.encodeValue({ a: open({ b: { anyOf: [text, { type: 'text' }] } }) })).toThrow(
    '$.a.properties.b.anyOf[1].type must be one or several of',
  )
})

test('a value for a part of a meta-schema is checked, and an unknown part leads nowhere', () => {
  const partOf = (path: string) => parse('JSON', { $ref: `http://json-schema.org/draft-07/schema#/${path}` })
  for (const [path, valid, invalid] of [
    ['definitions/nonNegativeInteger', 0, -1],
    ['definitions/stringArray', ['a'], 5],
    ['definitions/schemaArray', [text], [{ type: 1 }]],
    ['properties/type', 'string', 'text'],
  ] as const) {
    expect(`${partOf(path).encodeValue(valid)}`).toBe(JSON.stringify(valid))
    expect(() => partOf(path).encodeValue(invalid)).toThrow('must be')
  }
  expect(() => partOf('definitions/typo')).toThrow('leads nowhere')
})

test("a writer's listed values are held against what a reader leaves unevaluated", () => {
  const listed = { enum: [{ a: 1 }] }
  expect([rulesOf('JSON', composed({ a: number }), listed), rulesOf('JSON', composed({}), listed)]).toEqual([
    '',
    '$ VALUES_NARROWED',
  ])
})
