// Declares a config, and validates its value by Kafka's types, with Kafka's error messages. Values stay text, which is
// how they are stored, described and compared. Pure.
import { STRING_BYTES_MAX } from '../model/protocol-values.ts'

export type ConfigType = 'BOOLEAN' | 'STRING' | 'INT' | 'LONG' | 'DOUBLE' | 'LIST'

/** Returns why a well-typed value is invalid, or null. */
export type Rule = (value: string) => string | null

export interface TopicConfig {
  readonly name: string
  readonly type: ConfigType
  readonly default: string
  readonly rule: Rule | null
  /** The broker settings that give the default. The first that is set wins. */
  readonly synonyms: readonly Synonym[]
  readonly documentation: string
  /**
   * One of millrace's commands sets it. Tools that own a topic's configs neither see it as an override, nor remove it
   * by leaving it out.
   */
  readonly isManaged?: true
  /** Apache Kafka does not document it, and lists it only where it is set. */
  readonly isInternal?: true
}

export interface Synonym {
  readonly name: string
  /** The factor from the setting's unit to the topic config's: 3,600,000 for hours. */
  readonly factor: number
}

type SynonymNotation = string | readonly [name: string, factor: number]

export function topicConfig(
  name: string,
  type: ConfigType,
  value: string,
  rule: Rule | null,
  ...synonyms: SynonymNotation[]
) {
  return (documentation: string): TopicConfig => ({
    name,
    type,
    default: value,
    rule,
    synonyms: synonyms.map((each) =>
      typeof each === 'string' ? { name: each, factor: 1 } : { name: each[0], factor: each[1] },
    ),
    documentation,
  })
}

const BOUNDS = { INT: 2n ** 31n, LONG: 2n ** 63n }

/** Returns null if `value` is valid for `name`, and otherwise the error message for the client. */
export function validateConfigValue(
  name: string,
  type: ConfigType,
  rule: Rule | null,
  value: string | null,
): string | null {
  const text = value?.trim() ?? null
  const invalid = (why: string): string => `Invalid value ${text} for configuration ${name}: ${why}`
  if (text === null) return invalid('null is not a value')
  switch (type) {
    case 'BOOLEAN':
      if (!/^(true|false)$/i.test(text)) return invalid('Expected value to be either true or false')
      break
    case 'INT':
    case 'LONG': {
      // A LONG may be 2^63 - 1, which only a BigInt holds.
      const number = /^[+-]?\d{1,19}$/.test(text) ? BigInt(text.replace('+', '')) : null
      if (number === null || number >= BOUNDS[type] || number < -BOUNDS[type]) {
        return invalid(`Not a number of type ${type}`)
      }
      break
    }
    case 'DOUBLE':
      if (!/^[+-]?(\d+\.?\d*|\.\d+)([eE][+-]?\d+)?$/.test(text)) return invalid('Not a number of type DOUBLE')
      break
    case 'LIST':
      if (text !== '' && listOf(text).includes('')) return `Configuration '${name}' values must not be empty.`
      break
    case 'STRING':
      break
  }
  const why = rule?.(text) ?? null
  return why === null ? null : invalid(why)
}

/** Returns null if a metadata record can hold the value, and otherwise the error message for the client. */
export function validateValueSize(value: string): string | null {
  if (Buffer.byteLength(value) <= STRING_BYTES_MAX) return null
  return `The configuration value cannot be added because it exceeds the maximum value size of ${STRING_BYTES_MAX} bytes.`
}

export function isTrue(configs: ReadonlyMap<string, string | null> | undefined, name: string): boolean {
  return configs?.get(name)?.trim().toLowerCase() === 'true'
}

/** Returns a list's items. The empty text is the empty list. */
export function listOf(value: string): string[] {
  return value.trim() === '' ? [] : value.split(',').map((item) => item.trim())
}

export function atLeast(min: number): Rule {
  return (value) => (Number(value) < min ? `Value must be at least ${min}` : null)
}

export function between(min: number, max: number): Rule {
  return (value) => atLeast(min)(value) ?? (Number(value) > max ? `Value must be no more than ${max}` : null)
}

export function oneOf(...allowed: string[]): Rule {
  return (value) => (allowed.includes(value) ? null : `String must be one of: ${allowed.join(', ')}`)
}

/** Requires each item of a list to be one of these. */
export function eachOf(...allowed: string[]): Rule {
  return (value) =>
    listOf(value)
      .map(oneOf(...allowed))
      .find((why) => why !== null) ?? null
}
