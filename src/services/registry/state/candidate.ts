// A client's schema, parsed and printed: which stored versions it equals, and why it may not follow them.
import { once } from '../format/libraries.ts'
import { invalid, orError, PROBLEMS_MAX, type Reference, SCHEMA_BYTES_MAX, SchemaError } from '../format/schema.ts'
import { beginTurn, endTurnIfDue, withinSteps } from '../format/steps.ts'
import type { Parsed } from '../imports.ts'
import { modeOf } from './changes.ts'
import { qualified } from './contexts.ts'
import { Code, refuse } from './errors.ts'
import { type Extras, havingExtras, inherited } from './extras.ts'
import { LATEST } from './lookups.ts'
import { type Fingerprint, fingerprintOf, type ParsedSchemas } from './parsed-schemas.ts'
import { type Definition, guidOf, type Version } from './records.ts'
import { type Config, live, type State } from './state.ts'

/** A schema as a client sends it. An empty text stands for the subject's latest schema. */
export interface Offer extends Definition {
  readonly subject: string
  readonly normalize: boolean
  readonly id?: number | undefined
  readonly version?: number | undefined
  readonly propagatesTags?: boolean
}

/** A comparison may take this many more steps for each that its two schemas took to parse. */
const STEPS_PER_WEIGHT = 5
/** Some serializers send references for these files, and some do not. */
const BUILT_IN_PATH = /^(google\/(protobuf|type)|confluent)\//

/** The comparisons that each request has passed in its earlier turns. */
const passedBy = new WeakMap<Offer, Set<string>>()

export class Candidate {
  /** It has the printed text, the versions that the references stand for, and the inherited metadata and rules. */
  readonly definition: Definition & { readonly subject: string }
  readonly isNormalized: boolean
  readonly #offer: Offer
  readonly #config: Config
  readonly #schemas: ParsedSchemas
  readonly #latest: Version | undefined
  readonly #parsed: Parsed
  readonly #fingerprint: () => Fingerprint

