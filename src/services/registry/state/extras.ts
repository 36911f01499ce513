// The metadata and the rule set of a version: what it inherits, and when two are the same. Pure.
import { isObject, type JsonObject, withSortedKeys } from '../format/json.ts'
import { invalid } from '../format/schema.ts'
import type { Definition, Version } from './records.ts'
import type { Config } from './state.ts'

export type Extras = Pick<Definition, 'metadata' | 'ruleSet'>

export const EXTRAS_CONFIGS = ['defaultMetadata', 'overrideMetadata', 'defaultRuleSet', 'overrideRuleSet']
const EXTRAS_CHARACTERS_MAX = 64 << 10
/** A version may have a default, a value of its own and an override. What it inherits beside those adds up. */
const MERGED_CHARACTERS_MAX = 4 * EXTRAS_CHARACTERS_MAX
/** This property has the number of its version. */
const VERSION = 'confluent:version'

/** Checks a request's metadata or rule set. */
export function extraOf(value: unknown, name: string): object | undefined {
  if (value === undefined || (isObject(value) && JSON.stringify(value).length <= EXTRAS_CHARACTERS_MAX)) return value
  return invalid(`"${name}" must be an object of at most ${EXTRAS_CHARACTERS_MAX} characters`)
}

/**
 * A part that is not given comes from the latest version. The config's defaults lie below that, and its overrides
 * above.
 */
export function inherited(given: Extras, latest: Extras | undefined, config: Config): Extras {
  const metadata = given.metadata ?? withVersion(latest?.metadata, undefined)
  return {
    metadata: merged(config.defaultMetadata, metadata, config.overrideMetadata),
    ruleSet: merged(config.defaultRuleSet, given.ruleSet ?? latest?.ruleSet, config.overrideRuleSet),
  }
}

/** Checks what a new version would store. */
export function requireSmallExtras({ metadata, ruleSet }: Extras): void {
  for (const [name, value] of Object.entries({ metadata, ruleSet })) {
    if (JSON.stringify(value ?? null).length > MERGED_CHARACTERS_MAX)
      invalid(`"${name}" would have more than ${MERGED_CHARACTERS_MAX} characters with what it inherits: send your own`)
  }
}

/** Changes the version's number in metadata that has a place for it. Undefined keeps only that place. */
export function withVersion(metadata: Extras['metadata'], version: number | undefined): Extras['metadata'] {
  if (!Object.hasOwn(metadata?.properties ?? {}, VERSION)) return metadata
  return { ...metadata, properties: { ...metadata!.properties, [VERSION]: version?.toString() } }
}

/**
 * Returns the test of whether a version has these extras. Clients differ in whether they send members that are empty or
 * false.
 */
export function havingExtras(wanted: Extras): (stored: Version) => boolean {
  const textOf = ({ metadata, ruleSet }: Extras) =>
    JSON.stringify(withSortedKeys([pruned(withVersion(metadata, undefined)), ruleSet && (pruned(ruleSet) ?? {})]))
  const text = textOf(wanted)
  const number = wanted.metadata?.properties?.[VERSION]
  return (stored) =>
    textOf(stored) === text &&
    (number === undefined ||
      [stored.metadata?.properties?.[VERSION], `${stored.version}`, stored.version].includes(number))
}

function merged(...layers: unknown[]): JsonObject | undefined {
  const given = layers.filter(isObject)
  const members = new Map<string, unknown>()
  for (const [key, value] of given.flatMap(Object.entries)) members.set(key, overlaid(members.get(key), value))
  return given.length === 0 ? undefined : Object.fromEntries(members)
}

/** A rule replaces the one of its name, and a tag or a property the one of its key. */
function overlaid(below: unknown, above: unknown): unknown {
  if (isObject(below) && isObject(above)) return { ...below, ...above }
  if (!Array.isArray(below) || !Array.isArray(above)) return above ?? below
  const names = new Set(above.map((each) => each?.name ?? each))
  return [...below.filter((each) => !names.has(each?.name ?? each)), ...above]
}

function pruned(value: unknown): unknown {
  if (typeof value !== 'object' || value === null) return value === false ? undefined : (value ?? undefined)
  // Tags are sets, which Confluent's registry sorts.
  const isSet = Array.isArray(value) && value.every((each) => typeof each === 'string')
  const members = Object.entries(isSet ? value.toSorted() : value).map(([key, each]) => [key, pruned(each)])
  return members.some(([, each]) => each !== undefined) ? Object.fromEntries(members) : undefined
}
