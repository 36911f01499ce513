// The step of a mirror's pass that copies the offsets of the source's groups into the local cluster: the committed
// offsets of consumer groups, and the start offsets of share groups. A mirror keeps the offsets of records, so they
// need no translation. A copy has no leader epoch, because the source's epochs mean nothing here.
//
// This file chooses the groups to examine, and sets their offsets. groups/offset-deletions.ts deletes the copies that
// the source no longer has. groups/group-comparison.ts tells a copy from an offset that the group has committed here.
//
// Thread: the mirror's. Each `SourceSync` (source-sync.ts) owns one `CopiedCommits`, and calls it in each pass that
// copies groups.
//
// Its remarks have three kinds: a `gap` refuses a promotion, a `failure` makes it wait, and a `notice` informs.
//
// Invariants:
// - A copied offset lies between the mirror partition's log start offset and its high watermark. Outside that range, a
//   consumer's fetch could fail and reset its position.
// - A copy also follows the source backwards, and is deleted when the source deletes the offset. A stale copy would
//   make the group skip records.
// - An offset that the group is known to have committed here by itself is never lowered or deleted. It stays the
//   group's own when the source reaches it, and is replaced by a copy only when the source passes it.

import { forEachLimited } from '../../../base/lib/limited.ts'
import { ErrorCode } from '../../../base/model/error-codes.ts'
import { NO_OFFSET } from '../../../base/model/ids.ts'
import { type Client, hasCode } from '../../../client/client.ts'
import { nameOf } from '../../../client/partitions.ts'
import { isTransient, retrying } from '../../../client/routing/retries.ts'
import type { ViewedTopic } from '../admin/mirrors.ts'
import { FIRST_GENERATION, type PartitionReport } from '../model/mirror.ts'
import {
  type GroupComparison,
  type GroupHistory,
  isCopiedOffset,
  NOT_A_COPY,
  remarkOnPartitions,
  topicsOf,
} from './groups/group-comparison.ts'
import { type LocalGroup, readLocalOffsets, writeLocalOffsets } from './groups/local-groups.ts'
import { copyOffsetDeletions } from './groups/offset-deletions.ts'
import { isDeletedGroup, type SourceGroup, type SourceOffset } from './groups/source-groups.ts'
import type { PassContext } from './pass-context.ts'
import { matcherOf } from './source.ts'

/** This was chosen, not measured. More would shorten a pass, and put more load on the group coordinators. */
const GROUPS_AT_ONCE = 8
/**
 * A group's requests are retried for this long, because a cluster's first request about a group creates the topic of
 * the coordinators. The time was chosen to be short: the next pass tries again anyway.
 */
const COORDINATOR_RETRY_MS = 1000

/** The groups of both clusters, as the pass has read them. */
export interface GroupsOfPass {
  /** The source's groups that match the mirror's pattern. */
  readonly sourceGroups: readonly SourceGroup[]
  /** All groups of this cluster, by id. */
  readonly localGroups: ReadonlyMap<string, LocalGroup>
  /** The share groups with `share.auto.offset.reset=earliest`. They skip nothing where they lack a start offset. */
  readonly earliestGroupIds: ReadonlySet<string>
}

/** All groups of one pass are examined with these facts. */
interface CommitsPass extends GroupsOfPass {
  readonly context: PassContext
  /** The mirror topics whose offsets are copied, by name. */
  readonly topics: ReadonlyMap<string, ViewedTopic>
}

/** An offset of the source, with the report of the local leader of its partition. */
interface CopyableOffset {
  readonly sourceOffset: SourceOffset
  readonly report: PartitionReport
}

/** The decision about a group's offset in one partition. The inherited `offset` is the one in the source. */
interface OffsetDecision extends SourceOffset {
  /** The group's present offset here, or `NO_OFFSET`. */
  readonly localOffset: number
  /** The offset that the group should have here. It may equal `localOffset`. */
  readonly newOffset: number
  /** The group has got further here by itself than in the source, and keeps its offset. */
  readonly isAhead: boolean
  /** `newOffset` is the group's own offset, and no copy, even if the source has the same. */
  readonly isOwn: boolean
}