  /** The schema is not validated yet, so that a client finds one that today's checks would refuse. */
  constructor(offer: Offer, config: Config, state: State, schemas: ParsedSchemas) {
    const { subject, metadata, ruleSet } = offer
    const isImport = modeOf(state, subject) === 'IMPORT'
    const isReused = offer.schema === ''
    this.#offer = offer
    this.#config = config
    this.#schemas = schemas
    this.#latest = live(state.bySubject.of(subject)).at(-1)
    this.isNormalized = !isReused && (offer.normalize || config.normalize === true)
    const given = isReused ? (this.#latest ?? invalid('the first version needs its text as "schema"')) : offer
    requireSmall(given.schema)
    const references = given.references.map((reference) => resolved(reference, given, state, isImport))
    if (this.isNormalized) references.sort((a, b) => (a.name < b.name ? -1 : 1))
    const parsed = schemas.parse({ ...given, references }, isImport || isReused ? 'stored' : 'offered')
    const schema = this.isNormalized ? withinSteps(() => parsed.schema.normalized(offer.normalize)) : parsed.schema.text
    requireSmall(schema)
    const extras = isImport ? { metadata, ruleSet } : inherited(offer, this.#latest, config)
    this.definition = { subject, schemaType: given.schemaType, schema, references, ...extras }
    this.#parsed = parsed
    this.#fingerprint = once(() => fingerprintOf(parsed, this.isNormalized, this.isNormalized && offer.normalize))
    beginTurn()
  }

  /**
   * Returns the last version that is this schema, however it is printed. `hasShifts` can allow other positions of its
   * messages.
   */
  findIn(
    versions: readonly Version[],
    extras: Extras | null,
    hasShifts = (shifts: string) => shifts === this.#fingerprint().shifts,
  ): Version | undefined {
    const { schemaType, schema, references } = this.definition
    const similar = (extras === null ? versions : versions.filter(havingExtras(extras))).filter(
      // A serializer may have written the references out.
      (each) => each.schemaType === schemaType && (references.length === 0 || hasReferences(each, this.definition)),
    )
    return (
      similar.findLast((each) => each.schema === schema && each.references.length === references.length) ??
      similar.findLast((each) => {
        const stored = this.#schemas.fingerprintOf(each, this.isNormalized)
        return stored?.digest === this.#fingerprint().digest && hasShifts(stored.shifts)
      })
    )
  }

  /** Unless the config says otherwise, a subject whose latest version was taken without validation goes on so. */
  validate(): void {
    const { validateNewSchemas } = this.#config
    const { schema } = this.#offer
    const latest = this.#latest
    if (validateNewSchemas === false || schema === '') return
    const result = orError(() => this.#schemas.parse({ ...this.definition, schema }, 'new'))
    if (!(result instanceof SchemaError)) return
    const isLax = latest !== undefined && orError(() => this.#schemas.parse(latest, 'new')) instanceof SchemaError
    if (validateNewSchemas === true || !isLax) throw result
  }

  /** Returns why the schema is incompatible with those of the versions that the level reaches. */
  problemsWith(versions: readonly Version[]): string[] {
    const { compatibilityLevel, compatibilityPolicy, compatibilityGroup } = this.#config
    const level = String(compatibilityLevel)
    const isLenient = compatibilityPolicy === 'LENIENT'
    if (level === 'NONE') return []
    const groupOf = ({ metadata }: Definition) =>
      compatibilityGroup && metadata?.properties?.[String(compatibilityGroup)]
    const grouped = versions.filter((each) => !groupOf(this.definition) || groupOf(each) === groupOf(this.definition))
    const passed = passedBy.get(this.#offer) ?? new Set<string>()
    const guid = guidOf(this.definition)
    passedBy.set(this.#offer, passed)
    for (const old of grouped.slice(level.endsWith('_TRANSITIVE') ? 0 : -1).reverse()) {
      const comparison = `${guid} ${old.guid} ${old.id} ${level} ${isLenient}`
      if (passed.has(comparison)) continue
      const problems = this.#compare(old, level, isLenient)
      if (problems.length > 0) return problems.slice(0, PROBLEMS_MAX)
      passed.add(comparison)
      endTurnIfDue()
    }
    return []
  }

  #compare(old: Version, level: string, isLenient: boolean): string[] {
    const name = `version ${old.version}`
    if (old.schemaType !== this.definition.schemaType)
      return [`The type of ${name} is ${old.schemaType}: keep it, or use the level NONE.`]
    const parsed = orError(() => this.#schemas.parse(old, 'stored'))
    if (parsed instanceof SchemaError)
      return [`The stored ${name} is invalid (${parsed.message}): delete it, or use the level NONE.`]
    const reading = (reader: Parsed, writer: Parsed, roles: string) =>
      withinSteps(
        () => reader.schema.problemsReading(writer.schema, isLenient),
        STEPS_PER_WEIGHT * (reader.weight + writer.weight),
      ).map(({ path, rule, cause, remedy }) => `${path} breaks ${level} (${rule}). With ${roles}, ${cause}: ${remedy}.`)
    return [
      ...(level.startsWith('FORWARD')
        ? []
        : reading(this.#parsed, parsed, `the new schema as reader and ${name} as writer`)),
      ...(level.startsWith('BACKWARD')
        ? []
        : reading(parsed, this.#parsed, `${name} as reader and the new schema as writer`)),
    ]
  }
}

function resolved(
  { name, subject, version }: Reference,
  from: Offer | Version,
  state: State,
  withDeleted: boolean,
): Reference {
  const versions = live(state.bySubject.of(qualified(subject, from.subject)), withDeleted)
  const found = versions.findLast((each) => version === LATEST || each.version === version)
  if (found === undefined)
    invalid(`the reference ${name} names version ${version} of '${subject}', which does not exist`)
  if (found.schemaType !== from.schemaType) invalid(`the reference ${name} is not ${from.schemaType}`)
  return { name, subject, version: found.version }
}

function hasReferences(stored: Version, { references }: Definition): boolean {
  const targetsOf = (list: readonly Reference[]) =>
    new Map(list.map(({ name, subject, version }) => [name, `${version} ${qualified(subject, stored.subject)}`]))
  const ones = targetsOf(stored.references)
  const others = targetsOf(references)
  return [...ones.keys(), ...others.keys()].every(
    (name) => ones.get(name) === others.get(name) || (!others.has(name) && BUILT_IN_PATH.test(name)),
  )
}

function requireSmall(schema: string): void {
  if (Buffer.byteLength(schema) > SCHEMA_BYTES_MAX)
    refuse(Code.SchemaTooLarge, `The schema has more than ${SCHEMA_BYTES_MAX} bytes: split it with references.`)
}
