// Decides deletions, and changes of configs and modes. Pure: a decision changes the state only when its records are read back.
import { COMPATIBILITY_LEVELS } from '../../model/compatibility.ts'
import { Code, refuse } from './errors.ts'
import { LATEST, versionOf, versionsOf } from './lookups.ts'
import {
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
/** Ignoring one of these could leave a schema without its rules of encryption. */
const UNSUPPORTED = [
  'alias',
  'defaultMetadata',
  'overrideMetadata',
  'defaultRuleSet',
  'overrideRuleSet',
  'validateFields',
]

export function modeOf({ modes }: State, subject: string | null): string {
  const global = modes.get(null) ?? 'READWRITE'
  return global === 'READONLY_OVERRIDE' ? global : (modes.get(subject) ?? global)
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
  if (subject.startsWith(':.')) refuse(Code.BadSubject, 'The subject names a context, and contexts are not supported.')
  if (state.bytes > STATE_BYTES_MAX)
    refuse(
      Code.NotPermitted,
      `The registry is full at ${STATE_BYTES_MAX >> 20} MiB: delete unused subjects permanently.`,
    )
}

export function requireSupported(config: Config): void {
  const name = UNSUPPORTED.find((each) => config[each])
  if (name !== undefined)
    refuse(Code.Unsupported, `The config ${name} is not supported: leave it out, or delete the stored config.`)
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
  requireSupported(given)
  const {
    compatibilityLevel,
    compatibility = compatibilityLevel,
    compatibilityPolicy: policy,
    compatibilityGroup: group,
    normalize,
  } = given
  const level =
    compatibility === undefined
      ? undefined
      : oneOf(compatibility, COMPATIBILITY_LEVELS, Code.BadLevel, 'compatibility level')
  const others = {
    ...(policy !== undefined && {
      compatibilityPolicy: oneOf(policy, ['STRICT', 'LENIENT'], Code.BadLevel, 'compatibilityPolicy'),
    }),
    ...(normalize !== undefined && {
      normalize: oneOf(normalize, ['TRUE', 'FALSE'], Code.Unsupported, 'normalize') === 'TRUE',
    }),
    ...(group !== undefined && { compatibilityGroup: group }),
  }
  if (group !== undefined && (typeof group !== 'string' || group.length > NAME_CHARACTERS_MAX))
    refuse(Code.Unsupported, 'compatibilityGroup is not the name of a metadata property.')
  if (level === undefined && Object.keys(others).length === 0)
    refuse(Code.BadLevel, 'The body sets none of compatibility, compatibilityPolicy, compatibilityGroup and normalize.')
  const config = { ...state.configs.get(subject), ...(level && { compatibilityLevel: level }), ...others }
  return { records: [subjectRecord('CONFIG', subject, config)], result: { compatibility: level, ...others } }
}

export function setMode(
  state: State,
  subject: string | null,
  given: unknown,
  isForced: boolean,
): Decision<{ mode: string }> {
  requireRoomFor(state, subject)
  const mode = oneOf(given, MODES, Code.BadMode, 'mode')
  const isUsed = (subject === null ? state.bySubject.keys() : [subject]).some(
    (each) => live(state.bySubject.of(each)).length > 0,
  )
  if (mode === 'IMPORT' && isUsed && !isForced && modeOf(state, subject) !== mode)
    refuse(Code.NotPermitted, 'There are schemas already, so the mode IMPORT needs force=true.')
  return { records: [subjectRecord('MODE', subject, { mode })], result: { mode } }
}

function oneOf(given: unknown, names: readonly string[], code: number, what: string): string {
  const name = typeof given === 'object' ? '' : String(given).toUpperCase()
  return names.includes(name) ? name : refuse(code, `Invalid ${what}. Valid values are ${names.join(', ')}.`)
}
