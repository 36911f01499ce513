// Finds subjects and versions, or refuses with the API's error. Pure.
import { contextOf, qualified } from './contexts.ts'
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

export function inContext(versions: readonly Version[], subject: string): Version[] {
  const context = contextOf(subject)
  return versions.filter((each) => contextOf(each.subject) === context)
}

/** Returns the subject that the config `alias` names, or else the subject itself. */
export function unaliased({ configs }: State, subject: string): string {
  const alias = configs.get(subject)?.alias
  return typeof alias === 'string' && alias !== '' ? qualified(alias, subject) : subject
}

/** A reader that names no context finds a subject in another one, if only that has it. */
export function subjectToRead(state: State, given: string): string {
  const subject = unaliased(state, given)
  if (state.bySubject.of(subject).length > 0) return subject
  const [only = subject, other] = new Set(live(state.byPlainSubject.of(subject)).map((each) => each.subject))
  return other === undefined ? only : subject
}

/** Returns the context of a subject's id. A subject that names none is in the context in which it has that id. */
export function contextOfId(state: State, id: number, given: string): string {
  const subject = unaliased(state, given)
  const elsewhere = state.byPlainSubject.of(subject).filter((each) => each.id === id)
  if (elsewhere.length === 0 || state.bySubject.of(subject).some((each) => each.id === id)) return contextOf(subject)
  if (elsewhere.some(({ guid }) => guid !== elsewhere[0]!.guid))
    refuse(Code.NoSchema, `Schema ${id} of '${subject}' differs between contexts: name one.`)
  return contextOf(elsewhere[0]!.subject)
}
