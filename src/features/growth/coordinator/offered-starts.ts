// The starts of a group that has never committed. They are offered to its members, and stored only with its first
// commit. A group may never commit, and would then return to a stored start at every restart and rebalance. Pure.
//
// Invariant: a partition's start is offered to one assignment of it. A later one applies `auto.offset.reset`, as in the
// group's other partitions.

import type { Uuid } from '../../../base/model/uuid.ts'
import type { Group, GroupHome } from '../../../groups/coordinator/groups/group.ts'
import type { CommittedOffset } from '../../../groups/coordinator/groups/offsets.ts'
import { assignmentsOf } from './owners.ts'
import { type Starts, startOf } from './starts.ts'

interface Offer {
  readonly start: CommittedOffset
  /** The assignment that gets the start. It is undefined until one has asked. */
  assignment: string | undefined
  /** This assignment has its position already, and the start is for the next one. */
  readonly passedOver: string | undefined
}

interface TopicOffers {
  readonly topic: string
  readonly byPartition: Map<number, Offer>
}

export class OfferedStarts {
  readonly #offers = new WeakMap<GroupHome, Map<Uuid, TopicOffers>>()

  /**
   * A new coordinator finds partitions that are assigned already, and offers their starts to no later assignment. The
   * opposite holds with `isForNextAssignment`.
   */
  offer(group: Group, starts: Starts, isForNextAssignment: boolean): void {
    const { topic, topicId, from, to } = starts
    const ofGroup = this.#offers.get(group.home) ?? new Map<Uuid, TopicOffers>()
    const offers = ofGroup.get(topicId) ?? { topic, byPartition: new Map<number, Offer>() }
    this.#offers.set(group.home, ofGroup.set(topicId, offers))

    const current = assignmentsOf(group, topic, topicId)
    for (let partition = from; partition < to; partition++) {
      const start = startOf(starts, partition)
      if (start === null) continue
      const present = current.get(partition)
      const [assignment, passedOver] = isForNextAssignment ? [undefined, present] : [present, undefined]
      offers.byPartition.set(partition, { start, assignment, passedOver })
    }
  }

  /** Returns the starts for an OffsetFetch. One that comes before the assignment, as a monitor's may, uses none up. */
  fetch(group: Group, topicId: Uuid, partitions: readonly number[]): Map<number, CommittedOffset> {
    const starts = new Map<number, CommittedOffset>()
    const offers = this.#offers.get(group.home)?.get(topicId)
    if (offers === undefined) return starts

    const current = assignmentsOf(group, offers.topic, topicId)
    for (const partition of partitions) {
      const offer = offers.byPartition.get(partition)
      const present = current.get(partition)
      if (offer === undefined || (present !== undefined && present === offer.passedOver)) continue
      offer.assignment ??= present
      if (offer.assignment === present) starts.set(partition, offer.start)
    }
    return starts
  }

  /** Returns whether the partition's next assignment gets a start. */
  isUnused({ home }: Group, topicId: Uuid, partition: number): boolean {
    const offer = this.#offers.get(home)?.get(topicId)?.byPartition.get(partition)
    return offer !== undefined && offer.assignment === undefined
  }

  withdraw({ home }: Group, topicId: Uuid, offsets: ReadonlyMap<number, number>): void {
    const offers = this.#offers.get(home)?.get(topicId)?.byPartition
    for (const [partition, offset] of offsets)
      if (offers?.get(partition)?.start.offset === offset) offers.delete(partition)
  }

  /** Ends the group's offers, and returns their starts. */
  take({ home }: Group, commitTimestampMs: number): Starts[] {
    const ofGroup = this.#offers.get(home)
    if (ofGroup === undefined) return []
    this.#offers.delete(home)
    return Array.from(ofGroup, ([topicId, { topic, byPartition }]) => {
      const to = [...byPartition.keys()].reduce((most, partition) => Math.max(most, partition + 1), 0)
      const offsetOf = (partition: number) => byPartition.get(partition)?.start.offset
      return { topic, topicId, from: 0, to, commitTimestampMs, offsetOf }
    })
  }
}
