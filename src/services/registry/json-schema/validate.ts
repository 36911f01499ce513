// Checks JSON values against rules. An integer beyond 2^53 is a bigint. Pure.
//
// The rules of each subschema become a `Check` when a value first reaches them. All checks have one shape, so V8
// compiles the few methods below once for every schema.
import { Mismatch, missing } from '../codec/mismatch.ts'
import { Retries } from '../codec/retries.ts'
import { excerpt, type JsonObject } from '../format/json.ts'
import { invalid } from '../format/schema.ts'
import { step } from '../format/steps.ts'
import { META_REF, metaCheckOf } from './keywords.ts'
import { matcherOf } from './pattern.ts'
import {
  ANYTHING,
  isMultiple,
  isWithin,
  KINDS,
  type Kind,
  keyOf,
  type Limit,
  limitText,
  type Members,
  type Rules,
  typeText,
  UNEVALUATED,
  type Values,
} from './rules.ts'

/**
 * The rules that a value has met at its own place, and the indexes of the items that a `contains` has taken. Together
 * they say what is evaluated. It is null unless an `unevaluatedProperties` or `unevaluatedItems` asks.
 */
type Met = (Rules | number)[] | null

export interface Found {
  /** The copy has a number beyond the safe integers, or a bigint. */
  hasLongInteger: boolean
}

/** It copies a program's value. It returns the copy or a mismatch, or undefined for a value that JSON leaves out. */
export type Snapshot = (check: Check, value: unknown, depth: number, found: Found) => unknown

export interface Member {
  readonly name: string
  readonly check: Check
  readonly isRequired: boolean
}

const bitOf = (kind: Kind) => 1 << KINDS.indexOf(kind)
const NULL = bitOf('null')
const BOOLEAN = bitOf('boolean')
const INTEGER = bitOf('integer')
const FRACTION = bitOf('fraction')
const STRING = bitOf('string')
const ARRAY = bitOf('array')
const OBJECT = bitOf('object')
/** The keys of a map may be of any number and length. */
const KEPT_MEMBERS_MAX = 500
const KEPT_NAME_LENGTH_MAX = 100

export class Validator {
  /** Its owner clears it after each value. */
  readonly retries = new Retries<Mismatch | Met>()
  readonly #checks = new Map<Rules, Check>()
  readonly #matchers = new Map<string, (text: string) => boolean>()

