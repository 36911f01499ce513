// Measures for how long conditions have held without a break, such as "broker 3 is down". Pure.
//
// The planner plans each round from scratch, but most goals act only on a condition that has lasted for a while. The
// `Planner` owns the `Durations` for them. A condition is a string, and code that finds it true calls `observe`.
// Nothing ever ends a condition explicitly: it ends when a whole round passes in which nobody has observed it. A round
// that is abandoned before `endRound` leaves no trace.
//
// Nothing here is stored, so a new controller counts every duration from its own start.
import type { Goal } from '../metadata/move-notes.ts'

/** These conditions are used by more than one file. Any other is named where it is observed. */
export const conditions = {
  /** The broker does not serve. */
  brokerDown: (brokerId: number) => `down ${brokerId}`,
  /** Replicas are being copied to the broker to even out the counts. */
  brokerBeingFilled: (brokerId: number | undefined) => `filled ${brokerId}`,
  /** The goal has moves that are planned or running. */
  goalHasMoves: (goal: Goal): string => goal,
}

export class Durations {
  /** Both maps give, by condition, the time since which it has held. */
  #lastRound = new Map<string, number>()
  #thisRound = new Map<string, number>()
  #nowMs = 0

  beginRound(nowMs: number): void {
    this.#thisRound = new Map()
    this.#nowMs = nowMs
  }

  endRound(): void {
    this.#lastRound = this.#thisRound
  }

  /**
   * Records that the condition holds in this round, and returns for how many milliseconds it has held. `atLeastMs`
   * backdates its start, for a caller that knows that a wait is already over.
   */
  observe(condition: string, atLeastMs = 0): number {
    const knownSinceMs = this.#thisRound.get(condition) ?? this.#lastRound.get(condition) ?? this.#nowMs
    const sinceMs = Math.min(knownSinceMs, this.#nowMs - atLeastMs)
    this.#thisRound.set(condition, sinceMs)
    return this.#nowMs - sinceMs
  }

  /**
   * Returns the age of a condition that the last round observed, or else -1. This does not keep the condition alive.
   */
  ageMs(condition: string): number {
    const sinceMs = this.#lastRound.get(condition)
    return sinceMs === undefined ? -1 : this.#nowMs - sinceMs
  }

  heldLastRound(condition: string): boolean {
    return this.ageMs(condition) >= 0
  }
}
