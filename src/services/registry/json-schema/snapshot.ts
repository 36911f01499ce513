// Copies a program's value to what `JSON.stringify` prints exactly, and checks it on the way. Pure.
//
// Invariant: each member and item is read once, so the stored value is the checked one, whatever its getters do.
import { Mismatch, missing, mustBe } from '../codec/mismatch.ts'
import { compiled, numbered } from '../codec/objects.ts'
import { isBytes, plainOf, setOwn } from '../codec/plain.ts'
import { DEPTH_MAX, invalid } from '../format/schema.ts'
import { step } from '../format/steps.ts'
import { ANYTHING } from './rules.ts'
import { type Check, type Found, hasBadName, type Member, type Snapshot } from './validate.ts'

type Copy = Record<string, unknown>

/** Compiling costs as much as copying some dozen objects. */
const OBJECTS_BEFORE_COMPILING = 4
const hasOwn = Object.prototype.hasOwnProperty

export const snapshot: Snapshot = (check, given, depth, found) => {
  if (typeof given === 'string') return check.of(given, null) ?? given
  const value = plainOf(given)
  if (typeof value !== 'object' || value === null || isBytes(value))
    return value === undefined ? value : (unlessJson(value, found) ?? check.of(value, null) ?? value)
  if (depth >= DEPTH_MAX) invalid(`it is nested deeper than ${DEPTH_MAX} levels`)
  const isArray = Array.isArray(value)
  const byParts = isArray ? check.ofItemsAlone : check.ofMembersAlone
  if (byParts === null) {
    const copy = snapshot(check.validator.checkOf(ANYTHING), value, depth, found)
    return copy instanceof Mismatch ? copy : (check.of(copy, null) ?? copy)
  }
  if (isArray) return ofItems(byParts, value, depth + 1, found)
  if (++check.objectCount === OBJECTS_BEFORE_COMPILING) check.snapshot = compile(byParts)
  return ofMembers(byParts, { ...value }, depth + 1, found)
}

function ofItems(check: Check, items: readonly unknown[], depth: number, found: Found): unknown {
  const { length } = items
  const mismatch = check.ofItemCount(items, length)
  if (mismatch !== undefined) return mismatch
  step(length)
  const copy = new Array<unknown>(length)
  for (let i = 0; i < length; i++) {
    const ofItem = check.itemAt(i)
    let item = (ofItem.snapshot ?? snapshot)(ofItem, items[i], depth, found)
    if (item === undefined) item = ofItem.of(null, null) ?? null
    if (item instanceof Mismatch) return item.within(i)
    copy[i] = item
  }
  return copy
}

/** The object is a shallow copy, whose members are replaced. */
function ofMembers(check: Check, copy: Copy, depth: number, found: Found): unknown {
  let count = 0
  let requiredCount = 0
  for (const name in copy) {
    // V8 drops this call from such a loop, which it does not do for `Object.hasOwn`.
    if (!hasOwn.call(copy, name)) continue
    const given = copy[name]
    const member = check.memberAt(count, name)
    const ofMember = member?.check ?? check.validator.checkOf(ANYTHING)
    const value = (ofMember.snapshot ?? snapshot)(ofMember, given, depth, found)
    if (value === undefined) {
      delete copy[name]
      continue
    }
    if (member === null) return hasBadName(name)
    if (value instanceof Mismatch) return value.within(name)
    if (value !== given) setOwn(copy, name, value)
    if (member.isRequired) requiredCount++
    count++
  }
  return check.ofMemberCounts(copy, count, requiredCount) ?? copy
}

/** The value is no array and no plain object. */
function unlessJson(value: unknown, found: Found): Mismatch | undefined {
  if (typeof value === 'string' || typeof value === 'boolean' || value === null) return undefined
  if (typeof value !== 'bigint' && !Number.isFinite(value)) return mustBe('a value of JSON', value)
  if (typeof value === 'bigint' || Math.abs(value as number) > Number.MAX_SAFE_INTEGER) found.hasLongInteger = true
  return undefined
}

/**
 * Makes a function for the objects that have only named members, for the reason that codec/objects.ts gives. Returns
 * null if the rules ask more of an object than that those fit.
 */
function compile(check: Check): Snapshot | null {
  const members = check.namedMembers()
  if (members === null || members.some(({ name }) => name in Object.prototype)) return null
  const loads = members.map(({ name, isRequired }, i) => {
    const otherwise = isRequired ? 'else count = NaN' : ''
    return `let value${i} = copy[${JSON.stringify(name)}]; if (value${i} !== undefined) count++; ${otherwise}`
  })
  const source = `return (check, object, outer, found) => {
    if (typeof object !== 'object' || object === null || outer >= ${DEPTH_MAX} || object.toJSON !== undefined ||
      Object.getPrototypeOf(object) !== Object.prototype) return snapshot(check, object, outer, found)
    step(${1 + members.length})
    const copy = { ...object }, depth = outer + 1
    let count = 0, value
    ${loads.join('\n')}
    for (const _ in copy) count--
    if (count !== 0) return ofMembers(byParts, copy, depth, found)
    ${members.map(memberInCode).join('\n')}
    return copy
  }`
  const checks = members.map((member) => member.check)
  return compiled(source, {
    snapshot,
    ofMembers,
    step,
    Mismatch,
    missing,
    byParts: check,
    ...numbered('check', checks),
  })
}

function memberInCode({ name, check, isRequired }: Member, i: number): string {
  const key = JSON.stringify(name)
  return `if (value${i} !== undefined && !(${check.surelyTakenInCode(`value${i}`)})) {
    value = typeof value${i} === 'string'
      ? check${i}.of(value${i}, null) ?? value${i}
      : (check${i}.snapshot ?? snapshot)(check${i}, value${i}, depth, found)
    if (value !== value${i}) {
      if (value instanceof Mismatch) return value.within(${key})
      if (value !== undefined) copy[${key}] = value
      else ${isRequired ? `return missing().within(${key})` : `delete copy[${key}]`}
    }
  }`
}
