// Searches the branches of an anyOf, a oneOf or an allOf, the likeliest first, so that two long lists are not compared
// pair by pair. Pure.
import { counted, step } from '../format/steps.ts'
import type { Rules } from './rules.ts'
import { Written } from './written.ts'

const SHARED = -1

export class Branches {
  readonly #branches: readonly Rules[]
  /** The index of the only branch that has a mark, or SHARED. */
  readonly #byMark = new Map<string, number>()
  #lastFound = 0

  constructor(branches: readonly Rules[]) {
    this.#branches = branches
    for (const [i, branch] of branches.entries())
      for (const mark of marksOf(new Written([branch])))
        this.#byMark.set(mark, (this.#byMark.get(mark) ?? i) === i ? i : SHARED)
  }

  /** `marks` only decide the order. Without a telling one, the search goes on where the last has ended. */
  some(marks: Iterable<string>, test: (branch: Rules) => boolean): boolean {
    const tried = new Set([SHARED])
    const passes = (i: number) => {
      if (tried.has(i)) return false
      tried.add(i)
      if (!test(this.#branches[i]!)) return false
      this.#lastFound = i
      return true
    }
    for (const mark of marks) if (passes(this.#byMark.get(mark) ?? SHARED)) return true
    const first = this.#lastFound
    return this.#branches.some((_, i, { length }) => passes((first + i) % length))
  }
}

/**
 * Yields what tends to tell branches apart: their values, the names of their properties, and the constants of those.
 */
export function* marksOf({ all }: Written): Generator<string> {
  for (const { values, members } of all) {
    step(values?.size ?? 0)
    yield* values?.keys() ?? []
    for (const [name, { values }] of members?.named ?? [])
      yield counted(`${name}=${values?.size === 1 ? [...values.keys()] : ''}`)
  }
}
