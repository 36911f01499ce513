// Decides which broker is marked as slow, from what the leaders report of their replicas. Pure.
//
// Invariant: one broker at most is slow. Leaders go on watching it, and it returns when none has reported it for its
// backoff.

import { nextBackoffMs } from '../../base/lib/backoff.ts'
import { NO_BROKER } from '../../base/model/ids.ts'
import { slowBrokerOf } from '../metadata/balance-state.ts'
import type { MetadataImage } from '../metadata/image.ts'

/** The backoff doubles each time that a broker is slow again within `RELAPSE_MS`. */
const BACKOFF_MS_MIN = 10_000
const BACKOFF_MS_MAX = 600_000
const RELAPSE_MS = 1_800_000
/** A marked broker without a report for this long, two heartbeats by default, gives way to one that is slow now. */
const RECOVERED_MS = 4000

export class SlowBroker {
  readonly #image: MetadataImage
  readonly #startedMs: number
  readonly #reportedMs = new Map<number, number>()
  readonly #returns = new Map<number, { readonly atMs: number; readonly nextBackoffMs: number }>()
  #backoffMs = BACKOFF_MS_MIN

  constructor(image: MetadataImage, nowMs: number) {
    this.#image = image
    this.#startedMs = nowMs
  }

  /** Returns whether the broker is to be marked now. */
  onReported(id: number, nowMs: number): boolean {
    if (!this.#image.brokers.isAlive(id)) return false
    this.#reportedMs.set(id, nowMs)

    const markedId = slowBrokerOf(this.#image)
    if (markedId !== NO_BROKER) {
      if (this.#image.brokers.isAlive(markedId) && this.#unreportedMs(markedId, nowMs) < RECOVERED_MS) return false
      this.#noteReturn(markedId, nowMs)
    }

    const last = this.#returns.get(id)
    this.#backoffMs = last !== undefined && nowMs - last.atMs < RELAPSE_MS ? last.nextBackoffMs : BACKOFF_MS_MIN
    return true
  }

  /** Returns whether the mark is to be removed now. A fenced broker needs none, and leaves it to the next. */
  hasEnded(nowMs: number): boolean {
    const id = slowBrokerOf(this.#image)
    if (this.#image.brokers.isAlive(id) && this.#unreportedMs(id, nowMs) < this.#backoffMs) return false
    this.#noteReturn(id, nowMs)
    return true
  }

  reported(nowMs: number): number[] {
    return [...this.#reportedMs].flatMap(([id, atMs]) =>
      nowMs - atMs < BACKOFF_MS_MIN && this.#image.brokers.isAlive(id) ? id : [],
    )
  }

  #unreportedMs(id: number, nowMs: number): number {
    return nowMs - (this.#reportedMs.get(id) ?? this.#startedMs)
  }

  #noteReturn(id: number, nowMs: number): void {
    this.#returns.set(id, { atMs: nowMs, nextBackoffMs: nextBackoffMs(this.#backoffMs, BACKOFF_MS_MAX) })
  }
}
