// Finds the partitions that are offline, under min.insync.replicas, or under-replicated.

import { MIN_INSYNC_REPLICAS } from '../../../base/model/protocol-values.ts'
import type { MetadataResponseTopic } from '../../../base/wire/generated/03-metadata.ts'
import type { Client } from '../../client.ts'
import { optionalConfigsOf } from '../configs.ts'
import type { Status, UnhealthyPartition } from './report.ts'

/** The worst state comes first. */
const STATES = ['offline', 'under min ISR', 'under-replicated'] as const
const USER_TOPICS_MAX = 20

/** Resolves to the partitions with the worst state first, and within a state with the user's first. */
export async function unhealthyPartitions(
  client: Client,
  topics: readonly MetadataResponseTopic[],
): Promise<UnhealthyPartition[]> {
  const lacking = topics
    .toSorted((a, b) => Number(a.isInternal) - Number(b.isInternal))
    .flatMap(({ name, partitions }) =>
      partitions
        .filter(({ leaderId, isrNodes, replicaNodes }) => leaderId < 0 || isrNodes.length < replicaNodes.length)
        .map((partition) => ({ ...partition, topic: name ?? '' })),
    )
  const minimums = await inSyncMinimums(client, [...new Set(lacking.map(({ topic }) => topic))])
  return lacking
    .map(({ topic, partitionIndex: partition, leaderId, replicaNodes: replicas, isrNodes: inSync }) => {
      // A partition with fewer replicas than min.insync.replicas needs all of them.
      const isBelow = inSync.length < Math.min(minimums.get(topic) ?? 1, replicas.length)
      const state: UnhealthyPartition['state'] =
        leaderId < 0 ? 'offline' : isBelow ? 'under min ISR' : 'under-replicated'
      return { topic, partition, state, leader: leaderId < 0 ? null : leaderId, replicas, inSync }
    })
    .sort((a, b) => STATES.indexOf(a.state) - STATES.indexOf(b.state))
}

/** `lacking` has the worst state first. */
export function unhealthyTopics(
  lacking: readonly UnhealthyPartition[],
  topics: readonly MetadataResponseTopic[],
): Pick<Status, 'lackingTopics' | 'lackingTopicCount'> {
  const byName = new Map<string, UnhealthyPartition[]>()
  for (const each of lacking) if (!byName.get(each.topic)?.push(each)) byName.set(each.topic, [each])
  const internal = new Set(topics.filter(({ isInternal }) => isInternal).map(({ name }) => name))
  const those = (areInternal: boolean) => [...byName].filter(([name]) => internal.has(name) === areInternal)
  const shown = [...those(false).slice(0, USER_TOPICS_MAX), ...those(true)]
  return {
    lackingTopics: shown.map(([, partitions]) => ({ ...partitions[0]!, summary: summaryOf(partitions) })),
    lackingTopicCount: byName.size,
  }
}

/** Returns text such as `2 offline, 5 under-replicated`, or an empty string if there are none. */
export function summaryOf(lacking: readonly UnhealthyPartition[]): string {
  const counts = STATES.map((state) => [lacking.filter((each) => each.state === state).length, state] as const)
  return counts.flatMap(([count, state]) => (count > 0 ? `${count} ${state}` : [])).join(', ')
}

/** A topic whose configs could not be read has no entry. */
export async function inSyncMinimums(client: Client, topics: readonly string[]): Promise<ReadonlyMap<string, number>> {
  const results = await optionalConfigsOf(
    client,
    topics.map((topic) => ({ topic })),
    [MIN_INSYNC_REPLICAS],
  )
  return new Map(
    results.flatMap(({ resourceName, configs }) => {
      const value = configs.find(({ name }) => name === MIN_INSYNC_REPLICAS)?.value
      return value == null ? [] : [[resourceName, Number(value)]]
    }),
  )
}
