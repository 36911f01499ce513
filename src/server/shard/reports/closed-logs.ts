// The state in which a clean shutdown leaves the logs of a shard.

import type { Settings } from '../../../base/config/settings.ts'
import type { PartitionOffset } from '../../../storage/shard-storage/disk/offset-checkpoint.ts'

export interface ClosedLogs {
  readonly shardIndex: number
  /**
   * The end offsets of the logs that ever had a record. Empty if `logsLeft` > 0: Apache Kafka cannot take over the
   * directory then.
   */
  readonly ends: readonly PartitionOffset[]
  /** The number of logs with records that are only in the journal, and in no segment. */
  readonly logsLeft: number
}

/** Returns how many small logs a clean shutdown of the node drains at most. */
export function drainsMaxOf(settings: Pick<Settings, 'millrace.stop.drains.max'>): number {
  const drainsMax = settings['millrace.stop.drains.max']
  return drainsMax < 0 ? Number.POSITIVE_INFINITY : drainsMax
}

/**
 * Divides that limit among the shards, which have so many logs to drain. What one does not need is left to the others.
 */
export function divideDrains(drainsMax: number, counts: readonly number[]): number[] {
  const limits = counts.map(() => 0)
  const fewestFirst = [...counts.keys()].sort((a, b) => counts[a]! - counts[b]!)
  let left = drainsMax
  for (const [rank, shard] of fewestFirst.entries()) {
    limits[shard] = left / (counts.length - rank)
    if (counts[shard]! <= limits[shard]) left -= counts[shard]!
  }
  return limits
}