export class CopiedCommits {
  /** By group id. */
  readonly #histories = new Map<string, GroupHistory>()

  /**
   * Returns the offset that a group should have in a mirror partition. `localOffset` is its present one, or -1, and
   * `isCopy` says whether that is a copy of an earlier offset of the source. The method is public for the simulator.
   */
  offsetFor(sourceOffset: number, localOffset: number, isCopy: boolean, report: PartitionReport): number {
    if (localOffset > sourceOffset) {
      // A copy follows the source backwards, as after a reset. The group's own progress stays.
      if (!isCopy) return localOffset
    } else if (localOffset > report.highWatermark) {
      // The source's offset is not lower, so limiting it to the reported high watermark must not move the group back.
      return localOffset
    }

    return Math.max(report.startOffset, Math.min(sourceOffset, report.highWatermark))
  }

  /** Copies the offsets that the groups have in `mirrorTopics`. An error of one group becomes a remark. */
  async copy(context: PassContext, groups: GroupsOfPass, mirrorTopics: readonly ViewedTopic[]): Promise<void> {
    const topics = new Map(mirrorTopics.map((topic) => [topic.name, topic]))
    const pass: CommitsPass = { ...groups, context, topics }

    // A group that the source lacks may have stale copies here. It is examined as a source group without offsets.
    const deletedGroups = await this.#findDeletedGroups(pass)
    const examinedGroups = [...groups.sourceGroups, ...deletedGroups, ...this.#findUnexplainedGroups(pass)]

    await forEachLimited(examinedGroups, GROUPS_AT_ONCE, (group) =>
      this.#copyGroup(pass, group, deletedGroups.includes(group)),
    )
  }

  async #copyGroup(pass: CommitsPass, group: SourceGroup, isDeletedInSource: boolean): Promise<void> {
    const { context, topics } = pass
    const { groupId } = group
    const localGroup = pass.localGroups.get(groupId)
    const consumedTopics = topicsOf(group.offsets.filter(({ topic }) => topics.has(topic)))
    const consumesMirrorTopic = consumedTopics.length > 0

    // Consumer groups and share groups have one namespace, so the id may be taken here by a group of the other type.
    if (localGroup !== undefined && localGroup.isShareGroup !== group.isShareGroup) {
      if (consumesMirrorTopic) {
        context.remarks.add('gap', consumedTopics, `the group ${groupId} is of another kind here: delete it here`)
      }
      return
    }
    if (localGroup === undefined && !consumesMirrorTopic) return

    const history = this.#updateHistory(group, localGroup)
    const hasLocalMembers = localGroup?.hasMembers === true
    const copyAtCoordinator = async (coordinator: Client) => {
      const offsetsInAllTopics = await readLocalOffsets(coordinator, group)
      const offsetsInPass = offsetsInAllTopics.filter(({ topic }) => topics.has(topic))
      const localOffsets = new Map(offsetsInPass.map((offset) => [nameOf(offset), offset]))

      const comparison: GroupComparison = { group, history, hasLocalMembers, localOffsets, topics, context }
      await this.#copyOffsets(coordinator, comparison, pass.earliestGroupIds.has(groupId))
      await copyOffsetDeletions(coordinator, comparison, isDeletedInSource)
    }

    try {
      await retrying({ timeoutMs: COORDINATOR_RETRY_MS, mayRetry: isTransient }, () =>
        context.local.cluster.callGroupCoordinator(groupId, copyAtCoordinator),
      )
    } catch (error) {
      const affectedTopics = consumesMirrorTopic ? consumedTopics : [...topics.keys()]
      const prefix = `the offsets of the group ${groupId} are not copied`
      if (isRefusedForMembers(error))
        context.remarks.add('failure', affectedTopics, `${prefix}: it has got members here`)
      else context.remarks.addError(affectedTopics, prefix, error)
    }
  }

