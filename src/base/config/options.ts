// Validates the arguments of the library's calls. An unknown option would be ignored silently, and a record with a
// misspelled `value` would lose its data. So both throw an error that says what is expected.
import { KnownNames } from './names.ts'

export type OptionKind = 'string' | 'number' | 'boolean' | 'object' | 'function'

/** The options of a call by name, each with its allowed types; null if the call checks that itself. */
export type OptionKinds = Readonly<Record<string, readonly OptionKind[] | null>>

/**
 * Throws a TypeError for a non-object, an unknown option, or a value of another type. An undefined option counts as not
 * given. With `mayHaveOthers` a third party adds options, so only likely typos are rejected.
 */
export function checkOptions(call: string, given: unknown, kinds: OptionKinds, mayHaveOthers = false): void {
  const names = Object.keys(kinds)
  if (!isNamed(given)) throw new TypeError(`${call} takes an object with ${names.join(', ')}, not ${described(given)}`)
  for (const [name, value] of Object.entries(given)) {
    if (value === undefined) continue
    const expected = Object.hasOwn(kinds, name) ? kinds[name] : undefined
    if (expected === null) continue
    if (expected === undefined) {
      // Kafka's clients say `ssl`, which is nearer to `sasl` than to what they mean.
      const meant = name === 'ssl' && names.includes('tls') ? 'tls' : new KnownNames(names).likelyMeant(name)
      if (meant === undefined && mayHaveOthers) continue
      const hint = meant === undefined ? `it has ${names.join(', ')}` : `did you mean ${meant}?`
      throw new TypeError(`${call} has no option ${name}: ${hint}`)
    }
    const isExpected = expected.some((kind) => (kind === 'object' ? isNamed(value) : typeof value === kind))
    if (!isExpected)
      throw new TypeError(`${call}: ${name} is ${described(value)}, not ${expected.map(article).join(' or ')}`)
  }
}

/**
 * Validates an object without a value, and throws a TypeError unless it has only these fields. Such a record is a
 * tombstone, so a typo in the name of `value` would delete its key.
 */
export function checkValueless(what: string, given: unknown, fields: readonly string[]): void {
  const expected = `${what} is an object with ${fields.join(', ')}`
  if (!isNamed(given)) throw new TypeError(`${expected}, not ${described(given)}`)
  if ('value' in given) return
  for (const name in given) {
    if (!fields.includes(name)) throw new TypeError(`${expected}, but this one has ${name} and no value`)
  }
}

/** Recognizes a plain object of any realm. Bytes, lists, maps, promises and dates are not. */
function isNamed(value: unknown): value is object {
  if (typeof value !== 'object' || value === null || ArrayBuffer.isView(value) || Symbol.iterator in value) return false
  for (const _ in value) return true
  const prototype = Object.getPrototypeOf(value)
  return prototype === null || Object.getPrototypeOf(prototype) === null || 'value' in value || 'key' in value
}

function described(value: unknown): string {
  if (value === null || value === undefined) return `${value}`
  if (typeof value !== 'object') return article(typeof value)
  return article(value.constructor?.name ?? 'object')
}

function article(word: string): string {
  return `${/^[aeio]/i.test(word) ? 'an' : 'a'} ${word}`
}

/** Throws a RangeError that names the option. */
export function checkWholeNumber(name: string, value: number, least: number, most: number): void {
  if (Number.isInteger(value) && value >= least && value <= most) return
  const kind = typeof value === 'string' || typeof value === 'bigint' ? `the ${typeof value} ` : ''
  throw new RangeError(`${name} is ${kind}${value}: a whole number from ${least} to ${most} is wanted`)
}

export function checkChoice(name: string, value: string, choices: readonly string[]): void {
  if (!choices.includes(value)) throw new TypeError(`${name} is ${value}, not one of ${choices.join(', ')}`)
}
