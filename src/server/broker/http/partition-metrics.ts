// The metrics of the cluster's partitions, counted in this node's metadata. Thread: control.

import { type Family, gauge } from '../../../base/observe/prometheus.ts'
import type { MetadataImage } from '../../../cluster/metadata/image.ts'

/** `isLeaderHeard` is true while an active controller keeps the image up to date. */
export function partitionMetrics(
  { topics, brokers }: MetadataImage,
  minIsrOf: (topic: string) => number,
  isLeaderHeard: boolean,
): Family[] {
  let partitions = 0
  let underReplicated = 0
  let underMinIsr = 0
  let offline = 0
  let reassigning = 0
  for (const topic of topics.all()) {
    for (const { leader, isr, replicas, directories, addingReplicas, removingReplicas } of topic.partitions) {
      partitions++
      if (addingReplicas.length + removingReplicas.length > 0) reassigning++
      // Replicas that a reassignment is adding do not count as missing.
      const count = replicas.length - addingReplicas.length
      if (!brokers.serves(leader, directories[replicas.indexOf(leader)])) offline++
      if (isr.length >= count) continue
      underReplicated++
      // A partition with fewer replicas needs all of them.
      if (isr.length < Math.min(minIsrOf(topic.name), count)) underMinIsr++
    }
  }

  const one = (name: string, help: string, value: number) => gauge(name, help, [{ value }])
  const faults = (name: string, help: string, count: number) => faultGauge(name, help, count, isLeaderHeard)
  return [
    one('topics', 'Topics in the cluster.', topics.count),
    one('partitions', 'Partitions in the cluster.', partitions),
    one('moving_partitions', 'Partitions with a reassignment in progress.', reassigning),
    faults(
      'under_replicated_partitions',
      'Partitions whose ISR is smaller than their replication factor.',
      underReplicated,
    ),
    faults(
      'under_min_isr_partitions',
      'Under-replicated partitions below min.insync.replicas, which reject acks=all.',
      underMinIsr,
    ),
    faults('offline_partitions', 'Partitions without a live leader.', offline),
  ]
}

/**
 * Without an active controller no new fault reaches the metadata. Known faults stay, but a count of 0 would claim that
 * all is well.
 */
export function faultGauge(name: string, help: string, count: number, isLeaderHeard: boolean): Family {
  const value = count > 0 || isLeaderHeard ? count : Number.NaN
  return gauge(name, `${help} NaN is unknown.`, [{ value }])
}
