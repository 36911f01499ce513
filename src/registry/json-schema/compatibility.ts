// Decides whether a reader's JSON Schema takes every value that a writer's allows. Pure.
//
// Invariant: without the lenient policy it accepts only what it can prove, so it refuses some harmless changes, such as another pattern.
import { excerpt } from '../format/json.ts'
import { PROBLEMS_MAX, type Problem } from '../format/schema.ts'
import { ANYTHING, appliesTo, isSame, limitText, type Members, NOTHING, type Rules, typeText } from './rules.ts'
import { accepts, rulesOfMember } from './validate.ts'
import { Written } from './written.ts'

const OR_LENIENT = 'or set compatibilityPolicy to LENIENT'
/** The search for a property that tells two objects apart goes this deep. */
const DISTINCTION_DEPTH_MAX = 3

type Problems = Generator<Problem>

export class JsonCheck {
  readonly #isLenient: boolean
  /** The comparisons of nested values that hold or are in progress. One that fails takes along all that may rest on it. */
  readonly #assumed: { readonly reader: Rules; readonly written: readonly Rules[] }[] = []

  constructor(isLenient: boolean) {
    this.#isLenient = isLenient
  }

  problems(reader: Rules, writer: Written, path: string): Problem[] {
    const found: Problem[] = []
    for (const problem of this.#compare(reader, writer, path)) {
      if (!found.some((each) => isSame(each, problem)) && found.push(problem) === PROBLEMS_MAX) break
    }
    return found
  }

  #holds(reader: Rules, writer: Written): boolean {
    return this.#compare(reader, writer, '').next().done === true
  }

  #nested(reader: Rules, writer: Written, path: string): Problem[] {
    const isImplied = (written: readonly Rules[]) => written.every((rules) => writer.all.includes(rules))
    if (this.#assumed.some((each) => each.reader === reader && isImplied(each.written))) return []
    const before = this.#assumed.push({ reader, written: writer.all }) - 1
    const problems = this.problems(reader, writer, path)
    if (problems.length > 0) this.#assumed.length = before
    return problems
  }

  *#compare(whole: Rules, writer: Written, path: string): Problems {
    const isKept = ([key, value]: [string, unknown]) =>
      writer.all.some((each) => isSame(each[key as keyof Rules], value))
    const changed = Object.entries(whole).filter((entry) => !isKept(entry))
    if (changed.length === 0 || writer.kinds.length === 0) return
    const reader: Rules = Object.fromEntries(changed)
    const [values, branches] = [writer.values(), writer.branches()]
    if (values !== null) {
      const lost = values.filter((value) => !accepts(reader, value))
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

  *#ofArrays({ items, uniqueItems, contains }: Rules, writer: Written, path: string): Problems {
    if (uniqueItems) yield narrowed(path, 'uniqueItems')
    if (contains) yield narrowed(path, 'contains')
    if (items === undefined) return
    const count = Math.max(items.first.length, ...writer.all.map((each) => each.items?.first.length ?? 0))
    for (let i = 0; i <= count && !writer.staysWithin({ name: 'maxItems', value: i, isExclusive: false }); i++)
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
    yield* this.#ofOtherMembers(members, writer, `${path}.*`)
  }

  *#ofNamedMembers(members: Members, writer: Written, outer: string): Problems {
    const declared = new Set(writer.all.flatMap((each) => [...(each.members?.named.keys() ?? [])]))
    for (const name of new Set([...members.named.keys(), ...declared])) {
      const [path, read, written] = [`${outer}.${name}`, rulesOfMember(members, name), writer.member(name)]
      const problems = read.flatMap((rules) => this.#nested(rules, written, path))
      if (problems.length === 0) continue
      if (!declared.has(name) && written.all.every((rules) => isSame(rules, ANYTHING))) {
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
      if (anyOf) yield* this.#ofUnion(anyOf, false, ofKind, path)
      if (oneOf) yield* this.#ofUnion(oneOf, !this.#isLenient, ofKind, path)
    }
    if (not && !this.#excludes(not, writer)) yield narrowed(path, 'not')
    if (condition === undefined) return
    const { test, met, unmet } = condition
    const given = writer.all.find((each) => isSame(each.condition?.test, test))?.condition
    if (!this.#excludes(test, writer)) yield* this.#compare(met, writer.and(test, given?.met ?? ANYTHING), path)
    yield* this.#compare(unmet, writer.and(given?.unmet ?? ANYTHING), path)
  }

  *#ofUnion(branches: readonly Rules[], isExclusive: boolean, writer: Written, path: string): Problems {
    const taking = branches.findIndex((branch) => this.#holds(branch, writer))
    if (taking >= 0 && !isExclusive) return
    const others = branches.filter((branch, i) => i !== taking && !this.#excludes(branch, writer))
    if (taking < 0 && others.length === 1) yield* this.#compare(others[0]!, writer, path)
    else if (taking < 0) {
      const cause = `no branch of the reader takes every ${typeText(writer.kinds)} of the writer`
      yield { path, rule: 'SUM_TYPE_NARROWED', cause, remedy: "keep a branch for each of the writer's" }
    } else if (others.length > 0) {
      const cause = "a value of the writer may match two branches of the reader's oneOf, which then rejects it"
      const remedy = `tell the branches apart by a required property with a const, use anyOf, ${OR_LENIENT}`
      yield { path, rule: 'ONE_OF_AMBIGUOUS', cause, remedy }
    }
  }

  /** Returns true only if no value of the writer meets the rules. */
  #excludes(rules: Rules, writer: Written): boolean {
    if (isImpossible(writer.and(rules), DISTINCTION_DEPTH_MAX)) return true
    const excluded = writer.all.flatMap(({ not }) => not ?? [])
    return excluded.some((not) => isSame(not, rules)) || excluded.some((not) => this.#holds(not, new Written([rules])))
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
  if (values) yield narrowed(path, `enum ${excerpt(values)}`)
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
