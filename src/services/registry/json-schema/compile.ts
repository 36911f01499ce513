// Turns a JSON Schema document into its rules. A `$ref` resolves within the document or its references, and is never
// fetched. Pure.
import { isObject, type JsonObject } from '../format/json.ts'
import { invalid } from '../format/schema.ts'
import { counted, step } from '../format/steps.ts'
import { checkKeywords, isNumber, isSchema } from './keywords.ts'
import {
  ANYTHING,
  HAS_DEFAULT,
  KINDS,
  keyOf,
  LIMITS,
  type Limit,
  limitOf,
  NOTHING,
  type Rules,
  UNEVALUATED,
  Values,
} from './rules.ts'

/** It is the base URI of a document without `$id`. */
const NO_BASE = 'schema:///'
const META_SCHEMA = /^https?:\/\/json-schema\.org\//
const REFS = ['$ref', '$dynamicRef', '$recursiveRef']
/** Beside one of these, `unevaluatedProperties` and `unevaluatedItems` depend on other schemas. */
const IN_PLACE = [...REFS, 'allOf', 'anyOf', 'oneOf', 'if', 'dependentSchemas', 'dependencies', 'contains']
const OF_DATA = ['enum', 'const', 'default', 'examples']
const OF_NAMES = ['properties', 'patternProperties', 'definitions', '$defs']

export class Document {
  readonly rules: Rules
  readonly #root: unknown
  readonly #imports: ReadonlyMap<string, Document>
  readonly #isStrict: boolean
  /** The subschemas with an id or an anchor, by URI. */
  readonly #identified = new Map<string, unknown>()
  readonly #bases = new Map<unknown, string>()
  /** It also has the parts of imported documents that only this one uses, so those documents never change. */
  readonly #compiled = new Map<unknown, Rules>()

  constructor(root: unknown, imports: ReadonlyMap<string, Document>, isStrict: boolean) {
    if (!isSchema(root)) invalid('it must be an object, true or false')
    this.#root = root
    this.#imports = imports
    this.#isStrict = isStrict
    this.#identified.set(NO_BASE, root)
    this.#index(root, NO_BASE)
    this.rules = this.#compile(root, this)
  }

