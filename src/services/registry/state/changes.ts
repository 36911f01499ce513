// Decides deletions, and changes of configs and modes. Pure: a decision changes the state only when its records are
// read back.
import { COMPATIBILITY_LEVELS } from '../../../base/model/compatibility.ts'
import { nameOfContext, scopesOf, withoutContext } from './contexts.ts'
import { Code, refuse } from './errors.ts'
import { EXTRAS_CONFIGS, extraOf } from './extras.ts'
import { LATEST, versionOf, versionsOf } from './lookups.ts'
import {
  contextRecord,
  HIGHEST_ID_KEY,
  type StoredRecord,
  schemaKey,
  schemaRecord,
  subjectKey,
  subjectRecord,
  type Version,
} from './records.ts'
import { type Config, live, type State } from './state.ts'

export interface Decision<Result> {
  readonly records: readonly StoredRecord[]
  readonly result: Result
}

export const STATE_BYTES_MAX = 256 << 20
const NAME_CHARACTERS_MAX = 512
const MODES = ['READWRITE', 'READONLY', 'READONLY_OVERRIDE', 'IMPORT']

/** Each function checks the value of a config, and returns it as it is stored. */
const CONFIGS: Readonly<Record<string, (given: unknown, name: string) => unknown>> = {
  compatibility: (given) => oneOf(given, COMPATIBILITY_LEVELS, Code.BadLevel, 'compatibility level'),
  compatibilityPolicy: (given, name) => oneOf(given, ['STRICT', 'LENIENT'], Code.BadLevel, name),
  normalize: flagOf,
  compatibilityGroup: nameOf,
  alias: nameOf,
  validateNewSchemas: flagOf,
  validateFields: flagOf,
  ...Object.fromEntries(EXTRAS_CONFIGS.map((name) => [name, extraOf])),
}

export function modeOf({ modes }: State, subject: string | null): string {
  const set = scopesOf(subject).flatMap((scope) => modes.get(scope) ?? [])
  return [modes.get(null), ...set].includes('READONLY_OVERRIDE') ? 'READONLY_OVERRIDE' : (set.at(-1) ?? 'READWRITE')
}

export function requireWritable(state: State, subject: string | null): void {
  const mode = modeOf(state, subject)
  if (mode !== 'READWRITE' && mode !== 'IMPORT')
    refuse(Code.NotPermitted, `${subject === null ? 'The registry' : `Subject ${subject}`} is in mode ${mode}.`)
}

/** Refuses a new record for a subject that cannot exist, or that there is no room for. */
export function requireRoomFor(state: State, subject: string | null): void {
  if (subject === null) return
  if (subject.length > NAME_CHARACTERS_MAX || /\p{Cc}/u.test(subject))
    refuse(Code.BadSubject, `A subject has at most ${NAME_CHARACTERS_MAX} characters, and no control characters.`)
  if (state.bytes > STATE_BYTES_MAX)
    refuse(
      Code.NotPermitted,
      `The registry is full at ${STATE_BYTES_MAX >> 20} MiB: delete unused subjects permanently.`,
    )
}

export function requireSupported(config: Config): void {
  if (config.validateFields) refuse(Code.Unsupported, 'The config validateFields is not supported: set it to false.')
}

export function deleteContext(state: State, context: string): Decision<null> {
  if (context === '' || state.subjectsIn(context).length > 0)
    refuse(Code.ContextNotEmpty, `The context ${nameOfContext(context)} is the default one, or has subjects.`)
  return { records: state.tombstones(contextRecord(context).key), result: null }
}

export function deleteSubject(state: State, subject: string, isPermanent: boolean): Decision<number[]> {
  const all = versionsOf(state, subject, true)
  const isLive = live(all).length > 0
  if (isPermanent && isLive) refuse(Code.SubjectNotSoftDeleted, `Subject '${subject}' must be soft-deleted first.`)
  if (!isPermanent && !isLive)
    refuse(Code.SubjectSoftDeleted, `Subject '${subject}' was soft deleted. Set permanent=true to remove it.`)
  const versions = live(all, isPermanent)
  requireDeletable(state, versions, isPermanent)
  const upTo = Math.max(all.at(-1)!.version, state.deletedUpTo.get(subject) ?? 0)
  const records = isPermanent ? removal(state, all) : [subjectRecord('DELETE_SUBJECT', subject, { version: upTo })]
  return { records, result: versions.map(({ version }) => version) }
}

