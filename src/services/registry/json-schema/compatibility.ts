// Decides whether a reader's JSON Schema takes every value that a writer's allows. Pure.
//
// Invariant: without the lenient policy it accepts only what it can prove, so it refuses some harmless changes, such as
// another pattern. Two exceptions are Confluent's: a value may match several branches of a oneOf, and a default stands
// in for a required property.
import { excerpt } from '../format/json.ts'
import { PROBLEMS_MAX, type Problem } from '../format/schema.ts'
import { step } from '../format/steps.ts'
import { Branches, marksOf } from './branches.ts'
import {
  ANYTHING,
  appliesTo,
  HAS_DEFAULT,
  keyOf,
  limitOf,
  limitText,
  type Members,
  NOTHING,
  type Rules,
  typeText,
} from './rules.ts'
import { Sameness } from './sameness.ts'
import { evaluatesAllOf } from './unevaluated.ts'
import { accepts, Validator } from './validate.ts'
import { Written } from './written.ts'

const OR_LENIENT = 'or set compatibilityPolicy to LENIENT'
/** The search for a property that tells two objects apart goes this deep. */
const DISTINCTION_DEPTH_MAX = 3

type Problems = Generator<Problem>

export class JsonCheck {
  readonly #isLenient: boolean
  /**
   * The comparisons of nested values that hold or are in progress, by the reader's rules and the last of the writer's.
   */
  readonly #assumed = new Map<Rules, Map<Rules | undefined, Written[]>>()
  /** The list of each, in the order of their beginning. One that fails takes along all that may rest on it. */
  readonly #trail: Written[][] = []
  readonly #same = new Sameness()
  readonly #unions = new Map<readonly Rules[], Branches>()

  constructor(isLenient: boolean) {
    this.#isLenient = isLenient
  }

