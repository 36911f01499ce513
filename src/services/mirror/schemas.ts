// Checks that the schema ids in a mirror topic's records mean here what they mean in the source.
//
// An id is part of a record's bytes, which a mirror never changes. So schemas follow only as a mirror of `_schemas`,
// and without one the two registries are compared.

import { groupBy } from '../../base/lib/group-by.ts'
import { ErrorCode } from '../../base/model/error-codes.ts'
import { isCopying } from '../../base/model/mirror.ts'
import { findingsOf } from '../../client/admin/mirrors.ts'
import { hasCode } from '../../client/client.ts'
import { readSchemas, readSchemasAt } from '../backup/schemas.ts'
import { type SavedSchemas, someOf } from '../backup/state.ts'
import { TOPIC } from '../registry/schemas-topic.ts'
import { contextOf, withoutContext } from '../registry/state/contexts.ts'
import { isSameDefinition, type Version } from '../registry/state/records.ts'
import { versionsIn } from '../registry/state/restoring.ts'
import { isAtSource, namesOf, type PassContext } from './local.ts'
import { ALL_TOPICS } from './remarks.ts'

/** This cluster's own registry takes no more than this. */
const CHARACTERS_MAX = 256 << 20
const REMEDIES = 'Add --schemas to `mirror start`, or --ignore-schemas if the clients keep another registry'

type Clusters = Pick<PassContext, 'source' | 'metadata' | 'local'>

type Access = 'read' | 'denied' | 'hidden' | 'absent'

interface Difference {
  readonly subject: string
  readonly id: number
  /** The id stands for another schema here. Otherwise this cluster only lacks the version. */
  readonly isConflict: boolean
}

/** How this cluster's registry differs from the source's. */
export class RegistryDifferences {
  /** A `hidden` registry may exist or not, because the source denies the mirror's user even to describe its topic. */
  readonly access: Access
  readonly hasLocalSchemas: boolean
  /** The differences go by the topic that their subject names. Those of other subjects are under the empty name. */
  readonly #byTopic: ReadonlyMap<string, readonly Difference[]>

  constructor(access: Access, theirs: SavedSchemas | null, ours: SavedSchemas | null) {
    this.access = access
    const idOf = ({ subject, id }: Version) => `${contextOf(subject)}${id}`
    const here = groupBy(versionsOf(ours), idOf)
    this.hasLocalSchemas = here.size > 0
    const differences = versionsOf(theirs).flatMap((version) => {
      const { subject, id } = version
      const sameId = here.get(idOf(version)) ?? []
      const isConflict = sameId.some((each) => !isSameDefinition(each, version))
      return isConflict || !sameId.some((each) => each.subject === subject) ? { subject, id, isConflict } : []
    })
    this.#byTopic = groupBy(differences, ({ subject }) => topicOf(subject))
  }

  /** Returns why the topic's records would be decoded wrongly here, or null. */
  conflictIn(topic: string): string | null {
    const conflict = this.#byTopic.get(topic)?.find(({ isConflict }) => isConflict)
    if (conflict === undefined) return null
    return `${topic}: the schema id ${conflict.id} of ${conflict.subject} stands for another schema in this cluster's registry, so its records would be decoded wrongly. Use a cluster with an empty registry, or --ignore-schemas if the clients keep another registry`
  }

