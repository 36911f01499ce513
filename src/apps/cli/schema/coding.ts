// Decodes the records of `consume`, and encodes those of `produce`, by their schemas.

import { isUtf8 } from 'node:buffer'
import type { RecordPart } from '../../../base/wire/schema-id.ts'
import { type PlacedRecord, RecordPlacer } from '../../../client/placed-record.ts'
import type { FetchedRecord } from '../../../client/records.ts'
import type { Decoded, GetSchema, RecordCodecs } from '../../../services/registry/record-codecs.ts'
import type { GivenRecord } from '../records/record-json.ts'
import { InputError } from '../terminal.ts'
import { RegistryClient, type RegistryOptions, safeLines, splitVersion } from './registry-client.ts'

const UTF_8 = new TextDecoder()
const NOTICES_MAX = 10

/** The function for a topic returns a promise only while it fetches a schema. A result is valid until the next. */
export type Decode = (topic: string) => (record: FetchedRecord) => PlacedRecord | Promise<PlacedRecord>
export type Encode = (record: GivenRecord) => GivenRecord

export interface EncodingOptions extends RegistryOptions {
  readonly schema?: string | true
  readonly keySchema?: string | true
  readonly message?: string
}

/**
 * A key or value that cannot be decoded stays as it is, with a notice. A failure of the registry is an error if
 * `isDemanded`.
 */
export async function decoderOf(
  options: RegistryOptions & { readonly logicalTypes: boolean },
  isDemanded: boolean,
  notify: (line: string) => void,
): Promise<Decode> {
  const { getSchema } = new RegistryClient(options)
  let failure: string | undefined
  const tolerant: GetSchema = async (path) =>
    failure ?? getSchema(path).catch(({ message }: Error) => (failure = message))
  const codecs = await codecsOf(isDemanded ? getSchema : tolerant)
  const noticed = new Set<string>()
  const textOf = (decoded: Decoded | null, record: FetchedRecord, part: RecordPart) => {
    if (decoded !== null && 'value' in decoded) return decoded.value
    if (decoded !== null && noticed.size < NOTICES_MAX && !noticed.has(decoded.problem)) {
      noticed.add(decoded.problem)
      notify(
        `the ${part} at offset ${record.offset} is not decoded by schema ${decoded.id}: ${safeLines(decoded.problem)}`,
      )
    }
    return record[part]
  }
  const form = options.logicalTypes ? 'logical' : 'json'
  const placer = new RecordPlacer()
  const printedOf = (record: FetchedRecord, key: Decoded | null, value: Decoded | null) =>
    placer.place(record, textOf(key, record, 'key'), textOf(value, record, 'value'))
  return (topic) => {
    const decodeKey = codecs.decoder(topic, 'key', form)
    const decodeValue = codecs.decoder(topic, 'value', form)
    const withKey = (record: FetchedRecord, key: Decoded | null) => {
      const value = decodeValue(record)
      if (value === null || !('then' in value)) return printedOf(record, key, value)
      return value.then((fetched) => printedOf(record, key, fetched))
    }
    return (record) => {
      const key = decodeKey(record)
      return key === null || !('then' in key) ? withKey(record, key) : key.then((fetched) => withKey(record, fetched))
    }
  }
}

/** Resolves to null without `--schema` and `--key-schema`. */
export async function encoderOf(topic: string, options: EncodingOptions): Promise<Encode | null> {
  const { schema, keySchema, message } = options
  if (message !== undefined && schema === undefined) throw new InputError('--message needs --schema')
  if (schema === undefined && keySchema === undefined) return null
  const codecs = await codecsOf(new RegistryClient(options).getSchema)
  const encoderFor = async (part: RecordPart, given: string | true | undefined) => {
    const { subject, path, version = 'latest' } = splitVersion(typeof given === 'string' ? given : `${topic}-${part}`)
    const fail = (error: unknown): never => {
      throw new InputError(`${subject}: ${safeLines((error as Error).message)}`)
    }
    const encode =
      given === undefined
        ? null
        : await codecs.encoder(`${path}/versions/${version}`, part === 'value' ? message : undefined).catch(fail)
    return (json: GivenRecord['value']) => {
      if (json === null || encode === null) return json
      try {
        if (typeof json !== 'string' && !isUtf8(json)) throw new Error(`the ${part} is not UTF-8`)
        return encode(typeof json === 'string' ? json : UTF_8.decode(json))
      } catch (error) {
        return fail(error)
      }
    }
  }
  const ofKey = await encoderFor('key', keySchema)
  const ofValue = await encoderFor('value', schema)
  return (record) => ({ ...record, key: ofKey(record.key ?? null), value: ofValue(record.value) })
}

async function codecsOf(get: GetSchema): Promise<RecordCodecs> {
  return new (await import('../../../services/registry/record-codecs.ts')).RecordCodecs(get)
}
