// The records of `_schemas`, in Confluent's format. Compaction compares the bytes of keys, so the order of their
// members matters. Pure.
import { createHash } from 'node:crypto'
import { guidText } from '../../../base/wire/schema-id.ts'
import { withSortedKeys } from '../format/json.ts'
import type { Reference, SchemaSource } from '../format/schema.ts'
import { nameOfContext } from './contexts.ts'

export interface StoredRecord {
  readonly key: string
  /** Null is a tombstone. */
  readonly value: string | null
}

/** Everything that belongs to an id. */
export interface Definition extends SchemaSource {
  readonly metadata?: { readonly properties?: Readonly<Record<string, unknown>> } | undefined
  readonly ruleSet?: object | undefined
}

export interface Version extends Definition {
  readonly subject: string
  readonly version: number
  readonly id: number
  readonly guid: string
  deleted: boolean
}

/** Confluent's own NOOP has its members in the other order, so compaction never replaces this one by that. */
export const HIGHEST_ID_KEY = '{"magic":0,"keytype":"NOOP"}'

export function schemaKey({ subject, version }: Pick<Version, 'subject' | 'version'>): string {
  return JSON.stringify({ keytype: 'SCHEMA', subject, version, magic: 1 })
}

/** A null subject stands for the default context. */
export function subjectKey(keytype: 'CONFIG' | 'MODE' | 'DELETE_SUBJECT', subject: string | null): string {
  return JSON.stringify({ keytype, subject, magic: 0 })
}

export function subjectRecord(
  keytype: Parameters<typeof subjectKey>[0],
  subject: string | null,
  value: object,
): StoredRecord {
  return {
    key: subjectKey(keytype, subject),
    value: JSON.stringify({ ...(subject !== null && { subject }), ...value }),
  }
}

export function contextRecord(context: string): StoredRecord {
  const value = { tenant: 'default', context: nameOfContext(context) }
  return { key: JSON.stringify({ keytype: 'CONTEXT', ...value, magic: 0 }), value: JSON.stringify(value) }
}

export function schemaRecord(stored: Version): StoredRecord {
  const { subject, version, id, guid, schemaType, references, metadata, ruleSet, schema, deleted } = stored
  const optional = { ...(schemaType !== 'AVRO' && { schemaType }), ...(references.length > 0 && { references }) }
  const value = { subject, version, id, guid, ...optional, metadata, ruleSet, schema, deleted }
  return { key: schemaKey(stored), value: JSON.stringify(value) }
}

export function isReference(given: Partial<Reference> | null): given is Reference {
  return typeof given?.name === 'string' && typeof given.subject === 'string' && Number.isInteger(given.version)
}

export function guidOf(definition: Definition): string {
  const hash = createHash('md5').update(definition.schema)
  for (const { name, subject, version } of definition.references)
    hash
      .update(name)
      .update(subject)
      .update(Buffer.of(version >> 24, version >> 16, version >> 8, version))
  return guidText(hash.update(extrasOf(definition)).digest('hex'))
}

/**
 * Returns the metadata and the rules as text that does not depend on the order of members. It is empty without them.
 */
function extrasOf({ metadata, ruleSet }: Definition): string {
  return metadata === undefined && ruleSet === undefined ? '' : JSON.stringify(withSortedKeys([metadata, ruleSet]))
}

function referencesText({ references }: SchemaSource): string {
  return JSON.stringify(references.map(({ name, subject, version }) => [name, subject, version]))
}

export function isSameDefinition(one: Definition, other: Definition): boolean {
  const isSameText = one.schema === other.schema && one.schemaType === other.schemaType
  return isSameText && referencesText(one) === referencesText(other) && extrasOf(one) === extrasOf(other)
}
