// Remembers what one partition of a grown topic has refused its idempotent producers for the time being. Pure.
//
// A nudge is a NOT_LEADER_OR_FOLLOWER for a stray, which makes its client fetch the new number of partitions. Most
// clients retry the batch in the same partition, so the batch after a nudge is always decided for good.
import { setNewest } from '../../../base/lib/set-newest.ts'

/**
 * The batches that were in flight behind a nudged one are refused too, or they would overtake it. This is half of the
 * usual `retry.backoff.ms`, so the pause ends while the client is silent.
 */
export const PAUSE_MS = 50
/** The client may have asked a broker that did not know of the growth yet, so a further stray is nudged again. */
const REPEAT_MS = 1000
/** Clients back off for a second at most before their first retry. */
const RETRY_MS_MAX = 2000
/** This is the default `request.timeout.ms`. A batch that was in flight has arrived or been given up by then. */
const IN_FLIGHT_MS_MAX = 30_000
/** Above this number of senders the oldest are forgotten, which costs them at most one more nudge. */
const SENDERS_MAX = 10_000

interface Nudge {
  readonly atMs: number
  /** A stray from this time on is nudged again. */
  repeatAtMs: number
  isRetried: boolean
}

interface RefusedBatch {
  readonly epoch: number
  readonly sequence: number
  readonly atMs: number
}

export class Senders {
  /** This is the time of the last stray that the parent took, or would have taken but for a nudge. */
  lastStrayMs = Number.NEGATIVE_INFINITY
  /** A nudge is wasted until the other brokers show the new number of partitions. */
  mayNudgeEarly = false
  readonly #nudges = new Map<number, Nudge>()
  /** The first batch that was refused of each producer that the log does not know. */
  readonly #firstBatches = new Map<number, RefusedBatch>()

  /** Another growth or another leadership begins, in which every sender is to be nudged again. */
  renew(): void {
    this.lastStrayMs = Number.NEGATIVE_INFINITY
    this.#nudges.clear()
  }

  isPaused(producerId: number, nowMs: number): boolean {
    return this.#nudges.size > 0 && nowMs < (this.#nudges.get(producerId)?.atMs ?? Number.NEGATIVE_INFINITY) + PAUSE_MS
  }

  /** The sender's next batch in order has come. */
  onBatch(producerId: number, nowMs: number): void {
    const nudge = this.#nudges.size > 0 ? this.#nudges.get(producerId) : undefined
    if (nudge === undefined || nudge.isRetried) return
    nudge.isRetried = true
    if (nowMs < nudge.repeatAtMs) nudge.repeatAtMs = nowMs + REPEAT_MS
  }

  /** Returns whether the sender's stray is to be refused with a nudge. */
  takeNudge(producerId: number, nowMs: number): boolean {
    if (nowMs < (this.#nudges.get(producerId)?.repeatAtMs ?? nowMs)) return false
    setNewest(
      this.#nudges,
      producerId,
      { atMs: nowMs, repeatAtMs: nowMs + IN_FLIGHT_MS_MAX, isRetried: false },
      SENDERS_MAX,
    )
    return true
  }

  /**
   * Returns whether a producer has yet to retry a nudged stray. kafkajs is not waited for, because it sends
   * the records to their new partitions instead.
   */
  awaitsRetry(nowMs: number): boolean {
    for (const { atMs, isRetried } of this.#nudges.values()) if (!isRetried && nowMs < atMs + RETRY_MS_MAX) return true
    return false
  }

  /** A log takes any sequence from a producer that it does not know, so it must be told which one comes first. */
  onFirstBatchRefused(producerId: number, epoch: number, sequence: number, nowMs: number): void {
    if (!this.overtakes(producerId, epoch, sequence, nowMs))
      setNewest(this.#firstBatches, producerId, { epoch, sequence, atMs: nowMs }, SENDERS_MAX)
  }

  /** Returns whether an earlier batch of this unknown producer was refused, and will be retried. */
  overtakes(producerId: number, epoch: number, sequence: number, nowMs: number): boolean {
    const first = this.#firstBatches.get(producerId)
    return first?.epoch === epoch && sequence > first.sequence && nowMs < first.atMs + IN_FLIGHT_MS_MAX
  }
}
