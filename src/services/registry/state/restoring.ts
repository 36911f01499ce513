// Decides how the saved records of one registry go into another. Each list has the last record of each key. Pure.

import { contextOf } from './contexts.ts'
import { HIGHEST_ID_KEY, isSameDefinition, type StoredRecord, type Version } from './records.ts'

/**
 * The old cluster may have registered schemas after the save, or after a mirror's last copy. Their ids are skipped, so
 * that their records are never read under a new schema.
 */
const SKIPPED_IDS = 1000

export function skipRecord(highestId: number): StoredRecord {
  return { key: HIGHEST_ID_KEY, value: JSON.stringify({ id: highestId + SKIPPED_IDS }) }
}

/** Returns what has one meaning in the saved registry and another in the present one, or null. */
export function conflictBetween(saved: readonly StoredRecord[], present: readonly StoredRecord[]): string | null {
  const idOf = ({ subject, id }: Version) => `${contextOf(subject)}${id}`
  const nameOf = ({ subject, version }: Version) => `version ${version} of ${subject}`
  const versions = versionsIn(present)
  const byId = new Map(versions.map((each) => [idOf(each), each]))
  const byName = new Map(versions.map((each) => [nameOf(each), each]))
  for (const each of versionsIn(saved)) {
    if (!isSameDefinition(each, byId.get(idOf(each)) ?? each))
      return `the cluster has given the id ${each.id} to another schema`
    if ((byName.get(nameOf(each)) ?? each).id !== each.id) return `the cluster has another ${nameOf(each)}`
  }
  return null
}

/** Returns the records to append. A key that the present registry has stays as it is. */
export function missingRecords(saved: readonly StoredRecord[], present: readonly StoredRecord[]): StoredRecord[] {
  const keys = new Set([HIGHEST_ID_KEY, ...present.map(({ key }) => key)])
  const highestId = highestIdIn(saved)
  const skip = highestId + SKIPPED_IDS > highestIdIn(present) ? [skipRecord(highestId)] : []
  return [...skip, ...saved.filter(({ key }) => !keys.has(key))]
}

export function versionCount(records: readonly StoredRecord[]): number {
  return versionsIn(records).length
}

function highestIdIn(records: readonly StoredRecord[]): number {
  return records.reduce((highest, { value }) => Math.max(highest, Number(parsed(value)?.id) || 0), 0)
}

export function versionsIn(records: readonly StoredRecord[]): Version[] {
  return records.flatMap(({ key, value }) => {
    const version = parsed(key)?.keytype === 'SCHEMA' ? parsed(value) : null
    return version === null
      ? []
      : { ...version, schemaType: version.schemaType ?? 'AVRO', references: version.references ?? [] }
  })
}

/** A registry skips a record that is no JSON. */
function parsed(text: string | null) {
  try {
    return JSON.parse(text ?? 'null')
  } catch {
    return null
  }
}
