// Checks JSON values against rules. An integer beyond 2^53 is a bigint. Pure.
//
// The rules of each subschema become a `Check` when a value first reaches them. All checks have one shape, so V8
// compiles the few methods below once for every schema.
import { Mismatch, missing } from '../codec/mismatch.ts'
import { excerpt, type JsonObject } from '../format/json.ts'
import { invalid } from '../format/schema.ts'
import { step } from '../format/steps.ts'
import { matcherOf } from './pattern.ts'
import {
  ANYTHING,
  isMultiple,
  isWithin,
  KINDS,
  keyOf,
  type Limit,
  limitText,
  type Members,
  type Rules,
  typeText,
  UNEVALUATED,
} from './rules.ts'

/**
 * The rules that a value has met at its own place, and the indexes of the items that a `contains` has taken. Together
 * they say what is evaluated. It is null unless an `unevaluatedProperties` or `unevaluatedItems` asks.
 */
type Met = (Rules | number)[] | null

interface Member {
  readonly name: string
  readonly checks: readonly Check[]
  readonly isRequired: boolean
}

const bitOf = (kind: (typeof KINDS)[number]) => 1 << KINDS.indexOf(kind)
const NULL = bitOf('null')
const BOOLEAN = bitOf('boolean')
const INTEGER = bitOf('integer')
const FRACTION = bitOf('fraction')
const STRING = bitOf('string')
const ARRAY = bitOf('array')
const OBJECT = bitOf('object')
/** So many of the last object's members are remembered by their position. */
const POSITIONS_MAX = 1000

export class Validator {
  readonly #checks = new Map<Rules, Check>()
  readonly #matchers = new Map<string, (text: string) => boolean>()

  checkOf(rules: Rules): Check {
    return this.#checks.get(rules) ?? this.#checks.getOrInsert(rules, new Check(rules, this))
  }

  matcherOf(pattern: string): (text: string) => boolean {
    return this.#matchers.getOrInsertComputed(pattern, matcherOf)
  }

  /** Returns the rules that name the member or have a pattern for it. Without any, `others` apply. */
  declaring({ named, patterned }: Members, name: string): Rules[] {
    const found: Rules[] = []
    for (const [pattern, rules] of patterned) if (this.matcherOf(pattern)(name)) found.push(rules)
    if (named.has(name)) found.push(named.get(name)!)
    return found
  }

  rulesOfMember(members: Members | undefined, name: string): Rules[] {
    if (members === undefined) return []
    const found = this.declaring(members, name)
    return found.length > 0 ? found : [members.others]
  }
}

/** It keeps nothing, so that the steps of a comparison do not depend on earlier ones. */
export function accepts(rules: Rules, value: unknown): boolean {
  return new Validator().checkOf(rules).of(value, null) === undefined
}

class Check {
  readonly #rules: Rules
  readonly #validator: Validator
  readonly #kinds: number
  readonly #values: Rules['values']
  readonly #multipleOf: Rules['multipleOf']
  readonly #pattern: string | undefined
  readonly #ofNumber: readonly Limit[] | null
  readonly #ofLength: readonly Limit[] | null
  readonly #ofItems: readonly Limit[] | null
  readonly #ofProperties: readonly Limit[] | null
  readonly #looksInside: boolean
  readonly #isComposed: boolean
  readonly #asksWhatIsEvaluated: boolean
  /** Most objects of a topic have the same keys in the same order, which spares the lookups. */
  readonly #members: Member[] = []
  #required: ReadonlySet<string> | undefined
  #otherItems: Check | undefined
  #matches: ((text: string) => boolean) | undefined

  constructor(rules: Rules, validator: Validator) {
    const limitsOf = (ending: string) => {
      const limits = rules.limits?.filter(({ name }) => name.endsWith(ending)) ?? []
      return limits.length === 0 ? null : limits
    }
    this.#rules = rules
    this.#validator = validator
    this.#kinds = (rules.kinds ?? KINDS).reduce((bits, kind) => bits | bitOf(kind), 0)
    this.#values = rules.values
    this.#multipleOf = rules.multipleOf || undefined
    this.#pattern = rules.pattern || undefined
    this.#ofNumber = limitsOf('imum')
    this.#ofLength = limitsOf('Length')
    this.#ofItems = limitsOf('Items')
    this.#ofProperties = limitsOf('Properties')
    this.#looksInside = Boolean(rules.members || rules.required || rules.propertyNames || this.#ofProperties)
    const { allOf, anyOf, oneOf, not, condition, dependencies, opaque } = rules
    this.#isComposed = Boolean(allOf || anyOf || oneOf || not || condition || dependencies || opaque)
    this.#asksWhatIsEvaluated = rules[UNEVALUATED] !== undefined
  }

