// Times the flush of one parent under one leader: it says when the producers have stopped sending strays. Pure.
//
// No broker can know that. So this decides only how many records are refused later, and never their order.

/** Every healthy broker shows the new number of partitions by then. */
export const ANNOUNCED_MS = 200
/** A producer that was nudged retries within this time, with the default backoffs of Java and librdkafka. */
const QUIET_MS = 1000
/** After an election, a producer may wait this long for its backoff and for the name of the new leader. */
const ELECTED_MS = 2000
/** A producer that ignores every nudge must not keep the children closed until the others' sends time out. */
const FLUSH_MS_MAX = 10_000
/** Producers whose acknowledgements take this long have filled their connections, and may have strays queued behind. */
const STALLED_MS = 500

export interface FlushProgress {
  readonly endOffset: number
  readonly highWatermark: number
  readonly hasEnoughInSync: boolean
  readonly lastStrayMs: number
  readonly awaitsRetry: boolean
}

export class ParentFlush {
  #quietFromMs: number
  #deadlineMs: number
  #checkedMs: number
  /** The high watermark has to reach this offset, which the log had at that time. */
  #goal = { offset: 0, sinceMs: 0 }

  /** `isSuccessor` says that the leadership has begun after the growth. */
  constructor(nowMs: number, isSuccessor: boolean) {
    this.#quietFromMs = nowMs + (isSuccessor ? ELECTED_MS : ANNOUNCED_MS)
    this.#deadlineMs = nowMs + FLUSH_MS_MAX
    this.#checkedMs = nowMs
  }

  /** The caller asks several times a second. The time in which the parent or its shard is stalled does not count. */
  isOver(progress: FlushProgress, nowMs: number): boolean {
    const { endOffset, highWatermark, hasEnoughInSync, lastStrayMs, awaitsRetry } = progress
    const passedMs = nowMs - this.#checkedMs
    this.#checkedMs = nowMs
    if (highWatermark >= this.#goal.offset) this.#goal = { offset: endOffset, sinceMs: nowMs }
    if (!hasEnoughInSync || passedMs >= STALLED_MS || nowMs >= this.#goal.sinceMs + STALLED_MS) {
      this.#quietFromMs = Math.max(this.#quietFromMs, nowMs)
      this.#deadlineMs += passedMs
    }

    const isQuiet = !awaitsRetry && nowMs >= Math.max(this.#quietFromMs, lastStrayMs) + QUIET_MS
    return isQuiet || nowMs >= this.#deadlineMs
  }
}
