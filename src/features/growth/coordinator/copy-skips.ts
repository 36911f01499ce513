// Keeps a group's offsets in the children of a compacted topic at its offset in their parent, up to the cut. So it
// skips those records of the copy that it has read in the parent, also after a failover to a mirror or a restore.
// Pure. features/growth/shard/moves/README.md explains the phases.
//
// Invariant: a group skips a copy only while the parent has all its keys. A group that is too late for that reads the
// copy, and so gets some records twice. The parent may be dropping its keys before this coordinator hears of it, so
// a skip is written only after the metadata is proven to be current.

import type { GroupTopics } from '../../../groups/coordinator/groups/contract.ts'
import type { Group, GroupHome } from '../../../groups/coordinator/groups/group.ts'
import type { Groups } from '../../../groups/coordinator/groups/groups.ts'
import type { CommittedOffset } from '../../../groups/coordinator/groups/offsets.ts'
import { Timer, type Turn } from '../../../groups/coordinator/turn.ts'
import { type Growth, type GrowthStep, SPENT } from '../model/growth.ts'
import { childrenOfParent } from '../model/key-moves.ts'
import type { GroupGrowths } from './contract.ts'
import type { CurrentMetadata } from './current-metadata.ts'
import type { Holds } from './holds.ts'
import type { StartOffsets } from './start-offsets.ts'

/** This adds to the time until a group gets a child, and each review looks at all groups of the coordinator. */
const REVIEW_MS = 500

export interface CopySkipsParts {
  readonly turn: Turn
  readonly groups: Groups
  readonly topics: GroupTopics
  readonly growths: GroupGrowths
  readonly holds: Holds
  readonly starts: StartOffsets
  readonly metadata: CurrentMetadata
}

/** A group is to have `value` as its offset in these children of a parent. */
interface Skip {
  readonly home: GroupHome
  readonly topic: string
  readonly from: number
  readonly parent: number
  readonly children: readonly number[]
  readonly value: CommittedOffset
}

export class CopySkips {
  readonly #parts: CopySkipsParts
  readonly #watched = new Set<string>()
  readonly #timer = new Timer(() => this.#review())

  constructor(parts: CopySkipsParts) {
    this.#parts = parts
  }

  /** The topics whose copies cannot be skipped now are left out. */
  watch(topics: readonly string[]): void {
    const { turn, growths } = this.#parts
    for (const topic of topics.filter((each) => skippableIn(growths.growthOf(each)).length > 0)) {
      if (this.#watched.size === 0) turn.schedule(this.#timer, 0)
      this.#watched.add(topic)
    }
  }

  /** Groups without members count too, because the parent drops its keys only when all have passed. */
  #review(): void {
    const { groups, growths, metadata } = this.#parts
    const skips: Skip[] = []
    for (const topic of this.#watched) {
      const skippable = skippableIn(growths.growthOf(topic))
      if (skippable.length === 0) this.#watched.delete(topic)
      for (const group of groups.all())
        for (const { step, parent } of skippable) {
          const skip = this.#skipOf(group, topic, step, parent, Number.POSITIVE_INFINITY)
          if (skip !== null) skips.push(skip)
        }
    }
    if (skips.length > 0) metadata.decide(this, { isWanted: () => true, make: () => this.#finish(skips) })
    else this.#scheduleReview()
  }

  /** A parent that still has its keys had them when the skips were found. What was read since does not count. */
  #finish(skips: readonly Skip[]): void {
    const { groups, growths, starts } = this.#parts
    for (const { home, topic, from, parent, value } of skips) {
      const group = groups.find(home.id)
      const step = growths.growthOf(topic)?.steps.find((each) => each.from === from)
      if (group?.home !== home || step === undefined || !isSkippable(step, parent)) continue
      const skip = this.#skipOf(group, topic, step, parent, value.offset)
      if (skip?.value.topicId === value.topicId) starts.advance(group, topic, skip.children, skip.value)
    }
    this.#scheduleReview()
  }

  #scheduleReview(): void {
    if (this.#watched.size > 0) this.#parts.turn.schedule(this.#timer, REVIEW_MS)
  }

  /** Returns null if no offset of the group has to change. */
  #skipOf(group: Group, topic: string, step: GrowthStep, parent: number, offsetMax: number): Skip | null {
    const { topics, growths, holds, starts } = this.#parts
    const { from } = step
    const topicId = topics.idOf(topic)!
    const inParent = group.offsets.durable(topic, parent)
    // A released group may be reading the children already.
    if (inParent?.topicId !== topicId || growths.releasedUpTo(topic, group.id) > from) return null
    // The write in flight may be a reset.
    if (!group.offsets.isSettled(topic, parent)) return null

    const cut = step.cuts[parent]!
    const isBefore = (child: number, offset: number) => (starts.offsetOf(group, topic, child)?.offset ?? -1) < offset
    const unfinished = childrenOfParent(step, parent).filter(
      (child) =>
        isBefore(child, cut) && group.offsets.isSettled(topic, child) && !holds.awaitsStart(group, topicId, child),
    )
    if (unfinished.length === 0) return null

    const hasRead = holds.hasRead(topic, topicId, { from, parent, cut }, inParent.offset)
    const offset = Math.min(hasRead ? cut : inParent.offset, offsetMax)
    const children = unfinished.filter((child) => isBefore(child, offset))
    const value = { ...inParent, offset, leaderEpoch: -1, metadata: '' }
    return children.length === 0 ? null : { home: group.home, topic, from, parent, children, value }
  }
}

function isSkippable({ moves, cuts }: GrowthStep, parent: number): boolean {
  return moves?.[parent]?.phase === 'copied' && cuts[parent] !== SPENT
}

function skippableIn(growth: Growth | null): { step: GrowthStep; parent: number }[] {
  return (growth?.steps ?? []).flatMap((step) =>
    step.cuts.flatMap((_, parent) => (isSkippable(step, parent) ? { step, parent } : [])),
  )
}
