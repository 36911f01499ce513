// Finds subjects and versions, or refuses with the API's error. Pure.
import { Code, refuse } from './errors.ts'
import type { Version } from './records.ts'
import { live, type State } from './state.ts'

export const LATEST = -1

export function versionsOf(state: State, subject: string, withDeleted = false): readonly Version[] {
  const versions = live(state.bySubject.of(subject), withDeleted)
  return versions.length > 0 ? versions : refuse(Code.NoSubject, `Subject '${subject}' not found.`)
}

export function versionOf(state: State, subject: string, wanted: number, withDeleted = false): Version {
  const found = versionsOf(state, subject, withDeleted).findLast(
    ({ version }) => wanted === LATEST || version === wanted,
  )
  return found ?? refuse(Code.NoVersion, `Version ${wanted} not found.`)
}
