// Finds where a running group is in those partitions of a grown topic in which it has no offsets. Pure.
//
// In a parent, that is where its member has begun: see beginning.ts. A member that has begun at the end has nothing to
// read before the cut, and may never commit. A group without any commit also passes a cut by its fetches: see
// fetch-watch.ts.
//
// Members apply `auto.offset.reset` to a child only when they get it. That is right for `earliest`. But `latest` and
// `by_duration` would skip what the child has got while it was held. So if the group has begun at the end, the children
// begin where they ended then. If it has begun at a time, so do the children. In any other case they begin at their
// first records, so that doubt never skips a record.

import { EARLIEST, LATEST } from '../../../base/model/offset-marks.ts'
import type { Uuid } from '../../../base/model/uuid.ts'
import type { Group } from '../../../groups/coordinator/groups/group.ts'
import type { Cut, Growth } from '../model/growth.ts'
import { isMoving } from '../model/key-moves.ts'
import { Beginning, type BeginningParts } from './beginning.ts'
import { NO_RESPONSE } from './contract.ts'
import { FetchWatch } from './fetch-watch.ts'
import { assignmentsOf, assignorOf, isStarting, type Owner } from './owners.ts'
import { pollIntervalMsOf, Recall } from './recall.ts'
import type { StartOffsets } from './start-offsets.ts'

export interface LateStartParts extends BeginningParts {
  readonly starts: StartOffsets
}

/** The group's present state in the topic. */
export interface Reading {
  readonly group: Group
  readonly growth: Growth
  readonly owners: ReadonlyMap<number, Owner>
  /** Returns whether a member has the partition, and so keeps its position. */
  isKept(partition: number): boolean
  /** Returns whether OffsetFetch gives the partition's member an offset. */
  hasStart(partition: number): boolean
}

/** The children that wait for their starts, with the end offsets that their leaders have told. */
type Family = Map<number, number | undefined>

export class LateStart {
  /** The group has nothing to read before these offsets, by partition. */
  readonly positions = new Map<number, number>()
  /** The group keeps these children while it has no offsets there, because it has nothing to show a new coordinator. */
  readonly given = new Set<number>()
  readonly #parts: LateStartParts
  readonly #topic: string
  readonly #topicId: Uuid
  readonly #runningSinceMs: number
  readonly #beginnings = new Map<number, Beginning>()
  readonly #watches = new Map<number, FetchWatch>()
  readonly #recalls = new Map<number, Recall>()
  /** By parent, the last cut that the group has waited for. */
  readonly #cuts = new Map<number, number>()
  /** The key is the original partition from which the children descend. */
  readonly #families = new Map<number, Family>()
  /** The children that have no start yet, also while it is being looked up. */
  readonly #pending = new Set<number>()
  #isOver = false

  constructor(parts: LateStartParts, topic: string, topicId: Uuid, runningSinceMs: number) {
    this.#parts = parts
    this.#topic = topic
    this.#topicId = topicId
    this.#runningSinceMs = runningSinceMs
  }