  checkOf(rules: Rules): Check {
    return this.#checks.get(rules) ?? this.#checks.getOrInsert(rules, new Check(withoutDetour(rules), this))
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

export class Check {
  readonly validator: Validator
  /** These two belong to snapshot.ts, which compiles a function for a check that has seen some objects. */
  objectCount = 0
  snapshot: Snapshot | null = null
  readonly #rules: Rules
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
  readonly #membersByName = new Map<string, Member>()
  /** These three spare most scalars all other work. A number at a limit is left to the rules. */
  readonly #surelyTaken: number
  readonly #above: number
  readonly #below: number
  #itemsAlone: Check | null | undefined
  #membersAlone: Check | null | undefined
  #required: ReadonlySet<string> | undefined
  #otherItems: Check | undefined
  #matches: ((text: string) => boolean) | undefined

  constructor(rules: Rules, validator: Validator) {
    const limitsOf = (ending: string) => {
      const limits = rules.limits?.filter(({ name }) => name.endsWith(ending)) ?? []
      return limits.length === 0 ? null : limits
    }
    this.#rules = rules
    this.validator = validator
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
    const isOfKinds = !this.#isComposed && !this.#asksWhatIsEvaluated && rules.values === undefined
    const asksMore = (this.#pattern || this.#ofLength ? STRING : 0) | (this.#multipleOf ? INTEGER | FRACTION : 0)
    this.#surelyTaken = isOfKinds ? this.#kinds & ~asksMore : 0
    const boundsOf = (sign: number) => this.#ofNumber?.flatMap((each) => (each.sign === sign ? each.value : [])) ?? []
    this.#above = Math.max(Number.MIN_SAFE_INTEGER, ...boundsOf(-1))
    this.#below = Math.min(Number.MAX_SAFE_INTEGER, ...boundsOf(1))
  }

  /** It is the check that an array needs, if that looks at each item once and else only counts them. */
  get ofItemsAlone(): Check | null {
    if (this.#itemsAlone === undefined) this.#itemsAlone = this.#byParts(ARRAY)
    return this.#itemsAlone
  }

  /** It is the same for an object and its members. */
  get ofMembersAlone(): Check | null {
    if (this.#membersAlone === undefined) this.#membersAlone = this.#byParts(OBJECT)
    return this.#membersAlone
  }

  /** After a mismatch, `met` may have entries that the caller must drop. */
  of(value: unknown, met: Met): Mismatch | undefined {
    step(3)
    return met === null && this.#surelyTakes(value) ? undefined : this.#ofAny(value, met)
  }

  itemAt(index: number): Check {
    const { items } = this.#rules
    if (items !== undefined && index < items.first.length) return this.validator.checkOf(items.first[index]!)
    this.#otherItems ??= this.validator.checkOf(items?.others ?? ANYTHING)
    return this.#otherItems
  }

  ofItemCount(value: readonly unknown[], count: number): Mismatch | undefined {
    return this.#ofItems === null ? undefined : ofLimits(this.#ofItems, count, value)
  }

  /** Returns null if the name breaks `propertyNames`. */
  memberAt(position: number, name: string): Member | null {
    const remembered = position < this.#members.length ? this.#members[position] : undefined
    return remembered !== undefined && remembered.name === name ? remembered : this.#memberOf(name, position)
  }

  ofMemberCounts(value: JsonObject, count: number, requiredCount: number): Mismatch | undefined {
    step(count)
    this.#required ??= new Set(this.#rules.required)
    if (requiredCount < this.#required.size) return firstMissing(value, this.#required)
    return this.#ofProperties === null ? undefined : ofLimits(this.#ofProperties, count, value)
  }

  /** Returns null unless an object fits that has the required ones of these members, and no others. */
  namedMembers(): Member[] | null {
    const { members, propertyNames, required } = this.#rules
    if (members === undefined || propertyNames !== undefined || this.#ofProperties !== null) return null
    const { named } = members
    if (named.size === 0 || named.size > KEPT_MEMBERS_MAX || !new Set(required).isSubsetOf(named)) return null
    return Array.from(named.keys(), (name, position) => this.memberAt(position, name)!)
  }

  /** Returns `#surelyTakes` as a condition on a variable. */
  surelyTakenInCode(value: string): string {
    const kinds = this.#surelyTaken
    const isNumber = kinds & FRACTION ? `typeof ${value} === 'number'` : `Number.isInteger(${value})`
    return [
      (kinds & STRING) !== 0 && `typeof ${value} === 'string'`,
      (kinds & INTEGER) !== 0 && `${isNumber} && ${value} > ${this.#above} && ${value} < ${this.#below}`,
      (kinds & BOOLEAN) !== 0 && `typeof ${value} === 'boolean'`,
    ].join(' || ')
  }

  #surelyTakes(value: unknown): boolean {
    if (typeof value === 'string') return (this.#surelyTaken & STRING) !== 0
    if (typeof value !== 'number') return typeof value === 'boolean' && (this.#surelyTaken & BOOLEAN) !== 0
    const isOfKind = (this.#surelyTaken & (Number.isInteger(value) ? INTEGER : FRACTION)) !== 0
    return isOfKind && value > this.#above && value < this.#below
  }

  /** A union such as "an object or null" stands for its branch, if only one can take this kind. */
  #byParts(kind: number): Check | null {
    const { anyOf, oneOf, uniqueItems, contains } = this.#rules
    const branches = anyOf ?? oneOf
    const isUnion = branches !== undefined && Object.keys(this.#rules).length === 1 && !this.#asksWhatIsEvaluated
    if (!isUnion) {
      const asksMore = this.#isComposed || this.#asksWhatIsEvaluated || this.#values || uniqueItems || contains
      return asksMore || (this.#kinds & kind) === 0 ? null : this
    }
    step(branches.length)
    const [only, other] = branches.map((each) => this.validator.checkOf(each)).filter((each) => each.#kinds & kind)
    return only === undefined || other !== undefined || only.#isComposed ? null : only.#byParts(kind)
  }

  #ofAny(value: unknown, met: Met): Mismatch | undefined {
    const kind = kindBitOf(value)
    if ((this.#kinds & kind) === 0) return breaksKinds(value, this.#rules.kinds!)
    const own = this.#asksWhatIsEvaluated ? [] : met
    let mismatch: Mismatch | undefined
    if (kind === STRING) mismatch = this.#ofString(value as string)
    else if (kind === INTEGER || kind === FRACTION) mismatch = this.#ofNumeric(value as number | bigint)
    else if (kind === OBJECT) mismatch = this.#looksInside ? this.#ofObject(value as JsonObject) : undefined
    else if (kind === ARRAY) mismatch = this.#ofArray(value as unknown[], own)
    if (mismatch === undefined && this.#values?.includes(value) === false) return breaksValues(value, this.#values)
    if (this.#isComposed) mismatch ??= this.#ofComposition(value, kind, own)
    return own === null || mismatch !== undefined ? mismatch : this.#conclude(value, kind, own, met)
  }

  #ofNumeric(value: number | bigint): Mismatch | undefined {
    const factor = this.#multipleOf
    if (factor !== undefined && !isMultiple(value, factor)) return breaks(value, `multipleOf ${factor}`)
    return this.#ofNumber === null ? undefined : ofLimits(this.#ofNumber, value, value)
  }

  #ofString(value: string): Mismatch | undefined {
    const mismatch = this.#ofLength === null ? undefined : ofLimits(this.#ofLength, lengthOf(value), value)
    const pattern = this.#pattern
    if (mismatch !== undefined || pattern === undefined) return mismatch
    this.#matches ??= this.validator.matcherOf(pattern)
    return this.#matches(value) ? undefined : breaks(value, `pattern ${pattern}`)
  }

  #ofArray(value: readonly unknown[], met: Met): Mismatch | undefined {
    const ofCount = this.ofItemCount(value, value.length)
    if (ofCount !== undefined) return ofCount
    for (let i = 0; i < value.length && this.#rules.items !== undefined; i++) {
      const mismatch = this.itemAt(i).of(value[i], null)
      if (mismatch !== undefined) return mismatch.within(i)
    }
    return this.#rules.uniqueItems || this.#rules.contains ? this.#ofItemsTogether(value, met) : undefined
  }

  #ofItemsTogether(value: readonly unknown[], met: Met): Mismatch | undefined {
    const { uniqueItems, contains } = this.#rules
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
    let count = 0
    let requiredCount = 0
    for (const name in value) {
      const member = this.memberAt(count++, name)
      if (member === null) return hasBadName(name)
      const mismatch = member.check.of(value[name], null)
      if (mismatch !== undefined) return mismatch.within(name)
      if (member.isRequired) requiredCount++
    }
    return this.ofMemberCounts(value, count, requiredCount)
  }

  #memberOf(name: string, position: number): Member | null {
    const { members, propertyNames } = this.#rules
    let member = this.#membersByName.get(name)
    if (member === undefined) {
      if (propertyNames !== undefined && !this.#accepts(propertyNames, name, null)) return null
      const all = this.validator.rulesOfMember(members, name)
      const check =
        all.length > 1 ? new Check({ allOf: all }, this.validator) : this.validator.checkOf(all[0] ?? ANYTHING)
      this.#required ??= new Set(this.#rules.required)
      member = { name, check, isRequired: this.#required.has(name) }
      if (name.length > KEPT_NAME_LENGTH_MAX) return member
      if (this.#membersByName.size < KEPT_MEMBERS_MAX) this.#membersByName.set(name, member)
    }
    if (position < KEPT_MEMBERS_MAX) this.#members[position] = member
    return member
  }

  #ofComposition(value: unknown, kind: number, met: Met): Mismatch | undefined {
    const { allOf = [], anyOf, oneOf, not, condition, dependencies, opaque } = this.#rules
    const validator = this.validator
    for (const rules of allOf) {
      const mismatch = validator.checkOf(rules).of(value, met)
      if (mismatch !== undefined) return mismatch
    }
    // Each branch that takes the value counts for what is evaluated.
    const ofBranches =
      (anyOf && this.#ofBranches('anyOf', anyOf, value, met, met === null ? 1 : anyOf.length)) ??
      (oneOf && this.#ofBranches('oneOf', oneOf, value, met, 2))
    if (ofBranches !== undefined) return ofBranches
    if (not && this.#accepts(not, value, null)) return breaks(value, 'not')
    for (const name of dependencies && kind === OBJECT ? Object.keys(value as object) : []) {
      step()
      const mismatch = dependencies!.has(name) ? validator.checkOf(dependencies!.get(name)!).of(value, met) : undefined
      if (mismatch !== undefined) return mismatch
    }
    if (opaque?.keyword === '$ref')
      invalid(`a value cannot be checked, since the $ref ${opaque.dependsOn} leads nowhere`)
    if (opaque?.keyword === META_REF) return metaCheckOf(opaque.dependsOn as string)!(value)
    if (condition === undefined) return undefined
    return validator.checkOf(this.#accepts(condition.test, value, met) ? condition.met : condition.unmet).of(value, met)
  }

  /** If only one branch has looked inside the value, as with an object that may be null, its mismatch says most. */
  #ofBranches(keyword: 'anyOf' | 'oneOf', branches: readonly Rules[], value: unknown, met: Met, enough: number) {
    let count = 0
    let inner: Mismatch | undefined
    let innerCount = 0
    for (let i = 0; i < branches.length && count < enough; i++) {
      const mismatch = this.#tryOnce(branches[i]!, value, met)
      if (mismatch === undefined) count++
      else if (mismatch.path !== '' && ++innerCount === 1) inner = mismatch
    }
    if (count === 1 || (count > 1 && keyword === 'anyOf')) return undefined
    return count === 0 && innerCount === 1 ? inner!.copy() : breaks(value, keyword)
  }

  #accepts(rules: Rules, value: unknown, met: Met): boolean {
    return this.#tryOnce(rules, value, met) === undefined
  }

  /** After a mismatch, `met` is as it was. The mismatch may be shared, so nothing may be added to its path. */
  #tryOnce(rules: Rules, value: unknown, met: Met): Mismatch | undefined {
    const results = typeof value === 'object' && value !== null ? this.validator.retries.of(value) : null
    const known = results?.get(rules)
    if (known instanceof Mismatch) return known
    if (known !== undefined && (known !== null || met === null)) {
      step(1 + (known?.length ?? 0))
      for (const each of known ?? []) met?.push(each)
      return undefined
    }
    const length = met?.length ?? 0
    const mismatch = this.validator.checkOf(rules).of(value, met)
    if (mismatch !== undefined && met !== null) met.length = length
    results?.set(rules, mismatch ?? met?.slice(length) ?? null)
    return mismatch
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
        const mismatch = this.validator.checkOf(rules).of((value as JsonObject)[key], null)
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
    return members.others !== ANYTHING || members.named.has(key) || this.validator.declaring(members, key).length > 0
  }
}

/** A subschema that has only a `$ref` is its target. */
function withoutDetour(rules: Rules): Rules {
  const isDetour = rules.allOf?.length === 1 && Object.keys(rules).length === 1 && rules[UNEVALUATED] === undefined
  return isDetour ? rules.allOf![0]! : rules
}

function kindBitOf(value: unknown): number {
  if (typeof value === 'string') return STRING
  if (typeof value === 'number') return Number.isInteger(value) ? INTEGER : FRACTION
  if (typeof value === 'object') return value === null ? NULL : Array.isArray(value) ? ARRAY : OBJECT
  return typeof value === 'boolean' ? BOOLEAN : INTEGER
}

function firstMissing(value: JsonObject, required: ReadonlySet<string>): Mismatch {
  step(required.size)
  return missing().within(required.values().find((name) => !Object.hasOwn(value, name))!)
}

function ofLimits(limits: readonly Limit[], size: number | bigint, value: unknown): Mismatch | undefined {
  for (let i = 0; i < limits.length; i++) if (!isWithin(limits[i]!, size)) return breaks(value, limitText(limits[i]!))
  return undefined
}

// These are apart from the checks, because a function that has a closure allocates on each call.
function breaks(value: unknown, rule: string): Mismatch {
  return new Mismatch(() => `is ${excerpt(value)}, which breaks ${rule}`)
}

export function hasBadName(name: string): Mismatch {
  return new Mismatch(() => `has the name ${excerpt(name)}, which breaks propertyNames`)
}

function breaksKinds(value: unknown, kinds: readonly Kind[]): Mismatch {
  return new Mismatch(() =>
    kinds.length === 0 ? 'is not allowed' : `is ${excerpt(value)}, which breaks type ${typeText(kinds)}`,
  )
}

function breaksValues(value: unknown, values: Values): Mismatch {
  return new Mismatch(() => `is ${excerpt(value)}, which breaks enum ${values.text}`)
}

/** JSON Schema counts code points. */
function lengthOf(text: string): number {
  step(text.length >> 4)
  let length = 0
  for (let at = 0; at < text.length; at += text.codePointAt(at)! > 0xffff ? 2 : 1) length++
  return length
}
