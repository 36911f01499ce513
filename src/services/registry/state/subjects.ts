// Looks a client's schema up under a subject, checks its compatibility, and decides its registration.
//
// With a long history each of the three throws `TurnOver`, and is then called again with the same offer.
import { withinSteps } from '../format/steps.ts'
import { Candidate, type Offer } from './candidate.ts'
import { type Decision, modeOf, requireRoomFor, requireSupported, requireWritable } from './changes.ts'
import { contextOf, GLOBAL_CONTEXT, scopesOf, withoutContext } from './contexts.ts'
import { Code, refuse } from './errors.ts'
import { EXTRAS_CONFIGS, havingExtras, requireSmallExtras, withVersion } from './extras.ts'
import { inContext, LATEST, versionOf, versionsOf } from './lookups.ts'
import { ParsedSchemas } from './parsed-schemas.ts'
import { contextRecord, guidOf, isSameDefinition, schemaRecord, type Version } from './records.ts'
import { type Config, isCount, live, type State } from './state.ts'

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
    return Object.assign(
      { compatibilityLevel: this.#defaultLevel },
      ...scopesOf(subject).map((scope) => this.#state.configs.get(scope)),
    )
  }

  /** A format that the schema's type does not have leaves the text as it is. */
  textOf(version: Version, format: string | null): string {
    const { schemaType } = version
    if (!(schemaType === 'PROTOBUF' && format === 'serialized') && !(schemaType === 'AVRO' && format === 'resolved'))
      return version.schema
    const { schema } = this.#schemas.parse(version, 'stored')
    return withinSteps(() => schema[format]!())
  }

  lookUp(offer: Offer, withDeleted: boolean): Version {
    const versions = versionsOf(this.#state, offer.subject, withDeleted)
    const verbatim = findVerbatim(offer, versions)
    if (verbatim !== undefined) return verbatim
    const candidate = this.#candidateOf(offer)
    const extras = isBare(offer) ? null : candidate.definition
    const found =
      candidate.findIn(versions, offer) ??
      candidate.findIn(versions, extras) ??
      // Confluent's registry normalizes the positions of map entries away, and its producers must go on finding their
      // schemas.
      (candidate.isNormalized ? candidate.findIn(versions, extras, (shifts) => shifts === '') : undefined)
    if (found !== undefined) return found
    const shifted = candidate.findIn(versions, extras, () => true)
    if (shifted === undefined) refuse(Code.NoSchema, 'Schema not found')
    return refuse(
      Code.NoSchema,
      `Schema not found: version ${shifted.version} writes a map otherwise, so readers would mistake the nested messages behind it. ` +
        'Register this form too, or define nested messages before maps.',
    )
  }

  /**
   * Returns the reasons why the schema is incompatible: with one version, or with those that a registration is checked
   * against.
   */
  check(offer: Offer, wanted: number | null): string[] {
    const versions = live(this.#state.bySubject.of(offer.subject))
    if (versions.length === 0 && wanted !== null && wanted !== LATEST)
      refuse(Code.NoVersion, `Version ${wanted} not found.`)
    const chosen = wanted === null || versions.length === 0 ? versions : [versionOf(this.#state, offer.subject, wanted)]
    const candidate = this.#candidateOf(offer)
    candidate.validate()
    return candidate.problemsWith(chosen)
  }

  register(offer: Offer): Decision<Version> {
    const state = this.#state
    const { subject, id, version } = offer
    const versions = live(state.bySubject.of(subject))
    const config = this.configOf(subject)
    const context = contextOf(subject)
    const eligible = versions.filter(
      (each) => (id ?? each.id) === each.id && (version ?? each.version) === each.version,
    )
    // A version that is just as it is offered will not do if the config adds rules, or if the offer is a change of the
    // latest.
    const asOffered = offer.schema === '' || EXTRAS_CONFIGS.some((name) => config[name]) ? [] : eligible
    const verbatim = findVerbatim(offer, asOffered)
    if (verbatim !== undefined) return { records: [], result: verbatim }
    const candidate = this.#candidateOf(offer)
    const hasRules = havingExtras({ ruleSet: candidate.definition.ruleSet })
    const known =
      candidate.findIn(asOffered, offer) ??
      candidate.findIn(eligible, candidate.definition) ??
      candidate.findIn(
        asOffered.filter((each) => isBare(offer) && hasRules({ ...each, metadata: undefined })),
        null,
      )
    if (known !== undefined) return { records: [], result: known }
    requireWritable(state, subject)
    requireRoomFor(state, subject)
    if (withoutContext(subject) === '' || context === GLOBAL_CONTEXT)
      refuse(Code.BadSubject, `The subject needs a name, and cannot be in ${GLOBAL_CONTEXT}`)
    const result =
      modeOf(state, subject) === 'IMPORT' ? this.#imported(candidate, offer) : this.#next(candidate, offer, versions)
    if (!isCount(result.id) || !isCount(result.version))
      refuse(Code.NotPermitted, 'The ids or the versions are used up.')
    const isNewContext = context !== '' && !state.contexts.has(context)
    return { records: [...(isNewContext ? [contextRecord(context)] : []), schemaRecord(result)], result }
  }

  #candidateOf(offer: Offer): Candidate {
    return new Candidate(offer, this.configOf(offer.subject), this.#state, this.#schemas)
  }

  #next(candidate: Candidate, offer: Offer, versions: readonly Version[]): Version {
    requireSupported(this.configOf(offer.subject))
    const { definition } = candidate
    requireSmallExtras(definition)
    const version = this.#nextVersion(offer.subject)
    if (offer.id !== undefined || (offer.version ?? version) !== version)
      refuse(
        Code.NotPermitted,
        `Subject ${offer.subject} is not in mode IMPORT, so the registry chooses the id and the version.`,
      )
    if (offer.propagatesTags && /confluent:tags|confluent\.\w+_meta/.test(versions.at(-1)?.schema ?? ''))
      refuse(Code.Unsupported, 'propagateSchemaTags is not supported: write the tags into the schema.')
    candidate.validate()
    const problems = candidate.problemsWith(versions)
    if (problems.length === 0)
      return this.#numbered({ ...definition, metadata: withVersion(definition.metadata, version) }, version)
    return refuse(
      Code.Incompatible,
      `Schema being registered is incompatible with an earlier schema for subject "${offer.subject}":\n${problems.join('\n')}`,
    )
  }

  #imported(candidate: Candidate, offer: Offer): Version {
    const { subject, id, version = this.#nextVersion(subject) } = offer
    if (id === undefined) refuse(Code.NotPermitted, `Subject ${subject} is in mode IMPORT, so a schema needs its id.`)
    const holders = inContext(this.#state.byId.of(id), subject)
    const holder = candidate.findIn(holders, isBare(offer) ? null : offer)
    if (holders.length > 0 && holder === undefined) refuse(Code.NotPermitted, `The id ${id} belongs to another schema.`)
    if ((this.#state.find({ subject, version })?.id ?? id) !== id)
      refuse(Code.NotPermitted, `Version ${version} of ${subject} is another schema.`)
    return { ...(holder ?? this.#numbered(candidate.definition, version)), subject, id, version, deleted: false }
  }

  #nextVersion(subject: string): number {
    return (this.#state.bySubject.of(subject).at(-1)?.version ?? 0) + 1
  }

  /** A new id is new in all contexts, so a reader that names the wrong context gets an error, and no other schema. */
  #numbered(definition: Candidate['definition'], version: number): Version {
    const { byGuid, highestId } = this.#state
    const guid = guidOf(definition)
    const same = inContext(byGuid.of(guid), definition.subject).find((each) => isSameDefinition(each, definition))
    return { ...definition, id: same?.id ?? highestId + 1, guid: same?.guid ?? guid, version, deleted: false }
  }
}

/** The stored text finds its version without being parsed, whichever registry took it. */
function findVerbatim(offer: Offer, versions: readonly Version[]): Version | undefined {
  return offer.normalize ? undefined : versions.findLast((each) => isSameDefinition(each, offer))
}

/** A serializer sends no metadata or rules. */
function isBare({ metadata, ruleSet }: Offer): boolean {
  return metadata === undefined && ruleSet === undefined
}
