// How far the partitions of a shard are durable, readable and written, for metrics. Owner: the shard.
import type { LogSummary } from '../../log/log-summary.ts'

export interface PartitionOffsets {
  readonly topic: string
  readonly partition: number
  readonly durableOffset: number
  readonly highWatermark: number
  readonly logEndOffset: number
}

/** A follower of a busy partition always lacks what was just written: that is no lag. */
const LAG_MS_MIN = 1000

/** A replica that lacks records of a partition that is led here. */
export interface ReplicaLag {
  readonly topic: string
  readonly partition: number
  readonly replica: number
  readonly records: number
  /** Since it last had everything; null if this leader has never seen that. */
  readonly ms: number | null
}

export interface AllPartitionOffsets {
  readonly offsets: readonly PartitionOffsets[]
  readonly lags: readonly ReplicaLag[]
  /** How many partitions there are beside these. */
  readonly leftOut: number
}

/** Not more than `countMax`: of the partitions that have ever had a record. */
export function partitionOffsets(logs: Iterable<LogSummary>, countMax: number, nowMs: number): AllPartitionOffsets {
  const offsets: PartitionOffsets[] = []
  const lags: ReplicaLag[] = []
  let leftOut = 0
  for (const { identity, durableOffset, highWatermark, endOffset, partition: state } of logs) {
    if (endOffset === 0) continue
    const { topic, partition } = identity
    for (const lag of state?.isr?.lags(endOffset, nowMs) ?? []) {
      if (lags.length < countMax && (lag.ms ?? LAG_MS_MIN) >= LAG_MS_MIN) lags.push({ topic, partition, ...lag })
    }
    if (offsets.length === countMax) leftOut++
    else offsets.push({ topic, partition, durableOffset, highWatermark, logEndOffset: endOffset })
  }
  return { offsets, lags, leftOut }
}
