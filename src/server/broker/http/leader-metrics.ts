// The metrics of the partitions that this broker leads, counted in its metadata. Only a partition's leader counts it,
// so the sum over all brokers is right. Pure.

import { type Family, gauge } from '../../../base/observe/prometheus.ts'
import type { MetadataImage } from '../../../cluster/metadata/image.ts'
import { faultGauge } from './partition-metrics.ts'

export interface LeaderMetricsOptions {
  readonly image: MetadataImage
  readonly nodeId: number
  /** Returns the topic's min.insync.replicas. */
  readonly minIsrOf: (topic: string) => number
  /** The limit on the partitions that have series of their own. */
  readonly partitionOffsetsMax: number
}

interface LedPartition {
  readonly topic: string
  readonly partition: number
  /** Replicas that a reassignment is adding do not count. */
  readonly replicaCount: number
  readonly isrCount: number
  /** A partition with fewer replicas than min.insync.replicas needs all of them. */
  readonly minIsr: number
  readonly preferredLeader: number
}

/** A node that is only a controller has no samples. `isLeaderHeard` is as for `partitionMetrics`. */
export function leaderMetrics(options: LeaderMetricsOptions, isLeaderHeard: boolean): Family[] {
  const { image, nodeId, partitionOffsetsMax } = options
  const broker = image.brokers.get(nodeId)
  if (broker === undefined) return []

  const { led, replicaCount } = replicasOf(options)
  const underReplicated = led.filter(isUnderReplicated)
  const underMinIsr = led.filter(({ isrCount, minIsr }) => isrCount < minIsr)
  const atMinIsr = led.filter(({ isrCount, minIsr }) => isrCount === minIsr)
  const shown = [...underReplicated, ...led.filter((each) => !isUnderReplicated(each))].slice(0, partitionOffsetsMax)
  const [address = ''] = broker.endPoints.map(({ host, port }) => `${host}:${port}`)

  const one = (name: string, help: string, value: number) => gauge(name, help, [{ value }])
  const each = (name: string, help: string, shownOf: (partition: LedPartition) => number) =>
    gauge(
      name,
      help,
      shown.map((led) => ({ labels: { topic: led.topic, partition: led.partition }, value: shownOf(led) })),
    )
  return [
    gauge('broker_info', 'Always 1.', [{ labels: { id: nodeId, address }, value: 1 }]),
    one('broker_replicas', 'Replicas on this broker.', replicaCount),
    one('broker_leaders', 'Partitions that this broker leads.', led.length),
    one('broker_at_min_isr_partitions', 'Led partitions at min.insync.replicas.', atMinIsr.length),
    faultGauge(
      'broker_under_min_isr_partitions',
      'Led partitions below min.insync.replicas.',
      underMinIsr.length,
      isLeaderHeard,
    ),
    faultGauge(
      'broker_under_replicated_partitions',
      'Led partitions that are under-replicated.',
      underReplicated.length,
      isLeaderHeard,
    ),
    each('partition_leader', "The leader's id.", () => nodeId),
    each('partition_preferred_leader', "The first replica's id.", ({ preferredLeader }) => preferredLeader),
    each('partition_replicas', 'Replication factor.', (led) => led.replicaCount),
    each('partition_isr', 'In-sync replicas.', ({ isrCount }) => isrCount),
    each('partition_min_isr', 'Effective min.insync.replicas.', ({ minIsr }) => minIsr),
  ]
}

function replicasOf({ image, nodeId, minIsrOf }: LeaderMetricsOptions): { led: LedPartition[]; replicaCount: number } {
  const led: LedPartition[] = []
  let replicaCount = 0
  for (const { name: topic, partitions } of image.topics.all()) {
    let topicMinIsr: number | undefined
    for (const [partition, { leader, isr, replicas, directories, addingReplicas }] of partitions.entries()) {
      const index = replicas.indexOf(nodeId)
      if (index < 0) continue
      replicaCount++
      if (leader !== nodeId || !image.brokers.serves(nodeId, directories[index])) continue

      topicMinIsr ??= minIsrOf(topic)
      const count = replicas.length - addingReplicas.length
      const minIsr = Math.min(topicMinIsr, count)
      led.push({ topic, partition, replicaCount: count, isrCount: isr.length, minIsr, preferredLeader: replicas[0]! })
    }
  }
  return { led, replicaCount }
}

function isUnderReplicated({ isrCount, replicaCount }: LedPartition): boolean {
  return isrCount < replicaCount
}
