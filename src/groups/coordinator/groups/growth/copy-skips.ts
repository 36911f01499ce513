// Keeps a group's offsets in the children of a compacted topic at its offset in their parent, up to the cut. So it
// skips those records of the copy that it has read in the parent, also after a failover to a mirror or a restore.
// Pure. server/shard/growth/moves/README.md explains the phases.
//
// Invariant: a group skips a copy only while the parent has all its keys. A group that is too late for that reads the
// copy, and so gets some records twice. This holds only while the metadata is no older than `metadataLagMsMax`.

import { type Growth, type GrowthStep, SPENT } from '../../../../base/model/growth.ts'
import { childrenOfParent } from '../../../../base/model/key-moves.ts'
import type { Uuid } from '../../../../base/model/uuid.ts'
import { Timer, type Turn } from '../../turn.ts'
import type { GroupTopics } from '../contract.ts'
import type { Group } from '../group.ts'
import type { Groups } from '../groups.ts'
import type { GroupGrowths } from './contract.ts'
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
    const { turn, groups, topics, growths } = this.#parts
    for (const topic of this.#watched) {
      const skippable = skippableIn(growths.growthOf(topic))
      if (skippable.length === 0) this.#watched.delete(topic)
      for (const group of groups.all())
        for (const { step, parent } of skippable) this.#skip(group, topic, topics.idOf(topic)!, step, parent)
    }
    if (this.#watched.size > 0) turn.schedule(this.#timer, REVIEW_MS)
  }

  #skip(group: Group, topic: string, topicId: Uuid, step: GrowthStep, parent: number): void {
    const { growths, holds, starts } = this.#parts
    const inParent = group.offsets.durable(topic, parent)
    // A released group may be reading the children already.
    if (inParent?.topicId !== topicId || growths.releasedUpTo(topic, group.id) > step.from) return
    // The write in flight may be a reset.
    if (!group.offsets.isSettled(topic, parent)) return

    const cut = step.cuts[parent]!
    const isBefore = (child: number, offset: number) => (starts.offsetOf(group, topic, child)?.offset ?? -1) < offset
    const unfinished = childrenOfParent(step, parent).filter(
      (child) =>
        isBefore(child, cut) && group.offsets.isSettled(topic, child) && !holds.awaitsStart(group, topicId, child),
    )
    if (unfinished.length === 0) return

    const hasRead = holds.hasRead(topic, topicId, { from: step.from, parent, cut }, inParent.offset)
    const offset = hasRead ? cut : inParent.offset
    const children = unfinished.filter((child) => isBefore(child, offset))
    if (children.length > 0)
      starts.advance(group, topic, children, { ...inParent, offset, leaderEpoch: -1, metadata: '' })
  }
}

function skippableIn(growth: Growth | null): { step: GrowthStep; parent: number }[] {
  return (growth?.steps ?? []).flatMap((step) =>
    (step.moves ?? []).flatMap(({ phase }, parent) =>
      phase === 'copied' && step.cuts[parent] !== SPENT ? { step, parent } : [],
    ),
  )
}
