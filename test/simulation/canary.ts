// A canary is a bug that is planted on purpose, to show that a simulation would find it. It counts as found only if a
// history breaks the invariant that the canary names, and the same history is clean without the bug.
//
// A change of the product may change every history, so no canary depends on a seed. It is searched for within a budget.
import { around } from './replace-method.ts'

export interface Canary<Climate = never, Bug = never> {
  /** Matches the violation of the invariant that the bug must break. */
  readonly breaks: RegExp
  /** The bug shows soon in this climate. By default the seed chooses one. */
  readonly climate?: Partial<Climate>
  /** The search tries this seed first, which saves minutes where histories are slow. A stale hint fails nothing. */
  readonly hint?: number
  /** The simulation builds this bug into its own parts. */
  readonly bug?: Bug
  /** Patches classes, and returns the function that undoes it. */
  install?(): () => void
}

/** Returns a canary whose bug wraps one method. */
export function canaryAround(breaks: RegExp, ...patch: Parameters<typeof around>): Canary {
  return { breaks, install: () => around(...patch) }
}

/** Plays one history. It throws its violation, or returns an object that lists its `violations`. */
export type Play<Climate, Bug> = (seed: number, climate?: Partial<Climate>, bug?: Bug) => unknown

const ACCIDENTS = [TypeError, ReferenceError, RangeError, SyntaxError]
const OTHERS_SHOWN = 3

/** Simulations wrap whatever is thrown, so an accident of the language may hide among the causes. */
function isAccident(error: unknown): boolean {
  return error instanceof Error && (ACCIDENTS.some((kind) => error instanceof kind) || isAccident(error.cause))
}

export function isFoundBy({ breaks }: Pick<Canary, 'breaks'>, failure: Error): boolean {
  return !isAccident(failure) && breaks.test(failure.message)
}

export class CanarySearch<Climate, Bug> {
  readonly #play: Play<Climate, Bug>
  readonly #firstSeed: number
  readonly #seedsMax: number
  /** Many canaries share a history, which is played without a bug only once. */
  readonly #clean = new Set<string>()

  constructor(play: Play<Climate, Bug>, firstSeed: number, seedsMax: number) {
    this.#play = play
    this.#firstSeed = firstSeed
    this.#seedsMax = seedsMax
  }

  /** Resolves to the first seed that finds the canary, and rejects if none does. `onMiss` counts the others. */
  async find(canary: Canary<Climate, Bug>, onMiss?: (count: number) => void): Promise<number> {
    const { breaks, climate, bug, hint } = canary
    const first = this.#firstSeed
    const seeds = Array.from({ length: this.#seedsMax }, (_, i) => first + i)
    const others: string[] = []
    let missCount = 0
    for (const seed of hint === undefined ? seeds : [hint, ...seeds]) {
      // A patch may keep state, which must not reach the next history.
      const undo = canary.install?.()
      const failures = await this.#failuresOf(seed, climate, bug).finally(undo)
      if (failures.some((failure) => isFoundBy(canary, failure))) {
        await this.#requireClean(seed, climate)
        return seed
      }
      if (failures.length > 0 && others.length < OTHERS_SHOWN)
        others.push(`\n  seed ${seed} has instead: ${failures[0]}`)
      onMiss?.(++missCount)
    }
    throw new Error(`none of ${this.#seedsMax} seeds from ${first} on breaks ${breaks}${others.join('')}`)
  }

  async #requireClean(seed: number, climate?: Partial<Climate>): Promise<void> {
    const history = JSON.stringify([seed, climate])
    if (this.#clean.has(history)) return
    const [cause] = await this.#failuresOf(seed, climate)
    if (cause !== undefined) throw new Error(`seed ${seed} also fails without the bug`, { cause })
    this.#clean.add(history)
  }

  async #failuresOf(seed: number, climate?: Partial<Climate>, bug?: Bug): Promise<Error[]> {
    try {
      const outcome = (await this.#play(seed, climate, bug)) as { violations?: readonly string[] } | undefined
      return outcome?.violations?.map((violation) => new Error(violation)) ?? []
    } catch (error) {
      return [error as Error]
    }
  }
}