  /** The child is held, and has no start. It gets one even while it is held, because the group may leave before. */
  onHeld(reading: Reading, child: number): void {
    if (this.#pending.has(child)) return
    const root = child % reading.growth.steps[0]!.from
    const family: Family = this.#families.get(root) ?? new Map()
    this.#families.set(root, family.set(child, undefined))
    this.#pending.add(child)
    // A group with offsets has begun earlier, and nobody knows where.
    if (hasOffsets(reading.group, this.#topic)) return

    this.#follow(reading, root)
    this.#parts.lookUp({ topic: this.#topic, partition: child, timestamp: LATEST }, (offset) => {
      if (offset >= 0) family.set(child, offset)
    })
  }

  /** The group waits for the cut, and has no offset in its parent. Returns whether the parent is recalled. */
  onAwaited(reading: Reading, { parent, cut }: Cut): boolean {
    this.#cuts.set(parent, cut)
    this.#follow(reading, parent)
    if (!reading.isKept(parent)) {
      this.#recalls.get(parent)?.onGivenUp()
      return false
    }
    if (cut >= 0 && reading.group.offsets.isEmpty) this.#watchFetches(reading.group, parent, cut)
    // A member that is known to have begun at the end has done so before the cut.
    const beginning = this.#beginnings.get(parent)
    if (cut < 0 || (beginning !== undefined && beginning.timestamp !== LATEST)) return false

    if (this.#recalls.get(parent)?.cut !== cut)
      this.#recalls.set(parent, new Recall(this.#parts, this.#topic, parent, cut))
    return this.#recalls.get(parent)!.isDue(reading.group, this.#runningSinceMs)
  }

  advance({ group, owners, isKept }: Reading): void {
    for (const [parent, beginning] of this.#beginnings)
      beginning.advance(isKept(parent) ? owners.get(parent) : undefined, this.#hasCommitted(group, parent))
    for (const root of this.#families.keys()) this.#startFamily(group, root)
  }

  /** Returns whether the child is about to get a start. */
  isPending(child: number): boolean {
    return this.#pending.has(child)
  }

  /** The members have gone. A group without offsets begins anew next time. */
  end(group: Group): void {
    this.#isOver = true
    this.#parts.starts.offered.withdraw(group, this.#topicId, this.positions)
    if (!hasOffsets(group, this.#topic)) return
    for (const [parent, beginning] of this.#beginnings) beginning.ask(this.#hasCommitted(group, parent))
  }

  #hasCommitted({ offsets }: Group, partition: number): boolean {
    return offsets.durable(this.#topic, partition) !== null
  }

  #watchFetches(group: Group, parent: number, cut: number): void {
    const assignment = assignmentsOf(group, this.#topic, this.#topicId).get(parent)
    if (assignment === undefined) return
    const known = this.#watches.get(parent)
    const isCurrent = known?.cut === cut && known.assignment === assignment
    const watch = isCurrent ? known : new FetchWatch(this.#parts, this.#topic, parent, cut, assignment)
    this.#watches.set(parent, watch)
    if (watch.isPassed(pollIntervalMsOf(group))) this.positions.set(parent, cut)
  }

  #follow({ group, growth, isKept, hasStart }: Reading, parent: number): void {
    if (isKept(parent) || this.#beginnings.get(parent)?.isUsed === false) return
    this.#beginnings.delete(parent)
    // A member that gets an offset looks nothing up for its position.
    if (hasStart(parent)) return

    const beginning: Beginning = new Beginning(this.#parts, this.#topic, parent, isStarting(group), () => {
      if (this.#beginnings.get(parent) !== beginning) return
      this.#startParent(group, growth, parent, beginning)
      this.#startFamily(group, parent)
    })
    this.#beginnings.set(parent, beginning)
  }

  /**
   * The parent gets a start too, so that the member skips nothing in the rebalance that brings the children. A move of
   * keys would wait for a group with an offered start, and only stored offsets can skip its copy.
   */
  #startParent(group: Group, growth: Growth, parent: number, { timestamp, endOffset }: Beginning): void {
    if (timestamp === EARLIEST || endOffset === undefined) return
    this.#findStart(parent, timestamp!, endOffset, (offset) => {
      const cut = this.#cuts.get(parent) ?? -1
      this.positions.set(parent, offset)
      if (cut < 0 || offset < cut || (isMoving(growth) && group.offsets.isEmpty)) return
      this.#give(group, new Map([[parent, offset]]), assignorOf(group)?.isEager === true)
    })
  }

  #startFamily(group: Group, root: number): void {
    const family = this.#families.get(root)
    const beginning = this.#beginnings.get(root)
    if (family === undefined || beginning?.timestamp === null) return
    this.#families.delete(root)

    const offsets = new Map<number, number>()
    for (const [child, endOffset] of family) {
      this.#findStart(child, beginning?.timestamp ?? EARLIEST, endOffset, (offset) => {
        if (offsets.set(child, offset).size < family.size) return
        for (const [each, start] of offsets) {
          this.#pending.delete(each)
          this.positions.set(each, start)
        }
        this.#give(group, offsets, false)
      })
    }
  }

  #give(group: Group, offsets: ReadonlyMap<number, number>, isForNextAssignment: boolean): void {
    const { turn, starts } = this.#parts
    if (this.#isOver && !hasOffsets(group, this.#topic)) return
    const partitions = [...offsets.keys()].sort((a, b) => a - b)
    const range = { topic: this.#topic, topicId: this.#topicId, from: partitions[0]!, to: partitions.at(-1)! + 1 }
    const offsetOf = (partition: number) => offsets.get(partition)
    starts.give(group, { ...range, commitTimestampMs: turn.wallMs, offsetOf }, isForNextAssignment)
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
