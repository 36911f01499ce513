// Looks a client's schema up under a subject, checks its compatibility, and decides its registration.
import { invalid, PROBLEMS_MAX, type Reference, SCHEMA_BYTES_MAX, type Schema, SchemaError } from '../format/schema.ts'
import { withinTimeLimit } from '../format/time-limit.ts'
import { loadFormat } from '../formats.ts'
import { type Decision, modeOf, requireRoomFor, requireSupported, requireWritable } from './changes.ts'
import { Code, refuse } from './errors.ts'
import { LATEST, versionOf, versionsOf } from './lookups.ts'
import { ParsedSchemas } from './parsed-schemas.ts'
import {
  type Definition,
  extrasOf,
  guidOf,
  isSameDefinition,
  referencesText,
  schemaRecord,
  type Version,
} from './records.ts'
import { type Config, isCount, live, type State } from './state.ts'

/** A schema as a client sends it. */
export interface Offer extends Definition {
  readonly subject: string
  readonly normalize: boolean
  readonly id?: number | undefined
  readonly version?: number | undefined
}

/** The offer with its printed text, and the versions that its references stand for. */
interface Candidate extends Offer {
  readonly parsed: Schema
}

export class Subjects {
  readonly #state: State
  readonly #schemas: ParsedSchemas
  readonly #defaultLevel: string

  constructor(state: State, defaultLevel: string) {
    this.#state = state
    this.#schemas = new ParsedSchemas(state)
    this.#defaultLevel = defaultLevel
  }

