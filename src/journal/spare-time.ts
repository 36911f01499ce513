// Says whether a shard may wait for its disk. To wait for a sync, and to go on in the same tick, costs less than to sleep until the doorbell
// rings, and is sooner. But whoever comes meanwhile waits too. So a shard waits as long as it has slept, and no longer: a busy one does not.
// A wait in which nobody has come is free.
//
// This class also says whether the disk syncs quickly. On such a disk producers with acks=1 wait for the sync too. They lose little
// time, and the shard saves a wake-up.
//
// Owner: the shard.
import type { Clock } from '../lib/env.ts'
import type { TickClock } from '../observe/histograms.ts'

/** A shard saves up no more than this. */
const SAVED_MS_MAX = 20
/** A disk is slow at times. If a sync took longer than the wait for it, the shard sleeps for this long before it waits again. */
const DEBT_MS = 20
/** Groups that take less on average are quick. The time counts from the tick that begins a group to the tick that sees it synced. */
const QUICK_GROUP_MICROS = 700
/** A group counts as this at most, so that one stall of a quick disk changes nothing. */
const SLOW_GROUP_MICROS = 2 * QUICK_GROUP_MICROS
/** The newest group is one part in so many of the average. */
const AVERAGED_GROUPS = 8

export class SpareTime {
  readonly #clock: Clock
  readonly #tick: TickClock
  #savedMs = 0
  /** The end of the last tick, or the beginning of a wait. */
  #sinceMs = Number.POSITIVE_INFINITY
  /** The last wait has cost so much of the saved time. */
  #paidMs = 0
  /** A reading of the tick's clock. */
  #groupStartedAt = 0
  /** A disk is slow until it has shown otherwise. */
  #averageGroupMicros = SLOW_GROUP_MICROS

  constructor(clock: Clock, tick: TickClock) {
    this.#clock = clock
    this.#tick = tick
  }

  get isThere(): boolean {
    return this.#savedMs > 0
  }

  get isDiskQuick(): boolean {
    return this.#averageGroupMicros < QUICK_GROUP_MICROS
  }

  onGroupStarted(): void {
    this.#groupStartedAt = this.#tick.micros
  }

  onGroupSynced(): void {
    const micros = Math.min((this.#tick.micros - this.#groupStartedAt) >>> 0, SLOW_GROUP_MICROS)
    this.#averageGroupMicros += ((micros - this.#averageGroupMicros) / AVERAGED_GROUPS) | 0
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

  /** Nobody has come since the last wait began. */
  giveBack(): void {
    this.#savedMs += this.#paidMs
    this.#paidMs = 0
  }
}
