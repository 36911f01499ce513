// Gives ajv's verdicts on a generated schema, and steers around the cases in which ajv departs from the specification.
//
// ajv loses track of what was evaluated beside `if`, `contains`, `dependentSchemas` and unions, and its code for that
// may throw even in a schema without `unevaluated*`. So that tracking is off. The two keywords are defined here as in
// section 11 of the specification's core, from ajv's verdicts on the schemas beside them.
import { Ajv2020 } from 'ajv/dist/2020.js'
import { OTHER } from './json-schemas.ts'

// biome-ignore lint/suspicious/noExplicitAny: Each keyword has a value of its own type.
type Keywords = Record<string, any>
type Subschema = Keywords | boolean

const ROOT = 'https://example.com/root.json'
const CLOSING = { object: 'unevaluatedProperties', array: 'unevaluatedItems' } as const

export function oracleOf(root: object, other: object): (value: unknown) => boolean {
  const ajv = new Ajv2020({ strict: false, meta: false, validateSchema: false, code: { optimize: false } })
  ajv.opts.unevaluated = false
  const byUri = new Map<string, Subschema>()
  const uris = new Map<Subschema, string>()

  function index(json: Subschema, uri: string): void {
    byUri.set(uri, json)
    if (typeof json !== 'object' || json === null) return
    uris.set(json, uri)
    if (json.$anchor) byUri.set(`${uri.split('#')[0]}#${json.$anchor}`, json)
    for (const [key, each] of Object.entries(json)) index(each, `${uri}/${encodeURI(key.replaceAll('/', '~1'))}`)
  }

  function accepts(schema: Subschema, value: unknown): boolean {
    return typeof schema === 'boolean' ? schema : (ajv.getSchema(uris.get(schema)!)!(value) as boolean)
  }

  /** Returns the schemas that apply to the value itself, and that it meets. */
  function inPlace(schema: Keywords, value: object): Keywords[] {
    const target = schema.$ref && new URL(schema.$ref, uris.get(schema)).href
    const dependent = Object.entries(schema.dependentSchemas ?? {}).filter(([key]) => Object.hasOwn(value, key))
    return [
      target && (byUri.get(target) ?? byUri.get(`${target}#`)),
      ...[schema.allOf, schema.anyOf, schema.oneOf].flat(),
      ...(schema.if === undefined ? [] : [schema.if, accepts(schema.if, value) ? schema.then : schema.else]),
      ...(Array.isArray(value) ? [] : dependent.map(([, each]) => each)),
    ].filter((each) => typeof each === 'object' && accepts(each, value))
  }

  function evaluates(schema: Keywords, value: Keywords, key: string): boolean {
    const isArray = Array.isArray(value)
    const isOwn = isArray
      ? 'items' in schema ||
        Number(key) < (schema.prefixItems?.length ?? 0) ||
        ('contains' in schema && accepts(schema.contains, value[key as never]))
      : 'additionalProperties' in schema ||
        Object.hasOwn(schema.properties ?? {}, key) ||
        Object.keys(schema.patternProperties ?? {}).some((pattern) => new RegExp(pattern, 'u').test(key))
    const closing = CLOSING[isArray ? 'array' : 'object']
    return isOwn || inPlace(schema, value).some((each) => closing in each || evaluates(each, value, key))
  }

  for (const type of ['object', 'array'] as const) {
    const keyword = CLOSING[type]
    const compile = (rest: Subschema, schema: Keywords) => (value: Keywords) =>
      Object.keys(value).every((key) => accepts(rest, value[key]) || evaluates(schema, value, key))
    ajv.removeKeyword(keyword).addKeyword({ keyword, type, compile, errors: false })
  }
  for (const [$id, given] of Object.entries({ [OTHER]: other, [ROOT]: root })) {
    const schema = { ...JSON.parse(JSON.stringify(given), withoutPitfalls), $id }
    index(schema, `${$id}#`)
    ajv.addSchema(schema)
  }
  return (value) => ajv.getSchema(ROOT)!(value) as boolean
}

/**
 * Returns a schema that means the same. ajv skips the keywords after `prefixItems` if an array is shorter than that,
 * and in a loop it gives an empty array the `contains` verdict of the array before it.
 */
function withoutPitfalls(_: string, json: Keywords | null): unknown {
  if (json?.contains === undefined && json?.uniqueItems === undefined) return json
  const { contains, minContains, maxContains, uniqueItems, allOf = [], ...rest } = json
  const minItems = contains === undefined || minContains === 0 ? 0 : 1
  const moved = Object.entries({ contains, minContains, maxContains, uniqueItems, minItems })
  return { ...rest, allOf: [...allOf, Object.fromEntries(moved.filter(([, each]) => each !== undefined))] }
}
