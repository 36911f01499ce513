// Adds a saved state to a cluster. It removes nothing, so it may be repeated.
//
// Order: schemas and ACLs come before any record, offsets after their topics, and quotas last, since they could slow
// the restore.
import { topicsOf } from '../../client/admin/topics.ts'
import { nameOf } from '../../client/partitions.ts'
import { RESOURCE_BROKER } from '../../cluster/metadata/configs.ts'
import { TOPIC as SCHEMAS_TOPIC } from '../registry/schemas-topic.ts'
import { restoreResources } from './configs.ts'
import { restoreGroups } from './offsets.ts'
import { restoreSchemas } from './schemas.ts'
import type { Sealer } from './sealed-keys.ts'
import { restoreAcls, restoreQuotas, restoreUsers } from './security.ts'
import type { Restoring } from './session.ts'
import { type ClusterState, type Part, someOf } from './state.ts'
import { restoreTopics } from './topics.ts'

export interface StateOptions {
  readonly skip: readonly Part[]
  readonly sealer: Sealer | undefined
  /** Restores the topics that have records in a store. Resolves to whether each has come back, by name. */
  restoreRecords?(): Promise<ReadonlyMap<string, boolean>>
}

export async function restoreState(
  state: ClusterState,
  { skip, sealer, restoreRecords }: StateOptions,
  restoring: Restoring,
): Promise<void> {
  const { client, report } = restoring
  const step = async (part: Part, restore: () => Promise<void>) => {
    if (skip.includes(part)) return
    await restore().catch(({ message }) =>
      Promise.reject(
        new Error(`the ${part} cannot be restored: ${message}. To go on without them, add --skip ${part}`),
      ),
    )
  }
  const before = (await topicsOf(client, null)).filter(({ name, isInternal }) => !isInternal && name !== SCHEMAS_TOPIC)
  const configs = (ofBrokers: boolean) => () =>
    restoreResources(
      state.resources.filter(({ resourceType }) => (resourceType === RESOURCE_BROKER) === ofBrokers),
      before.length === 0,
      restoring,
    )
  await step('schemas', () => restoreSchemas(state, restoring))
  await step('acls', () => restoreAcls(state, restoring))
  await step('users', () => restoreUsers(state, sealer, restoring))
  await step('configs', configs(true))
  const tiered = (await restoreRecords?.()) ?? new Map<string, boolean>()
  const counts = new Map(state.topics.flatMap(({ name, partitions }) => (tiered.get(name) ? [[name, partitions]] : [])))
  for (const { name, partitions } of before) if (!tiered.has(name!)) counts.set(name!, partitions.length)
  await step('topics', async () => {
    const missing = state.topics.filter(({ name }) => !tiered.has(name) && !counts.has(name) && name !== SCHEMAS_TOPIC)
    for (const { name, partitions } of await restoreTopics(missing, state.inherited, restoring))
      counts.set(name, partitions)
  })
  await step('configs', configs(false))
  await step('offsets', () => {
    const groups = state.groups.flatMap((group) => {
      const lacking = new Set(group.offsets.filter(({ topic, partition }) => partition >= (counts.get(topic) ?? 0)))
      if (lacking.size > 0)
        report.warnings.push(
          `the group ${group.groupId} gets no offsets for what is not restored: ${someOf(Array.from(lacking, nameOf))}`,
        )
      return lacking.size === group.offsets.length
        ? []
        : { ...group, offsets: group.offsets.filter((each) => !lacking.has(each)) }
    })
    return restoreGroups(groups, restoring)
  })
  await step('quotas', () => restoreQuotas(state, restoring))
}
