// Holds the verdicts on values of a JSON Schema against ajv's. `SCHEMA_SEEDS` raises the number of seeds.
import { expect, test } from 'vitest'
import { orError, SchemaError } from '../../../../src/services/registry/format/schema.ts'
import type { Codec } from '../codec.ts'
import { parse } from '../generated.ts'
import { textOf } from './exact-json.ts'
import { oracleOf } from './json-oracle.ts'
import { DRAFT, generatedValue, JsonSchemas, OTHER, SHAPES, type Shape, type Unevaluated } from './json-schemas.ts'
import { type Choices, forSeeds } from './seeds.ts'

const codecFor = (schema: object) => parse('JSON', textOf({ $schema: DRAFT, ...schema }))

/** A valid value must be stored as its text, and come back from it. */
function expectVerdict(codec: Codec, value: unknown, isValid: boolean): void {
  const text = textOf(value)
  const results = [() => codec.encodeValue(value), () => codec.encode(text)].map(orError)
  const stored = results.map((each) => (each instanceof SchemaError ? 'refused' : each.toString()))
  expect(stored, `${results}`).toEqual(isValid ? [text, text] : ['refused', 'refused'])
  if (!isValid) return
  expect([codec.decodeValue(Buffer.from(text)), codec.decode(Buffer.from(text))]).toEqual([value, text])
}

/** A generator that gave nearly one verdict would test little. */
function expectBoth(verdicts: readonly boolean[]): void {
  const share = verdicts.filter(Boolean).length / verdicts.length
  expect(Math.min(share, 1 - share)).toBeGreaterThan(0.15)
}

test.each<[string, readonly Shape[], Unevaluated?]>([
  ['composed schemas', SHAPES],
  ['composed schemas with unevaluatedProperties', ['object'], 'unevaluatedProperties'],
  ['composed schemas with unevaluatedItems', ['array'], 'unevaluatedItems'],
])("%s give the oracle's verdicts", (_, shapes, unevaluated = undefined) => {
  const verdicts: boolean[] = []
  forSeeds(60, (c, note) => {
    const shape = c.oneOf(shapes)
    const { root, other } = new JsonSchemas(c, shape, unevaluated)
    const schemas = JSON.stringify([root, other])
    note(schemas)
    const accepts = oracleOf(root, other)
    const codec = parse('JSON', root, { [OTHER]: parse('JSON', other) })
    const values = c.list(40, 40, () => generatedValue(c, c.chance(12) ? c.oneOf(SHAPES) : shape))
    // Most values are invalid, so at most ten of each verdict are kept.
    for (const [isValid, some] of Map.groupBy(values, accepts)) {
      for (const value of some.slice(0, 10)) {
        note(`${textOf(value)} for ${schemas}`)
        expectVerdict(codec, value, isValid)
        verdicts.push(isValid)
      }
    }
  })
  expectBoth(verdicts)
})

const A = { properties: { a: { const: 1 } } }
const B = { properties: { b: true } }
const closed = (schema: object) => ({ ...schema, unevaluatedProperties: false, unevaluatedItems: false })

// ajv alone gives some wrong verdict on each of these. Python's jsonschema gives those that stand here.
test.each<[schema: object, valid: unknown[], invalid: unknown[]]>([
  [closed({ if: A }), [{ a: 1 }], [{ a: 2 }]],
  [closed({ if: A, else: B }), [{ a: 1 }], [{ a: 2, b: 1 }, { b: 1 }]],
  [closed({ ...A, dependentSchemas: { c: B } }), [{ a: 1 }], [{ a: 1, b: 1 }]],
  [closed({ contains: { const: 1 } }), [[1, 1]], [[1, 2]]],
  [closed({ contains: { const: 1 }, minContains: 0 }), [[], [1]], [[2]]],
  [closed({ anyOf: [{ items: { const: 1 } }, true] }), [[1, 1]], [[2]]],
  [{ anyOf: [A, true], patternProperties: { b: true } }, [{ a: 2, b: 1 }], []],
  [{ not: { prefixItems: [{ const: 1 }], contains: { const: 1 } } }, [[]], [[1]]],
  [{ items: { contains: { const: 1 } } }, [[[1]]], [[[1], []]]],
])('%j has the verdicts of the specification', (schema, valid, invalid) => {
  const values = [...valid, ...invalid]
  expect(values.filter(oracleOf(schema, {}))).toEqual(valid)
  for (const value of values) expectVerdict(codecFor(schema), value, valid.includes(value))
})

