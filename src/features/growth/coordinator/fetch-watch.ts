// Finds out whether a group without any commit has read a parent up to its cut. Pure.
//
// Such a group may keep its offsets elsewhere, so its fetches are all that a broker sees. Clients fetch far ahead of
// what they handle, and a Fetch names no group. So the cut counts as passed only when no consumer at all has fetched
// before it for the group's `max.poll.interval.ms`, while one member has had the parent throughout.

import { UNFETCHED_FOR } from '../../../base/model/offset-marks.ts'
import type { BeginningParts } from './beginning.ts'

/** This is little beside the five minutes that the wait has by default. */
const ASK_EVERY_MS = 5000

export class FetchWatch {
  readonly cut: number
  /** A member begins the parent anew with another assignment, so that needs another watch. */
  readonly assignment: string
  readonly #parts: BeginningParts
  readonly #parent: { readonly topic: string; readonly partition: number }
  readonly #sinceMs: number
  #askAtMs = 0
  #quietMs = 0

  constructor(parts: BeginningParts, topic: string, partition: number, cut: number, assignment: string) {
    this.cut = cut
    this.assignment = assignment
    this.#parts = parts
    this.#parent = { topic, partition }
    this.#sinceMs = parts.turn.nowMs
  }

  /** After false, the caller asks again later. */
  isPassed(pollIntervalMs: number): boolean {
    const { turn, lookUp } = this.#parts
    if (turn.nowMs >= this.#askAtMs) {
      const watchedMs = turn.nowMs - this.#sinceMs
      this.#askAtMs = turn.nowMs + ASK_EVERY_MS
      lookUp({ ...this.#parent, timestamp: UNFETCHED_FOR, toOffset: this.cut }, (unfetchedMs) => {
        this.#quietMs = Math.min(unfetchedMs, watchedMs)
      })
    }
    return this.#quietMs > pollIntervalMs
  }
}
