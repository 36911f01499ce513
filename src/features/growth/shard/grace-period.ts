// Times one parent's grace period under one leader: it says when the producers have stopped sending strays. Pure.
//
// No broker can know that. So this decides only how many records are refused later, and never their order.

/** Every healthy broker shows the new number of partitions by then. */
export const ANNOUNCED_MS = 200
/** A send of kafkajs that crosses a hang-up must fail at every leader, so all have begun their whole nudges by then. */
export const HANG_UPS_FROM_MS = 2 * ANNOUNCED_MS
/**
 * When librdkafka has lost its last connection, it takes two ticks of its one-second timer to get metadata. Meanwhile
 * it places records by the old number of partitions, and sends nothing.
 */
const RECONNECTED_MS = HANG_UPS_FROM_MS + 2150
/** All other producers have been nudged long before those clients are back, and those send their backlog at once. */
const QUIET_AFTER_RECONNECTS_MS = 400
/** A producer that was nudged retries within this time, with the default backoffs of Java and librdkafka. */
const QUIET_MS = 1000
/** After an election, a producer may wait this long for its backoff and for the name of the new leader. */
const ELECTED_MS = 2000
/** A producer that ignores every nudge must not keep the children closed until the others' sends time out. */
const GRACE_MS_MAX = 10_000
/** Producers whose acknowledgements take this long have filled their connections, and may have strays queued behind. */
const STALLED_MS = 500

export interface GraceProgress {
  readonly endOffset: number
  readonly highWatermark: number
  readonly hasEnoughInSync: boolean
  readonly lastStrayMs: number
  readonly awaitsRetry: boolean
}

export interface GraceStart {
  /** The leadership has begun after the growth. */
  readonly isSuccessor: boolean
  readonly awaitsReconnects: boolean
}

export class GracePeriod {
  readonly #quietMs: number
  #quietFromMs: number
  #deadlineMs: number
  #checkedMs: number
  /** The high watermark has to reach this offset, which the log had at that time. */
  #goal = { offset: 0, sinceMs: 0 }

  constructor(nowMs: number, { isSuccessor, awaitsReconnects }: GraceStart) {
    const waitMs = awaitsReconnects ? RECONNECTED_MS - QUIET_AFTER_RECONNECTS_MS : ANNOUNCED_MS
    this.#quietMs = awaitsReconnects && !isSuccessor ? QUIET_AFTER_RECONNECTS_MS : QUIET_MS
    this.#quietFromMs = nowMs + (isSuccessor ? Math.max(waitMs, ELECTED_MS) : waitMs)
    this.#deadlineMs = nowMs + GRACE_MS_MAX
    this.#checkedMs = nowMs
  }

  /** The caller asks several times a second. The time in which the parent or its shard is stalled does not count. */
  isOver(progress: GraceProgress, nowMs: number): boolean {
    const { endOffset, highWatermark, hasEnoughInSync, lastStrayMs, awaitsRetry } = progress
    const passedMs = nowMs - this.#checkedMs
    this.#checkedMs = nowMs
    if (highWatermark >= this.#goal.offset) this.#goal = { offset: endOffset, sinceMs: nowMs }
    if (!hasEnoughInSync || passedMs >= STALLED_MS || nowMs >= this.#goal.sinceMs + STALLED_MS) {
      this.#quietFromMs = Math.max(this.#quietFromMs, nowMs + QUIET_MS - this.#quietMs)
      this.#deadlineMs += passedMs
    }

    const isQuiet = !awaitsRetry && nowMs >= Math.max(this.#quietFromMs, lastStrayMs) + this.#quietMs
    return isQuiet || nowMs >= this.#deadlineMs
  }
}
