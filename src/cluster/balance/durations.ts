// Measures how long conditions have held, over the planner's rounds. Pure. A new controller counts from its own start.
export class Durations {
  #before = new Map<string, number>()
  #current = new Map<string, number>()
  #nowMs = 0

  /** A condition that the last round has not named has ended. */
  beginRound(nowMs: number): void {
    this.#before = this.#current
    this.#current = new Map()
    this.#nowMs = nowMs
  }

  /** Names a condition that holds now, and returns for how long it has. */
  holds(condition: string, atLeastMs = 0): number {
    const sinceMs = Math.min(
      this.#current.get(condition) ?? this.#before.get(condition) ?? this.#nowMs,
      this.#nowMs - atLeastMs,
    )
    this.#current.set(condition, sinceMs)
    return this.#nowMs - sinceMs
  }

  /** Returns the age of a condition that held in the last round, or -1. */
  held(condition: string): number {
    return this.#nowMs - (this.#before.get(condition) ?? this.#nowMs + 1)
  }
}
