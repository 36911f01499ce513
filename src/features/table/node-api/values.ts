// Decodes the values of a table. A row keeps its bytes, and each `get` decodes them anew. So a program may change the
// value that it gets, and a record that cannot be decoded harms only its own key.
import { isPromise } from 'node:util/types'
import type { Schemas } from '../../../apps/node-api/schemas.ts'
import { type JsonOptions, jsonDecoderOf } from '../../../apps/node-api/values.ts'
import { type SchemaId, schemaIdOf } from '../../../base/wire/schema-id.ts'
import { RegistryUnavailableError, SchemaError, UndecodableError } from '../../../client/log/errors.ts'
import type { LogRecord } from '../../../client/log/records.ts'
import { type Notify, pause } from '../../../client/routing/retries.ts'
import type { KeyedRecord } from '../admin/feed.ts'
import { idOf, keyOfName } from './keys.ts'
import type { TableRecord } from './shapes.ts'

const REGISTRY_RETRY_MS = 500
/** Bytes that only look like a schema id could name any number of them. */
const SCHEMAS_MAX = 10_000

/** `offset` is for the error's message. */
export type Decoder = (payload: Buffer, offset: number) => unknown

export interface ValuesOptions extends Partial<JsonOptions> {
  readonly topic: string
  /** It is null unless the values have schemas. */
  readonly schemas: Schemas | null
  readonly notify: Notify
}

export class Values {
  readonly #options: ValuesOptions
  readonly #withoutSchema: Decoder
  readonly #bySchema = new Map<SchemaId, Decoder>()

  constructor(options: ValuesOptions) {
    this.#options = options
    const decodeJson = jsonDecoderOf(options)
    if (options.schemas !== null) this.#withoutSchema = this.#refusal('it names no schema')
    else if (decodeJson === null) this.#withoutSchema = (payload) => payload
    else this.#withoutSchema = (value, offset) => atOnce(decodeJson(options.topic, { value, offset } as LogRecord))
  }

  /** Loads the schemas that the records need, and outlasts an outage of the registry. Returns null if it has all. */
  prepare(records: readonly LogRecord[], signal: AbortSignal): Promise<void> | null {
    if (this.#options.schemas === null) return null
    const ids = new Set(records.flatMap((record) => schemaIdOf(record, 'value')?.id ?? []))
    const unknown = [...ids].filter((id) => !this.#bySchema.has(id))
    return unknown.length === 0 ? null : this.#load(unknown, signal)
  }

  /** The record must be prepared, and have a value. */
  partsOf(record: LogRecord): { readonly payload: Buffer; readonly decoder: Decoder } {
    const found = this.#options.schemas === null ? null : schemaIdOf(record, 'value')
    if (found === null) return { payload: record.value!, decoder: this.#withoutSchema }
    const decoder = this.#bySchema.get(found.id) ?? this.#refusal(`the topic has more than ${SCHEMAS_MAX} schemas`)
    return { payload: found.payload, decoder }
  }

  /** The record must be prepared, and must not share the memory of a response. */
  recordOf(record: KeyedRecord): TableRecord<unknown> {
    const { offset, timestamp, headers } = record
    const key = keyOfName(record.key.toString('latin1'))
    return withValue({ key, offset, timestamp, id: idOf(record)?.toString() ?? null, headers }, () => {
      if (record.value === null) return null
      const { payload, decoder } = this.partsOf(record)
      return decoder(payload, offset)
    })
  }

  async #load(ids: readonly SchemaId[], signal: AbortSignal): Promise<void> {
    for (const id of ids) if (this.#bySchema.size < SCHEMAS_MAX) this.#bySchema.set(id, await this.#fetch(id, signal))
  }

  async #fetch(id: SchemaId, signal: AbortSignal): Promise<Decoder> {
    const { topic, schemas, notify } = this.#options
    for (let attempt = 1; ; attempt++) {
      signal.throwIfAborted()
      try {
        const decode = await schemas!.decoderOf(topic, id)
        if (typeof decode === 'string') return this.#refusal(`schema ${id}: ${decode}`)
        return (payload, offset) => {
          try {
            return decode(payload)
          } catch (error) {
            throw this.#undecodable(offset, `schema ${id}: ${(error as Error).message}`)
          }
        }
      } catch (error) {
        if (!(error instanceof SchemaError)) throw error
        if (!(error instanceof RegistryUnavailableError)) return this.#refusal(`schema ${id}: ${error.message}`)
        if (attempt === 1) notify(`${topic}: the table waits for schema ${id}: ${error.message}`)
      }
      await pause(REGISTRY_RETRY_MS, signal)
    }
  }

  #refusal(why: string): Decoder {
    return (_, offset) => {
      throw this.#undecodable(offset, why)
    }
  }

  #undecodable(offset: number, why: string): Error {
    return new UndecodableError(`${this.#options.topic}: the value at offset ${offset} cannot be decoded: ${why}`)
  }
}

/** Adds the member `value`. If it cannot be decoded, only reading it throws, so that the rest can be used. */
export function withValue<Rest extends object>(rest: Rest, decode: () => unknown): Rest & { value: unknown } {
  try {
    return { value: decode(), ...rest }
  } catch (error) {
    return {
      get value() {
        throw error
      },
      ...rest,
    }
  }
}

function atOnce(value: unknown): unknown {
  if (!isPromise(value)) return value
  value.catch(() => undefined)
  throw new TypeError("`get` cannot wait for the table's json function, so that must not be async")
}
