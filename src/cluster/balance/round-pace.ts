// Decides when the next round of the planner begins, and which scope it has. Pure. `BalanceDriver` has one for each
// term of its controller.
//
// A fixed interval would let the rounds of a large cluster occupy the control thread, so a pause grows with the time
// that planning takes. A full round of a million partitions takes seconds, and its pause many minutes. Repairs cannot
// wait that long, so urgent rounds have a pace of their own, and news ends both a pause and a long full round.
//
// Invariant: news stays pending until a round that has begun after it has ended.
//
// The times in this file were chosen, not measured.
import type { Outlook, Scope } from './planner.ts'

/** The pause after a round is at least `pauseMsMin`, and at least `pauseFactor` times as long as the planning took. */
interface Pace {
  readonly pauseMsMin: number
  readonly pauseFactor: number
}

/** While moves run, the next ones should follow soon, and planning may take a fifth of the thread's time. */
const MOVING_PACE: Pace = { pauseMsMin: 500, pauseFactor: 4 }
/** Otherwise a round comes about as often as a broker's heartbeat, and planning may take 1 % of the time. */
const QUIET_PACE: Pace = { pauseMsMin: 2000, pauseFactor: 100 }
/** A cluster at rest still gets rounds, for the waits of half an hour and more that no round announces. */
const RESTING_PACE: Pace = { pauseMsMin: 60_000, pauseFactor: 100 }

/**
 * A cluster is at rest after this many full rounds without any change or work. One would not do, because some
 * conditions act only in the round after the one that has observed them.
 */
const CALM_ROUNDS_MIN = 3

/** A repair may wait for a full round that takes less than this. So a small cluster has only full rounds. */
const SHORT_ROUND_MS = 100

/** This stands in for the outlook of a round that has failed, or whose plan was dropped. */
const UNKNOWN_OUTLOOK: Outlook = {
  hasUrgentMoves: false,
  isEveningOut: false,
  isCalm: false,
  dueMs: Number.POSITIVE_INFINITY,
}

export class RoundPace {
  #outlook = UNKNOWN_OUTLOOK
  /** The last round of either scope has ended at this time. */
  #endedMs: number
  #fullEndedMs: number
  #fullPlanningMs = 0
  #urgentPlanningMs = 0
  /** The next full round should come soon, because moves even out the cluster, or none has been finished lately. */
  #isFullRoundWanted = true
  #calmRoundCount = 0
  /** These two tell of the time since the last round has begun. */
  #hasChanged = false
  #hasNews = false
  /** The round in progress has begun with pending news. */
  #isAnsweringNews = false

  constructor(nowMs: number) {
    this.#endedMs = nowMs
    this.#fullEndedMs = nowMs
  }

  /** Something has changed that the next regular round should see. */
  onChange(): void {
    this.#hasChanged = true
    this.#calmRoundCount = 0
  }

  /** Something has changed that may need a move at once. */
  onNews(): void {
    this.onChange()
    this.#hasNews = true
  }

  onBegun(): void {
    this.#isAnsweringNews ||= this.#hasNews
    this.#hasNews = false
    this.#hasChanged = false
  }

  onEnded(scope: Scope, planningMs: number, nowMs: number, outlook = UNKNOWN_OUTLOOK): void {
    this.#outlook = outlook
    this.#endedMs = nowMs
    this.#isAnsweringNews = false
    if (!outlook.isCalm) this.#calmRoundCount = 0

    if (scope === 'urgent') {
      this.#urgentPlanningMs = planningMs
      return
    }
    this.#fullEndedMs = nowMs
    this.#fullPlanningMs = planningMs
    this.#isFullRoundWanted = outlook.isEveningOut
    if (outlook.isCalm && !this.#hasChanged) this.#calmRoundCount++
  }

  /** Returns whether a full round that has planned for this long should give way to an urgent one. */
  shouldAbandon(planningMs: number, nowMs: number): boolean {
    return planningMs > SHORT_ROUND_MS && this.#urgentSinceMs <= nowMs
  }

  onAbandoned(planningMs: number, nowMs: number): void {
    this.#fullEndedMs = nowMs
    this.#fullPlanningMs = planningMs
    this.#isFullRoundWanted = true
  }

  /** A request for a report begins no round before this time, so that polling cannot keep the thread planning. */
  get nextRequestedRoundMs(): number {
    return this.#fullEndedMs + MOVING_PACE.pauseFactor * this.#fullPlanningMs
  }

  /** Returns the next round. Its time may have passed. */
  get next(): { readonly scope: Scope; readonly atMs: number } {
    const isSmall = this.#fullPlanningMs <= SHORT_ROUND_MS
    const idlePace = this.#calmRoundCount >= CALM_ROUNDS_MIN ? RESTING_PACE : QUIET_PACE
    const fullPace = this.#isFullRoundWanted ? MOVING_PACE : idlePace
    const fullAtMs = this.#fullEndedMs + pauseMsOf(fullPace, this.#fullPlanningMs)

    const urgentPace = this.#outlook.hasUrgentMoves ? MOVING_PACE : idlePace
    const regularAtMs = this.#endedMs + pauseMsOf(urgentPace, isSmall ? this.#fullPlanningMs : this.#urgentPlanningMs)
    // Even news leaves the shortest pause, because a broker that flaps would otherwise keep the thread planning.
    const newsAtMs = Math.max(this.#urgentSinceMs, this.#endedMs + MOVING_PACE.pauseMsMin)
    const urgentAtMs = Math.min(regularAtMs, newsAtMs)

    const isFull = isSmall || fullAtMs <= urgentAtMs
    return { scope: isFull ? 'full' : 'urgent', atMs: Math.min(fullAtMs, urgentAtMs) }
  }

  /** From this time on there is news, or a wait has run out. */
  get #urgentSinceMs(): number {
    return this.#hasNews || this.#isAnsweringNews ? Number.NEGATIVE_INFINITY : this.#outlook.dueMs
  }
}

function pauseMsOf({ pauseMsMin, pauseFactor }: Pace, planningMs: number): number {
  return Math.max(pauseMsMin, pauseFactor * planningMs)
}
