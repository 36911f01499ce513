// Saves the topics of a cluster, and creates them again without records.

import { pinnedConfigs } from '../../base/config/tier/inherited-configs.ts'
import { defaultFolder, RESTORE_CONFIGS, TIER_FOLDER, TIERED } from '../../base/config/tier/topic-tiering.ts'
import { groupBy } from '../../base/lib/group-by.ts'
import { ErrorCode } from '../../base/model/error-codes.ts'
import { EARLIEST, LATEST_TIERED } from '../../base/model/offset-marks.ts'
import { createTopic, topicsOf } from '../../client/admin/topics.ts'
import { throwIfError } from '../../client/client.ts'
import { RESOURCE_TOPIC } from '../../cluster/metadata/configs.ts'
import { describeEach, listResources, ownConfigs, readServers } from './configs.ts'
import type { Restoring, Session } from './session.ts'
import { type ClusterState, type Configs, type SavedTopic, someOf } from './state.ts'

export async function readTopics({ client, cluster }: Session): Promise<Pick<ClusterState, 'topics' | 'topicIds'>> {
  const resources = await listResources(client, [RESOURCE_TOPIC])
  const all = new Map(
    (
      await topicsOf(
        client,
        resources.map(({ resourceName }) => resourceName),
      )
    ).map((each) => [each.name, each]),
  )
  const topics: SavedTopic[] = []
  for await (const result of describeEach(client, resources)) {
    const name = result.resourceName
    const configs = ownConfigs(result) as Configs
    const { topicId, partitions, isInternal, errorCode } = all.get(name)!
    throwIfError(errorCode, `the topic ${name} cannot be described`)
    if (isInternal) continue
    const folder = result.configs.find((each) => each.name === TIER_FOLDER)?.value || defaultFolder(name, topicId)
    // A reassignment adds replicas for a while.
    const replicationFactor = partitions.reduce(
      (least, { replicaNodes }) => Math.min(least, replicaNodes.length),
      Number.POSITIVE_INFINITY,
    )
    topics.push({
      name,
      topicId,
      partitions: partitions.length,
      replicationFactor,
      configs,
      ...(configs[TIERED] === 'true' && { tier: { folder, ranges: [] } }),
    })
  }
  const tiered = topics.filter(({ tier }) => tier).flatMap(partitionsOf)
  const starts = await cluster.offsets(tiered, EARLIEST)
  const lasts = await cluster.offsets(tiered, LATEST_TIERED)
  const rows = groupBy(tiered.keys(), (row) => tiered[row]!.topic)
  const rangeAt = (row: number) =>
    starts[row]!.offset < 0 || lasts[row]!.offset < starts[row]!.offset
      ? null
      : ([starts[row]!.offset, lasts[row]!.offset + 1] as const)
  return {
    topics: topics.map((each) =>
      each.tier ? { ...each, tier: { ...each.tier, ranges: rows.get(each.name)!.map(rangeAt) } } : each,
    ),
    topicIds: Array.from(all.values(), ({ topicId }) => topicId),
  }
}

export function partitionsOf({ name: topic, partitions }: Pick<SavedTopic, 'name' | 'partitions'>) {
  return Array.from({ length: partitions }, (_, partition) => ({ topic, partition }))
}

/**
 * Resolves to those that it has created. A tiered topic is left to `millrace tier restore`, which needs its name to be
 * free.
 */
export async function restoreTopics(
  topics: readonly SavedTopic[],
  inherited: Configs,
  restoring: Restoring,
): Promise<SavedTopic[]> {
  const { report } = restoring
  const servers = await readServers(restoring)
  const created = [] as SavedTopic[]
  for (const topic of topics) {
    if (topic.tier !== undefined)
      report.errors.push(
        `${topic.name} is tiered, and is not created: \`millrace tier restore\` brings it back with its records`,
      )
    else
      await createEmpty(topic, pinnedConfigs(topic.configs, inherited, servers), restoring).then(
        () => created.push(topic),
        ({ message }) => report.errors.push(message),
      )
  }
  if (created.length > 0)
    report.done.push(`created without records, since no store has any: ${someOf(created.map(({ name }) => name))}`)
  return created
}

export async function createEmpty(topic: SavedTopic, more: Configs, restoring: Restoring): Promise<void> {
  const { errors, errorCode } = await createAgain(topic, more, restoring)
  if (errors.length > 0 && errorCode !== ErrorCode.TopicAlreadyExists) throw new Error(errors.join())
}

/** The throttles of a reassignment and the configs of an earlier restore belong to the old cluster. */
export function createAgain(
  topic: Omit<SavedTopic, 'topicId'>,
  more: Configs,
  { client, isDryRun, replicationFactor = topic.replicationFactor }: Restoring,
) {
  const own = Object.entries(topic.configs).filter(
    ([name]) => !name.endsWith('.throttled.replicas') && !RESTORE_CONFIGS.includes(name),
  )
  const config = Array.from(new Map([...own, ...Object.entries(more)]), ([name, value]) => ({ name, value }))
  return createTopic(client, topic.name, { partitions: topic.partitions, replicationFactor, config }, isDryRun)
}