function patternOf(c: Choices, hasBackreferences: boolean): string {
  const count = () => c.oneOf(['', '', '', '', '*', '+', '+?', '?', '{2}'])
  const part = (depth: number): string =>
    c
      .list(1, 2, () => {
        const choice = c.below(depth > 0 ? 7 : 4)
        if (choice < 3) return c.oneOf(['a', 'b', 'A', '.', '[ab]', '[^a]', '\\w', 'é', 'k']) + count()
        if (choice === 3) return c.oneOf(['^', '$', '\\b', '|b', reference(), reference()])
        return choice === 4 ? `(?${c.oneOf([':', '=', '!', '<='])}${part(depth - 1)})` : modified(depth - 1) + count()
      })
      .join('')
  const reference = () => (hasBackreferences ? c.oneOf(['\\1', '\\k<first>']) : 'a')
  const modified = (depth: number) => `(?${c.oneOf(['i', 'i', 's', 'm', 'is', '-i', 'i-s'])}:${part(depth)})`
  const body = hasBackreferences
    ? `(?<first>${part(1)})${c.chance(3) ? part(1) : ''}${reference()}${count()}`
    : modified(2)
  return `${c.oneOf(['', '^'])}${body}${c.oneOf(['', '$'])}`
}

test.each([
  ['backreferences', true],
  ['modifiers', false],
])("patterns with %s match what JavaScript's own engine matches", (_, hasBackreferences) => {
  const verdicts: boolean[] = []
  forSeeds(200, (c, note) => {
    const pattern = patternOf(c, hasBackreferences)
    note(pattern)
    const [ofValues, ofKeys] = [{ pattern }, { patternProperties: { [pattern]: false } }].map(codecFor)
    for (let i = 0; i < 8; i++) {
      // The Kelvin sign is a k if case is ignored.
      const text = c
        .list(0, 3, () => c.oneOf([...'aaabbABéÉ\u212a\n']))
        .join('')
        .repeat(1 + c.below(2))
      const isMatch = new RegExp(pattern, 'u').test(text)
      note(`${pattern} on ${textOf(text)}`)
      expectVerdict(ofValues!, text, isMatch)
      expectVerdict(ofKeys!, { [text]: 1 }, !isMatch)
      verdicts.push(isMatch)
    }
  })
  expectBoth(verdicts)
})

const EDGE = 2n ** 53n
const LONG_MAX = 2n ** 63n - 1n

test.each(
  (
    [
      [{ maximum: EDGE }, [EDGE], [EDGE + 1n]],
      [{ maximum: LONG_MAX }, [LONG_MAX], [LONG_MAX + 1n]],
      [{ minimum: EDGE + 1n }, [EDGE + 1n], [EDGE]],
      [{ minimum: -LONG_MAX - 1n }, [-LONG_MAX - 1n], [-LONG_MAX - 2n]],
      [{ exclusiveMaximum: LONG_MAX }, [LONG_MAX - 1n], [LONG_MAX]],
      [{ exclusiveMinimum: EDGE }, [EDGE + 1n], [EDGE]],
      [{ const: EDGE + 1n }, [EDGE + 1n], [EDGE, EDGE + 2n]],
      [{ const: { id: LONG_MAX } }, [{ id: LONG_MAX }], [{ id: LONG_MAX - 1n }]],
      [{ enum: [1, LONG_MAX] }, [1, LONG_MAX], [LONG_MAX - 1n, LONG_MAX + 1n]],
      [{ multipleOf: 2 }, [EDGE + 2n], [EDGE + 1n, LONG_MAX]],
      [{ multipleOf: 3 }, [EDGE + 1n], [EDGE, LONG_MAX]],
      [{ multipleOf: EDGE + 1n }, [0, 3n * (EDGE + 1n)], [EDGE, 2n * EDGE]],
      [{ multipleOf: 0.5, type: 'integer' }, [LONG_MAX, 10n ** 30n + 1n], [0.5]],
      [{ uniqueItems: true }, [[EDGE, EDGE + 1n]], [[LONG_MAX, LONG_MAX]]],
    ] satisfies [object, unknown[], unknown[]][]
  ).map(([schema, valid, invalid]) => ({ text: textOf(schema), schema, valid, invalid })),
)('$text compares integers beyond 2^53 exactly', ({ schema, valid, invalid }) => {
  const codec = codecFor(schema)
  for (const value of valid) expectVerdict(codec, value, true)
  for (const value of invalid) expectVerdict(codec, value, false)
})

