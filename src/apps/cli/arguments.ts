// Parsers for the arguments and options that several commands share.
import { InvalidArgumentError } from 'commander'
import { withoutCredentials, withoutValue } from '../../base/config/given.ts'
import { instantOf } from '../../base/lib/instant.ts'
import type { NamedValue } from '../../client/admin/configs.ts'
import type { TopicChoice } from '../../client/partitions.ts'

/** `Temporal` would also take a leap second, as the second before it. It takes no digits beyond nanoseconds. */
const DATETIME = /^(\d{4}-\d\d-\d\dT\d\d:\d\d(?::[0-5]\d(?:\.\d{1,9})?)?)(?:(?<=\.\d{9})\d+)?(Z|[+-]\d\d:\d\d)?$/

/** Parses an ISO 8601 date and time into milliseconds since 1970. Without an offset it is in UTC. */
export function parseDatetime(text: string): number {
  const [, datetime, zone = 'Z'] = DATETIME.exec(text) ?? []
  if (datetime === undefined) throw new InvalidArgumentError('It is not a date and time like 2026-01-31T12:00:00Z.')
  const instant = instantOf(datetime + zone)
  if (instant === null) throw new InvalidArgumentError('That day or time does not exist.')
  // Negative timestamps have special meanings in ListOffsets.
  if (instant.epochMilliseconds < 0) throw new InvalidArgumentError('It is not a date and time from 1970 on.')
  return instant.epochMilliseconds
}

/** Parses `topic` or `topic:partition,...`. */
export function parseTopicChoice(text: string): TopicChoice {
  const [, topic, partitions] = /^([^:]+)(?::(\d{1,9}(?:,\d{1,9})*))?$/.exec(text) ?? []
  if (topic === undefined) throw new InvalidArgumentError('It is not topic or topic:partition,...')
  return { topic, partitions: partitions?.split(',').map(Number) ?? null }
}

export function parseOffset(text: string): number {
  if (!/^\d+$/.test(text) || !Number.isSafeInteger(Number(text))) throw new InvalidArgumentError('It is not an offset.')
  return Number(text)
}

/** Collects the values of a repeatable option. */
export function collect(value: string, earlier: readonly string[] = []): string[] {
  return [...earlier, value]
}

/** Parses and collects a repeatable `name=value` option or argument. */
export function collectConfig(text: string, earlier: readonly NamedValue[] = []): NamedValue[] {
  const at = text.indexOf('=')
  if (at < 1) throw new InvalidArgumentError('It is not name=value.')
  return [...earlier, { name: text.slice(0, at), value: text.slice(at + 1) }]
}

/**
 * Commander quotes the words that it refuses. This hides those that may be secrets: the value of an unknown option, a
 * config that is not `name=value`, and the credentials in a URL.
 */
export function withoutTypedSecrets(error: string): string {
  return error
    .replace(/(unknown option '[^=']*=).*'/s, "$1(hidden)'")
    .replace(/(value|argument) '(.*)'( is invalid.*It is not name=value)/s, (_, kind, word, rest) => {
      return `${kind} '${word.includes('.') ? withoutValue(word) : '(hidden)'}'${rest}`
    })
    .replace(/'[^']*:\/\/.*['@]/s, withoutCredentials)
}

/** Returns a parser for whole numbers from `min` to `max`. */
export function integerParser(min: number, max: number): (text: string) => number {
  return (text) => {
    if (!/^\d+$/.test(text) || Number(text) < min || Number(text) > max)
      throw new InvalidArgumentError(`It must be ${min} to ${max}.`)
    return Number(text)
  }
}

export const COMPRESSIONS = ['none', 'gzip', 'snappy', 'lz4', 'zstd']
