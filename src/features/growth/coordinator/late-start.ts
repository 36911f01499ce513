// Finds where a group begins the children of a topic that it first reads after the growth. Pure.
//
// Such a group has no offsets, and its members apply `auto.offset.reset` to a child only when they get it. That is
// right for `earliest`. But `latest` and `by_duration` would skip what the child has got while it was held.
//
// No request tells the coordinator that setting. The parent's leader knows, however, which offsets the member has asked
// for. If it has begun at the end, the children begin where they ended when the group began. If it has begun at a time,
// so do the children. In any other case they begin at their first records, so that doubt never skips a record.

import { BEGINNING, EARLIEST, LATEST } from '../../../base/model/offset-marks.ts'
import type { Uuid } from '../../../base/model/uuid.ts'
import type { Group } from '../../../groups/coordinator/groups/group.ts'
import type { Turn } from '../../../groups/coordinator/turn.ts'
import { beginningOfOffset, type Growth, readerOf } from '../model/growth.ts'
import { type GroupGrowths, type LookUpOffset, NO_RESPONSE } from './contract.ts'
import { ownersOf } from './owners.ts'
import type { StartOffsets } from './start-offsets.ts'

/** The question takes time to reach the leader, and the member's request may be the first thing after the start. */
const TRAVEL_MS = 1000
/** A member that has committed nothing has found its position by then. */
const POSITIONED_MS = 10_000

export interface LateStartParts {
  readonly turn: Turn
  readonly growths: GroupGrowths
  readonly starts: StartOffsets
  readonly lookUp: LookUpOffset
}

/** The descendants of one of the topic's original partitions. */
interface Family {
  /** The original partition's. Another leader would not know what the member has asked for. */
  readonly leaderEpoch: number
  /** The end offset of each child that was held. It is undefined unless its leader has told. */
  readonly endOffsets: Map<number, number | undefined>
  /** The end offset of the original partition when the group began. It is negative unless its leader has told. */
  rootEndOffset: number
  /** The member that was last seen with the original partition, as its leader knows it. */
  reader: number | null
  state: 'held' | 'asking' | 'decided'
}

export class LateStart {
  readonly #parts: LateStartParts
  readonly #topic: string
  readonly #topicId: Uuid
  readonly #originalCount: number
  readonly #sinceMs: number
  /** The group has begun under an earlier coordinator, so nobody knows where. */
  readonly #isResumed: boolean
  readonly #families = new Map<number, Family>()

  constructor(parts: LateStartParts, group: Group, topic: string, topicId: Uuid, growth: Growth) {
    this.#parts = parts
    this.#topic = topic
    this.#topicId = topicId
    this.#originalCount = growth.steps[0]!.from
    this.#sinceMs = parts.turn.nowMs
    this.#isResumed = hasOffsets(group, topic)
  }