  #index(json: unknown, outer: string): void {
    if (Array.isArray(json)) for (const each of json) this.#index(each, outer)
    if (!isObject(json)) return
    const id = json.$id ?? json.id
    const uri = typeof id === 'string' ? absolute(id, outer).replace(/#$/, '') : outer
    const base = counted(uri).split('#')[0]!
    this.#bases.set(json, base)
    if (!this.#identified.has(uri)) this.#identified.set(uri, json)
    for (const anchor of [json.$anchor, json.$dynamicAnchor])
      if (typeof anchor === 'string') this.#identified.set(`${base}#${anchor}`, json)
    for (const [key, value] of Object.entries(json))
      if (!OF_DATA.includes(key)) this.#index(OF_NAMES.includes(key) ? Object.values(value ?? {}) : value, base)
  }

  #compile(json: unknown, home: Document): Rules {
    // `true` differs from an absent schema in that it evaluates what it allows.
    if (!isObject(json)) return json === true ? {} : json === false ? NOTHING : ANYTHING
    step()
    const known = home.#compiled.get(json) ?? this.#compiled.get(json)
    if (known !== undefined) return known
    step(10)
    if (this.#isStrict && home === this) checkKeywords(json, this.#root as JsonObject)
    const rules = scalarRules(json)
    this.#compiled.set(json, rules)
    const sub = (each: unknown) => this.#compile(each, home)
    const refs = REFS.map((key) => json[key]).filter((ref) => typeof ref === 'string')
    const allOf = [...refs.map((ref) => this.#follow(ref, json, home)), ...listOf(json.allOf).map(sub)]
    if (allOf.length > 0) rules.allOf = allOf
    return Object.assign(rules, nestedRules(json, sub, rules))
  }

  #follow(ref: string, from: JsonObject, home: Document): Rules {
    const [target, document] = home.#find(ref, home.#bases.get(from) ?? NO_BASE)
    if (target !== undefined) return this.#compile(target, document)
    // Other validators have the meta-schemas built in. We check only that a value for one is an object or a boolean.
    if (META_SCHEMA.test(ref)) {
      const opaque = { keyword: '$ref to a meta-schema', dependsOn: ref }
      return /#./.test(ref) ? { opaque } : { opaque, kinds: ['boolean', 'object'] }
    }
    if (this.#isStrict)
      invalid(`the $ref ${ref} leads nowhere. Nothing is fetched: register that schema, and name it in "references"`)
    return { opaque: { keyword: '$ref', dependsOn: ref } }
  }

  #find(ref: string, base: string): [target: unknown, home: Document] {
    const [path = '', fragment = ''] = ref.split('#')
    const uri = path === '' ? base : absolute(path, base)
    if (this.#identified.has(counted(uri))) return [this.#within(this.#identified.get(uri), fragment), this]
    const named = this.#imports.get(path)
    if (named !== undefined) return [named.#within(named.#root, fragment), named]
    step(this.#imports.size)
    // The map grows while it is read, by the references of the references.
    const imports = new Map(this.#imports)
    for (const [name, other] of imports) {
      const resource = absolute(name, base) === uri ? other.#root : other.#identified.get(uri)
      if (resource !== undefined) return [other.#within(resource, fragment), other]
      step(other.#imports.size)
      for (const entry of other.#imports) if (!imports.has(entry[0])) imports.set(...entry)
    }
    return [undefined, this]
  }

  #within(resource: unknown, fragment: string): unknown {
    if (/^[^/]/.test(fragment)) return this.#identified.get(`${this.#bases.get(resource)}#${fragment}`)
    const unescaped = fragment.replace(/(%[\da-f]{2})+/gi, (hex) => `${Buffer.from(hex.replaceAll('%', ''), 'hex')}`)
    let at = resource
    for (const part of unescaped.split('/').slice(1)) {
      const key = part.replaceAll('~1', '/').replaceAll('~0', '~')
      at = Object.hasOwn(at ?? {}, key) ? (at as JsonObject)[key] : undefined
    }
    return at
  }
}

function scalarRules(json: JsonObject): Rules {
  const types = [json.type].flat().flatMap((type) => (type === 'number' ? ['integer', 'fraction'] : type))
  const limits = (Object.keys(LIMITS) as Limit['name'][]).flatMap((name) => {
    // In draft 4 the exclusive keyword is a flag on the other one.
    const value = json[name]
    const exclusive = json[name.replace('m', 'exclusiveM')]
    return [
      ...(isNumber(value) ? [limitOf(name, value, exclusive === true)] : []),
      ...(isNumber(exclusive) ? [limitOf(name, exclusive, true)] : []),
    ]
  })
  const listed = Array.isArray(json.enum) ? new Values(json.enum) : undefined
  const values = 'const' in json ? new Values(listed?.has(keyOf(json.const)) === false ? [] : [json.const]) : listed
  return {
    ...('default' in json && { [HAS_DEFAULT]: true as const }),
    ...(json.type !== undefined && { kinds: KINDS.filter((kind) => types.includes(kind)) }),
    ...(values !== undefined && { values }),
    ...(limits.length > 0 && { limits }),
    ...(isNumber(json.multipleOf) && { multipleOf: json.multipleOf }),
    ...(typeof json.pattern === 'string' && { pattern: json.pattern }),
    ...(json.uniqueItems === true && { uniqueItems: true }),
    ...(Array.isArray(json.required) && { required: json.required }),
  }
}

function nestedRules(json: JsonObject, sub: (json: unknown) => Rules, whole: Rules): Rules {
  const rules: Rules = {}
  const has = (...keys: string[]) => keys.some((key) => json[key] !== undefined)
  const subs = (named: unknown) => new Map(Object.entries(named ?? {}).map(([name, each]) => [name, sub(each)]))
  const { unevaluatedItems, unevaluatedProperties } = has(...IN_PLACE) ? ({} as JsonObject) : json
  if (has('items', 'prefixItems', 'unevaluatedItems')) {
    const [first, others] = Array.isArray(json.items)
      ? [json.items, json.additionalItems]
      : [json.prefixItems, json.items]
    rules.items = { first: listOf(first).map(sub), others: sub(others ?? unevaluatedItems) }
  }
  if (has('properties', 'patternProperties', 'additionalProperties', 'unevaluatedProperties')) {
    const others = sub(json.additionalProperties ?? unevaluatedProperties)
    rules.members = { named: subs(json.properties), patterned: subs(json.patternProperties), others }
  }
  if (has('contains')) {
    const { minContains = 1, maxContains = Number.POSITIVE_INFINITY } = json
    rules.contains = { rules: sub(json.contains), min: Number(minContains), max: Number(maxContains) }
  }
  const dependencies = new Map<string, Rules>()
  for (const key of ['dependencies', 'dependentRequired', 'dependentSchemas']) {
    for (const [name, each] of Object.entries(json[key] ?? {})) {
      const needed = Array.isArray(each) ? { required: each } : sub(each)
      rules.dependencies = dependencies.set(name, { allOf: [dependencies.get(name) ?? ANYTHING, needed] })
    }
  }
  for (const key of ['anyOf', 'oneOf'] as const) if (has(key)) rules[key] = listOf(json[key]).map(sub)
  for (const key of ['not', 'propertyNames'] as const) if (has(key)) rules[key] = sub(json[key])
  if (has('if')) rules.condition = { test: sub(json.if), met: sub(json.then), unmet: sub(json.else) }
  if (has('unevaluatedProperties', 'unevaluatedItems') && has(...IN_PLACE)) {
    const subIfAny = (key: string) => (has(key) ? sub(json[key]) : undefined)
    rules[UNEVALUATED] = { properties: subIfAny('unevaluatedProperties'), items: subIfAny('unevaluatedItems') }
  }
  const keyword = ['unevaluatedProperties', 'unevaluatedItems'].find((key) => has(key) && json[key] !== true)
  if (keyword !== undefined && has(...IN_PLACE))
    rules.opaque = { keyword, beside: whole, dependsOn: [sub(json.unevaluatedProperties), sub(json.unevaluatedItems)] }
  return rules
}

function listOf(json: unknown): unknown[] {
  return Array.isArray(json) ? json : []
}

function absolute(uri: string, base: string): string {
  step(4 + ((uri.length + base.length) >> 4))
  return URL.canParse(uri, base) ? new URL(uri, base).href : uri
}
