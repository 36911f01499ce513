// Checks that the keywords of a JSON Schema have values of the right kind. Pure.
//
// Like Confluent's registry it asks less than the meta-schemas: lists may be empty or repeat a value, and unused
// definitions are not read.
import { type Mismatch, mustBe } from '../codec/mismatch.ts'
import { excerpt, isObject, type JsonObject } from '../format/json.ts'
import { invalid } from '../format/schema.ts'
import { step } from '../format/steps.ts'
import { parsePattern } from './pattern-syntax.ts'
import { LIMITS } from './rules.ts'

type Test = (value: unknown) => boolean

const TYPES: readonly unknown[] = ['array', 'boolean', 'integer', 'null', 'number', 'object', 'string']

export const isSchema: Test = (value) => typeof value === 'boolean' || isObject(value)
const isText: Test = (value) => typeof value === 'string'
export const isNumber = (value: unknown) => typeof value === 'number' || typeof value === 'bigint'
const isListOf = (test: Test) => (value: unknown) => Array.isArray(value) && value.every(test)

const KINDS: readonly (readonly [keywords: readonly string[], wanted: string, test: Test])[] = [
  [['type'], `one or several of ${TYPES.join(', ')}`, (value) => [value].flat().every((each) => TYPES.includes(each))],
  [['$ref', 'title', 'description', 'pattern', 'format'], 'a string', isText],
  [[...Object.keys(LIMITS), 'multipleOf'], 'a number', isNumber],
  [['exclusiveMinimum', 'exclusiveMaximum'], 'a number', (value) => isNumber(value) || typeof value === 'boolean'],
  [['uniqueItems'], 'true or false', (value) => typeof value === 'boolean'],
  [['enum'], 'a list', Array.isArray],
  [['required'], 'a list of names', isListOf(isText)],
  [['allOf', 'anyOf', 'oneOf'], 'a list of schemas', isListOf(isSchema)],
  [['items'], 'a schema', (value) => [value].flat().every(isSchema)],
  [['additionalProperties', 'contains', 'propertyNames', 'not', 'if', 'then', 'else'], 'a schema', isSchema],
  [
    ['properties', 'patternProperties'],
    'an object of schemas',
    (value) => isObject(value) && Object.values(value).every(isSchema),
  ],
]

/** It is the `opaque` keyword of the rules whose values are schemas themselves. */
export const META_REF = '$ref to a meta-schema'
const OF_SUBSCHEMAS = new Set([
  ...['allOf', 'anyOf', 'oneOf', 'not', 'if', 'then', 'else', 'contains', 'propertyNames'],
  ...['items', 'prefixItems', 'additionalItems', 'unevaluatedItems', 'additionalProperties', 'unevaluatedProperties'],
])
const OF_NAMED_SUBSCHEMAS = new Set(['properties', 'patternProperties', 'definitions', '$defs', 'dependentSchemas'])

const isCount: Test = (value) => (typeof value === 'bigint' || Number.isInteger(value)) && (value as number) >= 0
const testing = (wanted: string, test: Test) => (value: unknown) => (test(value) ? undefined : mustBe(wanted, value))

/** Returns the check of the meta-schema, or of the part of it that the reference names, or null for an unknown part. */
export function metaCheckOf(ref: string): ((value: unknown) => Mismatch | undefined) | null {
  const fragment = ref.split('#')[1] ?? ''
  if (fragment === '') return mismatchOfSchema
  const [, section, name = ''] = /^\/(definitions|\$defs|properties)\/([\w$]+)$/.exec(fragment) ?? []
  if (section === 'properties') {
    const [, wanted, test] = KINDS.find(([keywords]) => keywords.includes(name)) ?? []
    return test === undefined ? null : testing(wanted!, test)
  }
  if (/^(nonNegative|positive)Integer(Default0)?$/.test(name)) return testing('an integer from 0 on', isCount)
  if (name === 'stringArray') return testing('a list of strings', isListOf(isText))
  if (name === 'simpleTypes') return testing(`one of ${TYPES.join(', ')}`, (value) => TYPES.includes(value))
  if (name !== 'schemaArray') return null
  return (value) => (Array.isArray(value) ? mismatchOfSchemas(value) : mustBe('a list of schemas', value))
}

/** Checks the keywords of a value that must be a schema, and those of its subschemas. */
function mismatchOfSchema(json: unknown): Mismatch | undefined {
  if (!isObject(json)) return isSchema(json) ? undefined : mustBe('a schema', json)
  step(20)
  for (const [keywords, wanted, test] of KINDS)
    for (const keyword of keywords)
      if (json[keyword] !== undefined && !test(json[keyword])) return mustBe(wanted, json[keyword]).within(keyword)
  for (const [keyword, value] of Object.entries(json)) {
    const isOne = OF_SUBSCHEMAS.has(keyword)
    if (!isOne && !OF_NAMED_SUBSCHEMAS.has(keyword)) continue
    const mismatch = isOne && !Array.isArray(value) ? mismatchOfSchema(value) : mismatchOfSchemas(value)
    if (mismatch !== undefined) return mismatch.within(keyword)
  }
  return undefined
}

function mismatchOfSchemas(schemas: unknown): Mismatch | undefined {
  if (typeof schemas !== 'object' || schemas === null) return mustBe('an object of schemas', schemas)
  for (const [key, schema] of Array.isArray(schemas) ? schemas.entries() : Object.entries(schemas)) {
    const mismatch = mismatchOfSchema(schema)
    if (mismatch !== undefined) return mismatch.within(key)
  }
  return undefined
}

export function checkKeywords(json: JsonObject, root: JsonObject): void {
  const fail = (keyword: string, wanted: string) =>
    invalid(`#${pointerTo(json, root)}/${keyword} must be ${wanted}, and is ${excerpt(json[keyword])}`)
  for (const pattern of [json.pattern, ...Object.keys(isObject(json.patternProperties) ? json.patternProperties : {})])
    if (typeof pattern === 'string') parsePattern(pattern)
  // Up to draft 7, what stands beside a `$ref` is not read.
  if (isText(json.$ref)) return
  for (const [keywords, wanted, test] of KINDS)
    for (const keyword of keywords) if (json[keyword] !== undefined && !test(json[keyword])) fail(keyword, wanted)
  if (Array.isArray(json.items) && typeof root.$schema === 'string' && root.$schema.slice(0, 100).includes('2020-12'))
    fail('items', 'one schema in this draft, which has prefixItems for a list')
}

function pointerTo(target: object, from: unknown): string | null {
  if (from === target) return ''
  for (const [key, value] of typeof from === 'object' ? Object.entries(from ?? {}) : []) {
    const rest = pointerTo(target, value)
    if (rest !== null) return `/${key}${rest}`
  }
  return null
}
