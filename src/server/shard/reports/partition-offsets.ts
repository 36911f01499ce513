// Reports the offsets, sizes and follower lags of a shard's partitions, for metrics.
// Owner: the shard.
import type { LogSummary } from '../../../storage/log/log-summary.ts'
import { sizeOf } from './log-sizes.ts'

export interface PartitionOffsets {
  readonly topic: string
  readonly partition: number
  readonly isLed: boolean
  readonly durableOffset: number
  readonly highWatermark: number
  readonly logEndOffset: number
  readonly logStartOffset: number
  readonly sizeBytes: number
}

/** A follower of a busy partition always lacks the newest records. Less than this does not count as lag. */
const LAG_MS_MIN = 1000

/** A follower that lags behind a partition that this broker leads. */
export interface ReplicaLag {
  readonly topic: string
  readonly partition: number
  readonly replica: number
  readonly records: number
  /** The time since it began to lack records, or null if this leader has never seen it caught up. */
  readonly ms: number | null
}

export interface AllPartitionOffsets {
  readonly offsets: readonly PartitionOffsets[]
  readonly lags: readonly ReplicaLag[]
  /** The number of partitions that are omitted. */
  readonly leftOut: number
}

/**
 * Reports at most `countMax` partitions, and only those that ever had a record. Those that the broker leads come first,
 * so that the brokers together show as many as they can.
 */
export function partitionOffsets(logs: Iterable<LogSummary>, countMax: number, nowMs: number): AllPartitionOffsets {
  const led: PartitionOffsets[] = []
  const followed: PartitionOffsets[] = []
  const lags: ReplicaLag[] = []
  let count = 0
  for (const log of logs) {
    const { identity, durableOffset, highWatermark, endOffset, logStartOffset, partition: state } = log
    if (endOffset === 0) continue
    const { topic, partition } = identity
    for (const lag of state?.isr?.lags(endOffset, nowMs) ?? []) {
      if (lags.length < countMax && (lag.ms ?? LAG_MS_MIN) >= LAG_MS_MIN) lags.push({ topic, partition, ...lag })
    }

    count++
    const isLed = state?.isLeader ?? true
    const offsets = isLed ? led : followed
    if (offsets.length === countMax) continue
    offsets.push({
      topic,
      partition,
      isLed,
      durableOffset,
      highWatermark,
      logEndOffset: endOffset,
      logStartOffset,
      sizeBytes: sizeOf(log),
    })
  }
  const offsets = [...led, ...followed].slice(0, countMax)
  return { offsets, lags, leftOut: count - offsets.length }
}
