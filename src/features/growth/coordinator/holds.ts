// Decides which partitions of a grown topic a group must not have yet. Pure.
//
// Invariant: a group gets a child only when its durable commits have passed every cut before that child. An offset of
// an open transaction does not count. copy-skips.ts says what a compacted topic adds to that.

import type { Uuid } from '../../../base/model/uuid.ts'
import type { Group, GroupHome } from '../../../groups/coordinator/groups/group.ts'
import { type Cut, childrenOf, cutsBefore, type Growth, lastStepOf, SPENT } from '../model/growth.ts'
import { movingStepOf } from '../model/key-moves.ts'
import { LateStart, type LateStartParts } from './late-start.ts'
import { canBeHeld, ownersOf } from './owners.ts'
import { ParentReads } from './parent-reads.ts'

const NONE: ReadonlySet<number> = new Set()
/** A small parent has dropped its moved keys long before. After this, a group rather reads some records twice. */
const DROP_WAIT_MS_MAX = 60_000

export class Holds {
  readonly #parts: LateStartParts
  readonly #parentReads: ParentReads
  /** By group and topic, since when the group has been waiting for parents to drop their moved keys. */
  readonly #dropWaits = new WeakMap<GroupHome, Map<Uuid, number>>()
  readonly #lateStarts = new WeakMap<GroupHome, Map<Uuid, LateStart>>()

  constructor(parts: LateStartParts) {
    this.#parts = parts
    this.#parentReads = new ParentReads(parts.lookUp, () => parts.turn.nowMs)
  }

  /** A child may be held only because a leader has yet to respond. The caller asks again later. */
  heldIn(group: Group, topic: string, topicId: Uuid): ReadonlySet<number> {
    const { growths, starts } = this.#parts
    const growth = growths.growthOf(topic)
    if (growth === null) return NONE

    const releasedUpTo = growths.releasedUpTo(topic, group.id)
    const positionIn = (partition: number) => {
      const value = starts.offsetOf(group, topic, partition)
      return value?.topicId === topicId ? value.offset : -1
    }
    const isPassed = (cut: Cut) =>
      cut.from < releasedUpTo || this.#parentReads.hasRead(topic, topicId, cut, positionIn(cut.parent))

    const meetsCopy = (child: number) => {
      const step = movingStepOf(growth, child)
      if (step === undefined || step.from < releasedUpTo) return false
      const { phase } = step.moves![child % step.from]!
      return phase === 'copied' ? positionIn(child) < step.cuts[child % step.from]! : phase !== 'dropping'
    }

    if (this.#awaitsDrop(group, topic, topicId, growth, isPassed))
      return new Set(Array.from({ length: lastStepOf(growth).to }, (_, partition) => partition))

    const held = new Set<number>()
    let lateStart = this.#lateStarts.get(group.home)?.get(topicId)
    for (const child of childrenOf(growth)) {
      // Every cut is looked at, so that the leaders are asked side by side.
      const waits = cutsBefore(growth, child).map(isPassed).includes(false) || meetsCopy(child)
      if (waits && positionIn(child) < 0) {
        lateStart ??= this.#beginLate(group, topic, topicId, growth)
        lateStart.onHeld(child)
      }
      if (lateStart?.isUndecided(group, child) || waits) held.add(child)
    }
    return held
  }

  hasRead(topic: string, topicId: Uuid, cut: Cut, position: number): boolean {
    return this.#parentReads.hasRead(topic, topicId, cut, position)
  }

  /** Returns whether it is still being found out where a new group begins the child. */
  awaitsStart({ home }: Group, topicId: Uuid, child: number): boolean {
    return this.#lateStarts.get(home)?.get(topicId)?.isPending(child) === true
  }

  /** The group waits for nothing, or has no members. */
  onIdle(group: Group): void {
    for (const lateStart of this.#lateStarts.get(group.home)?.values() ?? []) lateStart.finish(group)
    this.#lateStarts.delete(group.home)
    if (canBeHeld(group) && group.members.size === 0) this.#dropWaits.delete(group.home)
  }

  onTopicDeleted(topicId: Uuid): void {
    this.#parentReads.forget(topicId)
  }

  /**
   * Returns whether the group should not begin the topic yet. It would get the moved keys from a parent, and then again
   * from the children's copy, which it may no longer skip. A group that is reading the topic goes on.
   */
  #awaitsDrop(group: Group, topic: string, topicId: Uuid, growth: Growth, isPassed: (cut: Cut) => boolean): boolean {
    const { turn, growths } = this.#parts
    const meetsKeys = growth.steps.some(({ from, cuts, moves = [] }) =>
      moves.some(({ phase, droppedBy = [] }, parent) => {
        const cut = cuts[parent]!
        const hasKeys = phase === 'dropping' && cut !== SPENT && !droppedBy.includes(growths.leaderOf(topic, parent))
        return hasKeys && !isPassed({ from, parent, cut })
      }),
    )
    if (!meetsKeys) this.#dropWaits.get(group.home)?.delete(topicId)
    if (!meetsKeys || ownersOf(group, topic, topicId).size > 0) return false

    const waits = this.#dropWaits.get(group.home) ?? new Map<Uuid, number>()
    this.#dropWaits.set(group.home, waits.set(topicId, waits.get(topicId) ?? turn.nowMs))
    return turn.nowMs < waits.get(topicId)! + DROP_WAIT_MS_MAX
  }

  #beginLate(group: Group, topic: string, topicId: Uuid, growth: Growth): LateStart {
    const lateStart = new LateStart(this.#parts, group, topic, topicId, growth)
    this.#lateStarts.set(group.home, (this.#lateStarts.get(group.home) ?? new Map()).set(topicId, lateStart))
    return lateStart
  }
}
