// The logs with batches that no segment has, in the order in which the journal frees their groups.
//
// Owner: the shard. Each log has a journal sequence; its oldest batch is in that group or a later one.
//
// Invariant: sequences never fall from front to back. A log joins at the back: with the first sequence that is not synced when its
//            oldest batch is new, and with the group's own sequence when that group has just carried it.
import { KEPT } from '../../log/batch.ts'
import type { PartitionLog } from '../../log/partition-log.ts'

export class DirtyLogs {
  readonly #since = new Map<PartitionLog, number>()
  readonly #unsyncedSequence: () => number

  /** `unsyncedSequence`: every journal group before it is synced. */
  constructor(unsyncedSequence: () => number) {
    this.#unsyncedSequence = unsyncedSequence
  }

  get size(): number {
    return this.#since.size
  }

  [Symbol.iterator](): Iterator<PartitionLog> {
    return this.#since.keys()
  }

  /** The log's oldest batch is not durable yet. */
  add(log: PartitionLog): void {
    this.addCarried(log, this.#unsyncedSequence())
  }

  /** All durable batches of the log lie in the group `sequence`, or behind. */
  addCarried(log: PartitionLog, sequence: number): void {
    this.#since.delete(log)
    this.#since.set(log, sequence)
  }

  delete(log: PartitionLog): void {
    this.#since.delete(log)
  }

  /** The first group that may have a batch which no segment has. */
  oldestSequence(): number {
    let oldest = this.#unsyncedSequence()
    for (const [log, since] of this.#since) {
      if (since >= oldest) break
      oldest = Math.min(oldest, this.#oldestOf(log, since))
    }
    return oldest
  }

  /** Logs with a batch in a group before `sequence`, oldest first. */
  *before(sequence: number): Generator<PartitionLog> {
    for (const [log, since] of this.#since) {
      if (since >= sequence) break
      if (this.#oldestOf(log, since) < sequence) yield log
    }
  }

  /** The group of the log's oldest batch. Nothing is needed of a log that is deleted. */
  #oldestOf(log: PartitionLog, since: number): number {
    if (log.isClosed || log.tail === null || log.tail.count === 0) return Number.POSITIVE_INFINITY
    const { sequence } = log.tail.at(0)
    // No group has a kept batch. The batches behind it came after the log joined.
    if (sequence === KEPT) return since
    return sequence || this.#unsyncedSequence()
  }
}