  /** Returns the group's history. It begins anew if the id now belongs to a group of the other type. */
  #updateHistory({ groupId, isShareGroup }: SourceGroup, localGroup: LocalGroup | undefined): GroupHistory {
    let history = this.#histories.get(groupId)
    if (history === undefined || history.isShareGroup !== isShareGroup) {
      history = { isShareGroup, wasJoined: false, copiedOffsets: new Map(), unconfirmedOffsets: new Map() }
      this.#histories.set(groupId, history)
    }

    if (localGroup?.wasJoined || localGroup?.hasMembers) history.wasJoined = true
    return history
  }

  /**
   * Resolves to the groups that have copies here, and that the source has deleted. It also forgets the history of each
   * group that no longer exists here, or no longer matches the mirror's pattern.
   */
  async #findDeletedGroups({ context, sourceGroups, localGroups, topics }: CommitsPass): Promise<SourceGroup[]> {
    const sourceGroupIds = new Set(sourceGroups.map(({ groupId }) => groupId))
    const matchesPattern = matcherOf(context.link.groups)
    const deletedGroups: SourceGroup[] = []

    await forEachLimited([...this.#histories], GROUPS_AT_ONCE, async ([groupId, history]) => {
      if (!localGroups.has(groupId) || !matchesPattern(groupId)) {
        this.#histories.delete(groupId)
        return
      }
      if (sourceGroupIds.has(groupId) || !hasCopiesIn(topics, history)) return

      const isDeleted = await isDeletedGroup(context, groupId, history.isShareGroup)
      if (isDeleted) deletedGroups.push(groupWithoutOffsets(groupId, history.isShareGroup))
    })
    return deletedGroups
  }

  /**
   * Returns the local groups whose existence nothing explains: the source lacks them, no consumer is known to have
   * joined them here, and this mirror coordinator remembers no offset of theirs. An earlier coordinator may have copied
   * them before the source deleted them, so the operator must be told of their offsets.
   */
  #findUnexplainedGroups({ context, sourceGroups, localGroups }: CommitsPass): SourceGroup[] {
    const sourceGroupIds = new Set(sourceGroups.map(({ groupId }) => groupId))
    const matchesPattern = matcherOf(context.link.groups)

    const unexplainedGroups: SourceGroup[] = []
    for (const [groupId, localGroup] of localGroups) {
      const history = this.#histories.get(groupId)
      const wasUsedHere = localGroup.hasMembers || localGroup.wasJoined || history?.wasJoined
      const hasKnownOffsets = history !== undefined && history.copiedOffsets.size > 0
      if (wasUsedHere || hasKnownOffsets || sourceGroupIds.has(groupId) || !matchesPattern(groupId)) continue

      unexplainedGroups.push(groupWithoutOffsets(groupId, localGroup.isShareGroup))
    }
    return unexplainedGroups
  }

  /** Sets the group's local offsets in the partitions where the source has one. */
  async #copyOffsets(coordinator: Client, comparison: GroupComparison, resetsToEarliest: boolean): Promise<void> {
    const { group, history, context } = comparison
    const copyable = selectCopyableOffsets(comparison, resetsToEarliest)
    const decisions = copyable.map((offset) => this.#decideOffset(offset, comparison))

    if (comparison.hasLocalMembers) {
      leaveOffsetsToMembers(comparison, decisions)
      return
    }

    remarkOnDeviations(comparison, decisions)
    if (context.isValidateOnly) return

    const changed = decisions.filter(({ localOffset, newOffset }) => newOffset !== localOffset)
    for (const decision of changed) noteUnconfirmedWrite(history, decision)
    await writeLocalOffsets(coordinator, group, changed)
    for (const decision of decisions) {
      history.copiedOffsets.set(nameOf(decision), decision.isOwn ? NOT_A_COPY : decision.newOffset)
      history.unconfirmedOffsets.delete(nameOf(decision))
    }
  }

  #decideOffset({ sourceOffset, report }: CopyableOffset, comparison: GroupComparison): OffsetDecision {
    const { localOffsets, history, topics } = comparison
    const local = localOffsets.get(nameOf(sourceOffset))
    const localOffset = local?.offset ?? NO_OFFSET
    const isCopy = local !== undefined && isCopiedOffset(local, sourceOffset, history)
    const newOffset = this.offsetFor(sourceOffset.offset, localOffset, isCopy, report)

    // An offset that was only raised to the log start offset is not the group's own progress.
    const isAhead = newOffset > Math.max(sourceOffset.offset, report.startOffset)

    // After a reversal, the offsets here date from when this cluster was the source. They count as copies once the two
    // clusters agree, unless a pass has seen the group ahead or with members. Otherwise a reset would not follow.
    const isReversed = topics.get(sourceOffset.topic)!.state.generation > FIRST_GENERATION
    const mayPredateReversal = isReversed && history.copiedOffsets.get(nameOf(sourceOffset)) !== NOT_A_COPY
    const isOwn = isAhead || (newOffset === localOffset && !isCopy && !mayPredateReversal)
    return { ...sourceOffset, epoch: -1, localOffset, newOffset, isAhead, isOwn }
  }
}

