// The time by which a node stamps what it stores, and by which it expires that. Deleted records do not come back, so a
// wrong clock must neither expire anything, nor give stamps that the right clock would expire. Two checks see to that:
//
//   1. A wall clock that is far from that of the cluster's majority is replaced by that one.
//   2. If the result is far from the trusted time, stamps take the later of the two, and expiry takes the earlier.
//
// Neither check can tell a long downtime from a clock that is ahead at a start. So expiry leaves it out for a while.
//
// Thread: any. The control thread keeps both times in shared memory: see server/broker/time/README.md. Every reading is
// checked, so no thread goes by a jump even once.

import { CLOCK_STEPS_BYTES, ClockSteps } from './clock-steps.ts'
import type { Clock } from './env.ts'
import { SKIPPED_TIME_BYTES, SkippedTime } from './skipped-time.ts'

/** Two nodes' clocks agree if they differ by no more than this. A heartbeat takes a few seconds at most. */
export const CLOCKS_APART_MS_MAX = 60_000

/** Slewing moves a clock far less between two looks at it. */
const STEP_MS_MAX = 1000

/** These two are a time less the monotonic one, which all threads share. NaN is unknown, and passes each check. */
const MAJORITY = 0
const TRUSTED = 1
/** A clock may leave the trusted time by this much. */
const TOLERANCE = 2
/** This one is a monotonic time: see `awaitsCheck`. */
const AWAITED_UNTIL = 3
/** The stamps were last seen at this distance, and at that monotonic time. */
const STAMPS = 4
const STAMPS_SEEN = 5
/** During a doubted jump ahead, expiry is this far behind the trusted time: see `WallClockGuard.lagMs`. */
const LAG = 6
/** These three are a `Downtime`. */
const DOWNTIME = 7
const DOWNTIME_FROM = 8
const DOWNTIME_UNTIL = 9
const DISTANCES = 10
const DISTANCES_BYTES = DISTANCES * Float64Array.BYTES_PER_ELEMENT

/** Expiry is behind by `ms` while the trusted time is between the other two. A corrected clock leaves that span. */
export interface Downtime {
  readonly ms: number
  readonly fromMs: number
  readonly untilMs: number
}

export function createTimeMemory(): SharedArrayBuffer {
  const memory = new SharedArrayBuffer(DISTANCES_BYTES + CLOCK_STEPS_BYTES + SKIPPED_TIME_BYTES)
  new Float64Array(memory, 0, DISTANCES).fill(Number.NaN)
  return memory
}

export class NodeTime {
  /** This is the machine's clock. The other one's wall time is `stampMs`. */
  readonly ownClock: Clock
  readonly stampingClock: Clock
  readonly steps: ClockSteps
  readonly skipped: SkippedTime
  readonly #distances: Float64Array

  constructor(clock: Clock, memory: SharedArrayBuffer) {
    this.ownClock = clock
    this.stampingClock = { nowMs: () => clock.nowMs(), sleep: (ms) => clock.sleep(ms), wallMs: () => this.stampMs() }
    this.steps = new ClockSteps(memory, DISTANCES_BYTES)
    this.skipped = new SkippedTime(memory, DISTANCES_BYTES + CLOCK_STEPS_BYTES)
    this.#distances = new Float64Array(memory, 0, DISTANCES)
  }

  /** Whether stamps or expiry leave the machine's clock now. */
  get isCorrected(): boolean {
    const nowMs = this.ownClock.nowMs()
    const wallMs = this.ownClock.wallMs()
    return this.agreedMs(nowMs, wallMs) !== wallMs || this.#jumpMs(nowMs, wallMs) !== 0
  }

