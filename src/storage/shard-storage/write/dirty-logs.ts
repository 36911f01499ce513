// Keeps the dirty logs of a shard, which are the journaled logs with batches that no segment has yet. A journal file
// can be reused only when no such batch depends on it. So this class answers two questions: which is the oldest journal
// write that is still needed, and which logs need the writes before a given one.
//
// Journal writes are numbered, and a write's number is its sequence. Each dirty log is stored with a lower bound: its
// oldest undrained batch is in the write with that sequence, or in a later one. The exact sequence changes with each
// drain, and keeping the logs sorted by it would mean moving them each time. With bounds, the insertion order of a Map
// is enough, and a search stops at the first bound that is too high.
//
// Owner: the shard. Only drainer.ts uses it.
//
// Invariant: the bounds never decrease from the front of the map to its back. That holds because a log always joins at
// the back, with one of the journal's newest sequences: the first that is not fsynced, or that of the write which has
// just carried the log's batches (checkpoint/carrier.ts copies them to the journal's head).
import { KEPT } from '../../log/batch.ts'
import type { PartitionLog } from '../../log/partition-log.ts'

export class DirtyLogs {
  readonly #lowerBounds = new Map<PartitionLog, number>()
  readonly #unsyncedSequence: () => number

  /** `unsyncedSequence` returns the sequence before which every journal write is fsynced. */
  constructor(unsyncedSequence: () => number) {
    this.#unsyncedSequence = unsyncedSequence
  }

  get size(): number {
    return this.#lowerBounds.size
  }

  [Symbol.iterator](): Iterator<PartitionLog> {
    return this.#lowerBounds.keys()
  }

  /** Adds a log whose oldest undrained batch is not durable yet, or moves it to the back. */
  add(log: PartitionLog): void {
    this.addCarried(log, this.#unsyncedSequence())
  }

  /** Adds a log whose durable batches are all in the journal write `sequence` or in later ones. */
  addCarried(log: PartitionLog, sequence: number): void {
    // A Map keeps the position of a key that is set again, so the log is deleted first.
    this.#lowerBounds.delete(log)
    this.#lowerBounds.set(log, sequence)
  }

  delete(log: PartitionLog): void {
    this.#lowerBounds.delete(log)
  }

  /** Returns the sequence of the first journal write that may have an undrained batch. */
  oldestSequence(): number {
    let oldestSequence = this.#unsyncedSequence()
    for (const [log, lowerBound] of this.#lowerBounds) {
      if (lowerBound >= oldestSequence) break
      oldestSequence = Math.min(oldestSequence, this.#oldestSequenceOf(log, lowerBound))
    }
    return oldestSequence
  }

  /**
   * Yields the logs that have an undrained batch in a journal write before `sequence`, in the order of their bounds.
   */
  *before(sequence: number): Generator<PartitionLog> {
    for (const [log, lowerBound] of this.#lowerBounds) {
      if (lowerBound >= sequence) break
      if (this.#oldestSequenceOf(log, lowerBound) < sequence) yield log
    }
  }

  /** Returns the sequence of the oldest journal write that the log needs, or Infinity. A closed log needs none. */
  #oldestSequenceOf(log: PartitionLog, lowerBound: number): number {
    if (log.isClosed || log.tail === null || log.tail.count === 0) return Number.POSITIVE_INFINITY

    const { sequence } = log.tail.at(0)
    // A batch that recovery has kept in memory is in the checkpoint, and in no journal write. The batches after it were
    // appended after the log had joined, so the bound covers them.
    if (sequence === KEPT) return lowerBound
    // No journal write has taken the batch yet.
    if (sequence === 0) return this.#unsyncedSequence()
    return sequence
  }
}
