// Decides which children of a grown topic a group must not have yet. Pure.
//
// Invariant: a group gets a child only when its durable commits have passed every cut before that child. An offset of
// an open transaction does not count.

import { type Cut, childrenOf, cutsBefore, type Growth } from '../../../../base/model/growth.ts'
import type { Uuid } from '../../../../base/model/uuid.ts'
import type { Group, GroupHome } from '../group.ts'
import { LateStart, type LateStartParts } from './late-start.ts'
import { ParentReads } from './parent-reads.ts'

const NONE: ReadonlySet<number> = new Set()

export class Holds {
  readonly #parts: LateStartParts
  readonly #parentReads: ParentReads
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

    const held = new Set<number>()
    let lateStart = this.#lateStarts.get(group.home)?.get(topicId)
    for (const child of childrenOf(growth)) {
      // Every cut is looked at, so that the leaders are asked side by side.
      const waits = cutsBefore(growth, child).map(isPassed).includes(false)
      if (waits && positionIn(child) < 0) {
        lateStart ??= this.#beginLate(group, topic, topicId, growth)
        lateStart.onHeld(child)
      }
      if (lateStart?.isUndecided(group, child) || waits) held.add(child)
    }
    return held
  }

  /** The group waits for nothing, or has no members. */
  onIdle(group: Group): void {
    for (const lateStart of this.#lateStarts.get(group.home)?.values() ?? []) lateStart.finish(group)
    this.#lateStarts.delete(group.home)
  }

  onTopicDeleted(topicId: Uuid): void {
    this.#parentReads.forget(topicId)
  }

  #beginLate(group: Group, topic: string, topicId: Uuid, growth: Growth): LateStart {
    const lateStart = new LateStart(this.#parts, group, topic, topicId, growth)
    this.#lateStarts.set(group.home, (this.#lateStarts.get(group.home) ?? new Map()).set(topicId, lateStart))
    return lateStart
  }
}
