// Adds a saved state (see state.ts) to a cluster, as one of its admin clients. It runs in the `millrace` command, for
// `tier restore --all` and for `state import`.
//
// A restore adds what the cluster lacks and deletes nothing, so an operator can run it again after an interruption. In
// a cluster without topics it also replaces the brokers' defaults for topics.
//
// The order of its steps matters:
// 1. Schemas, ACLs and users come before any record. Otherwise a consumer could decode a record under the wrong schema,
//    or read one that it has no right to.
// 2. The brokers' defaults come before the topics, which inherit them.
// 3. Tiered topics come back with their records, and the other topics come back empty.
// 4. The configs and the offsets of groups come after the topics that they name.
// 5. Quotas come last, because they could throttle the restore itself.

import { topicsOf } from '../../../../client/admin/topics.ts'
import { nameOf } from '../../../../client/partitions.ts'
import { RESOURCE_BROKER } from '../../../../cluster/metadata/configs.ts'
import { TOPIC as SCHEMAS_TOPIC } from '../../../../services/registry/schemas-topic.ts'
import { restoreGroups } from '../../../../services/transfer/offsets.ts'
import { type Report, someOf } from '../../../../services/transfer/report.ts'
import type { SavedGroup, SavedOffset } from '../../../../services/transfer/saved.ts'
import type { RestoreContext } from '../../../../services/transfer/session.ts'
import { restoreTravellingStates } from '../../../../services/transfer/travelling.ts'
import { restoreAcls } from './acls.ts'
import { restoreQuotas } from './quotas.ts'
import { restoreResources } from './restore-configs.ts'
import { restoreSchemas } from './restore-schemas.ts'
import type { Sealer } from './sealed-keys.ts'
import type { ClusterState, StatePart } from './state.ts'
import { restoreEmptyTopics } from './topics.ts'
import { restoreUsers } from './users.ts'

/**
 * The map has the name of each topic that was dealt with in the store. The value is true if the topic is back, and
 * false if its restore has failed or the store marks it as deleted.
 */
export type TieredOutcomes = ReadonlyMap<string, boolean>

/** The map has the number of partitions of each topic, by name. */
type PartitionCounts = Map<string, number>

export interface RestoreStateOptions {
  readonly skip: readonly StatePart[]
  /** It decrypts the credentials of users. There is none if the command has no `millrace.state.secret`. */
  readonly sealer: Sealer | undefined
  /** Restores the topics that have records in a store. An import from a file has no store, and leaves this out. */
  restoreTieredTopics?(): Promise<TieredOutcomes>
}

export async function restoreState(
  state: ClusterState,
  { skip, sealer, restoreTieredTopics }: RestoreStateOptions,
  context: RestoreContext,
): Promise<void> {
  const restorePart = async (part: StatePart, restore: () => Promise<void>) => {
    if (skip.includes(part)) return
    await restore().catch(({ message }) => {
      throw new Error(`the ${part} cannot be restored: ${message}. To go on without them, add --skip ${part}`)
    })
  }

  const existingTopics = await readExistingTopics(context)
  const isClusterEmpty = existingTopics.size === 0

  await restorePart('schemas', () => restoreSchemas(state, context))
  await restorePart('acls', () => restoreAcls(state, context))
  await restorePart('users', () => restoreUsers(state, sealer, context))
  await restorePart('configs', () => {
    const brokerResources = state.resources.filter(({ resourceType }) => resourceType === RESOURCE_BROKER)
    return restoreResources(brokerResources, isClusterEmpty, context)
  })

  const tieredOutcomes: TieredOutcomes = (await restoreTieredTopics?.()) ?? new Map()
  const availableTopics = availableTopicsOf(state, tieredOutcomes, existingTopics)
  await restorePart('topics', async () => {
    // A tiered topic whose restore has failed is not created empty: the next attempt needs its name to be free.
    const missingTopics = state.topics.filter(
      ({ name }) => !tieredOutcomes.has(name) && !availableTopics.has(name) && name !== SCHEMAS_TOPIC,
    )
    const createdTopics = await restoreEmptyTopics(missingTopics, state.inherited, context)
    for (const { name, partitions } of createdTopics) availableTopics.set(name, partitions)
  })

  await restorePart('configs', () => {
    const otherResources = state.resources.filter(({ resourceType }) => resourceType !== RESOURCE_BROKER)
    return restoreResources(otherResources, isClusterEmpty, context)
  })
  await restorePart('offsets', async () => {
    const whole = state.topics.filter(({ name, partitions }) => availableTopics.get(name) === partitions)
    // An operator who copies the records restores the offsets last. Until then, a topic must take each record as it is.
    for (const topic of whole.filter(({ tier }) => tier === undefined))
      await restoreTravellingStates(topic, existingTopics.has(topic.name) ? 'copied' : 'none', context)
    const groups = restorableGroups(state.groups, availableTopics, context.report)
    return restoreGroups(groups, context)
  })
  await restorePart('quotas', () => restoreQuotas(state, context))
}

/** Internal topics and `_schemas` do not count, because a cluster creates those by itself. */
async function readExistingTopics({ client }: RestoreContext): Promise<PartitionCounts> {
  const counts: PartitionCounts = new Map()
  for (const { name, isInternal, partitions } of await topicsOf(client, null)) {
    if (!isInternal && name !== SCHEMAS_TOPIC) counts.set(name!, partitions.length)
  }
  return counts
}

/**
 * Returns the topics in which groups can get their offsets back. They are worked out here and not read from the
 * cluster, because a dry run has created none of them.
 *
 * An existing topic does not count if it has the name of a tiered topic that is not back. It may be another topic of
 * that name, in which the saved offsets would mean other records.
 */
function availableTopicsOf(
  state: ClusterState,
  tieredOutcomes: TieredOutcomes,
  existingTopics: PartitionCounts,
): PartitionCounts {
  const counts: PartitionCounts = new Map()
  for (const { name, partitions } of state.topics) {
    if (tieredOutcomes.get(name)) counts.set(name, partitions)
  }
  for (const [name, partitionCount] of existingTopics) {
    if (!tieredOutcomes.has(name)) counts.set(name, partitionCount)
  }
  return counts
}

/** Drops the offsets of partitions that are not available, with a warning, and the groups that then have none. */
function restorableGroups(
  groups: readonly SavedGroup[],
  availableTopics: PartitionCounts,
  report: Report,
): SavedGroup[] {
  const isUnavailable = ({ topic, partition }: SavedOffset) => partition >= (availableTopics.get(topic) ?? 0)

  const restorable: SavedGroup[] = []
  for (const group of groups) {
    const droppedPartitions = group.offsets.filter(isUnavailable).map(nameOf)
    if (droppedPartitions.length > 0) {
      report.warnings.push(
        `the group ${group.groupId} gets no offsets for what is not restored: ${someOf(droppedPartitions)}`,
      )
    }

    const offsets = group.offsets.filter((offset) => !isUnavailable(offset))
    if (offsets.length > 0) restorable.push({ ...group, offsets })
  }
  return restorable
}
