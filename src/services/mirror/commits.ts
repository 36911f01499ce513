// Copies the offsets of a source's groups into this cluster's: the commits of consumer groups, and the start offsets of
// share groups. They carry no leader epoch, because the source's mean nothing here.
//
// Invariants: a copied offset lies within the mirror's committed records. A copy follows the source backwards too, and
// goes when the source deletes it, because a stale one would skip records. An offset that the group has reached here
// by itself is never lowered or deleted.

import { forEachLimited } from '../../base/lib/limited.ts'
import { ErrorCode } from '../../base/model/error-codes.ts'
import { FIRST_GENERATION, type PartitionReport, type Remark } from '../../base/model/mirror.ts'
import type { ViewedTopic } from '../../client/admin/mirrors.ts'
import { type Client, hasCode } from '../../client/client.ts'
import { nameOf, type TopicPartition } from '../../client/partitions.ts'
import { isTransient, retrying } from '../../client/routing/retries.ts'
import { someOf } from '../backup/state.ts'
import {
  deleteOffsets,
  type LocalGroup,
  type LocalOffset,
  localOffsetsOf,
  writeOffsets,
} from './groups/local-groups.ts'
import { type GroupOffset, isDeletedGroup, type SourceGroup } from './groups/source-groups.ts'
import type { PassContext } from './local.ts'
import { matcherOf } from './source.ts'

const AT_ONCE = 8
/** The first request about a group creates the coordinators, which takes a moment. */
const COORDINATOR_WAIT_MS = 1000
/** In a history, this stands for an offset that the group has reached here by itself. */
const OWN = -1

/** This coordinator remembers this of each local group. Its successor begins without it, and relies on `isCopy`. */
interface History {
  readonly isShareGroup: boolean
  wasJoined: boolean
  /** By partition: the offset that was copied, or `OWN`. */
  readonly offsets: Map<string, number>
}

/** One group in one pass. */
interface Comparison {
  readonly group: SourceGroup
  readonly history: History
  readonly hasMembersHere: boolean
  /** The group's offsets here, in the topics of the pass, by partition. */
  readonly present: ReadonlyMap<string, LocalOffset>
  readonly topics: ReadonlyMap<string, ViewedTopic>
  readonly context: PassContext
}

/** A step changes or keeps a group's offset in one partition. `old` is -1 if the group has none here. */
interface Step extends GroupOffset {
  readonly old: number
  readonly newOffset: number
  readonly isAhead: boolean
}

export interface GroupsOfPass {
  readonly atSource: readonly SourceGroup[]
  readonly here: ReadonlyMap<string, LocalGroup>
  /** The share groups that begin at the first record of a partition in which they have no start offset. */
  readonly beginEarliest: ReadonlySet<string>
}

export class CopiedCommits {
  readonly #histories = new Map<string, History>()

  /** `present` is -1 for no commit. Returns the offset that the group should have, which may be that one. */
  offsetFor(theirs: number, present: number, isCopy: boolean, { startOffset, highWatermark }: PartitionReport): number {
    const isKept = present > theirs ? !isCopy : present > highWatermark
    return isKept ? present : Math.max(startOffset, Math.min(theirs, highWatermark))
  }

  async copy(context: PassContext, groups: GroupsOfPass, viewed: readonly ViewedTopic[]): Promise<void> {
    const topics = new Map(viewed.map((topic) => [topic.name, topic]))
    const deleted = await this.#deletedGroups(context, groups, topics)

    const examined = [...groups.atSource, ...deleted, ...this.#unexplainedGroups(context, groups)]
    await forEachLimited(examined, AT_ONCE, async (group) => {
      const { groupId, isShareGroup } = group
      const here = groups.here.get(groupId)
      const ownTopics = topicsOf(group.offsets.filter(({ topic }) => topics.has(topic)))
      const isOfOtherKind = here !== undefined && here.isShareGroup !== isShareGroup
      if (isOfOtherKind && ownTopics.length > 0)
        context.remarks.add('gap', ownTopics, `the group ${groupId} is of another kind here: delete it here`)
      if (isOfOtherKind || (here === undefined && ownTopics.length === 0)) return

      const history = this.#historyOf(group, here)
      const follow = async (coordinator: Client) => {
        const all = await localOffsetsOf(coordinator, group)
        const present = new Map(all.filter(({ topic }) => topics.has(topic)).map((each) => [nameOf(each), each]))
        const comparison = { group, history, hasMembersHere: here?.hasMembers === true, present, topics, context }
        await this.#followOffsets(coordinator, comparison, groups.beginEarliest.has(groupId))
        await followDeletions(coordinator, comparison, deleted.includes(group))
      }
      try {
        await retrying({ timeoutMs: COORDINATOR_WAIT_MS, mayRetry: isTransient }, () =>
          context.local.cluster.callGroupCoordinator(groupId, follow),
        )
      } catch (error) {
        const concerned = ownTopics.length > 0 ? ownTopics : [...topics.keys()]
        const what = `the offsets of the group ${groupId} are not copied`
        // Members have joined since the listing, and the next pass will see them.
        if (hasCode(error, ErrorCode.UnknownMemberId, ErrorCode.NonEmptyGroup, ErrorCode.GroupSubscribedToTopic))
          context.remarks.add('failure', concerned, `${what}: it has got members here`)
        else context.remarks.addError(concerned, what, error)
      }
    })
  }

  #historyOf({ groupId, isShareGroup }: SourceGroup, here: LocalGroup | undefined): History {
    let history = this.#histories.get(groupId)
    if (history?.isShareGroup !== isShareGroup) {
      history = { isShareGroup, wasJoined: false, offsets: new Map() }
      this.#histories.set(groupId, history)
    }
    history.wasJoined ||= here !== undefined && (here.wasJoined || here.hasMembers)
    return history
  }