  /**
   * Whether the node is alone, or has learnt its cluster's time since its start. Until then `expiryMs` is behind by the
   * node's downtime and more, which does no harm to retention, and `stampMs` may be wrong.
   */
  get isChecked(): boolean {
    return Number.isNaN(this.#distances[AWAITED_UNTIL]!)
  }

  /** Whether the time is not checked, but is likely to be within seconds. */
  get awaitsCheck(): boolean {
    return this.ownClock.nowMs() < this.#distances[AWAITED_UNTIL]!
  }

  /** Sets the monotonic time at which `awaitsCheck` ends. NaN says that the time is checked. */
  awaitCheckUntil(untilMs: number): void {
    this.#distances[AWAITED_UNTIL] = untilMs
  }

  /** The majority's time is the monotonic one plus this. NaN forgets it. */
  setMajority(distanceMs: number): void {
    this.#distances[MAJORITY] = distanceMs
  }

  setTrusted(distanceMs: number, toleranceMs: number, lagMs = 0): void {
    this.#distances[LAG] = lagMs
    this.#distances[TRUSTED] = distanceMs
    this.#distances[TOLERANCE] = toleranceMs
  }

  setDowntime({ ms, fromMs, untilMs }: Downtime): void {
    this.#distances[DOWNTIME] = ms
    this.#distances[DOWNTIME_FROM] = fromMs
    this.#distances[DOWNTIME_UNTIL] = untilMs
  }

  /** Adds a step if the stamps have made one since the last call, and returns whether they have. */
  watchStamps(): boolean {
    const distances = this.#distances
    const nowMs = this.ownClock.nowMs()
    const distanceMs = this.stampMs(nowMs) - nowMs
    const hasStepped = !this.knowsStepsTo(nowMs + distanceMs, nowMs)
    if (hasStepped) {
      // Slewing may have moved the stamps a little since they were seen.
      const lastMs = Math.ceil(nowMs + distances[STAMPS]!) + STEP_MS_MAX
      const nextMs = Math.floor(distances[STAMPS_SEEN]! + distanceMs) - STEP_MS_MAX
      this.steps.add({ lastMs, nextMs, byMs: Math.round(distanceMs - distances[STAMPS]!) })
    }
    distances[STAMPS] = distanceMs
    distances[STAMPS_SEEN] = nowMs
    return hasStepped
  }

  /** Whether `steps` has each step up to this stamp, which was just read. It lacks one until the next watch. */
  knowsStepsTo(stampMs: number, nowMs = this.ownClock.nowMs()): boolean {
    return !(Math.abs(stampMs - nowMs - this.#distances[STAMPS]!) > STEP_MS_MAX)
  }

  /** Returns the latest stamp that is sure to be this old, both by `expiryMs` and in elapsed time. */
  stampOlderThan(ageMs: number): number {
    const stampMs = this.stampMs()
    if (!this.knowsStepsTo(stampMs)) return Number.NEGATIVE_INFINITY
    let olderMs = stampMs - ageMs
    for (const { nextMs, byMs } of this.steps.list().reverse())
      if (byMs > 0 && olderMs < nextMs + 2 * STEP_MS_MAX) olderMs -= byMs
    return Math.min(olderMs, this.expiryMs() - ageMs)
  }

  /** Whether other nodes give stamps too. */
  get hasMajority(): boolean {
    return !Number.isNaN(this.#distances[MAJORITY]!)
  }

  /** Returns the result of the first check. */
  agreedMs(nowMs = this.ownClock.nowMs(), wallMs = this.ownClock.wallMs()): number {
    const majorityMs = nowMs + this.#distances[MAJORITY]!
    return Math.abs(wallMs - majorityMs) > CLOCKS_APART_MS_MAX ? Math.round(majorityMs) : wallMs
  }

  stampMs(nowMs = this.ownClock.nowMs(), wallMs = this.ownClock.wallMs()): number {
    const agreedMs = this.agreedMs(nowMs, wallMs)
    return agreedMs - Math.min(0, this.#jumpMs(nowMs, agreedMs))
  }

  /** Whatever is deleted for its age goes by this time. */
  expiryMs(): number {
    const trustedMs = this.trustedMs()
    return trustedMs - this.#downtimeMs(trustedMs)
  }

  /** Returns the result of both checks. A table's lease goes by it, since its end deletes nothing. */
  trustedMs(): number {
    const nowMs = this.ownClock.nowMs()
    const agreedMs = this.agreedMs(nowMs)
    const jumpMs = this.#jumpMs(nowMs, agreedMs)
    return jumpMs > 0 ? agreedMs - jumpMs - this.#distances[LAG]! : agreedMs
  }

  /** Returns by how much `stampMs` is ahead of `expiryMs`. */
  doubtMs(): number {
    const nowMs = this.ownClock.nowMs()
    const jumpMs = this.#jumpMs(nowMs, this.agreedMs(nowMs))
    return (jumpMs > 0 ? jumpMs + this.#distances[LAG]! : Math.abs(jumpMs)) + this.#downtimeMs(this.trustedMs())
  }

  #downtimeMs(trustedMs: number): number {
    const distances = this.#distances
    return trustedMs >= distances[DOWNTIME_FROM]! && trustedMs < distances[DOWNTIME_UNTIL]! ? distances[DOWNTIME]! : 0
  }

  #jumpMs(nowMs: number, agreedMs: number): number {
    const jumpMs = agreedMs - nowMs - this.#distances[TRUSTED]!
    return Math.abs(jumpMs) > this.#distances[TOLERANCE]! ? Math.round(jumpMs) : 0
  }
}