/** Returns the source's offsets that can be copied now, and adds remarks about those that would hurt a promotion. */
function selectCopyableOffsets(comparison: GroupComparison, resetsToEarliest: boolean): CopyableOffset[] {
  const { group, localOffsets, topics, context } = comparison
  const copyable: CopyableOffset[] = []
  const awaitingRecords: SourceOffset[] = []
  const withoutStartOffset: SourceOffset[] = []
  const redelivering: SourceOffset[] = []

  for (const sourceOffset of group.offsets) {
    const topic = topics.get(sourceOffset.topic)
    if (topic === undefined) continue
    const { phase, targets } = topic.state
    const report = topic.reports[sourceOffset.partition]

    // A copy is limited to the high watermark. So a promotion must wait for a pass in which that limit cuts nothing.
    const hasAllRecords = report?.isVerified && report.highWatermark === targets[sourceOffset.partition]
    if (phase === 'promoting' && !hasAllRecords && !context.isValidateOnly) awaitingRecords.push(sourceOffset)

    // In a log that is not verified against the source's, an offset may point at other records, so it is not copied.
    // A pass that only validates still examines it, because a paused partition is never verified.
    if (report === undefined) continue
    if (!report.isVerified && !context.isValidateOnly) continue

    // The error is among the remarks already. It does not show that the source lacks the offset.
    if (sourceOffset.isUnread) continue

    if (sourceOffset.offset >= 0) {
      copyable.push({ sourceOffset, report })
      if (context.decidesPromotion && hasSettledBeyondStartOffset(sourceOffset, report)) redelivering.push(sourceOffset)
    } else if (group.isShareGroup && !localOffsets.has(nameOf(sourceOffset))) {
      // Neither cluster has a start offset, so the group would begin here by its `share.auto.offset.reset`. If the
      // partition is empty, the only possible start is the next record, and `offsetFor` raises the -1 to that.
      const isPartitionEmpty = report.lagRecords === 0 && report.startOffset === report.highWatermark
      if (isPartitionEmpty) copyable.push({ sourceOffset, report })
      else if (!resetsToEarliest) withoutStartOffset.push(sourceOffset)
    }
  }

  const mayStartLate =
    'has no start offset in the source, and may skip records here. Set one with `millrace group reset-offsets` in'
  const mayRepeat = 'may get records again that it has settled beyond its start offset in'
  remarkOnPartitions(comparison, 'gap', withoutStartOffset, mayStartLate)
  remarkOnPartitions(comparison, 'failure', awaitingRecords, 'waits for the last records of')
  remarkOnPartitions(comparison, 'notice', redelivering, mayRepeat)
  return copyable
}

