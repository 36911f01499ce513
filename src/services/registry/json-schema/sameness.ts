// Compares graphs of rules, which may have circles, and remembers its verdicts. Pure.
import { step } from '../format/steps.ts'

export class Sameness {
  readonly #verdicts = new Map<object, Map<object, boolean>>()
  /** These pairs count as the same for now. A difference takes that back, since they may lead to it by a circle. */
  readonly #assumed: [verdicts: Map<object, boolean>, other: object][] = []

  holds(one: unknown, other: unknown): boolean {
    const isSame = this.#compare(one, other)
    if (!isSame) for (const [verdicts, each] of this.#assumed) if (verdicts.get(each)) verdicts.delete(each)
    this.#assumed.length = 0
    return isSame
  }

  #compare(one: unknown, other: unknown): boolean {
    step()
    if (one === other) return true
    if (typeof one !== 'object' || typeof other !== 'object' || one === null || other === null) return false
    const verdicts = this.#verdicts.get(one) ?? new Map<object, boolean>()
    if (verdicts.has(other)) return verdicts.get(other)!
    this.#verdicts.set(one, verdicts.set(other, true))
    this.#assumed.push([verdicts, other])
    const isSame = this.#compareMembers(one, other)
    verdicts.set(other, isSame)
    return isSame
  }

  #compareMembers(one: object, other: object): boolean {
    if (Array.isArray(one) && Array.isArray(other))
      return one.length === other.length && one.every((each, i) => this.#compare(each, other[i]))
    const ones = entriesOf(one)
    const others = entriesOf(other)
    if (ones.size !== others.size || Array.isArray(one) !== Array.isArray(other)) return false
    for (const [key, value] of ones) if (!this.#compare(value, others.get(key))) return false
    return true
  }
}

function entriesOf(value: object): ReadonlyMap<string, unknown> {
  if (Symbol.toStringTag in value) return value as Map<string, unknown>
  const entries = Object.entries(value)
  step(1 + entries.length)
  return new Map(entries)
}
