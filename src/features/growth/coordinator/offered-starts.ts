// The starts of a group that has never committed. They are offered to its members, and stored only with its first
// commit. A group may never commit, and would then return to a stored start at every restart and rebalance. Pure.
//
// Invariant: a partition's start is offered to one assignment of it. A later one applies `auto.offset.reset`, as in the
// group's other partitions.

import type { Uuid } from '../../../base/model/uuid.ts'
import type { Group, GroupHome } from '../../../groups/coordinator/groups/group.ts'
import type { CommittedOffset } from '../../../groups/coordinator/groups/offsets.ts'
import { assignmentsOf } from './owners.ts'
import { type Starts, startOf } from './start-offsets.ts'

const NO_OFFSETS: ReadonlyMap<number, CommittedOffset> = new Map()

interface Offer {
  readonly starts: Starts
  /** The first assignment in which each partition was seen. */
  readonly assignments: Map<number, string>
}

export class OfferedStarts {
  readonly #offers = new WeakMap<GroupHome, readonly Offer[]>()

  /** A new coordinator finds partitions that are assigned already, and offers their starts to no later assignment. */
  offer(group: Group, starts: Starts): void {
    const assigned = [...assignmentsOf(group, starts.topic, starts.topicId)]
    const assignments = new Map(assigned.filter(([partition]) => startOf(starts, partition) !== null))
    this.#offers.set(group.home, [...(this.#offers.get(group.home) ?? []), { starts, assignments }])
  }

  /** Returns the starts for an OffsetFetch. One that comes before the assignment, as a monitor's may, uses none up. */
  fetch(group: Group, topicId: Uuid, partitions: readonly number[]): ReadonlyMap<number, CommittedOffset> {
    const offers = this.#offers.get(group.home)?.filter(({ starts }) => starts.topicId === topicId) ?? []
    if (offers.length === 0) return NO_OFFSETS

    const current = assignmentsOf(group, offers[0]!.starts.topic, topicId)
    const offsets = new Map<number, CommittedOffset>()
    for (const { starts, assignments } of offers) {
      for (const partition of partitions) {
        const start = startOf(starts, partition)
        if (start === null) continue
        const assignment = current.get(partition)
        if (assignment !== undefined && !assignments.has(partition)) assignments.set(partition, assignment)
        if (assignments.get(partition) === assignment) offsets.set(partition, start)
      }
    }
    return offsets
  }

  /** Ends the group's offers, and returns their starts. */
  take({ home }: Group): Starts[] {
    const offers = this.#offers.get(home) ?? []
    this.#offers.delete(home)
    return offers.map(({ starts }) => starts)
  }
}
