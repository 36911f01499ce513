// The subjects, configs and modes that the records of `_schemas` add up to. Pure.
//
// Invariants: the state is the same after any compaction of the records. `highestId` never falls. No schema is parsed
// here.
import { isDeeperThan } from '../../../base/model/json-depth.ts'
import { DEPTH_MAX, type Reference } from '../format/schema.ts'
import { contextNamed, contextOf, GLOBAL_CONTEXT, qualified, withoutContext } from './contexts.ts'
import {
  contextRecord,
  guidOf,
  HIGHEST_ID_KEY,
  isReference,
  type StoredRecord,
  schemaKey,
  subjectKey,
  type Version,
} from './records.ts'

export type Config = Readonly<Record<string, unknown>>

/** A version takes about this much memory besides its record. */
const VERSION_BYTES = 600
const NONE: readonly never[] = []

/** Finds versions by something that they have. Each list is ordered by version. */
class Index<Key> {
  readonly #lists = new Map<Key, Version[]>()
  readonly #keysOf: (version: Version) => readonly Key[]

  constructor(keysOf: (version: Version) => readonly Key[]) {
    this.#keysOf = keysOf
  }

  keys(): Key[] {
    return [...this.#lists.keys()]
  }

  of(key: Key): readonly Version[] {
    return this.#lists.get(key) ?? NONE
  }

  add(added: Version): void {
    for (const key of this.#keysOf(added)) {
      const list = this.#lists.get(key)
      if (list === undefined) this.#lists.set(key, [added])
      else list.splice(list.findLastIndex(({ version }) => version <= added.version) + 1, 0, added)
    }
  }

  remove(removed: Version): void {
    for (const key of this.#keysOf(removed)) {
      const list = this.#lists.get(key)!
      list.splice(list.indexOf(removed), 1)
      if (list.length === 0) this.#lists.delete(key)
    }
  }
}

export class State {
  readonly bySubject = new Index(({ subject }) => [subject])
  /** It has the versions outside the default context, by their subject without its context. */
  readonly byPlainSubject = new Index(({ subject }) => (contextOf(subject) === '' ? NONE : [withoutContext(subject)]))
  /** An id may stand for another schema in each context. */
  readonly byId = new Index(({ id }) => [id])
  /**
   * A version is under its stored guid and under the one that `guidOf` gives, which differ if another registry has
   * hashed its rules.
   */
  readonly byGuid = new Index((version) => [...new Set([version.guid, guidOf(version)])])
  readonly #byReference = new Index(({ subject, references }) =>
    references.map((each) => schemaKey({ ...each, subject: qualified(each.subject, subject) })),
  )
  readonly #indexes = [this.bySubject, this.byPlainSubject, this.byId, this.byGuid, this.#byReference]
  /** The contexts that have a record of their own. */
  readonly contexts = new Set<string>()
  /** The key is a subject, a context, or null for the default context. */
  readonly configs = new Map<string | null, Config>()
  readonly modes = new Map<string | null, string>()
  /** The version in each subject's DELETE_SUBJECT. The next one replaces it, so it must not be lower. */
  readonly deletedUpTo = new Map<string, number>()
  /** The other spellings under which a key has been read. */
  readonly #spellings = new Map<string, Set<string>>()
  highestId = 0
  #contentBytes = 0

  /** An estimate of the memory that the state takes. */
  get bytes(): number {
    return (
      this.#contentBytes +
      VERSION_BYTES * (this.configs.size + this.modes.size + this.deletedUpTo.size + this.contexts.size)
    )
  }

  find({ subject, version }: Omit<Reference, 'name'>): Version | undefined {
    const found = this.bySubject.of(subject).findLast((each) => each.version <= version)
    return found?.version === version ? found : undefined
  }

  /** The scope is a key of `configs`. */
  subjectsIn(scope: string | null): string[] {
    if (scope !== null && withoutContext(scope) !== '') return [scope]
    return this.bySubject.keys().filter((each) => scope === GLOBAL_CONTEXT || contextOf(each) === (scope ?? ''))
  }

  referrersOf(version: Version): readonly Version[] {
    return this.#byReference.of(schemaKey(version))
  }