  problems(reader: Rules, writer: Written, path: string): Problem[] {
    const found: Problem[] = []
    let count = 0
    for (const problem of this.#compare(reader, writer, path)) {
      if (!found.some((each) => this.#same.holds(each, problem))) found.push(problem)
      if (++count === PROBLEMS_MAX) break
    }
    return found
  }

  #holds(reader: Rules, writer: Written): boolean {
    return this.#compare(reader, writer, '').next().done === true
  }

  #nested(reader: Rules, writer: Written, path: string): Problem[] {
    if (Object.keys(reader).length === 0 || writer.kinds.length === 0) return []
    const byLast = this.#assumed.get(reader) ?? new Map<Rules | undefined, Written[]>()
    const assumed = byLast.get(writer.all.at(-1)) ?? []
    const all = new Set(writer.all)
    step((1 + assumed.length) * (1 + all.size))
    if (assumed.some((each) => each.all.every((rules) => all.has(rules)))) return []
    assumed.push(writer)
    this.#assumed.set(reader, byLast.set(writer.all.at(-1), assumed))
    const before = this.#trail.push(assumed) - 1
    const problems = this.problems(reader, writer, path)
    if (problems.length > 0) for (const each of this.#trail.splice(before)) each.pop()
    return problems
  }

  *#compare(whole: Rules, writer: Written, path: string): Problems {
    step(10)
    const isKept = ([key, value]: [string, unknown]) =>
      writer.all.some((each) => this.#same.holds(each[key as keyof Rules], value))
    const changed = Object.entries(whole).filter((entry) => !isKept(entry))
    if (changed.length === 0 || writer.kinds.length === 0) return
    const reader: Rules = Object.fromEntries(changed)
    if (reader.opaque && writer.all.some((each) => this.#isWider(whole, each))) delete reader.opaque
    step(reader.required?.length ?? 0)
    reader.required &&= reader.required.filter((name) => !whole.members?.named.get(name)?.[HAS_DEFAULT])
    if (reader.allOf && reader.allOf.length > 1) reader.allOf = this.#lacking(reader.allOf, writer)
    const values = writer.values()
    const branches = values === null ? writer.branches() : null
    if (values !== null) {
      const lost = values.filter((value) => !this.#takes(reader.opaque ? whole : reader, value))
      const cause = `the writer allows ${excerpt(lost)}, and the reader does not`
      if (lost.length > 0) yield { path, rule: 'VALUES_NARROWED', cause, remedy: 'let the reader allow them too' }
    } else if (branches !== null) for (const branch of branches) yield* this.#compare(reader, branch, path)
    else {
      yield* ofScalars(reader, writer, path)
      if (writer.kinds.includes('array')) yield* this.#ofArrays(reader, writer, path)
      if (writer.kinds.includes('object')) yield* this.#ofObjects(reader, writer, path)
      yield* this.#ofCombinations(reader, writer, path)
    }
  }

  /** Returns those of the rules that the writer does not have as they are. */
  #lacking(list: readonly Rules[], writer: Written): Rules[] {
    const written = new Branches(writer.all.filter(({ allOf = [] }) => allOf.length < 2))
    return list.filter((rules) => !written.some(marksOf(new Written([rules])), (each) => this.#same.holds(each, rules)))
  }

  #isWider({ opaque: read }: Rules, { opaque: written }: Rules): boolean {
    if (!read?.beside || !written?.beside) return false
    return this.#same.holds(read.dependsOn, written.dependsOn) && evaluatesAllOf(read.beside, written.beside)
  }

  #takes(whole: Rules, value: unknown): boolean {
    // An `unevaluatedProperties` or `unevaluatedItems` depends on all parts together.
    if (whole.opaque) return accepts(whole, value)
    const { allOf = [], anyOf, oneOf, ...own } = whole
    const takes = (rules: Rules) => this.#takes(rules, value)
    return (
      accepts(own, value) &&
      allOf.every(takes) &&
      [anyOf, oneOf].every((branches) => !branches || this.#unionOf(branches).some([keyOf(value)], takes))
    )
  }

  #unionOf(branches: readonly Rules[]): Branches {
    if (!this.#unions.has(branches)) this.#unions.set(branches, new Branches(branches))
    return this.#unions.get(branches)!
  }

  *#ofArrays({ items, uniqueItems, contains }: Rules, writer: Written, path: string): Problems {
    if (uniqueItems) yield narrowed(path, 'uniqueItems')
    const isWidened = ({ contains: written }: Rules) =>
      written &&
      contains?.max === Number.POSITIVE_INFINITY &&
      contains.min <= written.min &&
      this.#nested(contains.rules, new Written([written.rules]), path).length === 0
    if (contains && !writer.all.some(isWidened)) yield narrowed(path, 'contains')
    if (items === undefined) return
    const count = Math.max(items.first.length, ...writer.all.map((each) => each.items?.first.length ?? 0))
    for (let i = 0; i <= count && !writer.staysWithin(limitOf('maxItems', i, false)); i++)
      yield* this.#nested(items.first[i] ?? items.others, writer.item(i), `${path}[${i < count ? i : ''}]`)
  }

  *#ofObjects({ required = [], members, propertyNames, dependencies }: Rules, writer: Written, path: string): Problems {
    const written = new Set(writer.required)
    for (const name of required.filter((each) => !written.has(each))) {
      const cause = 'the reader requires it, and the writer may leave it out'
      yield {
        path: `${path}.${name}`,
        rule: 'REQUIRED_PROPERTY_ADDED',
        cause,
        remedy: 'require it in both, or in neither',
      }
    }
    if (propertyNames) {
      const names = new Written([{ kinds: ['string'] }, ...writer.all.flatMap((each) => each.propertyNames ?? [])])
      if (!this.#holds(propertyNames, names)) yield narrowed(path, 'propertyNames')
    }
    for (const [name, needed] of dependencies ?? []) {
      const given = writer.all.flatMap((each) => each.dependencies?.get(name) ?? [])
      const having = writer.and({ kinds: ['object'], required: [name] }, ...given)
      if (writer.member(name).kinds.length > 0 && !this.#holds(needed, having))
        yield narrowed(path, `dependency of ${name}`)
    }
    if (members === undefined) return
    yield* this.#ofNamedMembers(members, writer, path)
    if (!this.#isLenient) yield* this.#ofOtherMembers(members, writer, `${path}.*`)
  }

  *#ofNamedMembers(members: Members, writer: Written, outer: string): Problems {
    const declared = new Set(writer.all.flatMap((each) => [...(each.members?.named.keys() ?? [])]))
    step(declared.size + members.named.size)
    for (const name of new Set([...members.named.keys(), ...declared])) {
      const read = new Validator().rulesOfMember(members, name).filter((rules) => rules !== ANYTHING)
      if (read.length === 0) continue
      const path = `${outer}.${name}`
      const written = writer.member(name)
      const problems = read.flatMap((rules) => this.#nested(rules, written, path))
      if (problems.length === 0) continue
      if (!declared.has(name) && written.all.every((rules) => Object.keys(rules).length === 0)) {
        const cause =
          "only the reader declares it, and the writer's object is open, so its data may have this name with any value"
        const remedy = `close the writer's object with "additionalProperties": false, ${OR_LENIENT}`
        if (!this.#isLenient) yield { path, rule: 'PROPERTY_ADDED_TO_OPEN_CONTENT_MODEL', cause, remedy }
      } else if (!members.named.has(name) && read[0] === NOTHING) {
        const cause = "only the writer declares it, and the reader's object is closed"
        const remedy = `declare it in both, open the reader's object, ${OR_LENIENT}`
        if (!this.#isLenient) yield { path, rule: 'PROPERTY_REMOVED_FROM_CLOSED_CONTENT_MODEL', cause, remedy }
      } else yield* problems
    }
  }

  /** Two different patterns are taken to overlap. */
  *#ofOtherMembers({ patterned, others }: Members, writer: Written, path: string): Problems {
    const written = writer.all.flatMap(({ members }) => members ?? [])
    for (const each of written) step((1 + patterned.size) * (1 + each.patterned.size))
    const oneTakes = (reader: Rules, possibleIn: (members: Members) => Rules[]) =>
      [...written.map(possibleIn), [ANYTHING]].some((possible) =>
        possible.every((rules) => this.#nested(reader, new Written([rules]), path).length === 0),
      )
    for (const [pattern, rules] of patterned) {
      const matching = (each: Members) =>
        each.patterned.has(pattern) ? [each.patterned.get(pattern)!] : [...each.patterned.values(), each.others]
      if (!oneTakes(rules, matching)) yield narrowed(path, `patternProperties ${pattern}`)
    }
    const unmatched = (each: Members) => [
      ...[...each.patterned].flatMap(([pattern, rules]) => (patterned.has(pattern) ? [] : rules)),
      each.others,
    ]
    if (!oneTakes(others, unmatched)) yield narrowed(path, 'additionalProperties')
  }

  *#ofCombinations({ allOf = [], anyOf, oneOf, not, condition }: Rules, writer: Written, path: string): Problems {
    for (const each of allOf) yield* this.#compare(each, writer, path)
    for (const kind of anyOf || oneOf ? writer.kinds : []) {
      const ofKind = writer.and({ kinds: [kind] })
      for (const branches of [anyOf, oneOf]) if (branches) yield* this.#ofUnion(branches, ofKind, path)
    }
    if (not && !this.#excludes(not, writer)) yield narrowed(path, 'not')
    if (condition === undefined) return
    const { test, met, unmet } = condition
    const given = writer.all.find((each) => this.#same.holds(each.condition?.test, test))?.condition
    if (!this.#excludes(test, writer)) yield* this.#compare(met, writer.and(test, given?.met ?? ANYTHING), path)
    yield* this.#compare(unmet, writer.and(given?.unmet ?? ANYTHING), path)
  }

  *#ofUnion(branches: readonly Rules[], writer: Written, path: string): Problems {
    if (this.#unionOf(branches).some(marksOf(writer), (branch) => this.#holds(branch, writer))) return
    const others = branches.filter((branch) => !this.#excludes(branch, writer))
    if (others.length === 1) yield* this.#compare(others[0]!, writer, path)
    else {
      const cause = `no branch of the reader takes every ${typeText(writer.kinds)} of the writer`
      yield { path, rule: 'SUM_TYPE_NARROWED', cause, remedy: "keep a branch for each of the writer's" }
    }
  }

  /** Returns true only if no value of the writer meets the rules. */
  #excludes(rules: Rules, writer: Written): boolean {
    if (isImpossible(writer.and(rules), DISTINCTION_DEPTH_MAX)) return true
    const excluded = writer.all.flatMap(({ not }) => not ?? [])
    return (
      excluded.some((not) => this.#same.holds(not, rules)) ||
      excluded.some((not) => this.#holds(not, new Written([rules])))
    )
  }
}

function isImpossible(written: Written, depth: number): boolean {
  if (written.kinds.length === 0 || written.values()?.length === 0) return true
  if (depth === 0 || written.kinds.join() !== 'object') return false
  return written.required.some((name) => isImpossible(written.member(name), depth - 1))
}

function* ofScalars(
  { kinds, values, limits = [], multipleOf, pattern, opaque }: Rules,
  writer: Written,
  path: string,
): Problems {
  if (kinds && writer.kinds.some((kind) => !kinds.includes(kind))) {
    const cause = `the reader takes ${typeText(kinds)}, and the writer allows ${typeText(writer.kinds)}`
    yield { path, rule: 'TYPE_NARROWED', cause, remedy: "keep the type, or list the writer's in the reader too" }
  }
  if (values) yield narrowed(path, `enum ${values.text}`)
  for (const limit of limits)
    if (writer.kinds.some((kind) => appliesTo(limit, kind)) && !writer.staysWithin(limit))
      yield narrowed(path, limitText(limit))
  if (multipleOf && !writer.isMultipleOf(multipleOf)) yield narrowed(path, `multipleOf ${multipleOf}`)
  if (pattern && writer.kinds.includes('string')) yield narrowed(path, `pattern ${pattern}`)
  if (opaque) {
    const cause = `a change beside this ${opaque.keyword} cannot be checked`
    yield { path, rule: 'UNDECIDED', cause, remedy: 'leave this part as it is, or use the compatibility level NONE' }
  }
}

function narrowed(path: string, keyword: string): Problem {
  const cause = `the writer's data may break the reader's ${keyword}`
  return {
    path,
    rule: 'CONSTRAINT_NARROWED',
    cause,
    remedy: 'keep it as the writer has it, or remove it from the reader',
  }
}