  differingSubjectsOf(topic: string): string[] {
    return [...new Set(this.#byTopic.get(topic)?.map(({ subject }) => subject))]
  }
}

/** Compares the registries, and reads in each pass only what they have appended since the last. */
export class Registries {
  #theirs: SavedSchemas | null = null
  #ours: SavedSchemas | null = null
  #differences = new RegistryDifferences('absent', null, null)

  async compare(clusters: Clusters): Promise<RegistryDifferences> {
    const { access, theirs = null } = await readAtSource(clusters, this.#theirs)
    const ours = access === 'absent' ? null : await readSchemas(clusters.local, this.#ours)
    if (access !== this.#differences.access || theirs !== this.#theirs || ours !== this.#ours)
      this.#differences = new RegistryDifferences(access, theirs, ours)
    this.#theirs = theirs
    this.#ours = ours
    return this.#differences
  }
}

/** Returns true if `_schemas` is a working mirror of the source, so that every id arrives here by itself. */
export function areSchemasMirrored({ link, local, metadata }: PassContext, alsoCopying: readonly string[]): boolean {
  const topic = local.view.topics.find(({ name, state }) => name === TOPIC && state.source === link.name)
  if (topic === undefined || !isAtSource(topic, metadata) || findingsOf(topic).length > 0) return false
  return isCopying(topic.state) || alsoCopying.includes(TOPIC)
}

/** `differences` is null if the registries need no comparison. `validating` has the topics that validate schemas. */
export function checkSchemas(
  { link, local, remarks }: PassContext,
  differences: RegistryDifferences | null,
  topics: readonly { readonly name: string }[],
  validating: readonly string[],
): void {
  const without = [...local.view.brokers].filter(([, each]) => 'hasRegistry' in each && !each.hasRegistry)
  if (validating.length > 0 && without.length > 0)
    remarks.add(
      link.ignoresSchemas ? 'notice' : 'gap',
      validating,
      `these validate schemas, and would refuse every record, because broker ${without[0]![0]} has no millrace.schema.registry.listener: ${someOf(validating)}`,
    )
  if (differences === null) return

  const { access, hasLocalSchemas } = differences
  const unseen = `the source shows the mirror's user no ${TOPIC} to read. Give it Read there, or add --ignore-schemas to \`mirror start\``
  // Where neither cluster is known to use schemas, a narrow right is no reason to refuse.
  if (access === 'denied' || (access === 'hidden' && hasLocalSchemas))
    remarks.add('gap', ALL_TOPICS, `schema ids cannot be checked, because ${unseen}`)
  else if (access !== 'read' && validating.length > 0)
    remarks.add('gap', validating, `the schemas of ${someOf(validating)} cannot follow, because ${unseen}`)
  else if (access === 'hidden') remarks.add('notice', ALL_TOPICS, `schemas do not follow if there are any: ${unseen}`)

  for (const name of namesOf(topics)) {
    const subjects = differences.differingSubjectsOf(name)
    const missing = `${name}: this cluster's registry lacks schemas of ${someOf(subjects)}. ${REMEDIES}`
    if (subjects.length > 0) remarks.add('gap', [name], differences.conflictIn(name) ?? missing)
  }
  const others = differences.differingSubjectsOf('')
  if (others.length > 0)
    remarks.add(
      'notice',
      ALL_TOPICS,
      `these subjects name no topic, and their schemas do not follow: ${someOf(others)}. ${REMEDIES}`,
    )
}

async function readAtSource(
  { source, metadata }: Clusters,
  known: SavedSchemas | null,
): Promise<{ access: Access; theirs?: SavedSchemas }> {
  const topic = metadata.topics.get(TOPIC)
  if (topic === undefined || topic.partitions.length === 0) {
    // A list of all topics leaves out what the user may not describe. A request by name gets an error for it.
    const named = (await source.metadata([TOPIC], metadata.clusterId)).topics.get(TOPIC)
    return { access: named?.errorCode === ErrorCode.TopicAuthorizationFailed ? 'hidden' : 'absent' }
  }

  const [surveyed] = await source.survey([topic])
  const range = { topicId: topic.topicId, start: surveyed!.starts[0]!, end: surveyed!.ends[0]! }
  const { leaderId } = topic.partitions[0]!
  try {
    const theirs = await readSchemasAt((send) => source.at(leaderId, send), range, known, CHARACTERS_MAX)
    return { access: 'read', theirs }
  } catch (error) {
    if (hasCode(error, ErrorCode.TopicAuthorizationFailed)) return { access: 'denied' }
    throw error
  }
}

/** Anybody with Write on the topic may have stored anything there. */
function versionsOf(saved: SavedSchemas | null): Version[] {
  return versionsIn(saved?.records ?? []).filter(
    ({ subject, id, references }) =>
      typeof subject === 'string' && Number.isInteger(id) && Array.isArray(references) && !references.includes(null),
  )
}

/** Serializers name a subject TOPIC-key, TOPIC-value or TOPIC-full.record.Name. Returns '' for any other. */
function topicOf(subject: string): string {
  const name = withoutContext(subject)
  const dashAt = name.lastIndexOf('-')
  const ending = name.slice(dashAt + 1)
  return dashAt > 0 && (ending === 'key' || ending === 'value' || ending.includes('.')) ? name.slice(0, dashAt) : ''
}
