// Describes one group while a mirror's pass compares its offsets in the source with those in the local cluster, and
// tells whether a local offset is a copy or the group's own.
//
// That difference matters because a group may consume a mirror topic before its promotion. The mirror may lower or
// delete its own copies, but not what consumers are known to have committed here. A committed offset does not say who
// wrote it, so the mirror coordinator keeps a history of what it has copied. The history is only in memory. After a
// restart, `isCopiedOffset` guesses from leader epochs, and from whether ListGroups shows that a consumer has joined.
//
// Pure. ../commits.ts owns the histories and builds the comparisons, which it shares with offset-deletions.ts. Maps by
// partition have keys of the form `topic-partition`, from `nameOf`.

import { nameOf, type TopicPartition } from '../../../../client/partitions.ts'
import { someOf } from '../../../../services/transfer/report.ts'
import type { ViewedTopic } from '../../admin/mirrors.ts'
import type { Remark } from '../../model/mirror.ts'
import type { PassContext } from '../pass-context.ts'
import type { LocalOffset } from './local-groups.ts'
import type { SourceGroup, SourceOffset } from './source-groups.ts'

/**
 * In a history, this marks a partition whose offset counts as the group's own. Either the group has committed it here,
 * or it has members here and the history cannot prove that the offset is a copy, as after a restart.
 */
export const NOT_A_COPY = -1

/** The mirror coordinator keeps this history of one local group from pass to pass. */
export interface GroupHistory {
  readonly isShareGroup: boolean
  /** The group is known to have had members in this cluster. For a share group, a restart forgets this. */
  wasJoined: boolean
  /** By partition: the offset that was last copied, or `NOT_A_COPY`. Nothing is known of a partition that is absent. */
  readonly copiedOffsets: Map<string, number>
  /** By partition: a copy whose write has not been acknowledged. The write may have taken effect all the same. */
  readonly unconfirmedOffsets: Map<string, number>
}

/** One group in one pass. */
export interface GroupComparison {
  /** The group in the source. It has no offsets if the source lacks it. */
  readonly group: SourceGroup
  readonly history: GroupHistory
  readonly hasLocalMembers: boolean
  /** The group's offsets in this cluster, by partition. It has only partitions of `topics`. */
  readonly localOffsets: ReadonlyMap<string, LocalOffset>
  /** The mirror topics of the pass, by name. */
  readonly topics: ReadonlyMap<string, ViewedTopic>
  readonly context: PassContext
}

/**
 * Returns whether the local offset is a copy, which may follow the source backwards.
 *
 * Without a history of the partition, as after a restart, this is a guess. The offset counts as a copy unless something
 * shows that a consumer has committed it here. A wrong guess then makes the group repeat records, whereas the opposite
 * rule would make it skip some.
 */
export function isCopiedOffset(local: LocalOffset, source: SourceOffset, history: GroupHistory): boolean {
  if (history.unconfirmedOffsets.get(nameOf(local)) === local.offset) return true

  const copiedOffset = history.copiedOffsets.get(nameOf(local))
  if (copiedOffset !== undefined) return copiedOffset === local.offset

  // A copy never has a leader epoch.
  if (local.epoch >= 0) return false
  if (!history.wasJoined) return true

  // The group has had members here. If its client commits epochs in the source, it would have committed one here too.
  return source.epoch >= 0
}

/**
 * Adds the remark "the group ID `predicate` PARTITIONS" about the topics of these partitions, unless there are none.
 */
export function remarkOnPartitions(
  { group, context }: GroupComparison,
  kind: Remark['kind'],
  partitions: readonly TopicPartition[],
  predicate: string,
): void {
  if (partitions.length === 0) return

  const subject = `the ${group.isShareGroup ? 'share group' : 'group'} ${group.groupId}`
  const partitionList = someOf(partitions.map(nameOf))
  context.remarks.add(kind, topicsOf(partitions), `${subject} ${predicate} ${partitionList}`)
}

/** Returns the distinct topics of these partitions. */
export function topicsOf(partitions: readonly TopicPartition[]): string[] {
  return [...new Set(partitions.map(({ topic }) => topic))]
}
