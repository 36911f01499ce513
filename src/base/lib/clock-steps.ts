// The last steps of a node's stamps, by which the age of an earlier stamp is told in elapsed time.
//
// Thread: any. Only the control thread writes.

/** Each step divides the stamps into those before it and those after it. */
export interface ClockStep {
  /** No stamp before the step is later than this. */
  readonly lastMs: number
  /** No stamp after the step is earlier than this. */
  readonly nextMs: number
  /** It is negative for a step back. */
  readonly byMs: number
}

/** A stamp from before an older step counts that step as time. */
export const STEPS_MAX = 16
const FIELDS = 3
export const CLOCK_STEPS_BYTES = (1 + FIELDS * STEPS_MAX) * Float64Array.BYTES_PER_ELEMENT

export class ClockSteps {
  /** The number of all steps comes first, and then a ring of the last ones. */
  readonly #numbers: Float64Array

  constructor(memory: SharedArrayBuffer, at: number) {
    this.#numbers = new Float64Array(memory, at, 1 + FIELDS * STEPS_MAX)
  }

  /** The oldest comes first. */
  list(): ClockStep[] {
    const numbers = this.#numbers
    const count = numbers[0]!
    const steps: ClockStep[] = []
    for (let index = Math.max(0, count - STEPS_MAX); index < count; index++) {
      const at = placeOf(index)
      steps.push({ lastMs: numbers[at]!, nextMs: numbers[at + 1]!, byMs: numbers[at + 2]! })
    }
    return steps
  }

  /** The count changes last, which publishes the step. */
  add({ lastMs, nextMs, byMs }: ClockStep): void {
    const count = this.#numbers[0]!
    this.#numbers.set([lastMs, nextMs, byMs], placeOf(count))
    this.#numbers[0] = count + 1
  }
}

/**
 * Returns what the stamp must be moved by to compare with the present one: the sum of the steps since. `latestMs` is
 * the latest stamp that has been given since the last step. A step back repeats stamps, and such a stamp counts as the
 * youngest that it may be.
 */
export function shiftOf(stampMs: number, steps: readonly ClockStep[], latestMs: number): number {
  let youngestMs = Number.NEGATIVE_INFINITY
  let shiftMs = 0
  let toMs = latestMs
  for (let index = steps.length - 1; index >= 0; index--) {
    const { lastMs, nextMs, byMs } = steps[index]!
    if (stampMs >= nextMs && stampMs <= toMs) youngestMs = Math.max(youngestMs, shiftMs)
    shiftMs += byMs
    toMs = lastMs
  }
  if (stampMs <= toMs) youngestMs = Math.max(youngestMs, shiftMs)
  // Another node has given a stamp that fits nowhere.
  return Number.isFinite(youngestMs) ? youngestMs : 0
}

function placeOf(index: number): number {
  return 1 + FIELDS * (index % STEPS_MAX)
}
