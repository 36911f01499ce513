// Makes a function that takes the members of an object to their checks, for the reason that codec/objects.ts gives.
// Most members are scalars with a type and perhaps a range, and it spares those the call. Pure.
import type { Mismatch } from '../codec/mismatch.ts'
import { compiled, numbered } from '../codec/objects.ts'
import type { JsonObject } from '../format/json.ts'
import { KINDS, type Rules } from './rules.ts'

/**
 * It returns null, and has checked nothing, if the object is no plain one, lacks a required member, or has one without
 * a name here.
 */
export type CheckMembers = (object: JsonObject, levels: number) => Mismatch | undefined | null

export interface NamedMember {
  readonly name: string
  readonly rules: Rules
  readonly check: { of(value: unknown, met: null, levels: number): Mismatch | undefined }
  readonly isRequired: boolean
}

/** No member has the name of a property of `Object.prototype`. */
export function membersChecker(members: readonly NamedMember[]): CheckMembers {
  const loads = members.map(({ name, isRequired }, i) => {
    const otherwise = isRequired ? 'else return null' : ''
    return `const value${i} = object[${JSON.stringify(name)}]; if (value${i} !== undefined) count++; ${otherwise}`
  })
  const calls = members.map(
    ({ name, rules }, i) => `if (value${i} !== undefined && !(${surelyTaken(rules, `value${i}`)})) {
      mismatch = check${i}.of(value${i}, null, levels)
      if (mismatch !== undefined) return mismatch.within(${JSON.stringify(name)})
    }`,
  )
  const source = `return (object, levels) => {
    let mismatch, count = 0
    ${loads.join('\n')}
    if (Object.getPrototypeOf(object) !== Object.prototype || object.toJSON !== undefined) return null
    for (const _ in object) count--
    if (count !== 0) return null
    ${calls.join('\n')}
  }`
  const checks = members.map(({ check }) => check)
  return compiled(source, numbered('check', checks))
}

/** Returns a condition that holds only for values which the rules take. A number at a limit is left to the check. */
function surelyTaken({ kinds = KINDS, limits = [], ...others }: Rules, value: string): string {
  if (Object.keys(others).length > 0 || limits.some(({ name }) => !name.endsWith('imum'))) return 'false'
  const boundsOf = (sign: number) => limits.flatMap((limit) => (limit.sign === sign ? limit.value : []))
  const above = Math.max(Number.MIN_SAFE_INTEGER, ...boundsOf(-1))
  const below = Math.min(Number.MAX_SAFE_INTEGER, ...boundsOf(1))
  const isNumber = kinds.includes('fraction') ? `typeof ${value} === 'number'` : `Number.isInteger(${value})`
  return [
    kinds.includes('string') && `typeof ${value} === 'string'`,
    kinds.includes('integer') && `${isNumber} && ${value} > ${above} && ${value} < ${below}`,
    kinds.includes('boolean') && `typeof ${value} === 'boolean'`,
  ].join(' || ')
}
