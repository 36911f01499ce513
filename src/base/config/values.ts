// Parses a setting's text by Kafka's types, and as leniently as Kafka's parser.
//
// Pure. An invalid text yields its problem, as the end of the sentence "<key>=<text> …".

export type ValueType = 'BOOLEAN' | 'STRING' | 'INT' | 'SHORT' | 'LONG' | 'DOUBLE' | 'LIST' | 'CLASS' | 'PASSWORD'

/**
 * The facts of a key: its type, its default as text, and the bounds of its value, or of its members if it is a list.
 */
export interface KeyFacts {
  readonly type: ValueType
  readonly default: string | null
  readonly min?: number
  readonly max?: number
  readonly values?: readonly string[]
  readonly anyCase?: boolean
  readonly update?: 'cluster-wide' | 'per-broker'
}

/** The TypeScript type of a value of which these facts are known. */
export type ValueOf<Facts extends { type: ValueType }> = Facts['type'] extends 'BOOLEAN'
  ? boolean
  : Facts['type'] extends 'INT' | 'SHORT' | 'LONG' | 'DOUBLE'
    ? number
    : Facts['type'] extends 'LIST'
      ? readonly string[]
      : Facts extends { values: readonly (infer Member extends string)[] }
        ? Member
        : string

/** The values of these settings as they were written; null for one without a default. */
export type ValuesOf<Definitions extends Record<string, KeyFacts>> = {
  readonly [Name in keyof Definitions]: ValueOf<Definitions[Name]> | Extract<Definitions[Name]['default'], null>
}

/** A setting as it was written. */
export interface Given {
  readonly key: string
  readonly text: string
  /** `file:line`, `-o`, or the name of an environment variable. */
  readonly source: string
  /** The text with its variables, if a config provider has resolved them. Messages show this one. */
  readonly written?: string
  /** Why a variable of the text could not be resolved. It matters only if the setting is used. */
  readonly unresolved?: string
}

export type Value = boolean | number | string | readonly string[]
export type Parsed = { readonly value: Value } | { readonly problem: string }

export function parseValue(text: string, facts: KeyFacts): Parsed {
  const trimmed = text.trim()
  switch (facts.type) {
    case 'BOOLEAN':
      return parseBoolean(trimmed)
    case 'INT':
    case 'SHORT':
    case 'LONG':
      return parseInteger(trimmed, facts)
    case 'DOUBLE':
      return parseDouble(trimmed, facts)
    case 'LIST':
      return parseList(trimmed, facts)
    case 'PASSWORD':
      return { value: text }
    case 'STRING':
    case 'CLASS':
      return outsideValues(trimmed, facts) ?? { value: trimmed }
  }
}

/**
 * Returns the canonical text of a value: ` 7000 ` is `7000`, and `True` is `true`. An invalid value is only trimmed.
 */
export function canonicalText(text: string, type: ValueType): string {
  const trimmed = text.trim()
  switch (type) {
    case 'BOOLEAN':
      return trimmed.toLowerCase()
    case 'INT':
    case 'SHORT':
    case 'LONG':
      return INTEGER.test(trimmed) ? String(BigInt(trimmed.replace('+', ''))) : trimmed
    case 'DOUBLE':
      return DOUBLE.test(trimmed) ? javaDouble(Number(trimmed)) : trimmed
    case 'LIST':
      return [...new Set(trimmed.split(',').map((member) => member.trim()))].join()
    case 'PASSWORD':
      return text
    case 'STRING':
    case 'CLASS':
      return trimmed
  }
}

/** Formats a number as Java does: 1 is `1.0`, and 0.0001 is `1.0E-4`. */
function javaDouble(value: number): string {
  const size = Math.abs(value)
  const isPlain = size === 0 || (size >= 1e-3 && size < 1e7)
  const [digits = '', exponent] = (isPlain ? String(value) : value.toExponential()).split('e')
  const mantissa = /^-?\d+$/.test(digits) ? `${digits}.0` : digits
  return exponent === undefined ? mantissa : `${mantissa}E${Number(exponent)}`
}

function parseBoolean(text: string): Parsed {
  const lower = text.toLowerCase()
  if (lower === 'true') return { value: true }
  if (lower === 'false') return { value: false }
  return { problem: 'is neither true nor false' }
}

/** The longest number of 64 bits has 19 digits. A bounded number of leading zeros is allowed. */
const INTEGER = /^[+-]?[0-9]{1,40}$/
const DOUBLE = /^[+-]?([0-9]+\.?[0-9]*|\.[0-9]+)([eE][+-]?[0-9]+)?$/
const INTEGER_BITS = { SHORT: 16n, INT: 32n, LONG: 64n } as const

/** A LONG beyond 2^53 becomes 2^53 - 1. As a limit, both mean that there is none. */
function parseInteger(text: string, facts: KeyFacts): Parsed {
  const type = facts.type as keyof typeof INTEGER_BITS
  if (!INTEGER.test(text)) return { problem: `is not a whole number (${type})` }
  const exact = BigInt(text.replace(/^\+/, ''))
  if (BigInt.asIntN(Number(INTEGER_BITS[type]), exact) !== exact) return { problem: `is beyond the range of ${type}` }
  const value = Math.max(Number.MIN_SAFE_INTEGER, Math.min(Number.MAX_SAFE_INTEGER, Number(exact)))
  return outsideRange(value, facts) ?? { value }
}

function parseDouble(text: string, facts: KeyFacts): Parsed {
  if (!DOUBLE.test(text) && text !== 'Infinity') return { problem: 'is not a number (DOUBLE)' }
  const value = Math.min(Number(text), Number.MAX_VALUE)
  return outsideRange(value, facts) ?? { value }
}

function parseList(text: string, facts: KeyFacts): Parsed {
  const members = text === '' ? [] : text.split(',').map((member) => member.trim())
  for (const member of members) {
    const problem = outsideValues(member, facts)
    if (problem) return problem
  }
  return { value: members }
}

function outsideRange(value: number, { min, max }: KeyFacts): Parsed | undefined {
  if (min !== undefined && value < min) return { problem: `is below ${min}, the least it may be` }
  if (max !== undefined && value > max) return { problem: `is above ${max}, the most it may be` }
  return undefined
}

function outsideValues(text: string, { values, anyCase = false }: KeyFacts): Parsed | undefined {
  if (!values) return undefined
  const allowed = anyCase ? values.some((value) => value.toLowerCase() === text.toLowerCase()) : values.includes(text)
  return allowed ? undefined : { problem: `is none of ${values.join(', ')}` }
}
