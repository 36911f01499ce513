// Defines the offsets at which a group is to begin a range of partitions. Pure.
import type { Uuid } from '../../../base/model/uuid.ts'
import type { CommittedOffset } from '../../../groups/coordinator/groups/offsets.ts'

/** The starts of the partitions from `from` up to before `to`. */
export interface Starts {
  readonly topic: string
  readonly topicId: Uuid
  readonly from: number
  readonly to: number
  /** The offsets count as committed at this time, which decides when they expire. */
  readonly commitTimestampMs: number
  /** Returns undefined for a partition that gets no start. */
  offsetOf(partition: number): number | undefined
}

export function startOf(starts: Starts, partition: number): CommittedOffset | null {
  const { from, to, topicId, commitTimestampMs } = starts
  const offset = partition >= from && partition < to ? starts.offsetOf(partition) : undefined
  if (offset === undefined) return null
  return {
    offset,
    leaderEpoch: -1,
    metadata: '',
    commitTimestampMs,
    expireTimestampMs: -1,
    isOfKafkaClient: true,
    topicId,
  }
}
