// Says why a value does not fit its schema. Unions try their branches, so this is returned and not thrown, and its
// words are made only if they are shown. Pure.
import { excerpt } from '../format/json.ts'
import { invalid } from '../format/schema.ts'
import { step } from '../format/steps.ts'
import type { Output } from './output.ts'

/** Writes a result of `plainOf`. After a mismatch, the output has a part of the value. */
export type Write = (value: unknown, output: Output) => Mismatch | undefined

const MISMATCH_STEPS = 5

export class Mismatch {
  /** The way from the whole value to the part that does not fit. */
  path = ''
  readonly #problem: () => string

  constructor(problem: () => string) {
    step(MISMATCH_STEPS)
    this.#problem = problem
  }

  /** The part is a member or an item of what the caller has. */
  within(key: string | number): Mismatch {
    this.path = `${typeof key === 'number' ? `[${key}]` : `.${key}`}${this.path}`
    return this
  }

  copy(): Mismatch {
    return Object.assign(new Mismatch(this.#problem), { path: this.path })
  }

  /** `whole` names the whole value. */
  refuse(whole: string): never {
    return invalid(`${whole}${this.path} ${this.#problem()}`)
  }
}

export function mustBe(wanted: string | (() => string), value: unknown): Mismatch {
  return new Mismatch(() => `must be ${typeof wanted === 'string' ? wanted : wanted()}, and is ${excerpt(value)}`)
}

export function missing(): Mismatch {
  return new Mismatch(() => 'is missing')
}

export function hasNoField(name: string): Mismatch {
  return new Mismatch(() => `has no field ${excerpt(name)}`)
}

export const WELL_FORMED = 'a text without half of a surrogate pair'