  /** After a mismatch, `met` may have entries that the caller must drop. */
  of(value: unknown, met: Met): Mismatch | undefined {
    step(3)
    const kind = kindBitOf(value)
    if ((this.#kinds & kind) === 0) return this.#wrongKind(value)
    if (this.#values?.includes(value) === false) return breaks(value, () => `enum ${this.#values!.text}`)
    const own = this.#asksWhatIsEvaluated ? [] : met
    let mismatch: Mismatch | undefined
    if (kind === STRING) mismatch = this.#ofString(value as string)
    else if (kind === INTEGER || kind === FRACTION) mismatch = this.#ofNumeric(value as number | bigint)
    else if (kind === OBJECT) mismatch = this.#looksInside ? this.#ofObject(value as JsonObject) : undefined
    else if (kind === ARRAY) mismatch = this.#ofArray(value as unknown[], own)
    if (this.#isComposed) mismatch ??= this.#ofComposition(value, kind, own)
    return own === null || mismatch !== undefined ? mismatch : this.#conclude(value, kind, own, met)
  }

  #wrongKind(value: unknown): Mismatch {
    const kinds = this.#rules.kinds!
    return kinds.length === 0 ? new Mismatch(() => 'is not allowed') : breaks(value, () => `type ${typeText(kinds)}`)
  }

  #ofNumeric(value: number | bigint): Mismatch | undefined {
    const factor = this.#multipleOf
    if (factor !== undefined && !isMultiple(value, factor)) return breaks(value, () => `multipleOf ${factor}`)
    return this.#ofNumber === null ? undefined : ofLimits(this.#ofNumber, value, value)
  }

  #ofString(value: string): Mismatch | undefined {
    const mismatch = this.#ofLength === null ? undefined : ofLimits(this.#ofLength, lengthOf(value), value)
    const pattern = this.#pattern
    if (mismatch !== undefined || pattern === undefined) return mismatch
    this.#matches ??= this.#validator.matcherOf(pattern)
    return this.#matches(value) ? undefined : breaks(value, () => `pattern ${pattern}`)
  }

  #ofArray(value: readonly unknown[], met: Met): Mismatch | undefined {
    const { items, uniqueItems, contains } = this.#rules
    const ofSize = this.#ofItems === null ? undefined : ofLimits(this.#ofItems, value.length, value)
    if (ofSize !== undefined) return ofSize
    if (items !== undefined) {
      const { first } = items
      this.#otherItems ??= this.#validator.checkOf(items.others)
      for (let i = 0; i < value.length; i++) {
        const mismatch = (i < first.length ? this.#validator.checkOf(first[i]!) : this.#otherItems).of(value[i], null)
        if (mismatch !== undefined) return mismatch.within(i)
      }
    }
    if (uniqueItems) {
      const seen = new Set<string>()
      const repeated = value.findIndex((item) => seen.size === seen.add(keyOf(item)).size)
      if (repeated >= 0) return new Mismatch(() => 'breaks uniqueItems').within(repeated)
    }
    if (contains === undefined) return undefined
    const taken = value.flatMap((item, i) => (this.#accepts(contains.rules, item, null) ? i : []))
    for (const index of taken) met?.push(index)
    return taken.length < contains.min || taken.length > contains.max
      ? new Mismatch(() => 'breaks contains')
      : undefined
  }

  #ofObject(value: JsonObject): Mismatch | undefined {
    const members = this.#members
    this.#required ??= new Set(this.#rules.required)
    let count = 0
    let requiredCount = 0
    for (const name in value) {
      const remembered = count < members.length ? members[count] : undefined
      const member = remembered !== undefined && remembered.name === name ? remembered : this.#memberOf(name, count)
      if (member instanceof Mismatch) return member
      const { checks } = member
      for (let i = 0; i < checks.length; i++) {
        const mismatch = checks[i]!.of(value[name], null)
        if (mismatch !== undefined) return mismatch.within(name)
      }
      if (member.isRequired) requiredCount++
      count++
    }
    step(count)
    if (requiredCount < this.#required.size) {
      step(this.#required.size)
      return missing().within(this.#rules.required!.find((name) => !Object.hasOwn(value, name))!)
    }
    return this.#ofProperties === null ? undefined : ofLimits(this.#ofProperties, count, value)
  }

  #memberOf(name: string, position: number): Member | Mismatch {
    const { members, propertyNames } = this.#rules
    if (propertyNames !== undefined && !this.#accepts(propertyNames, name, null))
      return new Mismatch(() => `has the name ${excerpt(name)}, which breaks propertyNames`)
    const checks = this.#validator.rulesOfMember(members, name).map((rules) => this.#validator.checkOf(rules))
    const member = { name, checks, isRequired: this.#required!.has(name) }
    if (position < POSITIONS_MAX) this.#members[position] = member
    return member
  }

  #ofComposition(value: unknown, kind: number, met: Met): Mismatch | undefined {
    const { allOf = [], anyOf, oneOf, not, condition, dependencies, opaque } = this.#rules
    const validator = this.#validator
    for (const rules of allOf) {
      const mismatch = validator.checkOf(rules).of(value, met)
      if (mismatch !== undefined) return mismatch
    }
    // Each branch that takes the value counts for what is evaluated.
    if (anyOf && this.#countAccepting(anyOf, value, met, met === null ? 1 : anyOf.length) === 0)
      return breaks(value, () => 'anyOf')
    if (oneOf && this.#countAccepting(oneOf, value, met, 2) !== 1) return breaks(value, () => 'oneOf')
    if (not && this.#accepts(not, value, null)) return breaks(value, () => 'not')
    for (const name of dependencies && kind === OBJECT ? Object.keys(value as object) : []) {
      step()
      const mismatch = dependencies!.has(name) ? validator.checkOf(dependencies!.get(name)!).of(value, met) : undefined
      if (mismatch !== undefined) return mismatch
    }
    if (opaque?.keyword === '$ref')
      invalid(`a value cannot be checked, since the $ref ${opaque.dependsOn} leads nowhere`)
    if (condition === undefined) return undefined
    return validator.checkOf(this.#accepts(condition.test, value, met) ? condition.met : condition.unmet).of(value, met)
  }

  #countAccepting(branches: readonly Rules[], value: unknown, met: Met, enough: number): number {
    let count = 0
    for (let i = 0; i < branches.length && count < enough; i++) if (this.#accepts(branches[i]!, value, met)) count++
    return count
  }

  #accepts(rules: Rules, value: unknown, met: Met): boolean {
    const length = met?.length ?? 0
    const isAccepted = this.#validator.checkOf(rules).of(value, met) === undefined
    if (!isAccepted && met !== null) met.length = length
    return isAccepted
  }

  /** Checks what nothing has evaluated, and tells the schema around this one what has been. */
  #conclude(value: unknown, kind: number, own: (Rules | number)[], outer: Met): Mismatch | undefined {
    const { properties, items } = this.#rules[UNEVALUATED] ?? {}
    const rules = kind === OBJECT ? properties : kind === ARRAY ? items : undefined
    if (rules !== undefined) {
      const all = [this.#rules, ...own.filter((each) => typeof each !== 'number')]
      const contained = new Set(own.filter((each) => typeof each === 'number'))
      for (const key of Array.isArray(value) ? value.keys() : Object.keys(value as object)) {
        step(all.length)
        if (contained.has(key as number) || all.some((each, i) => this.#evaluates(each, key, i > 0))) continue
        const mismatch = this.#validator.checkOf(rules).of((value as JsonObject)[key], null)
        if (mismatch !== undefined) return mismatch.within(key)
      }
    }
    if (outer !== own) for (const each of own) outer?.push(each)
    outer?.push(this.#rules)
    return undefined
  }

  /** The `unevaluatedProperties` or `unevaluatedItems` of an inner schema has evaluated all that was left. */
  #evaluates({ members, items, [UNEVALUATED]: left }: Rules, key: string | number, isInner: boolean): boolean {
    if (isInner && left?.[typeof key === 'number' ? 'items' : 'properties'] !== undefined) return true
    if (typeof key === 'number') return items !== undefined && (key < items.first.length || items.others !== ANYTHING)
    if (members === undefined) return false
    return members.others !== ANYTHING || members.named.has(key) || this.#validator.declaring(members, key).length > 0
  }
}

function kindBitOf(value: unknown): number {
  if (typeof value === 'string') return STRING
  if (typeof value === 'number') return Number.isInteger(value) ? INTEGER : FRACTION
  if (typeof value === 'object') return value === null ? NULL : Array.isArray(value) ? ARRAY : OBJECT
  return typeof value === 'boolean' ? BOOLEAN : INTEGER
}

function ofLimits(limits: readonly Limit[], size: number | bigint, value: unknown): Mismatch | undefined {
  for (let i = 0; i < limits.length; i++) if (!isWithin(limits[i]!, size)) return breaksLimit(value, limits[i]!)
  return undefined
}

function breaksLimit(value: unknown, limit: Limit): Mismatch {
  return breaks(value, () => limitText(limit))
}

function breaks(value: unknown, rule: () => string): Mismatch {
  return new Mismatch(() => `is ${excerpt(value)}, which breaks ${rule()}`)
}

/** JSON Schema counts code points. */
function lengthOf(text: string): number {
  step(text.length >> 4)
  let length = 0
  for (let at = 0; at < text.length; at += text.codePointAt(at)! > 0xffff ? 2 : 1) length++
  return length
}