  /** Resolves to the groups that have copies here and that the source has deleted, each without offsets. */
  async #deletedGroups(
    context: PassContext,
    { atSource, here }: GroupsOfPass,
    topics: Comparison['topics'],
  ): Promise<SourceGroup[]> {
    const listed = new Set(atSource.map(({ groupId }) => groupId))
    const matches = matcherOf(context.link.groups)
    const deleted: SourceGroup[] = []
    await forEachLimited([...this.#histories], AT_ONCE, async ([groupId, { isShareGroup, offsets }]) => {
      if (!here.has(groupId) || !matches(groupId)) return void this.#histories.delete(groupId)
      if (listed.has(groupId)) return

      const isFollowed = (partition: string) => topics.has(partition.slice(0, partition.lastIndexOf('-')))
      const hasCopies = [...offsets].some(([partition, offset]) => offset !== OWN && isFollowed(partition))
      if (hasCopies && (await isDeletedGroup(context, groupId, isShareGroup)))
        deleted.push({ groupId, isShareGroup, hasMembers: false, subscription: null, offsets: [] })
    })
    return deleted
  }

  /**
   * Returns the groups that the source lacks and that nobody has used here, each without offsets. An earlier
   * coordinator may have copied their offsets before the source deleted them.
   */
  #unexplainedGroups({ link }: PassContext, { atSource, here }: GroupsOfPass): SourceGroup[] {
    const listed = new Set(atSource.map(({ groupId }) => groupId))
    const matches = matcherOf(link.groups)
    return [...here].flatMap(([groupId, { isShareGroup, hasMembers, wasJoined }]) => {
      const history = this.#histories.get(groupId)
      const isExplained = hasMembers || wasJoined || history?.wasJoined || (history?.offsets.size ?? 0) > 0
      if (isExplained || listed.has(groupId) || !matches(groupId)) return []
      return { groupId, isShareGroup, hasMembers: false, subscription: null, offsets: [] }
    })
  }

  async #followOffsets(coordinator: Client, comparison: Comparison, beginsEarliest: boolean): Promise<void> {
    const { group, history, present, context } = comparison
    const steps = knownOffsets(comparison, beginsEarliest).map(({ theirs, report }): Step => {
      const here = present.get(nameOf(theirs))
      const old = here?.offset ?? -1
      const newOffset = this.offsetFor(theirs.offset, old, here !== undefined && isCopy(here, theirs, history), report)
      const isAhead = newOffset > Math.max(theirs.offset, report.startOffset)
      return { ...theirs, epoch: -1, old, newOffset, isAhead }
    })
    if (comparison.hasMembersHere) return leaveToMembers(comparison, steps)

    // A mirror that began at a time lacks older records, which the source may still hold for this group.
    const beganLate = ({ topic }: Step) => comparison.topics.get(topic)!.state.fromMs >= 0
    const behind = steps.filter(
      (step) => beganLate(step) && !step.isAhead && step.offset >= 0 && step.offset < step.newOffset,
    )
    remark(comparison, 'gap', behind, 'has not reached the time of --from in the source, and would skip records of')

    const ahead = steps.filter(({ isAhead }) => isAhead)
    remark(comparison, 'notice', ahead, 'is ahead of the source, and keeps its own commits in')
    if (context.isTrial) return

    const changed = steps.filter(({ old, newOffset }) => newOffset !== old)
    await writeOffsets(coordinator, group, changed)
    for (const step of steps) history.offsets.set(nameOf(step), step.isAhead ? OWN : step.newOffset)
  }
}