  onHeld(child: number): void {
    const { growths, lookUp } = this.#parts
    const root = child % this.#originalCount
    if (!this.#families.has(root)) {
      const leaderEpoch = growths.leaderEpochOf(this.#topic, root)
      const family: Family = { leaderEpoch, endOffsets: new Map(), rootEndOffset: -1, reader: null, state: 'held' }
      this.#families.set(root, family)
      lookUp({ topic: this.#topic, partition: root, timestamp: LATEST }, (offset) => (family.rootEndOffset = offset))
    }
    const { endOffsets, state } = this.#families.get(root)!
    if (state !== 'held' || endOffsets.has(child)) return

    endOffsets.set(child, undefined)
    lookUp({ topic: this.#topic, partition: child, timestamp: LATEST }, (offset) => {
      if (offset >= 0) endOffsets.set(child, offset)
    })
  }

  /**
   * Returns whether the child must wait for its start. That is decided even while the child is held, because the group
   * may leave before it gets the child.
   */
  isUndecided(group: Group, child: number): boolean {
    const root = child % this.#originalCount
    const family = this.#families.get(root)
    if (family === undefined || !family.endOffsets.has(child)) return false
    if (family.state !== 'held') return family.state !== 'decided'

    const owner = ownersOf(group, this.#topic, this.#topicId).get(root)
    if (owner !== undefined) family.reader = readerOf(owner)
    if (this.#ageMs >= POSITIONED_MS || group.offsets.durable(this.#topic, root) !== null)
      this.#ask(group, root, family)
    return true
  }

  /** Returns whether the child is about to get a start. */
  isPending(child: number): boolean {
    const family = this.#families.get(child % this.#originalCount)
    return family?.endOffsets.has(child) === true && family.state !== 'decided'
  }

  /** The group has lost its last member. One without offsets begins anew next time. */
  finish(group: Group): void {
    if (!hasOffsets(group, this.#topic)) return
    for (const [root, family] of this.#families) if (family.state === 'held') this.#ask(group, root, family)
  }

  get #ageMs(): number {
    return Math.ceil(this.#parts.turn.nowMs - this.#sinceMs)
  }

  #ask(group: Group, root: number, family: Family): void {
    const topic = this.#topic
    const { leaderEpoch: currentLeaderEpoch, reader } = family
    family.state = 'asking'
    if (reader === null || this.#isResumed) {
      this.#decide(group, root, family, EARLIEST)
      return
    }

    const hasCommitted = group.offsets.durable(topic, root) !== null
    const question = { currentLeaderEpoch, reader, withinMs: this.#ageMs + TRAVEL_MS }
    this.#parts.lookUp({ topic, partition: root, timestamp: BEGINNING, ...question }, (found) => {
      const beginning = beginningOfOffset(found)
      // A member that has committed has fetched too.
      const isKnown = beginning !== null && (!beginning.mayBeFirst || hasCommitted)
      this.#decide(group, root, family, isKnown ? beginning.timestamp : EARLIEST)
    })
  }

  /** `timestamp` is where the group has begun: EARLIEST, LATEST or a time. */
  #decide(group: Group, root: number, family: Family, timestamp: number): void {
    const { turn, starts } = this.#parts
    const endOffsets = new Map(family.endOffsets)
    // A group that commits nothing would otherwise wait for cuts that it has never been before.
    if (timestamp !== EARLIEST && family.rootEndOffset >= 0) endOffsets.set(root, family.rootEndOffset)

    const offsets = new Map<number, number>()
    const to = [...endOffsets.keys()].reduce((most, child) => Math.max(most, child + 1), 0)
    const range = { topic: this.#topic, topicId: this.#topicId, from: root, to }
    let pendingCount = endOffsets.size
    for (const [partition, endOffset] of endOffsets) {
      this.#findStart(partition, timestamp, endOffset, (offset) => {
        offsets.set(partition, offset)
        if (--pendingCount > 0) return
        family.state = 'decided'
        starts.set(group, { ...range, commitTimestampMs: turn.wallMs, offsetOf: (each) => offsets.get(each) })
      })
    }
  }

  /** No start lies beyond `endOffset`, where the partition ended when the group began. */
  #findStart(
    partition: number,
    timestamp: number,
    endOffset: number | undefined,
    onFound: (offset: number) => void,
  ): void {
    const { lookUp } = this.#parts
    const topic = this.#topic
    // Offset 0 may be deleted, and a member with `latest` would then go to the end.
    const findFirst = () => lookUp({ topic, partition, timestamp: EARLIEST }, (offset) => onFound(Math.max(0, offset)))
    if (timestamp === EARLIEST || endOffset === undefined) findFirst()
    else if (timestamp === LATEST) onFound(endOffset)
    else {
      lookUp({ topic, partition, timestamp }, (offset) => {
        if (offset === NO_RESPONSE) findFirst()
        else onFound(offset < 0 ? endOffset : Math.min(offset, endOffset))
      })
    }
  }
}

function hasOffsets({ offsets }: Group, topic: string): boolean {
  return !offsets.durableOf(topic).next().done
}
