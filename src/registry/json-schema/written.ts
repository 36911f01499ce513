// The values that a writer may produce at one place: those that meet all of several rules. Pure.
import { ANYTHING, isMultiple, isWithin, KINDS, type Kind, kindOf, type Limit, type Rules } from './rules.ts'
import { accepts, rulesOfMember } from './validate.ts'

export class Written {
  /** It includes the members of each `allOf`. */
  readonly all: readonly Rules[]
  readonly kinds: readonly Kind[]
  /** The unions of which `all` already has one branch. */
  readonly #decided: readonly unknown[]

  constructor(rules: readonly Rules[], decided: readonly unknown[] = []) {
    const all = new Set(rules)
    for (const { allOf = [] } of all) for (const each of allOf) all.add(each)
    const allows = ({ kinds, values }: Rules, kind: Kind) =>
      kinds?.includes(kind) !== false && values?.some((value) => kindOf(value) === kind) !== false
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
    const listed = isFew ? [null, true, false] : this.all.find(({ values }) => values)?.values
    return listed?.filter((value) => this.mayBe(value)) ?? null
  }

  mayBe(value: unknown): boolean {
    return this.all.every((rules) => accepts(rules, value))
  }

  /** Splits the values by the branches of a union. Returns null if no union is left. */
  branches(): Written[] | null {
    for (const { anyOf, oneOf } of this.all) {
      const union = [anyOf, oneOf].find((each) => each !== undefined && !this.#decided.includes(each))
      if (union === undefined) continue
      return union.map((branch, i) => {
        const excluded = union === oneOf ? union.toSpliced(i, 1).map((not) => ({ not })) : []
        return new Written([...this.all, branch, ...excluded], [...this.#decided, union])
      })
    }
    return null
  }

  get required(): string[] {
    return this.all.flatMap(({ required = [] }) => required)
  }

  member(name: string): Written {
    return new Written(this.all.flatMap(({ members }) => rulesOfMember(members, name)))
  }

  item(index: number): Written {
    return new Written(this.all.map(({ items }) => items?.first[index] ?? items?.others ?? ANYTHING))
  }

  staysWithin(limit: Limit): boolean {
    if (/^min[A-Z]/.test(limit.name) && limit.value === 0) return true
    const implies = ({ name, value, isExclusive }: Limit) =>
      name === limit.name && (isWithin(limit, value) || (isExclusive && value === limit.value))
    return this.all.some(({ limits }) => limits?.some(implies))
  }

  isMultipleOf(factor: number): boolean {
    if (!this.kinds.includes('fraction') && (!this.kinds.includes('integer') || isMultiple(1, factor))) return true
    return this.all.some(({ multipleOf }) => multipleOf !== undefined && isMultiple(multipleOf, factor))
  }
}
