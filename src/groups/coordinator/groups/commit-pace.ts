// Measures how fast a committed offset advances, over the last 30 to 60 seconds of its commits. Pure.

const WINDOW_MS = 30_000
/** Consumers commit every few seconds. Only a longer pause counts as standing still. */
const PAUSE_MS = 10_000

/** The overhead of a `CommitPace`. */
export const PACE_BYTES = 96

interface Commit {
  readonly offset: number
  readonly commitTimestampMs: number
}

export class CommitPace {
  #fromOffset = Number.POSITIVE_INFINITY
  #fromMs = 0
  /** This commit becomes the window's start once it is old enough. */
  #nextOffset = 0
  #nextMs = 0

  /** A group that was reset to an earlier offset, or that has paused for a whole window, starts anew. */
  add(before: Commit, { offset, commitTimestampMs }: Commit): void {
    const isNew =
      this.#fromOffset === Number.POSITIVE_INFINITY || commitTimestampMs - before.commitTimestampMs > WINDOW_MS
    if (offset < before.offset) this.#restart({ offset, commitTimestampMs })
    else if (isNew) this.#restart(before)
    if (commitTimestampMs - this.#nextMs < WINDOW_MS) return
    this.#fromOffset = this.#nextOffset
    this.#fromMs = this.#nextMs
    this.#nextOffset = offset
    this.#nextMs = commitTimestampMs
  }

  recordsPerSecond(last: Commit, wallMs: number): number {
    const idleMs = wallMs - last.commitTimestampMs
    const ms = last.commitTimestampMs + Math.max(0, idleMs - PAUSE_MS) - this.#fromMs
    // A group that commits seldom has a longer window.
    const hasStopped = idleMs > Math.max(WINDOW_MS, 2 * (last.commitTimestampMs - this.#fromMs))
    return hasStopped || ms <= 0 ? 0 : (1000 * (last.offset - this.#fromOffset)) / ms
  }

  #restart({ offset, commitTimestampMs }: Commit): void {
    this.#fromOffset = this.#nextOffset = offset
    this.#fromMs = this.#nextMs = commitTimestampMs
  }
}
