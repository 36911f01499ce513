// Bounds the work on a client's schema or record by counting it. A step is about the work of parsing one character.
//
// Owner: the thread. Invariant: a count depends only on the input, so whatever fills a cache is counted apart or not at
// all.
import { invalid } from './schema.ts'

export const STEPS_MAX = 10_000_000
/** A request lets others run after about this many steps. */
const TURN_STEPS = 500_000

const steps = { taken: 0, max: Number.POSITIVE_INFINITY, inTurn: 0 }

export function step(count = 1): void {
  steps.taken += count
  if (steps.taken > steps.max) invalid(`it is too complex: it takes more than ${steps.max} steps`)
}

/** Counts a text that is only copied, hashed or compared, and returns it. */
export function counted(text: string): string {
  step(1 + (text.length >> 4))
  return text
}

/** Returns the count of the innermost `withinSteps`. */
export function stepsTaken(): number {
  return steps.taken
}

/** `work` is synchronous, and has a count of its own. A large input earns it `extra` steps. */
export function withinSteps<Result>(work: () => Result, extra = 0): Result {
  const { taken, max } = steps
  steps.taken = 0
  steps.max = STEPS_MAX + extra
  try {
    const result = work()
    // The work may have caught the error of its last step.
    step(0)
    return result
  } catch (error) {
    if ((error as Error).message === 'Maximum call stack size exceeded')
      invalid('it is too complex: its types are nested too deeply')
    throw error
  } finally {
    steps.inTurn += steps.taken
    steps.taken = taken
    steps.max = max
  }
}

/** The work is not finished. Its driver calls it again after other requests have run. */
export class TurnOver extends Error {}

export function beginTurn(): void {
  steps.inTurn = 0
}

/** The caller has just kept a result that it need not work out again, so each turn gets further. */
export function endTurnIfDue(): void {
  if (steps.inTurn > TURN_STEPS) throw new TurnOver()
}
