// Parses an Avro schema, with the rules of Apache Avro's Java library. Pure.
import {
  digitsOf,
  excerpt,
  isObject,
  type JsonObject,
  parseJson,
  printJson,
  replaceOutsideStrings,
  withSortedKeys,
} from '../format/json.ts'
import { invalid, orInvalid } from '../format/schema.ts'
import { counted, step } from '../format/steps.ts'
import { defaultChecker } from './encode.ts'
import { type Field, type Named, nameOf, namespaceOf, PRIMITIVES, type RecordType, type Type } from './types.ts'

const NAME = /^[\p{L}_][\p{L}\p{Nd}_]*$/u
const OF_TYPES = ['doc', 'fields', 'items', 'name', 'namespace', 'size', 'symbols', 'values', 'type', 'aliases']
const OF_FIELDS = ['default', 'doc', 'name', 'order', 'type', 'aliases']
/** Java's parser allows comments. */
const COMMENT = /\/\/.*|\/\*[\s\S]*?(?:\*\/|$)/
const NAMED: readonly unknown[] = ['record', 'error', 'enum', 'fixed']

export class Parser {
  /** The types that the schema defines, by full name. */
  readonly defined = new Map<string, Named>()
  readonly #imported: ReadonlyMap<string, Named>
  readonly #isStrict: boolean
  /** The first definition of each name with the namespace around it, since a use may come before it. */
  readonly #declared = new Map<string, { readonly json: JsonObject; readonly outer: string }>()
  readonly #parsed = new Map<JsonObject, Named>()

  constructor(imported: ReadonlyMap<string, Named>, isStrict: boolean) {
    this.#imported = imported
    this.#isStrict = isStrict
  }

  parse(text: string): Type {
    const json = parseJson(replaceOutsideStrings(text, COMMENT, () => ''))
    this.#declare(json, '')
    const root = this.#type(json, '', 'the schema')
    for (const type of this.#parsed.values()) {
      const first = this.defined.get(type.name)!
      if (type !== first && outlineOf(type) !== outlineOf(first))
        invalid(`${type.name} is defined twice, and differently`)
    }
    // A default may be of a record that is complete only now.
    const checkDefault = defaultChecker()
    for (const type of this.#isStrict ? this.defined.values() : []) {
      for (const field of type.kind === 'record' ? type.fields : [])
        if (field.default !== undefined) orInvalid(`a default of ${type.name} is invalid`, () => checkDefault(field))
    }
    return root
  }

  #declare(json: unknown, outer: string): void {
    if (Array.isArray(json)) for (const branch of json) this.#declare(branch, outer)
    if (!isObject(json)) return
    if (json.type === 'array' || json.type === 'map')
      this.#declare(json.type === 'map' ? json.values : json.items, outer)
    if (!NAMED.includes(json.type) || typeof json.name !== 'string') return
    const name = fullName(json.name, textOf(json.namespace) ?? outer)
    if (!this.#declared.has(name)) this.#declared.set(name, { json, outer })
    for (const field of Array.isArray(json.fields) ? json.fields : [])
      this.#declare(field?.type, namespaceOf(counted(name)))
  }

