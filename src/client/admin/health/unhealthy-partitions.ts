// Finds the partitions that are offline, under min.insync.replicas, or under-replicated.
import type { MetadataResponseTopic } from '../../../wire/generated/03-metadata.ts'
import type { Client } from '../../client.ts'
import { configsOf } from '../configs.ts'
import type { UnhealthyPartition } from './report.ts'

/** The worst state comes first. */
const STATES = ['offline', 'under min ISR', 'under-replicated'] as const
const IN_SYNC_MIN = 'min.insync.replicas'

/** Resolves to the partitions with the worst state first. */
export async function unhealthyPartitions(
  client: Pick<Client, 'request'>,
  topics: readonly MetadataResponseTopic[],
): Promise<UnhealthyPartition[]> {
  const lacking = topics.flatMap(({ name, partitions }) =>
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

/** Returns text such as `2 offline, 5 under-replicated`, or an empty string if there are none. */
export function summaryOf(lacking: readonly UnhealthyPartition[]): string {
  const counts = STATES.map((state) => [lacking.filter((each) => each.state === state).length, state] as const)
  return counts.flatMap(([count, state]) => (count > 0 ? `${count} ${state}` : [])).join(', ')
}

async function inSyncMinimums(
  client: Pick<Client, 'request'>,
  topics: readonly string[],
): Promise<ReadonlyMap<string, number>> {
  const results = await configsOf(
    client,
    topics.map((topic) => ({ topic })),
    [IN_SYNC_MIN],
  )
  return new Map(
    results.map(({ resourceName, configs }) => [
      resourceName,
      Number(configs.find(({ name }) => name === IN_SYNC_MIN)?.value ?? 1),
    ]),
  )
}
