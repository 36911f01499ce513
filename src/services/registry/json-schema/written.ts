// The values that a writer may produce at one place: those that meet all of several rules. Pure.
import { step } from '../format/steps.ts'
import { ANYTHING, isMultiple, isWithin, KINDS, type Kind, type Limit, type Rules } from './rules.ts'
import { accepts, Validator } from './validate.ts'

export class Written {
  /** It includes the members of each `allOf`. */
  readonly all: readonly Rules[]
  readonly kinds: readonly Kind[]
  /** The unions of which `all` already has one branch. */
  readonly #decided: readonly unknown[]

  constructor(rules: readonly Rules[], decided: readonly unknown[] = []) {
    const all = new Set(rules)
    step(3 + decided.length)
    for (const { allOf = [] } of all) {
      step(1 + allOf.length)
      for (const each of allOf) all.add(each)
    }
    const allows = ({ kinds, values }: Rules, kind: Kind) =>
      kinds?.includes(kind) !== false && values?.kinds.has(kind) !== false
    this.all = [...all]
    this.kinds = KINDS.filter((kind) => this.all.every((each) => allows(each, kind)))
    this.#decided = decided
  }

  and(...rules: Rules[]): Written {
    return new Written([...this.all, ...rules], this.#decided)
  }

  /** Returns null unless the values can be listed. */
  values(): unknown[] | null {
    const isFew = this.kinds.every((kind) => kind === 'null' || kind === 'boolean')
    const [shortest] = this.all.flatMap(({ values }) => values ?? []).sort((a, b) => a.size - b.size)
    const listed = isFew ? [null, true, false] : shortest?.values()
    if (listed === undefined) return null
    // `all` has the members of each `allOf` and the branch of each decided union, so those are not gone through for
    // every value.
    const isOpen = ([key, value]: [string, unknown]) => key !== 'allOf' && !this.#decided.includes(value)
    const open: Rules[] = this.all.map((rules) => Object.fromEntries(Object.entries(rules).filter(isOpen)))
    step(3 * open.length)
    return [...listed].filter((value) => open.every((rules) => accepts(rules, value)))
  }

  /** Splits the values by the branches of a union. Returns null if no union is left. */
  branches(): Written[] | null {
    for (const { anyOf, oneOf } of this.all) {
      const union = [anyOf, oneOf].find((each) => each !== undefined && !this.#decided.includes(each))
      if (union === undefined) continue
      return union.map((branch) => new Written([...this.all, branch], [...this.#decided, union]))
    }
    return null
  }

  get required(): string[] {
    const names = this.all.flatMap(({ required = [] }) => required)
    step(names.length)
    return names
  }

  member(name: string): Written {
    step(this.all.length)
    const validator = new Validator()
    return new Written(this.all.flatMap(({ members }) => validator.rulesOfMember(members, name)))
  }

  item(index: number): Written {
    step(this.all.length)
    return new Written(this.all.map(({ items }) => items?.first[index] ?? items?.others ?? ANYTHING))
  }

  staysWithin(limit: Limit): boolean {
    if (/^min[A-Z]/.test(limit.name) && limit.value === 0) return true
    const implies = ({ name, value, isExclusive }: Limit) =>
      name === limit.name &&
      (isWithin({ ...limit, exact: limit.value }, value) || (isExclusive && value === limit.value))
    return this.all.some(({ limits }) => limits?.some(implies))
  }

  isMultipleOf(factor: number | bigint): boolean {
    if (!this.kinds.includes('fraction') && (!this.kinds.includes('integer') || isMultiple(1, factor))) return true
    return this.all.some(({ multipleOf }) => multipleOf !== undefined && isMultiple(multipleOf, factor))
  }
}