  #type(json: unknown, namespace: string, where: string): Type {
    if (Array.isArray(json)) return this.#union(json, namespace, where)
    const given = isObject(json) ? json : { type: json }
    const { type } = given
    if (typeof type !== 'string') invalid(`${where} needs the name of a type as its "type", and has ${excerpt(type)}`)
    const properties = without(given, OF_TYPES)
    const primitive = PRIMITIVES.find((each) => each === type)
    if (primitive !== undefined) return { kind: primitive, properties }
    if (isObject(json) && (type === 'array' || type === 'map')) {
      const key = type === 'array' ? 'items' : 'values'
      const items = given[key] ?? invalid(`the ${type} in ${where} has no "${key}"`)
      return { kind: type, items: this.#type(items, namespace, where), properties }
    }
    if (isObject(json) && NAMED.includes(type))
      return this.defined.get((this.#parsed.get(json) ?? this.#named(json, namespace, where)).name)!
    const names = [fullName(type, namespace), type]
    const [found] = names.flatMap((name) => this.defined.get(name) ?? this.#imported.get(name) ?? [])
    if (found !== undefined) return found
    const [later] = names.flatMap((name) => this.#declared.get(name) ?? [])
    if (later === undefined) invalid(`${where} has the unknown type ${excerpt(type)}: define it, or add a reference`)
    return this.#named(later.json, later.outer, where)
  }

  #union(json: readonly unknown[], namespace: string, where: string): Type {
    if (json.some(Array.isArray)) invalid(`${where} has a union inside a union`)
    const branches = json.map((branch) => this.#type(branch, namespace, where))
    requireDistinct(branches.map(nameOf), `the union in ${where}`)
    return { kind: 'union', branches }
  }

  #named(json: JsonObject, outer: string, where: string): Named {
    const written = textOf(json.name) ?? invalid(`the ${json.type} in ${where} has no "name"`)
    const name = fullName(written, textOf(json.namespace) ?? outer)
    for (const part of name.split('.')) this.#checkName(part, name)
    if (PRIMITIVES.some((each) => each === name)) invalid(`${name} is defined twice`)
    const aliases = aliasesOf(json, name).map((alias) => fullName(alias, namespaceOf(name)))
    const common = { name, aliases, doc: textOf(json.doc), properties: without(json, OF_TYPES) }
    if (json.type === 'fixed') {
      const size = digitsOf(json.size) ?? ''
      if (!/^\d{1,9}$/.test(size)) invalid(`${name} needs a number of bytes as its "size"`)
      return this.#define(json, { ...common, kind: 'fixed', size: Number(size) })
    }
    if (json.type === 'enum') {
      const symbols = textsOf(json.symbols, `"symbols" of ${name}`)
      const fallback = textOf(json.default)
      for (const symbol of symbols) this.#checkName(symbol, name)
      requireDistinct(symbols, name)
      if (fallback !== undefined && !symbols.includes(fallback))
        invalid(`the default of ${name} is none of its symbols`)
      const properties = without(common.properties, ['default'])
      return this.#define(json, { ...common, kind: 'enum', symbols, default: fallback, properties })
    }
    const record = this.#define<RecordType>(json, {
      ...common,
      kind: 'record',
      isError: json.type === 'error',
      fields: [],
    })
    if (!Array.isArray(json.fields)) invalid(`${name} needs a list as its "fields"`)
    for (const field of json.fields) record.fields.push(this.#field(field, name))
    requireDistinct(
      record.fields.map((field) => field.name),
      name,
    )
    return record
  }

  #field(json: unknown, record: string): Field {
    if (!isObject(json) || typeof json.name !== 'string') invalid(`a field of ${record} has no "name"`)
    this.#checkName(json.name, record)
    const where = `${record}.${json.name}`
    const order = textOf(json.order)?.toLowerCase() ?? 'ascending'
    if (!['ascending', 'descending', 'ignore'].includes(order))
      invalid(`the "order" of ${where} is not ascending, descending or ignore`)
    const type = this.#type(json.type, namespaceOf(record), where)
    return {
      name: json.name,
      type,
      doc: textOf(json.doc),
      default: type.kind === 'float' || type.kind === 'double' ? unquoted(json.default) : json.default,
      order: order === 'ascending' ? undefined : order,
      aliases: aliasesOf(json, where),
      properties: without(json, OF_FIELDS),
    }
  }

  #define<Defined extends Named>(json: JsonObject, type: Defined): Defined {
    this.#parsed.set(json, type)
    if (!this.defined.has(type.name)) this.defined.set(type.name, type)
    return type
  }

  #checkName(name: string, where: string): void {
    if (this.#isStrict && !NAME.test(name))
      invalid(`${excerpt(name)} in ${where} is not a name: use letters, digits and _, and no digit first`)
  }
}

/** Two definitions of a name must agree in this. The types inside them are compared by their own names. */
function outlineOf(type: Named): string {
  const use = (each: Type): unknown =>
    each.kind === 'union'
      ? each.branches.map(use)
      : 'name' in each
        ? each.name
        : { ...each, items: 'items' in each && use(each.items) }
  const fields =
    'fields' in type && type.fields.map((field) => ({ ...field, doc: '', aliases: [], type: use(field.type) }))
  const outline = printJson(withSortedKeys({ ...type, doc: '', aliases: [], fields }))
  step(outline.length >> 1)
  return outline
}

/** Java reads the default of a float or a double also from a string. */
function unquoted(json: unknown): unknown {
  const [, digits] = /^([+-]?[\d.]+(?:e[+-]?\d+)?)[fd]?$/i.exec(textOf(json)?.trim() ?? '') ?? []
  return Number.isFinite(Number(digits)) ? parseJson(Number(digits).toExponential()) : json
}

function fullName(name: string, namespace: string): string {
  return name.includes('.') || namespace === '' ? name.replace(/^\./, '') : counted(`${namespace}.${name}`)
}

function without(json: JsonObject, keys: readonly string[]): JsonObject {
  return Object.fromEntries(Object.entries(json).filter(([key]) => !keys.includes(key)))
}

function textOf(json: unknown): string | undefined {
  return typeof json === 'string' ? json : undefined
}

function textsOf(json: unknown, what: string): string[] {
  const isTexts = Array.isArray(json) && json.every((each) => typeof each === 'string')
  return isTexts ? json : invalid(`the ${what} must be a list of strings`)
}

function aliasesOf(json: JsonObject, where: string): string[] {
  return [...new Set(textsOf(json.aliases ?? [], `"aliases" of ${where}`))]
}

function requireDistinct(names: readonly string[], where: string): void {
  const seen = new Set<string>()
  for (const name of names) {
    if (seen.has(name)) invalid(`${where} has ${name} twice`)
    seen.add(name)
  }
}
