// Tells the program which partitions it has gained and lost. `GroupReading` calls `announce` on the consumer's thread
// whenever it has brought its partitions in line with the assignment. This file does no I/O.
//
// The events come from comparing names with those that were last announced, and not from each release and start. That
// way the program hears nothing of a partition that is only restarted, as for a seek.
import { nameOf, type TopicPartition } from '../partitions.ts'

export type AssignmentListener = (change: 'assigned' | 'revoked', partitions: TopicPartition[]) => void

export interface AssignmentEventsOptions {
  /** This is the program's listener. If partitions are both revoked and assigned, it hears of the revoked first. */
  readonly onChange: AssignmentListener | undefined
  /** This is called with the name of each revoked partition, before the program's listener. */
  beforeRevoked(name: string): void
}

export class AssignmentEvents {
  readonly #options: AssignmentEventsOptions
  /** The program knows these partitions as its own. */
  readonly #announcedByName = new Map<string, TopicPartition>()

  constructor(options: AssignmentEventsOptions) {
    this.#options = options
  }

  /** Reports how `owned` differs from what it was at the last call. */
  announce(owned: readonly (TopicPartition & { readonly name: string })[]): void {
    const { onChange, beforeRevoked } = this.#options
    const ownedNames = new Set(owned.map(({ name }) => name))
    const revoked = [...this.#announcedByName.values()].filter((partition) => !ownedNames.has(nameOf(partition)))
    const assigned = owned
      .filter(({ name }) => !this.#announcedByName.has(name))
      .map(({ topic, partition }) => ({ topic, partition }))

    for (const partition of revoked) {
      const name = nameOf(partition)
      this.#announcedByName.delete(name)
      beforeRevoked(name)
    }
    // The map keeps copies, because the program may change the objects that it gets.
    for (const partition of assigned) this.#announcedByName.set(nameOf(partition), { ...partition })

    if (revoked.length > 0) onChange?.('revoked', revoked)
    if (assigned.length > 0) onChange?.('assigned', assigned)
  }
}