/** Returns the source's offsets that can be followed now, each with the report of its partition here. */
function knownOffsets(comparison: Comparison, beginsEarliest: boolean) {
  const { group, present, topics, context } = comparison
  const known: { theirs: GroupOffset; report: PartitionReport }[] = []
  const waiting: GroupOffset[] = []
  const unstarted: GroupOffset[] = []
  const repeating: GroupOffset[] = []

  for (const theirs of group.offsets) {
    const topic = topics.get(theirs.topic)
    if (topic === undefined) continue
    const report = topic.reports[theirs.partition]
    const isComplete = report?.isVerified && report.highWatermark === topic.state.targets[theirs.partition]
    if (topic.state.phase === 'promoting' && !isComplete && !context.isTrial) waiting.push(theirs)
    // A paused partition is not compared with its source, so its offsets can only be examined.
    if (report === undefined || !(report.isVerified || context.isTrial)) continue

    if (theirs.offset >= 0) {
      known.push({ theirs, report })
      if (context.isFinal && hasSettledBeyondStart(theirs, report)) repeating.push(theirs)
    } else if (group.isShareGroup && !present.has(nameOf(theirs))) {
      // In an empty partition a share group can only begin with the next record.
      if (report.lagRecords === 0 && report.startOffset === report.highWatermark) known.push({ theirs, report })
      else if (!beginsEarliest) unstarted.push(theirs)
    }
  }

  const advice = 'Set one with `millrace group reset-offsets` in'
  remark(comparison, 'gap', unstarted, `has no start offset in the source, and may skip records here. ${advice}`)
  remark(comparison, 'failure', waiting, 'waits for the last records of')
  remark(comparison, 'notice', repeating, 'may get records again that it has settled beyond its start offset in')
  return known
}

/** A coordinator takes no offsets for a group with members, so whatever they have reached is the group's own. */
function leaveToMembers(comparison: Comparison, steps: readonly Step[]): void {
  const { offsets } = comparison.history
  for (const step of steps) if (offsets.get(nameOf(step)) !== step.old) offsets.set(nameOf(step), OWN)

  const missing = steps.filter(({ old }) => old < 0)
  const differing = steps.filter(({ old, newOffset, isAhead }) => old >= 0 && (isAhead || newOffset !== old))
  remark(comparison, 'gap', missing, 'has members here, which must stop for a moment so that it gets its offsets in')
  remark(comparison, 'notice', differing, 'has members here, and keeps its own commits in')
}

/**
 * Without a history, as after a restart, an offset counts as a copy unless something shows that a consumer here has
 * committed it. A mistake then repeats records, and skips none. Copies have no leader epoch, so one without an epoch is
 * no commit of a client that stores epochs in the source.
 */
function isCopy(here: LocalOffset, theirs: GroupOffset, { offsets, wasJoined }: History): boolean {
  const copied = offsets.get(nameOf(here))
  if (copied !== undefined) return copied === here.offset
  return here.epoch < 0 && (!wasJoined || theirs.epoch >= 0)
}

/** Only a share group's start offset can be read and set. Its lag shows whether later records are settled. */
function hasSettledBeyondStart({ offset, lag }: GroupOffset, { highWatermark }: PartitionReport): boolean {
  return offset >= 0 && lag !== null && offset + lag < highWatermark
}

/** Deletes the copies of offsets that the source no longer has, so that the group begins here where it would there. */
async function followDeletions(coordinator: Client, comparison: Comparison, isGroupDeleted: boolean): Promise<void> {
  const { group, history, present, topics, context } = comparison
  // The state of a share group is deleted for whole topics.
  const keyOf = (each: TopicPartition) => (group.isShareGroup ? each.topic : nameOf(each))
  const atSource = new Set(group.offsets.map(keyOf))
  const left = [...present.values()].filter((each) => !atSource.has(keyOf(each)))

  // An application that has moved keeps its place, whatever is cleared up in the old cluster.
  if (history.wasJoined || left.some(({ epoch }) => epoch >= 0)) {
    remark(comparison, 'notice', left, 'has been used here, and keeps offsets that the source lacks in')
    return
  }

  const kept = left.filter((each) => history.offsets.get(nameOf(each)) !== each.offset)
  const keptKeys = new Set(kept.map(keyOf))
  const copies = left.filter((each) => !keptKeys.has(keyOf(each)))
  // These may be copies that an earlier coordinator has made, but nothing proves it.
  const unexplained = isGroupDeleted ? [] : kept.filter((each) => !history.offsets.has(nameOf(each)))
  // A reversed topic was this cluster's own, and so may be a group of which the source knows nothing.
  const mayBeOwn = ({ topic }: TopicPartition) =>
    group.offsets.length === 0 && topics.get(topic)!.state.generation > FIRST_GENERATION
  const text = 'has offsets here that the source lacks, and may skip records. Use `millrace group delete-offsets` for'
  remark(comparison, 'notice', unexplained.filter(mayBeOwn), text)
  remark(
    comparison,
    'gap',
    unexplained.filter((each) => !mayBeOwn(each)),
    text,
  )
  if (context.isTrial) return
  await deleteOffsets(coordinator, group, copies)
  for (const each of left) if (isGroupDeleted || copies.includes(each)) history.offsets.delete(nameOf(each))
}

/** Adds a remark that begins with the group and ends with the partitions, if there are any. */
function remark({ group, context }: Comparison, kind: Remark['kind'], where: readonly TopicPartition[], text: string) {
  if (where.length === 0) return
  const subject = `the ${group.isShareGroup ? 'share group' : 'group'} ${group.groupId}`
  context.remarks.add(kind, topicsOf(where), `${subject} ${text} ${someOf(where.map(nameOf))}`)
}

function topicsOf(partitions: readonly TopicPartition[]): string[] {
  return [...new Set(partitions.map(({ topic }) => topic))]
}
