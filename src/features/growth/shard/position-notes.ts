// Remembers which offsets readers have lately looked up and fetched in one parent. A group's coordinator learns from
// this where a group without commits is: see beginning.ts and fetch-watch.ts in features/growth/coordinator. Pure.

import { EARLIEST, LATEST } from '../../../base/model/offset-marks.ts'
import type { Beginning } from '../model/growth.ts'

/** With more readers the notes begin anew, since a missing one could make a reader seem to have begun at the end. */
const READERS_MAX = 10_000
/** A member may look its time up again until its coordinator asks, about ten seconds after the group has begun. */
const SAME_BEGINNING_MS = 30_000
const NEVER = Number.NEGATIVE_INFINITY

/** The last time at which a reader has asked for each kind of offset. */
interface LookUps {
  endMs: number
  startMs: number
  timeMs: number
  /** The earliest of the times that it has lately looked up. */
  timestamp: number
}

export class PositionNotes {
  /** The last time at which any consumer has fetched the log's first record. */
  readFromStartMs = NEVER
  readonly #byReader = new Map<number, LookUps>()
  /** The notes have everything from this time on. */
  #completeFromMs = NEVER
  /** No consumer has fetched before this offset since that time. */
  #unfetched: { readonly before: number; readonly leaderEpoch: number; sinceMs: number } | null = null

  noteFetch(offset: number, logStartOffset: number, nowMs: number): void {
    if (offset <= logStartOffset) this.readFromStartMs = nowMs
    if (this.#unfetched !== null && offset < this.#unfetched.before) this.#unfetched.sinceMs = nowMs
  }

  /** Returns the time of the last fetch before the offset, or of the first such question if that is later. */
  unfetchedSince(before: number, leaderEpoch: number, nowMs: number): number {
    if (this.#unfetched === null || this.#unfetched.before < before || this.#unfetched.leaderEpoch !== leaderEpoch)
      this.#unfetched = { before, leaderEpoch, sinceMs: nowMs }
    return Math.max(this.#unfetched.sinceMs, this.#completeFromMs)
  }

  note(reader: number, timestamp: number, nowMs: number): void {
    if (this.#byReader.size >= READERS_MAX) this.beginAnew(nowMs)
    const lookUps = this.#byReader.get(reader) ?? { endMs: NEVER, startMs: NEVER, timeMs: NEVER, timestamp: 0 }
    if (timestamp === LATEST) lookUps.endMs = nowMs
    else if (timestamp === EARLIEST) lookUps.startMs = nowMs
    else if (timestamp >= 0) {
      const isSameBeginning = nowMs < lookUps.timeMs + SAME_BEGINNING_MS
      lookUps.timestamp = isSameBeginning ? Math.min(lookUps.timestamp, timestamp) : timestamp
      lookUps.timeMs = nowMs
    }
    this.#byReader.set(reader, lookUps)
  }

  beginAnew(nowMs: number): void {
    this.#byReader.clear()
    this.#completeFromMs = nowMs
  }

  /**
   * Returns null if the reader may have begun at the first record. `seesAllFetches` is false if a consumer may be sent
   * to a follower before its fetch reaches the log.
   */
  beginningOf(reader: number, sinceMs: number, seesAllFetches: boolean): Beginning | null {
    const lookUps = this.#byReader.get(reader)
    if (lookUps === undefined || this.#completeFromMs >= sinceMs) return null
    if (lookUps.timeMs < sinceMs && lookUps.endMs < sinceMs) return null

    const timestamp = lookUps.timeMs >= sinceMs ? lookUps.timestamp : LATEST
    // Programs that report their lag ask for both ends.
    const mayBeFirst = lookUps.startMs >= sinceMs
    const mayHaveReadFirst = !seesAllFetches || this.readFromStartMs >= sinceMs
    return mayBeFirst && mayHaveReadFirst ? null : { timestamp, mayBeFirst, isFirstUnread: !mayHaveReadFirst }
  }
}
