// Checks one JSON value against rules. Pure.
import { excerpt, type JsonObject } from '../format/json.ts'
import { invalid } from '../format/schema.ts'
import { step } from '../format/steps.ts'
import { matches } from './pattern.ts'
import {
  appliesTo,
  isMultiple,
  isWithin,
  keyOf,
  kindOf,
  limitText,
  type Members,
  type Rules,
  typeText,
} from './rules.ts'

/** It gives the words, which are seldom needed. */
type Violation = () => string

export function accepts(rules: Rules, value: unknown): boolean {
  return violations(rules, value, '').next().done === true
}

export function* violations(rules: Rules, value: unknown, path: string): Generator<Violation> {
  const { kinds, values, limits = [], multipleOf, pattern, allOf = [], anyOf, oneOf, not, condition, opaque } = rules
  step(3)
  const kind = kindOf(value)
  const breaks = (rule: string) => () => `${path} is ${excerpt(value)}, which breaks ${rule}`
  if (kinds?.includes(kind) === false)
    yield kinds.length === 0 ? () => `${path} is not allowed` : breaks(`type ${typeText(kinds)}`)
  if (values && !(values.kinds.has(kind) && values.has(keyOf(value)))) yield breaks(`enum ${values.text}`)
  for (const limit of limits)
    if (appliesTo(limit, kind) && !isWithin(limit, sizeOf(value))) yield breaks(limitText(limit))
  if (typeof value === 'number' && multipleOf && !isMultiple(value, multipleOf))
    yield breaks(`multipleOf ${multipleOf}`)
  if (typeof value === 'string' && pattern && !matches(pattern, value)) yield breaks(`pattern ${pattern}`)
  if (Array.isArray(value)) yield* ofArray(rules, value, path)
  if (kind === 'object') yield* ofObject(rules, value as JsonObject, path)
  for (const each of allOf) yield* violations(each, value, path)
  if (anyOf?.every((each) => !accepts(each, value))) yield breaks('anyOf')
  if (oneOf && oneOf.filter((each) => accepts(each, value)).length !== 1) yield breaks('oneOf')
  if (not && accepts(not, value)) yield breaks('not')
  if (condition) yield* violations(accepts(condition.test, value) ? condition.met : condition.unmet, value, path)
  if (opaque) invalid(`a value cannot be checked against this use of ${opaque.keyword}`)
}

function* ofArray(
  { items, uniqueItems, contains }: Rules,
  value: readonly unknown[],
  path: string,
): Generator<Violation> {
  const seen = new Set<string>()
  for (const [i, item] of items || uniqueItems ? value.entries() : []) {
    if (items) yield* violations(items.first[i] ?? items.others, item, `${path}[${i}]`)
    if (uniqueItems && seen.size === seen.add(keyOf(item)).size) yield () => `${path}[${i}] breaks uniqueItems`
  }
  if (contains === undefined) return
  const count = value.filter((item) => accepts(contains.rules, item)).length
  if (count < contains.min || count > contains.max) yield () => `${path} breaks contains`
}

function* ofObject(rules: Rules, value: JsonObject, path: string): Generator<Violation> {
  const { required = [], members, propertyNames, dependencies } = rules
  const entries = Object.entries(value)
  step(required.length + entries.length)
  for (const name of required) if (!Object.hasOwn(value, name)) yield () => `${path}.${name} is missing`
  for (const [name, member] of entries) {
    for (const each of rulesOfMember(members, name)) yield* violations(each, member, `${path}.${name}`)
    if (propertyNames) yield* violations(propertyNames, name, `a name in ${path}`)
    if (dependencies?.has(name)) yield* violations(dependencies.get(name)!, value, path)
  }
}

export function rulesOfMember(members: Members | undefined, name: string): Rules[] {
  if (members === undefined) return []
  const found = [...members.patterned].flatMap(([pattern, rules]) => (matches(pattern, name) ? rules : []))
  if (members.named.has(name)) found.push(members.named.get(name)!)
  return found.length > 0 ? found : [members.others]
}

function sizeOf(value: unknown): number {
  if (typeof value === 'number') return value
  const { length } = typeof value === 'string' ? [...value] : Object.keys(value as object)
  step(length >> 2)
  return length
}
