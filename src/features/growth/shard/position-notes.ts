// Remembers which offsets each reader has lately looked up in one parent. A group's coordinator learns from this where
// a new member has begun: see features/growth/coordinator/beginning.ts. Pure.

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
