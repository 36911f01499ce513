// Decodes and encodes keys and values by their schemas, for the command and the console. It is a client of any registry.
import type { FetchedRecord } from '../client/records.ts'
import {
  type RecordPart,
  SCHEMA_ID_HEADERS,
  type SchemaId,
  schemaIdAt,
  schemaIdBytes,
  withSchemaId,
} from '../wire/schema-id.ts'
import { DEPTH_MAX, invalid, type Schema, SchemaError, type SchemaSource } from './format/schema.ts'
import { withinTimeLimit } from './format/time-limit.ts'
import { loadFormat, parseSchema } from './formats.ts'

/** Resolves to the response to a GET, or to the reason why there is no such schema for this user. Rejects if the registry fails. */
export type GetSchema = (path: string) => Promise<(Partial<SchemaSource> & { readonly id?: number }) | string>

export type Decoded = { readonly id: SchemaId } & ({ readonly json: string } | { readonly problem: string })

const KEPT_CHARACTERS_MAX = 1 << 20
/** An entry counts as this much besides its text. */
const ENTRY_CHARACTERS = 200

export class RecordCodecs {
  readonly #get: GetSchema
  /** By path. A string says why the schema cannot be had. */
  readonly #kept = new Map<string, Schema | string>()
  #characters = 0

  constructor(get: GetSchema) {
    this.#get = get
  }

  /** Resolves to null if this part of the record has no schema id. */
  async decode(record: FetchedRecord, part: RecordPart): Promise<Decoded | null> {
    const bytes = record[part]
    if (bytes === null) return null
    const header = record.headers.findLast(({ key }) => key === SCHEMA_ID_HEADERS[part])?.value
    const whole = header ? Buffer.concat([header, bytes]) : Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length)
    const id = schemaIdAt(whole, 0, (header ?? bytes).length)
    // A small 64-bit integer looks like the id 0.
    if (id === null || (typeof id === 'number' && id <= 0)) return null
    const schema = await this.#schemaAt(`/schemas/${typeof id === 'number' ? 'ids' : 'guids'}/${id}`, 0)
    if (typeof schema === 'string') return { id, problem: schema }
    try {
      return { id, json: schema.decode(whole.subarray(schemaIdBytes(id))) }
    } catch (error) {
      return { id, problem: (error as Error).message }
    }
  }

  /** The encoder throws an error in words for JSON that does not match the schema. */
  async encoder(path: string, message?: string): Promise<(json: string) => Buffer> {
    const source = await this.#get(path)
    if (typeof source === 'string') invalid(source)
    const schema = await this.#parse(source, 0)
    return (json) => withSchemaId(source.id!, schema.encode(json, message))
  }

  async #schemaAt(path: string, depth: number): Promise<Schema | string> {
    const kept = this.#kept.get(path)
    if (kept !== undefined) return kept
    const source = await this.#get(path)
    const asText = (error: unknown) => (error instanceof SchemaError ? error.message : Promise.reject(error))
    const schema = typeof source === 'string' ? source : await this.#parse(source, depth).catch(asText)
    if (this.#characters > KEPT_CHARACTERS_MAX) {
      this.#kept.clear()
      this.#characters = 0
    }
    this.#characters += ENTRY_CHARACTERS + (typeof schema === 'string' ? 0 : schema.text.length)
    this.#kept.set(path, schema)
    return schema
  }

  async #parse(
    { schema = '', schemaType = 'AVRO', references = [] }: Partial<SchemaSource>,
    depth: number,
  ): Promise<Schema> {
    if (depth > DEPTH_MAX) invalid(`its references are nested deeper than ${DEPTH_MAX} levels`)
    const imports: Schema[] = []
    for (const { subject, version } of references) {
      const imported = await this.#schemaAt(
        `/subjects/${encodeURIComponent(subject)}/versions/${version}?deleted=true`,
        depth + 1,
      )
      imports.push(typeof imported === 'string' ? invalid(imported) : imported)
    }
    loadFormat(schemaType, 'stored')
    return withinTimeLimit(() => parseSchema({ schema, schemaType, references }, imports, 'stored'))
  }
}
