// Decodes and encodes keys and values by their schemas, for the command, the console and the Node API. It is a client
// of any registry.
import {
  type RecordPart,
  type SchemaId,
  schemaIdAt,
  schemaIdBytes,
  type WithHeaders,
  withItsSchemaId,
} from '../../base/wire/schema-id.ts'
import type { Decoder, Encoder } from './codec/codecs.ts'
import type { Form } from './codec/input.ts'
import { bytesOf, type Output } from './codec/output.ts'
import { invalid, orError, SchemaError } from './format/schema.ts'
import { withinSteps } from './format/steps.ts'
import { Imports, LEAST_WEIGHT, type Parsed } from './imports.ts'
import { qualified } from './state/contexts.ts'
import type { Version } from './state/records.ts'

/**
 * Resolves to the response to a GET, or to the reason why there is no such schema for this user. Rejects if the
 * registry fails.
 */
export type GetSchema = (path: string) => Promise<Partial<Version> | string>

/** The value is a program's or a text of JSON, by the form. */
export type Decoded<Value = string> = { readonly id: SchemaId } & (
  | { readonly value: Value }
  | { readonly problem: string }
)

/**
 * It returns null for a part without a schema id. It returns a promise only while it has to fetch the schema. Asking
 * the result for `then` tells that, in a fraction of the time of `isPromise`.
 */
export type DecodePart<Value = string> = (record: WithHeaders) => Decoded<Value> | null | Promise<Decoded<Value>>

const KEPT_WEIGHT_MAX = 2_000_000
/** A record may take this many more steps for each of its bytes. */
const STEPS_PER_BYTE = 50
/** The size of a program's value is not known beforehand, so it gets the steps of a long record. */
const STEPS_OF_A_VALUE = STEPS_PER_BYTE * (2 << 20)

export class RecordCodecs {
  readonly #get: GetSchema
  /** By path. A string says why the schema cannot be had. */
  readonly #kept = new Map<string, Parsed | string>()
  /** Each has the decoders of one subject and form by id, or why there is none. They go when `#kept` is cleared. */
  readonly #decoders = new Map<string, Map<SchemaId, Decoder | string>>()
  #weight = 0

  constructor(get: GetSchema) {
    this.#get = get
  }

  /** The topic tells the registry in which context an id is. */
  decoder(topic: string, part: RecordPart, form: 'value'): DecodePart<unknown>
  decoder(topic: string, part: RecordPart, form: Exclude<Form, 'value'>): DecodePart
  decoder(topic: string, part: RecordPart, form: Form): DecodePart<unknown> {
    const subject = `${topic}-${part}`
    const decoders = this.#decoders.getOrInsertComputed(`${form} ${subject}`, () => new Map())
    return (record) => {
      const bytes = withItsSchemaId(record, part)
      if (bytes === null) return null
      const id = schemaIdAt(bytes, 0, bytes.length)!
      const decoder = decoders.get(id)
      if (decoder !== undefined) return decodedBy(decoder, id, bytes)
      return this.#decoderOf(subject, id, form).then((loaded) => {
        decoders.set(id, loaded)
        return decodedBy(loaded, id, bytes)
      })
    }
  }

  /** Resolves to the decoder of the values with this id, which needs no further wait, or to why there is none. */
  async valueDecoder(topic: string, id: SchemaId): Promise<((payload: Buffer) => unknown) | string> {
    const decoder = await this.#decoderOf(`${topic}-value`, id, 'value')
    return typeof decoder === 'string' ? decoder : (payload) => withinSteps(() => decoder(payload, 0))
  }

  /** The encoder throws an error that says how the JSON does not match the schema. */
  async encoder(path: string, message?: string): Promise<(json: string) => Buffer> {
    const { id, encoder } = await this.#encoderAt(path, message)
    return (json) => framed(id, encoder.writeJson, json, STEPS_PER_BYTE * json.length)
  }

  /** Works like `encoder`, for a program's own values. */
  async valueEncoder(path: string, message?: string): Promise<(value: unknown) => Buffer> {
    const { id, encoder } = await this.#encoderAt(path, message)
    return (value) => framed(id, encoder.writeValue, value, STEPS_OF_A_VALUE)
  }

  async #decoderOf(subject: string, id: SchemaId, form: Form): Promise<Decoder | string> {
    const path = `/schemas/${typeof id === 'number' ? 'ids' : 'guids'}/${id}?subject=${subject}`
    const parsed = await this.#schemaAt(path, 0)
    const decoder = typeof parsed === 'string' ? parsed : orError(() => withinSteps(() => parsed.schema.decoder(form)))
    return decoder instanceof SchemaError ? decoder.message : decoder
  }

  async #encoderAt(path: string, message?: string): Promise<{ readonly id: number; readonly encoder: Encoder }> {
    const source = await this.#get(path)
    if (typeof source === 'string') invalid(source)
    const rule = transformOf(source, 'domainRules') ?? transformOf(source, 'encodingRules')
    if (rule !== undefined)
      invalid(`its rule ${rule.name} (${rule.type}) changes each record, which only a serializer can do`)
    const { schema } = await this.#parse(source, 0)
    return { id: source.id!, encoder: withinSteps(() => schema.encoder(message)) }
  }

  async #schemaAt(path: string, depth: number): Promise<Parsed | string> {
    const kept = this.#kept.get(path)
    if (kept !== undefined) return kept
    if (depth === 0 && this.#weight > KEPT_WEIGHT_MAX) {
      this.#kept.clear()
      for (const decoders of this.#decoders.values()) decoders.clear()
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

function decodedBy(decoder: Decoder | string, id: SchemaId, bytes: Buffer): Decoded<unknown> {
  if (typeof decoder === 'string') return { id, problem: decoder }
  try {
    return { id, value: withinSteps(() => decoder(bytes, schemaIdBytes(id))) }
  } catch (error) {
    return { id, problem: (error as Error).message }
  }
}

function framed<Given>(id: number, write: (given: Given, output: Output) => void, given: Given, steps: number): Buffer {
  return bytesOf((output) => {
    output.byte(0)
    output.int32(id, false)
    withinSteps(() => write(given, output), steps)
  })
}

/** Returns a rule that changes a record while it is written, as encryption does. */
function transformOf({ ruleSet }: Partial<Version>, list: string): { name: string; type: string } | undefined {
  const rules = (ruleSet as Record<string, unknown> | undefined)?.[list]
  return Array.isArray(rules)
    ? rules.find((rule) => rule && !rule.disabled && rule.kind !== 'CONDITION' && rule.mode !== 'READ')
    : undefined
}
