// Slows a consumer down while all of its handlers fail, as when their database is away. Otherwise each failure would
// free a place for the next record, and the whole backlog would fail within moments.
//
// A failed handler's place stays empty for a time that doubles with each round of failures. One success ends that.

import { backoffMsAfter } from '../../base/lib/backoff.ts'
import { setTimeout } from '../../base/lib/timers.ts'
import { BACKOFF_MS } from '../routing/retries.ts'

/** This bounds how long one record that keeps failing can delay the records of other partitions and keys. */
const COOLING_MS_MAX = 1000

export class Cooling {
  /** The number of places that stay empty. */
  emptyPlaceCount = 0
  /** The number of handlers that have failed since the last one that has succeeded. The owner resets it. */
  failureStreak = 0
  readonly #concurrency: number
  readonly #onCooled: () => void

  constructor(concurrency: number, onCooled: () => void) {
    this.#concurrency = concurrency
    this.#onCooled = onCooled
  }

  /** Returns whether the place stays empty for the longest time. */
  onFailure(): boolean {
    const round = Math.floor(this.failureStreak++ / this.#concurrency)
    if (round === 0) return false
    this.emptyPlaceCount++
    const cooled = () => {
      this.emptyPlaceCount--
      this.#onCooled()
    }
    const coolingMs = backoffMsAfter(round - 1, BACKOFF_MS, COOLING_MS_MAX)
    setTimeout(cooled, coolingMs).unref()
    return coolingMs === COOLING_MS_MAX
  }
}
