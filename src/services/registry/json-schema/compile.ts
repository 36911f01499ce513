// Turns a JSON Schema document into its rules. A `$ref` resolves within the document or its references, and is never
// fetched. Pure.
import { isObject, type JsonObject } from '../format/json.ts'
import { invalid } from '../format/schema.ts'
import { counted, step } from '../format/steps.ts'
import { checkKeywords, isNumber, isSchema, META_REF, metaCheckOf } from './keywords.ts'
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

type Target = readonly [json: unknown, home: Document]

/** It has the outermost subschema of each dynamic anchor on the way from the root. A subschema's rules depend on it. */
class Scope {
  readonly targets: ReadonlyMap<string, Target>
  readonly compiled = new Map<unknown, Rules>()
  readonly #inner = new Map<unknown, Scope>()

  constructor(targets: ReadonlyMap<string, Target> = new Map()) {
    this.targets = targets
  }

  /** Returns the scope inside a resource with these anchors. */
  within(anchors: ReadonlyMap<string, Target> | undefined): Scope {
    if (anchors === undefined) return this
    return this.#inner.getOrInsertComputed(anchors, () => {
      step(10 + anchors.size + this.targets.size)
      const targets = new Map([...anchors, ...this.targets])
      return targets.size === this.targets.size ? this : new Scope(targets)
    })
  }
}

export class Document {
  readonly rules: Rules
  readonly #root: unknown
  readonly #imports: ReadonlyMap<string, Document>
  readonly #isStrict: boolean
  /** The subschemas with an id or an anchor, by URI. */
  readonly #identified = new Map<string, unknown>()
  readonly #bases = new Map<unknown, string>()
  /** The dynamic anchors of each resource, by its base. A `$recursiveAnchor` has the empty name. */
  readonly #dynamicAnchors = new Map<string, Map<string, Target>>()
  /** It also has the parts of imported documents that only this one uses, so those documents never change. */
  readonly #scope = new Scope()

  constructor(root: unknown, imports: ReadonlyMap<string, Document>, isStrict: boolean) {
    if (!isSchema(root)) invalid('it must be an object, true or false')
    this.#root = root
    this.#imports = imports
    this.#isStrict = isStrict
    this.#identified.set(NO_BASE, root)
    this.#index(root, NO_BASE)
    this.rules = this.#compile(root, this, this.#scope)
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
    for (const name of [json.$dynamicAnchor, json.$recursiveAnchor === true ? '' : null])
      if (typeof name === 'string') this.#dynamicAnchors.getOrInsert(base, new Map()).getOrInsert(name, [json, this])
    for (const [key, value] of Object.entries(json))
      if (!OF_DATA.includes(key)) this.#index(OF_NAMES.includes(key) ? Object.values(value ?? {}) : value, base)
  }

  #compile(json: unknown, home: Document, outer: Scope): Rules {
    // `true` differs from an absent schema in that it evaluates what it allows.
    if (!isObject(json)) return json === true ? {} : json === false ? NOTHING : ANYTHING
    step()
    const scope = outer.within(home.#dynamicAnchors.get(home.#bases.get(json) ?? NO_BASE))
    const known = (scope === this.#scope ? home.#scope.compiled.get(json) : undefined) ?? scope.compiled.get(json)
    if (known !== undefined) return known
    step(10)
    if (this.#isStrict && home === this) checkKeywords(json, this.#root as JsonObject)
    const rules = scalarRules(json)
    scope.compiled.set(json, rules)
    const sub = (each: unknown) => this.#compile(each, home, scope)
    const refs = REFS.filter((key) => typeof json[key] === 'string')
    const allOf = [...refs.map((key) => this.#follow(key, json, home, scope)), ...listOf(json.allOf).map(sub)]
    if (allOf.length > 0) rules.allOf = allOf
    return Object.assign(rules, nestedRules(json, sub, rules))
  }

  #follow(keyword: string, from: JsonObject, home: Document, scope: Scope): Rules {
    const ref = from[keyword] as string
    const found = home.#find(ref, home.#bases.get(from) ?? NO_BASE)
    const anchor = dynamicAnchorOf(keyword, ref, found[0])
    const [target, document] = (anchor === null ? undefined : scope.targets.get(anchor)) ?? found
    if (target !== undefined) return this.#compile(target, document, scope)
    // Other validators have the meta-schemas built in. We check a value for one as we would a schema's keywords.
    if (META_SCHEMA.test(ref) && metaCheckOf(ref) !== null) {
      const opaque = { keyword: META_REF, dependsOn: ref }
      return /#./.test(ref) ? { opaque } : { opaque, kinds: ['boolean', 'object'] }
    }
    if (this.#isStrict)
      invalid(`the $ref ${ref} leads nowhere. Nothing is fetched: register that schema, and name it in "references"`)
    return { opaque: { keyword: '$ref', dependsOn: ref } }
  }

  #find(ref: string, base: string): Target {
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

/** A dynamic reference is an ordinary one unless its target has the anchor too. */
function dynamicAnchorOf(keyword: string, ref: string, target: unknown): string | null {
  if (!isObject(target)) return null
  if (keyword === '$recursiveRef') return target.$recursiveAnchor === true ? '' : null
  const name = ref.split('#')[1]
  return keyword === '$dynamicRef' && name !== undefined && name === target.$dynamicAnchor ? name : null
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
