// Encodes and decodes values by the schemas of a registry. The formats are loaded when the first is needed.

import { checkOptions } from '../../base/config/options.ts'
import type { SchemaId } from '../../base/wire/schema-id.ts'
import { RegistryUnavailableError, SchemaError, UndecodableError } from '../../client/log/errors.ts'
import type { LogRecord } from '../../client/log/records.ts'
import { callRegistry, mayLogIn } from '../../client/registry-http.ts'
import type { ClientSecurity } from '../../client/security.ts'
import type { Decoded, DecodePart, GetSchema, RecordCodecs } from '../../services/registry/record-codecs.ts'

/** The schema that a topic's values are encoded by. */
export interface SchemaChoice {
  /** The default is `TOPIC-value`. */
  readonly subject?: string | undefined
  /** The default is the version that is the latest when the topic is opened. */
  readonly version?: number | undefined
  /** The Protobuf message. The default is the file's first. */
  readonly message?: string | undefined
}

/** @internal */
export class Schemas {
  readonly #urls: readonly URL[]
  readonly #security: ClientSecurity
  /** By topic. */
  readonly #decoders = new Map<string, DecodePart<unknown>>()
  #codecs: Promise<RecordCodecs> | undefined

  constructor(urls: readonly string[], security: ClientSecurity) {
    this.#security = security
    this.#urls = urls.map((text) => {
      if (!/^https?:\/\//i.test(text) || !URL.canParse(text))
        throw new TypeError('registry is a list of http or https URLs')
      const url = new URL(text)
      if (mayLogIn(url, security)) return url
      throw new TypeError(`${url.origin} has no TLS, so it does not get the login: write user:password@ into its URL`)
    })
  }

  requireRegistry(): void {
    if (this.#urls.length === 0) throw new TypeError('a schema needs the option registry, of connect or Engine.open')
  }

  /** Resolves to null without a choice. */
  async encoderOf(
    topic: string,
    choice: boolean | SchemaChoice = false,
  ): Promise<((value: unknown) => Uint8Array) | null> {
    if (choice === false) return null
    if (choice !== true)
      checkOptions('schema', choice, { subject: ['string'], version: ['number'], message: ['string'] })
    const { subject = `${topic}-value`, version = 'latest', message } = choice === true ? {} : choice
    const fail = (cause: unknown): never => {
      const Failure = cause instanceof RegistryUnavailableError ? RegistryUnavailableError : SchemaError
      throw new Failure(`${subject}: ${(cause as Error).message}`, { cause })
    }
    const codecs = await this.#load()
    const encode = await codecs
      .valueEncoder(`/subjects/${encodeURIComponent(subject)}/versions/${version}`, message)
      .catch(fail)
    return (value) => {
      try {
        return encode(value)
      } catch (error) {
        return fail(error)
      }
    }
  }

  /** Returns the value, or a promise of it while its schema has to be loaded. `onRejected` gets that one's failure. */
  decode(topic: string, record: LogRecord, onRejected?: (error: unknown) => never): unknown {
    if (record.value === null) return null
    const decode = this.#decoders.get(topic)
    const decoded = decode === undefined ? this.#decodeFirst(topic, record) : decode(record)
    if (decoded === null || !('then' in decoded)) return valueIn(decoded, topic, record)
    return decoded.then((each) => valueIn(each, topic, record), onRejected)
  }

  /** See `RecordCodecs.valueDecoder`. */
  async decoderOf(topic: string, id: SchemaId): Promise<((payload: Buffer) => unknown) | string> {
    return (await this.#load()).valueDecoder(topic, id)
  }

  async #decodeFirst(topic: string, record: LogRecord): Promise<Decoded<unknown> | null> {
    const decode = (await this.#load()).decoder(topic, 'value', 'value')
    this.#decoders.set(topic, decode)
    return decode(record)
  }

  #load(): Promise<RecordCodecs> {
    this.requireRegistry()
    this.#codecs ??= import('./schema-formats.ts').then(({ RecordCodecs }) => new RecordCodecs(this.#get))
    return this.#codecs
  }

  /** A refusal rejects too, so that it is not cached: the schema or the right to it may come later. */
  readonly #get: GetSchema = async (path) => {
    const failures: string[] = []
    let isUnknown = false
    for (const url of this.#urls) {
      try {
        const { status, result } = await callRegistry(url, this.#security, 'GET', path)
        // A gateway before the registry may respond in its place, with any status.
        if (status === 200 && typeof result.schema === 'string') return result
        isUnknown ||= Math.floor(result.error_code / 100) === 404
        failures.push(`${url.origin}: ${result.message ?? 'no schema'} (${result.error_code ?? status})`)
      } catch (error) {
        failures.push(`${url.origin}: ${(error as Error).message}`)
      }
    }
    throw new (isUnknown ? SchemaError : RegistryUnavailableError)(failures.join('; '))
  }
}

function valueIn(decoded: Decoded<unknown> | null, topic: string, { offset }: LogRecord): unknown {
  if (decoded !== null && 'value' in decoded) return decoded.value
  const why = decoded === null ? 'it names no schema' : `schema ${decoded.id}: ${decoded.problem}`
  throw new UndecodableError(`${topic}: the value at offset ${offset} cannot be decoded: ${why}`)
}
