// Finds out where a member begins a parent in which its group has no offset. Pure.
//
// No request tells the coordinator the member's `auto.offset.reset`. The parent's leader knows, however, which offsets
// the member has asked for.
//
// Invariant: a `Beginning` is made while no member has the parent, so the leader's notes since then include the look-up
// by which the member has found its position. A later look-up of the end may only be for a report of its lag.

import { BEGINNING, EARLIEST, LATEST } from '../../../base/model/offset-marks.ts'
import type { Turn } from '../../../groups/coordinator/turn.ts'
import { ASKS_FOR_UNREAD, beginningOfOffset, readerOf } from '../model/growth.ts'
import type { GroupGrowths, LookUpOffset } from './contract.ts'
import type { Owner } from './owners.ts'

/** The question takes time to reach the leader, and the member's request may be the first thing after the start. */
const TRAVEL_MS = 1000
/** A member that has committed nothing has found its position by then. */
const POSITIONED_MS = 10_000

export interface BeginningParts {
  readonly turn: Turn
  readonly growths: GroupGrowths
  readonly lookUp: LookUpOffset
}

export class Beginning {
  /** It is LATEST or a time, or EARLIEST in any other case and in doubt. It is null until the leader has responded. */
  timestamp: number | null = null
  /** The parent has ended here before the member got it. It is undefined unless the leader has told. */
  endOffset: number | undefined
  readonly #parts: BeginningParts
  readonly #parent: { readonly topic: string; readonly partition: number }
  readonly #onKnown: () => void
  /** Another leader would not know what the member has asked for. */
  readonly #leaderEpoch: number
  readonly #sinceMs: number
  /** A member that has read the parent before may know its first offset, and so look nothing up, as librdkafka does. */
  readonly #isNewMember: boolean
  #askAtMs: number
  /** The member that was last seen with the parent, as the leader knows it. */
  #reader: number | null = null
  #isAsked = false

  constructor(parts: BeginningParts, topic: string, partition: number, isNewMember: boolean, onKnown: () => void) {
    this.#parts = parts
    this.#parent = { topic, partition }
    this.#onKnown = onKnown
    this.#isNewMember = isNewMember
    this.#leaderEpoch = parts.growths.leaderEpochOf(topic, partition)
    this.#sinceMs = parts.turn.nowMs
    this.#askAtMs = this.#sinceMs + POSITIONED_MS
    parts.lookUp({ ...this.#parent, timestamp: LATEST }, (offset) => {
      if (offset >= 0) this.endOffset = offset
    })
  }

  /** A member has had the parent, or none has come. Whoever gets it next needs another `Beginning`. */
  get isUsed(): boolean {
    return this.#reader !== null || this.#isAsked
  }

  /** Asks the leader once the member must have its position. */
  advance(owner: Owner | undefined, hasCommitted: boolean): void {
    const { nowMs } = this.#parts.turn
    if (owner !== undefined) {
      if (this.#reader === null) this.#askAtMs = nowMs + POSITIONED_MS
      this.#reader = readerOf(owner)
    }
    if (hasCommitted || nowMs >= this.#askAtMs) this.ask(hasCommitted)
  }

  ask(hasCommitted: boolean): void {
    if (this.#isAsked) return
    this.#isAsked = true
    if (this.#reader === null) {
      this.#know(EARLIEST)
      return
    }

    const { turn, lookUp } = this.#parts
    const withinMs = Math.ceil(turn.nowMs - this.#sinceMs) + TRAVEL_MS
    const question = {
      currentLeaderEpoch: this.#leaderEpoch,
      reader: this.#reader,
      withinMs,
      toOffset: ASKS_FOR_UNREAD,
    }
    lookUp({ ...this.#parent, timestamp: BEGINNING, ...question }, (offset) => {
      const found = beginningOfOffset(offset)
      // A member that has committed has fetched too.
      const isKnown =
        found !== null && (!found.mayBeFirst || hasCommitted) && (found.isFirstUnread || this.#isNewMember)
      this.#know(isKnown ? found.timestamp : EARLIEST)
    })
  }

  #know(timestamp: number): void {
    this.timestamp = timestamp
    this.#onKnown()
  }
}
