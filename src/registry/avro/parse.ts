// Parses an Avro schema, with the rules of Apache Avro's Java library. Pure.
import { digitsOf, excerpt, isObject, type JsonObject, parseJson } from '../format/json.ts'
import { invalid, orInvalid } from '../format/schema.ts'
import { checkDefault } from './encode.ts'
import { type Field, type Named, nameOf, namespaceOf, PRIMITIVES, type RecordType, type Type } from './types.ts'

const NAME = /^[\p{L}_][\p{L}\p{Nd}_]*$/u
const OF_TYPES = ['doc', 'fields', 'items', 'name', 'namespace', 'size', 'symbols', 'values', 'type', 'aliases']
const OF_FIELDS = ['default', 'doc', 'name', 'order', 'type', 'aliases']
/** Java's parser allows comments. */
const STRING_OR_COMMENT = /("[^"\\]*(?:\\.[^"\\]*)*")|\/\/.*|\/\*[\s\S]*?\*\//g

export class Parser {
  /** The types that the schema defines, by full name. */
  readonly defined = new Map<string, Named>()
  readonly #imported: ReadonlyMap<string, Named>
  readonly #isStrict: boolean

  constructor(imported: ReadonlyMap<string, Named>, isStrict: boolean) {
    this.#imported = imported
    this.#isStrict = isStrict
  }

  parse(text: string): Type {
    const root = this.#type(parseJson(text.replace(STRING_OR_COMMENT, '$1')), '', 'the schema')
    // A default may be of a record that is complete only now.
    for (const type of this.#isStrict ? this.defined.values() : []) {
      for (const field of type.kind === 'record' ? type.fields : [])
        if (field.default !== undefined) orInvalid(`a default of ${type.name} is invalid`, () => checkDefault(field))
    }
    return root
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
    if (isObject(json) && ['record', 'error', 'enum', 'fixed'].includes(type))
      return this.#named(json, namespace, where)
    const find = (name: string) => this.defined.get(name) ?? this.#imported.get(name)
    const found = find(fullName(type, namespace)) ?? find(type)
    return (
      found ?? invalid(`${where} has the unknown type ${excerpt(type)}: define it before its use, or add a reference`)
    )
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
    if (this.defined.has(name) || PRIMITIVES.some((each) => each === name)) invalid(`${name} is defined twice`)
    const aliases = aliasesOf(json, name).map((alias) => fullName(alias, namespaceOf(name)))
    const common = { name, aliases, doc: textOf(json.doc), properties: without(json, OF_TYPES) }
    if (json.type === 'fixed') {
      const size = digitsOf(json.size) ?? ''
      if (!/^\d{1,9}$/.test(size)) invalid(`${name} needs a number of bytes as its "size"`)
      return this.#define({ ...common, kind: 'fixed', size: Number(size) })
    }
    if (json.type === 'enum') {
      const [symbols, fallback] = [textsOf(json.symbols, `"symbols" of ${name}`), textOf(json.default)]
      for (const symbol of symbols) this.#checkName(symbol, name)
      requireDistinct(symbols, name)
      if (fallback !== undefined && !symbols.includes(fallback))
        invalid(`the default of ${name} is none of its symbols`)
      const properties = without(common.properties, ['default'])
      return this.#define({ ...common, kind: 'enum', symbols, default: fallback, properties })
    }
    const record = this.#define<RecordType>({ ...common, kind: 'record', isError: json.type === 'error', fields: [] })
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
    return {
      name: json.name,
      type: this.#type(json.type, namespaceOf(record), where),
      doc: textOf(json.doc),
      default: json.default,
      order: order === 'ascending' ? undefined : order,
      aliases: aliasesOf(json, where),
      properties: without(json, OF_FIELDS),
    }
  }

  #define<Defined extends Named>(type: Defined): Defined {
    this.defined.set(type.name, type)
    return type
  }

  #checkName(name: string, where: string): void {
    if (this.#isStrict && !NAME.test(name))
      invalid(`${excerpt(name)} in ${where} is not a name: use letters, digits and _, and no digit first`)
  }
}

function fullName(name: string, namespace: string): string {
  return name.includes('.') || namespace === '' ? name.replace(/^\./, '') : `${namespace}.${name}`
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
