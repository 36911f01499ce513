// The logs with undrained batches, in the order in which the journal frees their writes.
//
// Owner: the shard. Each log has a journal sequence; its oldest batch is in that write or a later one.
//
// Invariant: sequences never decrease from front to back. A log joins at the back: with the first sequence that is not
// fsynced if its oldest batch is new, or with the sequence of the write that has just carried it.
import { KEPT } from '../../log/batch.ts'
import type { PartitionLog } from '../../log/partition-log.ts'

export class DirtyLogs {
  readonly #since = new Map<PartitionLog, number>()
  readonly #unsyncedSequence: () => number

  /** Every journal write before `unsyncedSequence` is fsynced. */
  constructor(unsyncedSequence: () => number) {
    this.#unsyncedSequence = unsyncedSequence
  }

  get size(): number {
    return this.#since.size
  }

  [Symbol.iterator](): Iterator<PartitionLog> {
    return this.#since.keys()
  }

  /** Adds a log whose oldest batch is not durable yet. */
  add(log: PartitionLog): void {
    this.addCarried(log, this.#unsyncedSequence())
  }

  /** Adds a log whose durable batches are all in the write `sequence` or later. */
  addCarried(log: PartitionLog, sequence: number): void {
    this.#since.delete(log)
    this.#since.set(log, sequence)
  }

  delete(log: PartitionLog): void {
    this.#since.delete(log)
  }

  /** The first journal write that may have an undrained batch. */
  oldestSequence(): number {
    let oldest = this.#unsyncedSequence()
    for (const [log, since] of this.#since) {
      if (since >= oldest) break
      oldest = Math.min(oldest, this.#oldestOf(log, since))
    }
    return oldest
  }

  /** Yields the logs with a batch in a journal write before `sequence`, oldest first. */
  *before(sequence: number): Generator<PartitionLog> {
    for (const [log, since] of this.#since) {
      if (since >= sequence) break
      if (this.#oldestOf(log, since) < sequence) yield log
    }
  }

  /** The sequence of the log's oldest batch. A deleted log needs none of its batches. */
  #oldestOf(log: PartitionLog, since: number): number {
    if (log.isClosed || log.tail === null || log.tail.count === 0) return Number.POSITIVE_INFINITY
    const { sequence } = log.tail.at(0)
    // A kept batch is in no journal write. The batches after it came after the log joined.
    if (sequence === KEPT) return since
    return sequence || this.#unsyncedSequence()
  }
}
