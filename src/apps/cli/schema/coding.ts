// Decodes the records of `consume`, and encodes those of `produce`, by their schemas.

import { isUtf8 } from 'node:buffer'
import type { RecordPart } from '../../../base/wire/schema-id.ts'
import type { FetchedRecord } from '../../../client/records.ts'
import type { Decoded, GetSchema, RecordCodecs } from '../../../services/registry/record-codecs.ts'
import type { GivenRecord } from '../records/record-json.ts'
import { InputError } from '../terminal.ts'
import { RegistryClient, type RegistryOptions, safeLines, splitVersion } from './registry-client.ts'

const UTF_8 = new TextDecoder()
const NOTICES_MAX = 10
/** A small record can decode to megabytes, so the records are handed on in parts of about this size. */
const HELD_BYTES_MAX = 256 << 10

export type Decode = (topic: string, records: readonly FetchedRecord[]) => AsyncIterable<FetchedRecord[]>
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
    if (decoded !== null && 'value' in decoded) return Buffer.from(decoded.value)
    if (decoded !== null && noticed.size < NOTICES_MAX && !noticed.has(decoded.problem)) {
      noticed.add(decoded.problem)
      notify(
        `the ${part} at offset ${record.offset} is not decoded by schema ${decoded.id}: ${safeLines(decoded.problem)}`,
      )
    }
    return record[part]
  }
  const form = options.logicalTypes ? 'logical' : 'json'
  return async function* (topic, records) {
    const decodeKey = codecs.decoder(topic, 'key', form)
    const decodeValue = codecs.decoder(topic, 'value', form)
    const held: FetchedRecord[] = []
    let heldBytes = 0
    for (const record of records) {
      const ofKey = decodeKey(record)
      const key = textOf(ofKey !== null && 'then' in ofKey ? await ofKey : ofKey, record, 'key')
      const ofValue = decodeValue(record)
      const value = textOf(ofValue !== null && 'then' in ofValue ? await ofValue : ofValue, record, 'value')
      held.push({ ...record, key, value })
      heldBytes += (key?.length ?? 0) + (value?.length ?? 0)
      if (heldBytes < HELD_BYTES_MAX) continue
      yield held.splice(0)
      heldBytes = 0
    }
    yield held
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
