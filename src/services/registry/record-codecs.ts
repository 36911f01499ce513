// Decodes and encodes keys and values by their schemas, for the command, the console and the Node API. It is a client
// of any registry.
import {
  type RecordPart,
  type SchemaId,
  schemaIdOf,
  type WithHeaders,
  withSchemaId,
} from '../../base/wire/schema-id.ts'
import { invalid, type Schema, SchemaError } from './format/schema.ts'
import { withinSteps } from './format/steps.ts'
import { treeOf } from './format/values.ts'
import { Imports, LEAST_WEIGHT, type Parsed } from './imports.ts'
import { qualified } from './state/contexts.ts'
import type { Version } from './state/records.ts'

/**
 * Resolves to the response to a GET, or to the reason why there is no such schema for this user. Rejects if the
 * registry fails.
 */
export type GetSchema = (path: string) => Promise<Partial<Version> | string>

type Read<Result> = { readonly id: SchemaId } & (Result | { readonly problem: string })
export type Decoded = Read<{ readonly json: string }>

const KEPT_WEIGHT_MAX = 2_000_000
/** A record may take this many more steps for each of its bytes. */
const STEPS_PER_BYTE = 50

export class RecordCodecs {
  readonly #get: GetSchema
  /** By path. A string says why the schema cannot be had. */
  readonly #kept = new Map<string, Parsed | string>()
  #weight = 0

  constructor(get: GetSchema) {
    this.#get = get
  }

  /**
   * Resolves to null if this part of the record has no schema id. The topic tells the registry in which context the id
   * is.
   */
  decode(topic: string, record: WithHeaders, part: RecordPart, showsLogical = true): Promise<Decoded | null> {
    return this.#read(topic, record, part, (schema, payload) => ({ json: schema.decode(payload, showsLogical) }))
  }

  /** Works like `decode`, and gives a program the record's value. */
  decodeValue(topic: string, record: WithHeaders): Promise<Read<{ readonly value: unknown }> | null> {
    return this.#read(topic, record, 'value', (schema, payload) => ({ value: schema.decodeValue(payload) }))
  }

  /** Resolves to the decoder of the values with this id, which needs no further wait, or to why there is none. */
  async valueDecoder(topic: string, id: SchemaId): Promise<((payload: Buffer) => unknown) | string> {
    const parsed = await this.#schemaOf(topic, id, 'value')
    if (typeof parsed === 'string') return parsed
    return (payload) => withinSteps(() => parsed.schema.decodeValue(payload), STEPS_PER_BYTE * payload.length)
  }

  /** The encoder throws an error that says how the JSON does not match the schema. */
  async encoder(path: string, message?: string): Promise<(json: string) => Buffer> {
    const { id, schema } = await this.#writableAt(path)
    return (json) =>
      withSchemaId(
        id,
        withinSteps(() => schema.encode(json, message), STEPS_PER_BYTE * json.length),
      )
  }

  /** Works like `encoder`, for a program's own values, whose size needs no limit. */
  async valueEncoder(path: string, message?: string): Promise<(value: unknown) => Buffer> {
    const { id, schema } = await this.#writableAt(path)
    return (value) =>
      withSchemaId(
        id,
        withinSteps(() => schema.encodeValue(treeOf(value), message), Number.POSITIVE_INFINITY),
      )
  }

  async #read<Result>(
    topic: string,
    record: WithHeaders,
    part: RecordPart,
    read: (schema: Schema, payload: Buffer) => Result,
  ): Promise<Read<Result> | null> {
    const found = schemaIdOf(record, part)
    if (found === null) return null
    const { id, payload } = found
    const parsed = await this.#schemaOf(topic, id, part)
    if (typeof parsed === 'string') return { id, problem: parsed }
    try {
      return { id, ...withinSteps(() => read(parsed.schema, payload), STEPS_PER_BYTE * payload.length) }
    } catch (error) {
      return { id, problem: (error as Error).message }
    }
  }

  #schemaOf(topic: string, id: SchemaId, part: RecordPart): Promise<Parsed | string> {
    return this.#schemaAt(`/schemas/${typeof id === 'number' ? 'ids' : 'guids'}/${id}?subject=${topic}-${part}`, 0)
  }

  async #writableAt(path: string): Promise<{ readonly id: number; readonly schema: Schema }> {
    const source = await this.#get(path)
    if (typeof source === 'string') invalid(source)
    const rule = transformOf(source, 'domainRules') ?? transformOf(source, 'encodingRules')
    if (rule !== undefined)
      invalid(`its rule ${rule.name} (${rule.type}) changes each record, which only a serializer can do`)
    const { schema } = await this.#parse(source, 0)
    return { id: source.id!, schema }
  }

  async #schemaAt(path: string, depth: number): Promise<Parsed | string> {
    const kept = this.#kept.get(path)
    if (kept !== undefined) return kept
    if (depth === 0 && this.#weight > KEPT_WEIGHT_MAX) {
      this.#kept.clear()
      this.#weight = 0
    }
    const parsed = await this.#load(path, depth).catch((error) =>
      depth === 0 && error instanceof SchemaError ? error.message : Promise.reject(error),
    )
    this.#weight += typeof parsed === 'string' ? LEAST_WEIGHT : parsed.weight
    this.#kept.set(path, parsed)
    return parsed
  }

  async #load(path: string, depth: number): Promise<Parsed | string> {
    const source = await this.#get(path)
    if (typeof source === 'string') return source
    const rule = depth === 0 ? transformOf(source, 'encodingRules') : undefined
    return rule === undefined
      ? this.#parse(source, depth)
      : `its rule ${rule.name} (${rule.type}) has encoded the bytes`
  }

  async #parse(
    { subject, schema = '', schemaType = 'AVRO', references = [] }: Partial<Version>,
    depth: number,
  ): Promise<Parsed> {
    const imports = new Imports(depth)
    for (const each of references) {
      const name = encodeURIComponent(each.subject.startsWith(':.') ? each.subject : qualified(each.subject, subject))
      const imported = await this.#schemaAt(`/subjects/${name}/versions/${each.version}?deleted=true`, depth + 1)
      imports.add(typeof imported === 'string' ? invalid(imported) : imported)
    }
    return imports.parse({ schema, schemaType, references }, 'stored')
  }
}

/** Returns a rule that changes a record while it is written, as encryption does. */
function transformOf({ ruleSet }: Partial<Version>, list: string): { name: string; type: string } | undefined {
  const rules = (ruleSet as Record<string, unknown> | undefined)?.[list]
  return Array.isArray(rules)
    ? rules.find((rule) => rule && !rule.disabled && rule.kind !== 'CONDITION' && rule.mode !== 'READ')
    : undefined
}
