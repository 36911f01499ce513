// Chooses where a partition begins when a group assigns it to this member. Pure: `GroupReading` fetches the committed
// offset, and passes the result to the partition's `PartitionPosition`.
//
// The first of these that applies is chosen:
// 1. The target of a pending seek.
// 2. The offset that this member had reached when it last released the partition, if the group's committed offset is
//    still the same as then. The member's last commit may have been refused in a rebalance, and the records since the
//    commit before would otherwise be handled twice.
// 3. The group's committed offset.
// 4. The log start, if the partition was added while the consumer ran, or since its group last did. A consumer that
//    begins at the end would otherwise miss what was written before it noticed the partition.
// 5. The start of the consumer's range, which corresponds to Kafka's `auto.offset.reset`.
import type { FinishedRange } from '../commit-metadata.ts'
import type { TopicPartition } from '../partitions.ts'
import type { Topics } from '../routing/topic-leaders.ts'
import type { AssignedPartition } from './assigned-partition.ts'
import type { Origin } from './partition-position.ts'
import type { DecodedRecord } from './partition-work.ts'
import type { OffsetAndEpoch, OffsetSpec } from './positions.ts'

export interface Progress extends OffsetAndEpoch {
  readonly finished: readonly FinishedRange[]
}

/** This is the state of a partition at the time of its release. */
interface ReleasedPartition {
  readonly topicId: string
  readonly committedOffset: number
  readonly progress: Progress
}

export class PartitionOrigins<Decoded extends DecodedRecord> {
  /** This has the number of partitions that each topic had when the consumer or its group began, by topic id. */
  readonly #initialPartitionCounts = new Map<string, number>()
  readonly #releasedByName = new Map<string, ReleasedPartition>()
  readonly #topics: Topics

  constructor(topics: Topics) {
    this.#topics = topics
    for (const { topicId, partitionCount } of topics.values()) this.#initialPartitionCounts.set(topicId, partitionCount)
  }

  /**
   * A group commits the partitions that it begins at once. So what a group with commits lacks has come since: a topic
   * that a pattern matches, or the last partitions of any topic. A coordinator of millrace gives the latter an offset.
   */
  learnEarlierCommits(
    committed: readonly TopicPartition[],
    isMatched: (topic: string) => boolean,
    startsAddedPartitions: boolean,
  ): void {
    if (committed.length === 0) return
    const counts = new Map<string, number>()
    for (const { topic, partition } of committed) counts.set(topic, Math.max(counts.get(topic) ?? 0, partition + 1))
    for (const { topic, topicId } of this.#topics.values()) {
      const count = counts.get(topic)
      if (count === undefined ? isMatched(topic) : !startsAddedPartitions)
        this.#initialPartitionCounts.set(topicId, count ?? 0)
    }
  }

  /** All partitions of this topic count as added. */
  learnNewTopic(topicId: string): void {
    this.#initialPartitionCounts.delete(topicId)
  }

  /** Remembers how far a partition has come that is being released, in case it returns. */
  rememberProgress(partition: AssignedPartition<Decoded>): void {
    const { name, topicId, committedOffset, resumePoint } = partition
    if (resumePoint === null) return
    const progress = { ...resumePoint, finished: partition.finishedAhead }
    this.#releasedByName.set(name, { topicId, committedOffset, progress })
  }

  /** Returns the origin, and forgets the partition's earlier progress. `committed.offset` is -1 if there is none. */
  choose(partition: AssignedPartition<Decoded>, committed: Progress, seekTarget: OffsetSpec | undefined): Origin {
    const { name, topicId } = partition
    const released = this.#releasedByName.get(name)
    this.#releasedByName.delete(name)
    if (seekTarget !== undefined) return { seekTarget }

    const isProgressValid = released?.committedOffset === committed.offset && released.topicId === topicId
    // At the same offset, another member may have finished more of the later records meanwhile.
    const isOwn = isProgressValid && released.progress.offset !== committed.offset
    const { offset, epoch, finished } = isOwn ? released.progress : committed
    if (offset >= 0) return { committed: offset, epoch, finished }

    // All partitions count as added if their topic is new, or was created again.
    const initialPartitionCount = this.#initialPartitionCounts.get(topicId) ?? 0
    return partition.partition >= initialPartitionCount ? 'added' : 'from'
  }
}
