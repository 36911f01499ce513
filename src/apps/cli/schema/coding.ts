// Decodes the records of `consume`, and encodes those of `produce`, by their schemas.
import { isUtf8 } from 'node:buffer'
import type { RecordPart } from '../../../base/wire/schema-id.ts'
import type { FetchedRecord } from '../../../client/records.ts'
import type { GetSchema, RecordCodecs } from '../../../services/registry/record-codecs.ts'
import type { GivenRecord } from '../records/record-json.ts'
import { InputError } from '../terminal.ts'
import { RegistryClient, type RegistryOptions, safeLines, splitVersion } from './registry-client.ts'

const NOTICES_MAX = 10

export type Decode = (topic: string, records: readonly FetchedRecord[]) => AsyncIterable<FetchedRecord>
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
  const partOf = async (topic: string, record: FetchedRecord, part: RecordPart) => {
    const decoded = await codecs.decode(topic, record, part, options.logicalTypes)
    if (decoded !== null && 'json' in decoded) return Buffer.from(decoded.json)
    if (decoded !== null && noticed.size < NOTICES_MAX && !noticed.has(decoded.problem)) {
      noticed.add(decoded.problem)
      notify(
        `the ${part} at offset ${record.offset} is not decoded by schema ${decoded.id}: ${safeLines(decoded.problem)}`,
      )
    }
    return record[part]
  }
  return async function* (topic, records) {
    for (const record of records)
      yield { ...record, key: await partOf(topic, record, 'key'), value: await partOf(topic, record, 'value') }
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
        if (!isUtf8(Buffer.from(json))) throw new Error(`the ${part} is not UTF-8`)
        return encode(new TextDecoder().decode(Buffer.from(json)))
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
