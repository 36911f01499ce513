// A cluster for transactions: every topic has a replica on each node, and one node of three may be down.

import { produceRecords } from '../../../src/client/records.ts'
import { type Cluster, startCluster } from '../../kit/cluster.ts'
import type { NodeSettings } from '../../kit/settings.ts'
import { createTopic, leadersBy, rotations, untilInSync } from '../lib/cluster-admin.ts'

const BATCH_RECORDS = 10_000

/** With `--maker kafka` the nodes are Apache Kafka's. */
export const CLUSTER_OPTIONS = {
  nodes: { type: 'string', default: '1' },
  maker: { type: 'string', default: 'millrace' },
} as const

export function startTransactionalCluster(
  directory: string,
  flags: { nodes: string; maker: string },
  more: NodeSettings = {},
): Promise<Cluster> {
  const nodes = Number(flags.nodes)
  const settings = {
    'default.replication.factor': nodes,
    'min.insync.replicas': Math.min(2, nodes),
    'group.initial.rebalance.delay.ms': 0,
    'offsets.topic.num.partitions': 4,
    'offsets.topic.replication.factor': nodes,
    'transaction.state.log.num.partitions': 4,
    'transaction.state.log.replication.factor': nodes,
    'transaction.state.log.min.isr': Math.min(2, nodes),
    ...more,
  }
  const ids = Array.from({ length: nodes }, (_, i) => i + 1)
  return startCluster(directory, {
    ids,
    settings,
    launch: () => ({ shards: 2 }),
    isKafka: () => flags.maker === 'kafka',
  })
}

export function bootstrapOf(cluster: Cluster): string {
  return cluster.ids.map(cluster.addressOf).join()
}

/** Creates a topic, and distributes the values round robin over its partitions. */
export async function createFilled(
  cluster: Cluster,
  topic: string,
  partitions: number,
  values: readonly (string | number)[] = [],
): Promise<void> {
  const replicas = rotations(cluster.ids)
  await createTopic(
    cluster,
    1,
    topic,
    Array.from({ length: partitions }, (_, i) => replicas[i % replicas.length]!),
  )
  await untilInSync(cluster, 1, [topic])
  for (const [partition, leader] of (await leadersBy(cluster, 1, topic)).entries()) {
    const records = values.filter((_, i) => i % partitions === partition).map((value) => ({ value: `${value}` }))
    while (records.length > 0) {
      const batch = records.splice(0, BATCH_RECORDS)
      await cluster.withClient(leader, (client) => produceRecords(client, topic, partition, batch), 60_000)
    }
  }
}