export function deleteVersion(state: State, subject: string, wanted: number, isPermanent: boolean): Decision<number> {
  const found = versionOf(state, subject, wanted, isPermanent || wanted !== LATEST)
  const name = `Subject '${subject}' Version ${found.version}`
  if (isPermanent && !found.deleted) refuse(Code.VersionNotSoftDeleted, `${name} must be soft-deleted first.`)
  if (!isPermanent && found.deleted)
    refuse(Code.VersionSoftDeleted, `${name} was soft deleted. Set permanent=true to remove it.`)
  requireDeletable(state, [found], isPermanent)
  return {
    records: isPermanent ? removal(state, [found]) : [schemaRecord({ ...found, deleted: true })],
    result: found.version,
  }
}

/** A soft-deleted schema is still served by id, so it keeps its references from being removed. */
function requireDeletable(state: State, versions: readonly Version[], isPermanent: boolean): void {
  requireWritable(state, versions[0]!.subject)
  for (const version of versions) {
    const referrer = live(state.referrersOf(version), isPermanent).find((each) => !versions.includes(each))
    if (referrer !== undefined)
      refuse(
        Code.Referenced,
        `Schema ${referrer.id} refers to version ${version.version} of '${version.subject}': delete it first.`,
      )
  }
}

function removal(state: State, versions: readonly Version[]): StoredRecord[] {
  const { subject } = versions[0]!
  const isAll = versions.length === state.bySubject.of(subject).length
  const keys = [
    ...versions.map(schemaKey),
    ...(isAll ? [subjectKey('CONFIG', subject), subjectKey('MODE', subject)] : []),
  ]
  return [
    { key: HIGHEST_ID_KEY, value: JSON.stringify({ id: state.highestId }) },
    ...keys.flatMap((key) => state.tombstones(key)),
  ]
}

/** Members that `given` lacks stay as they are. */
export function setConfig(state: State, subject: string | null, given: Config): Decision<Config> {
  requireWritable(state, subject)
  requireRoomFor(state, subject)
  const named: Config = { ...given, compatibility: given.compatibility ?? given.compatibilityLevel }
  const checked = Object.entries(CONFIGS).flatMap(([name, check]) =>
    named[name] === undefined ? [] : [[name, check(named[name], name)]],
  )
  if (checked.length === 0) refuse(Code.BadLevel, `The body sets none of ${Object.keys(CONFIGS).join(', ')}.`)
  const result: Config = Object.fromEntries(checked)
  requireSupported(result)
  if (result.alias && withoutContext(subject ?? '') === '') refuse(Code.Unsupported, 'Only a subject can be an alias.')
  const { compatibility, ...others } = result
  const config = {
    ...state.configs.get(subject),
    ...(compatibility !== undefined && { compatibilityLevel: compatibility }),
    ...others,
  }
  return { records: [subjectRecord('CONFIG', subject, config)], result }
}

export function setMode(
  state: State,
  subject: string | null,
  given: unknown,
  isForced: boolean,
): Decision<{ mode: string }> {
  requireRoomFor(state, subject)
  const mode = oneOf(given, MODES, Code.BadMode, 'mode')
  const isUsed = state.subjectsIn(subject).some((each) => live(state.bySubject.of(each)).length > 0)
  if (mode === 'IMPORT' && isUsed && !isForced && modeOf(state, subject) !== mode)
    refuse(Code.NotPermitted, 'There are schemas already, so the mode IMPORT needs force=true.')
  return { records: [subjectRecord('MODE', subject, { mode })], result: { mode } }
}

function oneOf(given: unknown, names: readonly string[], code: number, what: string): string {
  const name = typeof given === 'object' ? '' : String(given).toUpperCase()
  return names.includes(name) ? name : refuse(code, `Invalid ${what}. Valid values are ${names.join(', ')}.`)
}

function flagOf(given: unknown, name: string): boolean {
  return oneOf(given, ['TRUE', 'FALSE'], Code.Unsupported, name) === 'TRUE'
}

function nameOf(given: unknown, name: string): string {
  if (typeof given === 'string' && given.length <= NAME_CHARACTERS_MAX) return given
  return refuse(Code.Unsupported, `${name} is not a name of at most ${NAME_CHARACTERS_MAX} characters.`)
}