test.each([
  [{ $dynamicAnchor: 'node' }, { $dynamicRef: '#node' }],
  [{ $recursiveAnchor: true }, { $recursiveRef: '#' }],
])('a schema with %j extends a referenced tree at every level', (anchor, ref) => {
  const tree = parse('JSON', { $id: 'tree.json', ...anchor, properties: { children: { items: ref } } })
  const named = parse('JSON', { ...anchor, $ref: 'tree.json', required: ['name'] }, { 'tree.json': tree })
  const withChild = (child: object) => ({ name: 'oak', children: [child] })
  expectVerdict(named, withChild({ name: 'twig' }), true)
  expectVerdict(named, withChild({}), false)
  expectVerdict(tree, withChild({}), true)
})

test('two uses of one generic list each have their own items', () => {
  const itemOf = (schema: object) => ({ $defs: { item: { $dynamicAnchor: 'item', ...schema } } })
  const listOf = (type: string) => ({ $id: `${type}.json`, $ref: 'list.json', ...itemOf({ type }) })
  const list = { $id: 'list.json', items: { $dynamicRef: '#item' }, ...itemOf({}) }
  const codec = codecFor({ properties: { names: listOf('string'), sizes: listOf('integer') }, $defs: { list } })
  expectVerdict(codec, { names: ['oak'], sizes: [1] }, true)
  expectVerdict(codec, { names: [1] }, false)
  expectVerdict(codec, { sizes: ['oak'] }, false)
})

const COUNTED = { properties: { count: { maximum: 1 } } }

test.each([COUNTED, { allOf: [COUNTED] }, { additionalProperties: { maximum: 1 } }])(
  'a getter is read once for %j',
  (item) => {
    const codec = codecFor({ properties: { items: { items: item } } })
    // Later values take the functions that are compiled for the schema.
    for (let i = 0; i < 10; i++) {
      let reads = 0
      const counting = {
        get count() {
          return ++reads
        },
      }
      expect(`${codec.encodeValue({ items: [counting] })}`).toBe('{"items":[{"count":1}]}')
      expect(reads).toBe(1)
    }
  },
)

test.each([
  [0.01, [19.99, -0.07, 0, 123_456_789_012.34], [19.995, 0.1 + 0.2]],
  [0.25, [8.75], [8.750_000_000_000_01]],
  [1e-8, [3e-8, 12_391_239_123], [1.5e-8]],
  [0.3, [0.9], [1e15]],
])('multipleOf %d goes by decimal digits', (multipleOf, valid, invalid) => {
  const codec = codecFor({ multipleOf })
  for (const value of valid) expectVerdict(codec, value, true)
  for (const value of invalid) expectVerdict(codec, value, false)
})

test("an array's toJSON counts, and a member is not dropped because its toJSON gets no key", () => {
  const codec = codecFor({})
  expect(`${codec.encodeValue(Object.assign([1], { toJSON: () => ({ items: 1 }) }))}`).toBe('{"items":1}')
  expect(() => codec.encodeValue({ a: { toJSON: (key: string) => key } })).toThrow('toJSON needs its key')
})
