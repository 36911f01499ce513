// Remembers which offsets each reader has lately looked up in one parent. A group's coordinator learns from this where
// a new member has begun: see groups/coordinator/groups/growth/late-start.ts. Pure.

import { Beginning } from '../../../base/model/growth.ts'
import { EARLIEST, LATEST } from '../../../base/model/offset-marks.ts'

/** With more readers the notes begin anew, since a missing one could make a reader seem to have begun at the end. */
const READERS_MAX = 10_000
const NEVER = Number.NEGATIVE_INFINITY

/** The last time at which a reader has asked for each kind of offset. */
interface LookUps {
  endMs: number
  startMs: number
  timeMs: number
}

export class PositionNotes {
  /** The last time at which any consumer has fetched the log's first record. */
  readFromStartMs = NEVER
  readonly #byReader = new Map<number, LookUps>()
  /** The notes have everything from this time on. */
  #completeFromMs = NEVER

  note(reader: number, timestamp: number, nowMs: number): void {
    if (this.#byReader.size >= READERS_MAX) this.beginAnew(nowMs)
    const lookUps = this.#byReader.get(reader) ?? { endMs: NEVER, startMs: NEVER, timeMs: NEVER }
    lookUps[timestamp === LATEST ? 'endMs' : timestamp === EARLIEST ? 'startMs' : 'timeMs'] = nowMs
    this.#byReader.set(reader, lookUps)
  }

  beginAnew(nowMs: number): void {
    this.#byReader.clear()
    this.#completeFromMs = nowMs
  }

  /** `seesAllFetches` is false if a consumer may be sent to a follower before its fetch reaches the log. */
  beginningOf(reader: number, sinceMs: number, seesAllFetches: boolean): Beginning {
    const lookUps = this.#byReader.get(reader)
    if (lookUps === undefined || this.#completeFromMs >= sinceMs) return Beginning.Unknown
    if (lookUps.timeMs >= sinceMs) return Beginning.AtTime
    if (lookUps.endMs < sinceMs) return Beginning.Unknown
    if (lookUps.startMs < sinceMs) return Beginning.AtEnd
    // Programs that report their lag ask for both ends.
    return seesAllFetches && this.readFromStartMs < sinceMs ? Beginning.AtEndOrNotYet : Beginning.Unknown
  }
}