  tombstones(key: string): StoredRecord[] {
    return [key, ...(this.#spellings.get(key) ?? [])].map((each) => ({ key: each, value: null }))
  }

  /** Returns false for a record that is skipped because it is broken. */
  apply(record: StoredRecord): boolean {
    const key = objectOf(record.key)
    const value = record.value === null ? null : objectOf(record.value)
    if (key === undefined || value === undefined) return false
    const { keytype, subject: written = null } = key
    if (written !== null && typeof written !== 'string') return false
    const subject = written && (qualified(written) || null)
    switch (keytype) {
      case 'SCHEMA':
        return subject !== null && isCount(key.version) && this.#applySchema(record, subject, key.version, value)
      case 'CONFIG':
        this.#noteSpelling(subjectKey(keytype, subject), record)
        this.#applyConfig(subject, value)
        return true
      case 'CONTEXT': {
        if (typeof key.context !== 'string') return false
        const context = contextNamed(key.context)
        this.#noteSpelling(contextRecord(context).key, record)
        if (value === null) this.contexts.delete(context)
        else this.contexts.add(context)
        return true
      }
      case 'MODE':
        this.#noteSpelling(subjectKey(keytype, subject), record)
        if (typeof value?.mode === 'string') this.modes.set(subject, value.mode)
        else this.modes.delete(subject)
        return true
      case 'DELETE_SUBJECT':
        if (subject === null || !isCount(value?.version)) return value === null
        this.deletedUpTo.set(subject, value.version)
        for (const each of this.bySubject.of(subject)) each.deleted ||= each.version <= value.version
        return true
      case 'CLEAR_SUBJECT':
        for (const name of value === null ? [] : this.subjectsIn(subject))
          for (const each of this.bySubject.of(name).filter(({ deleted }) => deleted)) this.#remove(each)
        return true
      default:
        if (record.key === HIGHEST_ID_KEY && isCount(value?.id)) this.highestId = Math.max(this.highestId, value.id)
        return true
    }
  }

  #applyConfig(subject: string | null, value: Config | null): void {
    const length = () => JSON.stringify(this.configs.get(subject) ?? {}).length
    this.#contentBytes -= length()
    if (value === null) this.configs.delete(subject)
    else this.configs.set(subject, configOf(value))
    this.#contentBytes += length()
  }

  #applySchema(record: StoredRecord, subject: string, version: number, value: Config | null): boolean {
    const added = value && versionOf(subject, version, value)
    if (isCount(value?.id)) this.highestId = Math.max(this.highestId, value.id)
    if (added === undefined) return false
    this.#noteSpelling(schemaKey({ subject, version }), record)
    const replaced = this.find({ subject, version })
    if (replaced !== undefined) this.#remove(replaced)
    if (added === null) return true
    for (const index of this.#indexes) index.add(added)
    this.#contentBytes += bytesOf(added)
    return true
  }

  #remove(version: Version): void {
    for (const index of this.#indexes) index.remove(version)
    this.#contentBytes -= bytesOf(version)
  }

  #noteSpelling(usual: string, { key, value }: StoredRecord): void {
    if (key === usual) return
    if (value === null) this.#spellings.get(usual)?.delete(key)
    else this.#spellings.set(usual, (this.#spellings.get(usual) ?? new Set<string>()).add(key))
  }
}

export function live(versions: readonly Version[], withDeleted = false): readonly Version[] {
  return withDeleted ? versions : versions.filter(({ deleted }) => !deleted)
}

export function isCount(value: unknown): value is number {
  return typeof value === 'number' && value >= 0 && value === (value | 0)
}

function versionOf(subject: string, version: number, value: Partial<Version>): Version | undefined {
  const { id, schema, guid } = value
  const references = value.references ?? NONE
  if (!isCount(id) || typeof schema !== 'string' || !Array.isArray(references) || !references.every(isReference))
    return undefined
  const schemaType = value.schemaType ?? 'AVRO'
  const metadata = value.metadata ?? undefined
  const ruleSet = value.ruleSet ?? undefined
  const made = {
    subject,
    version,
    id,
    guid: '',
    schemaType,
    schema,
    references,
    metadata,
    ruleSet,
    deleted: value.deleted === true,
  }
  made.guid = typeof guid === 'string' ? guid : guidOf(made)
  return made
}

function configOf({ subject, offset, ts, ...config }: Config): Config {
  return Object.fromEntries(Object.entries(config).filter(([, value]) => value !== null))
}

function bytesOf({ schema, references, metadata, ruleSet }: Version): number {
  return VERSION_BYTES + schema.length + JSON.stringify([references, metadata, ruleSet]).length
}

function objectOf(json: string): Config | undefined {
  try {
    const value = isDeeperThan(json, DEPTH_MAX) ? null : JSON.parse(json)
    return typeof value === 'object' && value !== null ? value : undefined
  } catch {
    return undefined
  }
}
