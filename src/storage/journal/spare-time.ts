// Decides whether a shard may block on its disk. Blocking on an fsync and continuing in the same tick is cheaper and
// quicker than sleeping until the doorbell rings. But requests that arrive meanwhile wait too. So a shard may block for
// as long as it has been idle, and a busy one never does. A wait during which nothing arrived is free.
//
// This class also measures whether the disk fsyncs quickly. On such a disk producers with acks=1 wait for the fsync
// too. They lose little time, and the shard saves a wake-up.
//
// Owner: the shard.
import type { Clock } from '../../base/lib/env.ts'
import type { TickClock } from '../../base/observe/histograms.ts'

/** A shard saves up no more than this. */
const SAVED_MS_MAX = 20
/**
 * A disk is slow at times. If a wait for an fsync times out, the shard must be idle for this long before it blocks
 * again.
 */
const DEBT_MS = 20
/**
 * A disk is quick if its writes take less on average, from the tick that starts a write to the tick that sees it
 * fsynced.
 */
const QUICK_WRITE_MICROS = 700
/** A write counts as this at most, so that one stall of a quick disk changes nothing. */
const SLOW_WRITE_MICROS = 2 * QUICK_WRITE_MICROS
/** The newest write has a weight of one in this many in the moving average. */
const AVERAGED_WRITES = 8

export class SpareTime {
  readonly #clock: Clock
  readonly #tick: TickClock
  #savedMs = 0
  /** The end of the last tick, or the beginning of a wait. */
  #sinceMs = Number.POSITIVE_INFINITY
  /** The saved time that the last wait used up. */
  #paidMs = 0
  /** A reading of the tick's clock. */
  #writeStartedAt = 0
  /** A disk is slow until it has shown otherwise. */
  #averageWriteMicros = SLOW_WRITE_MICROS

  constructor(clock: Clock, tick: TickClock) {
    this.#clock = clock
    this.#tick = tick
  }

  get isAvailable(): boolean {
    return this.#savedMs > 0
  }

  get isDiskQuick(): boolean {
    return this.#averageWriteMicros < QUICK_WRITE_MICROS
  }

  onWriteStarted(): void {
    this.#writeStartedAt = this.#tick.micros
  }

  onWriteSynced(): void {
    const micros = Math.min((this.#tick.micros - this.#writeStartedAt) >>> 0, SLOW_WRITE_MICROS)
    this.#averageWriteMicros += ((micros - this.#averageWriteMicros) / AVERAGED_WRITES) | 0
  }

  /** A tick has ended. */
  fallAsleep(): void {
    this.#sinceMs = this.#clock.nowMs()
  }

  /** The next tick begins. */
  awake(nowMs: number): void {
    if (nowMs > this.#sinceMs) this.#savedMs = Math.min(this.#savedMs + nowMs - this.#sinceMs, SAVED_MS_MAX)
  }

  beginWait(): void {
    this.#sinceMs = this.#clock.nowMs()
  }

  /** The tick goes on, later than it began. */
  endWait(wasLongEnough: boolean): void {
    const nowMs = this.#clock.nowMs()
    this.#tick.read(nowMs)
    this.#paidMs = wasLongEnough ? nowMs - this.#sinceMs : 0
    this.#savedMs = wasLongEnough ? this.#savedMs - this.#paidMs : -DEBT_MS
  }

  /** Refunds the last wait, because nothing arrived during it. */
  refundWait(): void {
    this.#savedMs += this.#paidMs
    this.#paidMs = 0
  }
}
