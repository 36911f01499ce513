// Decides when a journal is sealed, which records its last fsynced write in the manifest. Without a seal, damage to the
// journal's end would look like a write that a crash has torn.
//
// Owner: the shard.

/**
 * A journal is sealed after it was idle for between one and two of these. With less, a light load would pay two fsyncs
 * for each batch.
 */
const IDLE_MS = 50
/** A journal that is never idle is sealed this often, which adds one fsync to at least twenty. */
const BUSY_MS = 1000

export class SealTimer {
  #dueAtMs = Number.POSITIVE_INFINITY
  /** The last fsynced write when the timer was set. Setting it anew at each write would cost a system call a tick. */
  #seenSequence = 0
  #sealedSequence = 0
  #unsealedSinceMs = 0

  /** When `takeDue` must be called at the latest: Infinity for never. */
  get dueAtMs(): number {
    return this.#dueAtMs
  }

  /** Returns whether the journal must be sealed now. Called once a tick, with the last fsynced write. */
  takeDue(syncedSequence: number, nowMs: number): boolean {
    if (syncedSequence === this.#sealedSequence) return false
    if (this.#dueAtMs === Number.POSITIVE_INFINITY) this.#unsealedSinceMs = nowMs
    else if (nowMs < this.#dueAtMs) return false
    else if (syncedSequence === this.#seenSequence || nowMs - this.#unsealedSinceMs >= BUSY_MS) {
      this.#sealedSequence = syncedSequence
      this.#dueAtMs = Number.POSITIVE_INFINITY
      return true
    }
    this.#seenSequence = syncedSequence
    this.#dueAtMs = nowMs + IDLE_MS
    return false
  }
}
