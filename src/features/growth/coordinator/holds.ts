// Decides which partitions of a grown topic a group must not have yet. Pure.
//
// Invariant: a group gets a child only when it has passed every cut before that child: by its durable commits, or, in a
// parent in which it has none, by where its member has begun. An offset of an open transaction does not count, and
// fetches count only for a group without any commit. copy-skips.ts says what a compacted topic adds to that.

import type { Uuid } from '../../../base/model/uuid.ts'
import type { Group, GroupHome } from '../../../groups/coordinator/groups/group.ts'
import { type Cut, childrenOf, cutsBefore, type Growth, lastStepOf, SPENT } from '../model/growth.ts'
import { movingStepOf } from '../model/key-moves.ts'
import { LateStart, type LateStartParts, type Reading } from './late-start.ts'
import { canBeHeld, isStarting, keptIn, ownersOf } from './owners.ts'
import { ParentReads } from './parent-reads.ts'
import { pollIntervalMsOf } from './recall.ts'

export const NOTHING_HELD: Held = { partitions: new Set(), recalled: [] }
/** A small parent has dropped its moved keys long before. After this, a group rather reads some records twice. */
const DROP_WAIT_MS_MAX = 60_000

/** A run of a group lasts until it has lost all its members. */
interface Run {
  /** The wall-clock time of its first assignment. */
  readonly sinceMs: number
  readonly lateStarts: Map<Uuid, LateStart>
}

export interface Held {
  readonly partitions: ReadonlySet<number>
  /** These parents are among them only until their members have given them up: see recall.ts. */
  readonly recalled: readonly number[]
}

export class Holds {
  readonly #parts: LateStartParts
  readonly #parentReads: ParentReads
  /** By group and topic, since when the group has been waiting for parents to drop their moved keys. */
  readonly #dropWaits = new WeakMap<GroupHome, Map<Uuid, number>>()
  readonly #runs = new WeakMap<GroupHome, Run>()

  constructor(parts: LateStartParts) {
    this.#parts = parts
    this.#parentReads = new ParentReads(parts.lookUp, () => parts.turn.nowMs)
  }

  /** A child may be held only because a leader has yet to respond. The caller asks again later. */
  heldIn(group: Group, topic: string, topicId: Uuid): Held {
    const { growths, starts } = this.#parts
    const growth = growths.growthOf(topic)
    if (growth === null) return NOTHING_HELD

    const releasedUpTo = growths.releasedUpTo(topic, group.id)
    const late = this.#lateStartOf(group, topic, topicId)
    const storedIn = (partition: number) => {
      const value = starts.offsetOf(group, topic, partition)
      return value?.topicId === topicId && value.offset >= 0 ? value.offset : undefined
    }
    const positionIn = (partition: number) => storedIn(partition) ?? late.positions.get(partition) ?? -1
    const isPassed = (cut: Cut) =>
      cut.from < releasedUpTo || this.#parentReads.hasRead(topic, topicId, cut, positionIn(cut.parent))

    const meetsCopy = (child: number) => {
      const step = movingStepOf(growth, child)
      if (step === undefined || step.from < releasedUpTo) return false
      const { phase } = step.moves![child % step.from]!
      return phase === 'copied' ? positionIn(child) < step.cuts[child % step.from]! : phase !== 'dropping'
    }

    if (this.#awaitsDrop(group, topic, topicId, growth, isPassed))
      return { partitions: new Set(Array.from({ length: lastStepOf(growth).to }, (_, i) => i)), recalled: [] }

    const reading: Reading = {
      group,
      growth,
      owners: ownersOf(group, topic, topicId),
      isKept: keptIn(group, topic, topicId),
      hasStart: (partition) => storedIn(partition) !== undefined || starts.offered.isUnused(group, topicId, partition),
    }
    const held = new Set<number>()
    const awaited = new Map<number, Cut>()
    for (const child of childrenOf(growth)) {
      if (reading.owners.has(child)) late.given.add(child)
      if (late.given.has(child) && storedIn(child) === undefined) continue
      const cuts = cutsBefore(growth, child).filter((cut) => !isPassed(cut))
      for (const cut of cuts) if (cut.from > (awaited.get(cut.parent)?.from ?? 0)) awaited.set(cut.parent, cut)
      const waits = cuts.length > 0 || meetsCopy(child)
      if (waits && positionIn(child) < 0 && !reading.hasStart(child)) late.onHeld(reading, child)
      if (waits || late.isPending(child)) held.add(child)
    }

    const recalled: number[] = []
    for (const [parent, cut] of awaited)
      if (!held.has(parent) && !group.offsets.has(topic, parent) && late.onAwaited(reading, cut)) recalled.push(parent)
    late.advance(reading)
    return { partitions: new Set([...held, ...recalled]), recalled }
  }

  hasRead(topic: string, topicId: Uuid, cut: Cut, position: number): boolean {
    return this.#parentReads.hasRead(topic, topicId, cut, position)
  }

  /** Returns whether it is still being found out where a new group begins the child. */
  awaitsStart({ home }: Group, topicId: Uuid, child: number): boolean {
    return this.#runs.get(home)?.lateStarts.get(topicId)?.isPending(child) === true
  }

  /** The group is about to get an assignment. */
  onAssigning(group: Group): void {
    if (!isStarting(group)) return
    this.#endRun(group)
    this.#runs.set(group.home, { sinceMs: Math.floor(this.#parts.turn.wallMs), lateStarts: new Map() })
  }

  endIfStopped(group: Group): void {
    if (canBeHeld(group) && group.members.size > 0) return
    this.#endRun(group)
    this.#dropWaits.delete(group.home)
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

  /** A run that has begun under an earlier coordinator counts as one poll interval old. */
  #lateStartOf(group: Group, topic: string, topicId: Uuid): LateStart {
    const run = this.#runs.get(group.home) ?? {
      sinceMs: Math.max(0, Math.floor(this.#parts.turn.wallMs - pollIntervalMsOf(group))),
      lateStarts: new Map<Uuid, LateStart>(),
    }
    this.#runs.set(group.home, run)
    if (!run.lateStarts.has(topicId))
      run.lateStarts.set(topicId, new LateStart(this.#parts, topic, topicId, run.sinceMs))
    return run.lateStarts.get(topicId)!
  }

  #endRun(group: Group): void {
    for (const lateStart of this.#runs.get(group.home)?.lateStarts.values() ?? []) lateStart.end(group)
    this.#runs.delete(group.home)
  }
}
