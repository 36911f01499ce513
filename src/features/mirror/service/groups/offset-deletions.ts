// Deals with the offsets that a group has in a mirror topic and lacks in the source. If the mirror has copied them, the
// source has deleted them since. They are then deleted here too, so that the group begins by its reset policy in both
// clusters, instead of skipping records at a stale offset.
//
// Thread: the mirror's. ../commits.ts calls it for each group of a pass, after it has copied the group's offsets.
//
// Invariant: an offset is deleted only if the mirror coordinator remembers copying that very offset, and nothing shows
// that the group has been used in this cluster. An offset of unknown origin is reported, and left to the operator.

import type { Client } from '../../../../client/client.ts'
import { nameOf, type TopicPartition } from '../../../../client/partitions.ts'
import { FIRST_GENERATION } from '../../model/mirror.ts'
import { type GroupComparison, remarkOnPartitions } from './group-comparison.ts'
import { deleteLocalOffsets, type LocalOffset } from './local-groups.ts'

/** `coordinator` is the group's coordinator in this cluster. `isGroupDeleted` says that the source has deleted it. */
export async function copyOffsetDeletions(
  coordinator: Client,
  comparison: GroupComparison,
  isGroupDeleted: boolean,
): Promise<void> {
  const { group, history, localOffsets, context } = comparison

  // The protocol deletes a consumer group's offsets by partition, but a share group's only for a whole topic.
  const deletionUnitOf = (partition: TopicPartition) => (group.isShareGroup ? partition.topic : nameOf(partition))
  const unitsInSource = new Set(group.offsets.map(deletionUnitOf))
  const localOnly = [...localOffsets.values()].filter((local) => !unitsInSource.has(deletionUnitOf(local)))

  // An application that has moved here keeps its position, whatever is cleaned up in the old cluster. A leader epoch
  // proves a local commit, because copies have none.
  const wasUsedHere = history.wasJoined || localOnly.some(({ epoch }) => epoch >= 0)
  if (wasUsedHere) {
    remarkOnPartitions(
      comparison,
      'notice',
      localOnly,
      'has been used here, and keeps offsets that the source lacks in',
    )
    return
  }

  // A unit is deleted only if each of its offsets is a remembered copy. An offset that has changed here since it was
  // copied is kept, without a remark.
  const notKnownCopies = localOnly.filter((local) => history.copiedOffsets.get(nameOf(local)) !== local.offset)
  const keptUnits = new Set(notKnownCopies.map(deletionUnitOf))
  const staleCopies = localOnly.filter((local) => !keptUnits.has(deletionUnitOf(local)))

  // The history of a deleted group loses these offsets below. If that leaves it empty, the next pass reports what is
  // left of them as unexplained.
  if (!isGroupDeleted) {
    const unexplained = notKnownCopies.filter((local) => !history.copiedOffsets.has(nameOf(local)))
    remarkOnUnexplainedOffsets(comparison, unexplained)
  }
  if (context.isValidateOnly) return

  await deleteLocalOffsets(coordinator, group, staleCopies)
  const forgotten = isGroupDeleted ? localOnly : staleCopies
  for (const local of forgotten) history.copiedOffsets.delete(nameOf(local))
}

/**
 * These offsets may be stale copies that an earlier mirror coordinator has made, but nothing proves it. They are a
 * `gap`, which refuses a promotion until the operator has deleted them.
 *
 * After `mirror reverse` they may be only a `notice`. The topic was this cluster's own before the reversal, and so may
 * be a group of which the source has no offset at all. Such a group must not hold up the switch back.
 */
function remarkOnUnexplainedOffsets(comparison: GroupComparison, unexplained: readonly LocalOffset[]): void {
  const { group, topics } = comparison
  const mayPredateReversal = ({ topic }: LocalOffset) => {
    const isReversed = topics.get(topic)!.state.generation > FIRST_GENERATION
    return isReversed && group.offsets.length === 0
  }
  const probablyOwn = unexplained.filter(mayPredateReversal)
  const probablyStale = unexplained.filter((local) => !mayPredateReversal(local))

  const text = 'has offsets here that the source lacks, and may skip records. Use `millrace group delete-offsets` for'
  remarkOnPartitions(comparison, 'notice', probablyOwn, text)
  remarkOnPartitions(comparison, 'gap', probablyStale, text)
}