/**
 * Only a share group's start offset can be read and set, so the records after it are delivered again here, even those
 * that were acknowledged. The group's lag counts the unsettled records, and so shows whether there are any others.
 */
function hasSettledBeyondStartOffset({ offset, lag }: SourceOffset, { highWatermark }: PartitionReport): boolean {
  return offset >= 0 && lag !== null && offset + lag < highWatermark
}

/** Reports the partitions in which a group without local members gets a higher offset than it has in the source. */
function remarkOnDeviations(comparison: GroupComparison, decisions: readonly OffsetDecision[]): void {
  // A mirror that was started with `--from` lacks older records, which this group may still have to read.
  const skipping = decisions.filter(({ topic, offset, newOffset, isAhead }) => {
    const beginsAtTime = comparison.topics.get(topic)!.state.fromMs >= 0
    const isRaisedToLogStart = !isAhead && offset >= 0 && offset < newOffset
    return beginsAtTime && isRaisedToLogStart
  })
  const wouldSkip = 'has not reached the time of --from in the source, and would skip records of'
  remarkOnPartitions(comparison, 'gap', skipping, wouldSkip)

  const ahead = decisions.filter(({ isAhead }) => isAhead)
  remarkOnPartitions(comparison, 'notice', ahead, 'is ahead of the source, and keeps its own commits in')
}

/** An earlier write that has taken effect is confirmed first, because this one may fail without any. */
function noteUnconfirmedWrite({ copiedOffsets, unconfirmedOffsets }: GroupHistory, decision: OffsetDecision): void {
  const name = nameOf(decision)
  if (unconfirmedOffsets.get(name) === decision.localOffset) copiedOffsets.set(name, decision.localOffset)
  unconfirmedOffsets.set(name, decision.newOffset)
}

/** A group coordinator takes no offsets from outside for a group with members. So the decisions are only reported. */
function leaveOffsetsToMembers(comparison: GroupComparison, decisions: readonly OffsetDecision[]): void {
  const { copiedOffsets, unconfirmedOffsets } = comparison.history
  for (const decision of decisions) {
    // The members may commit the very offset of a write that they have caused to be refused. It is then their own.
    unconfirmedOffsets.delete(nameOf(decision))

    const isUntouchedCopy = copiedOffsets.get(nameOf(decision)) === decision.localOffset
    if (!isUntouchedCopy) copiedOffsets.set(nameOf(decision), NOT_A_COPY)
  }

  const missing = decisions.filter(({ localOffset }) => localOffset < 0)
  const mustStop = 'has members here, which must stop for a moment so that it gets its offsets in'
  remarkOnPartitions(comparison, 'gap', missing, mustStop)

  const differing = decisions.filter(
    ({ localOffset, newOffset, isAhead }) => localOffset >= 0 && (isAhead || newOffset !== localOffset),
  )
  remarkOnPartitions(comparison, 'notice', differing, 'has members here, and keeps its own commits in')
}

/** These errors mean that members have joined since the groups were listed. The next pass will see the members. */
function isRefusedForMembers(error: unknown): boolean {
  return hasCode(error, ErrorCode.UnknownMemberId, ErrorCode.NonEmptyGroup, ErrorCode.GroupSubscribedToTopic)
}

function hasCopiesIn(topics: ReadonlyMap<string, ViewedTopic>, { copiedOffsets }: GroupHistory): boolean {
  for (const [partitionName, offset] of copiedOffsets) {
    const topic = partitionName.slice(0, partitionName.lastIndexOf('-'))
    if (offset !== NOT_A_COPY && topics.has(topic)) return true
  }
  return false
}

function groupWithoutOffsets(groupId: string, isShareGroup: boolean): SourceGroup {
  return { groupId, isShareGroup, hasMembers: false, subscription: null, offsets: [] }
}