  configOf(subject: string | null): Config {
    const { configs } = this.#state
    return { compatibilityLevel: this.#defaultLevel, ...configs.get(null), ...configs.get(subject) }
  }

  /** A format that the schema's type does not have leaves the text as it is. */
  textOf(version: Version, format: string | null): string {
    const { schemaType, schema } = version
    if (!(schemaType === 'PROTOBUF' && format === 'serialized') && !(schemaType === 'AVRO' && format === 'resolved'))
      return schema
    loadFormat(schemaType, 'stored')
    return withinTimeLimit(() => {
      const parsed = this.#schemas.of(version)
      return parsed.serialized?.() ?? parsed.expanded()
    })
  }

  lookUp(offer: Offer, withDeleted: boolean): Version {
    const versions = versionsOf(this.#state, offer.subject, withDeleted)
    return (
      this.#with(offer, (candidate) => this.#find(candidate, versions)) ?? refuse(Code.NoSchema, 'Schema not found')
    )
  }

  /** Returns the reasons why the schema is incompatible: with one version, or with those that a registration is checked against. */
  check(offer: Offer, wanted: number | null): string[] {
    const versions = live(this.#state.bySubject.of(offer.subject))
    if (versions.length === 0 && wanted !== null && wanted !== LATEST)
      refuse(Code.NoVersion, `Version ${wanted} not found.`)
    const chosen = wanted === null || versions.length === 0 ? versions : [versionOf(this.#state, offer.subject, wanted)]
    return this.#with(offer, (candidate) => {
      this.#schemas.parse({ ...candidate, schema: offer.schema }, 'new')
      return this.#problems(candidate, chosen)
    })
  }

  register(offer: Offer): Decision<Version> {
    const [state, { subject, id, version }] = [this.#state, offer]
    const versions = live(state.bySubject.of(subject))
    const eligible = versions.filter(
      (each) => (id ?? each.id) === each.id && (version ?? each.version) === each.version,
    )
    return this.#with(offer, (candidate) => {
      const known = this.#find(candidate, eligible)
      if (known !== undefined) return { records: [], result: known }
      requireWritable(state, subject)
      requireRoomFor(state, subject)
      const result =
        modeOf(state, subject) === 'IMPORT' ? this.#imported(candidate) : this.#next(candidate, offer, versions)
      if (!isCount(result.id) || !isCount(result.version))
        refuse(Code.NotPermitted, 'The ids or the versions are used up.')
      return { records: [schemaRecord(result)], result }
    })
  }

  #next(candidate: Candidate, offer: Offer, versions: readonly Version[]): Version {
    requireSupported(this.configOf(offer.subject))
    const next = this.#numbered(candidate)
    if (offer.id !== undefined || (offer.version ?? next.version) !== next.version)
      refuse(
        Code.NotPermitted,
        `Subject ${offer.subject} is not in mode IMPORT, so the registry chooses the id and the version.`,
      )
    this.#schemas.parse({ ...candidate, schema: offer.schema }, 'new')
    const problems = this.#problems(candidate, versions)
    if (problems.length === 0) return next
    return refuse(
      Code.Incompatible,
      `Schema being registered is incompatible with an earlier schema for subject "${offer.subject}":\n${problems.join('\n')}`,
    )
  }

  #imported(candidate: Candidate): Version {
    const next = this.#numbered(candidate)
    const { subject, id, version = next.version } = candidate
    if (id === undefined) refuse(Code.NotPermitted, `Subject ${subject} is in mode IMPORT, so a schema needs its id.`)
    const holders = this.#state.byId.of(id)
    const holder = this.#find(candidate, holders)
    if (holders.length > 0 && holder === undefined) refuse(Code.NotPermitted, `The id ${id} belongs to another schema.`)
    if ((this.#state.find({ subject, version })?.id ?? id) !== id)
      refuse(Code.NotPermitted, `Version ${version} of ${subject} is another schema.`)
    return { ...(holder ?? next), subject, id, version, deleted: false }
  }

  #numbered(candidate: Candidate): Version {
    const { bySubject, byGuid, highestId } = this.#state
    const guid = guidOf(candidate)
    const same = byGuid.of(guid).find((each) => isSameDefinition(each, candidate))
    const version = (bySubject.of(candidate.subject).at(-1)?.version ?? 0) + 1
    return { ...candidate, id: same?.id ?? highestId + 1, guid: same?.guid ?? guid, version, deleted: false }
  }

  /** The candidate is parsed as a stored schema is, so that a client finds one that today's checks would refuse. */
  #with<Result>(offer: Offer, work: (candidate: Candidate) => Result): Result {
    requireSmall(offer.schema)
    loadFormat(offer.schemaType, 'new')
    const normalize = offer.normalize || this.configOf(offer.subject).normalize === true
    const references = offer.references.map((reference) => this.#resolved(reference, offer))
    if (normalize) references.sort((a, b) => (a.name < b.name ? -1 : 1))
    return withinTimeLimit(() => {
      const parsed = this.#schemas.parse({ ...offer, references }, 'stored')
      const schema = normalize ? parsed.normalized() : parsed.text
      requireSmall(schema)
      return work({ ...offer, normalize, references, parsed, schema })
    })
  }

  #resolved({ name, subject, version }: Reference, offer: Offer): Reference {
    const versions = live(this.#state.bySubject.of(subject), modeOf(this.#state, offer.subject) === 'IMPORT')
    const found = versions.findLast((each) => version === LATEST || each.version === version)
    if (found === undefined)
      invalid(`the reference ${name} names version ${version} of '${subject}', which does not exist`)
    if (found.schemaType !== offer.schemaType) invalid(`the reference ${name} is not ${offer.schemaType}`)
    return { name, subject, version: found.version }
  }

  #find(candidate: Candidate, versions: readonly Version[]): Version | undefined {
    const exact = versions.findLast((each) => isSameDefinition(each, candidate))
    if (exact !== undefined) return exact
    const [extras, references] = [extrasOf(candidate), referencesText(candidate)]
    // A serializer sends no metadata or rules, and may have written the references out.
    const similar = versions.filter(
      (each) =>
        each.schemaType === candidate.schemaType &&
        (extras === '' || extras === extrasOf(each)) &&
        (candidate.references.length === 0 || references === referencesText(each)),
    )
    const equal = this.#schemas.findEqual(similar, candidate.parsed, 'expanded')
    return equal ?? (candidate.normalize ? this.#schemas.findEqual(similar, candidate.parsed, 'normalized') : undefined)
  }

  #problems(candidate: Candidate, versions: readonly Version[]): string[] {
    const { compatibilityLevel, compatibilityPolicy, compatibilityGroup } = this.configOf(candidate.subject)
    const level = String(compatibilityLevel)
    if (level === 'NONE') return []
    const groupOf = ({ metadata }: Definition) =>
      compatibilityGroup && metadata?.properties?.[String(compatibilityGroup)]
    const grouped = versions.filter((each) => !groupOf(candidate) || groupOf(each) === groupOf(candidate))
    const reading = (reader: Schema, writer: Schema, roles: string) =>
      reader
        .problemsReading(writer, compatibilityPolicy === 'LENIENT')
        .map(
          ({ path, rule, cause, remedy }) => `${path} breaks ${level} (${rule}). With ${roles}, ${cause}: ${remedy}.`,
        )
    for (const old of grouped.slice(level.endsWith('_TRANSITIVE') ? 0 : -1).reverse()) {
      const name = `version ${old.version}`
      if (old.schemaType !== candidate.schemaType)
        return [`The type of ${name} is ${old.schemaType}: keep it, or use the level NONE.`]
      const parsed = this.#schemas.orError(old)
      if (parsed instanceof SchemaError)
        return [`The stored ${name} is invalid (${parsed.message}): delete it, or use the level NONE.`]
      const problems = [
        ...(level.startsWith('FORWARD')
          ? []
          : reading(candidate.parsed, parsed, `the new schema as reader and ${name} as writer`)),
        ...(level.startsWith('BACKWARD')
          ? []
          : reading(parsed, candidate.parsed, `${name} as reader and the new schema as writer`)),
      ]
      if (problems.length > 0) return problems.slice(0, PROBLEMS_MAX)
    }
    return []
  }
}

function requireSmall(schema: string): void {
  if (Buffer.byteLength(schema) > SCHEMA_BYTES_MAX)
    refuse(Code.SchemaTooLarge, `The schema has more than ${SCHEMA_BYTES_MAX} bytes: split it with references.`)
}
