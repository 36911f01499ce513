// The metrics of single replicas, from the reports of the shards that have them. Pure.

import { type Family, gauge } from '../../../base/observe/prometheus.ts'
import type { AllPartitionOffsets, PartitionOffsets, ReplicaLag } from '../../shard/reports/partition-offsets.ts'

export function offsetMetrics(results: readonly AllPartitionOffsets[], countMax: number): Family[] {
  const all = results.flatMap(({ offsets }) => offsets)
  const shown = all.toSorted((a, b) => Number(b.isLed) - Number(a.isLed)).slice(0, countMax)
  const leftOut = results.reduce((sum, result) => sum + result.leftOut, all.length - shown.length)
  const each = (shownOf: (offsets: PartitionOffsets) => number) =>
    shown.map((offsets) => {
      const { topic, partition } = offsets
      return { labels: { topic, partition }, value: shownOf(offsets) }
    })
  return [
    gauge(
      'partition_durable_offset',
      'Offset up to which the log is fsynced on this broker. Records before it survive a power cut.',
      each(({ durableOffset }) => durableOffset),
    ),
    gauge(
      'partition_high_watermark',
      'Offset up to which consumers may read.',
      each(({ highWatermark }) => highWatermark),
    ),
    gauge(
      'partition_log_end_offset',
      'Offset of the next record.',
      each(({ logEndOffset }) => logEndOffset),
    ),
    gauge(
      'partition_log_start_offset',
      'The oldest offset.',
      each(({ logStartOffset }) => logStartOffset),
    ),
    gauge(
      'partition_size_bytes',
      'Local size of the replica.',
      each(({ sizeBytes }) => sizeBytes),
    ),
    ...replicaLags(results.flatMap(({ lags }) => lags).slice(0, countMax)),
    gauge('partition_offsets_left_out', 'Partitions without series of offsets.', [{ value: leftOut }]),
  ]
}

/** Only the leader of a partition reports these. */
function replicaLags(lags: readonly ReplicaLag[]): Family[] {
  const labelled = ({ topic, partition, replica }: ReplicaLag) => ({ topic, partition, replica })
  return [
    gauge(
      'replica_lag',
      'Records that a follower lacks. Its leader reports it, unless it is caught up.',
      lags.map((lag) => ({ labels: labelled(lag), value: lag.records })),
    ),
    gauge(
      'replica_lag_seconds',
      'Time since a lagging follower began to lack records of its leader.',
      lags.flatMap((lag) => (lag.ms === null ? [] : { labels: labelled(lag), value: lag.ms / 1000 })),
    ),
  ]
}
