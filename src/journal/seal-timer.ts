// Seals the journal soon after it has become idle. Only a later write proves that an earlier one was complete, so
// without a seal, damage to the last write would look like a write that a crash has torn.
//
// Owner: the shard.
import type { Journal } from './journal.ts'

/**
 * A journal is sealed after it was idle for between one and two of these. With less, a light load would pay two fsyncs
 * for each batch.
 */
const INTERVAL_MS = 50

export class SealTimer {
  #dueAtMs = Number.POSITIVE_INFINITY
  /** The journal's sequence when the timer was set. Setting it anew at each write would cost a system call a tick. */
  #sequence = 0

  /** When `run` must be called at the latest: Infinity for never. */
  get dueAtMs(): number {
    return this.#dueAtMs
  }

  /** Called once a tick, after the journal's turn. */
  run(journal: Journal, nowMs: number): void {
    if (this.#dueAtMs !== Number.POSITIVE_INFINITY) {
      if (nowMs < this.#dueAtMs) return
      if (journal.isIdle && journal.unsyncedSequence === this.#sequence) journal.seal()
    }
    this.#dueAtMs = journal.needsSeal ? nowMs + INTERVAL_MS : Number.POSITIVE_INFINITY
    this.#sequence = journal.unsyncedSequence
  }
}
