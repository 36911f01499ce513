// The rules for the topic that gets a share group's dead letters, and for who may direct them there. Pure.
import { DAY_MS, KIB } from '../../lib/units.ts'
import type { Caller } from '../../model/caller.ts'
import { listOf } from '../config-value.ts'

export const DEAD_LETTERS_TOPIC = 'errors.deadletterqueue.topic.name'
export const DEAD_LETTERS_COPY = 'errors.deadletterqueue.copy.record.enable'
export const DEAD_LETTERS_PREFIX = 'errors.deadletterqueue.topic.name.prefix'
export const USUAL_DEAD_LETTERS_PREFIX = 'dlq.'
/** A topic takes dead letters only with this config. */
export const DEAD_LETTERS_ENABLE = 'errors.deadletterqueue.group.enable'
/** The names of the headers that a dead letter adds to those of its record begin with this. */
export const DEAD_LETTER_HEADER = '__dlq.errors.'

/**
 * For each config that directs dead letters, a hidden one says who has set it. A group may read any topic later, so
 * that user's rights are checked as each letter is written.
 */
export const SETTER_CONFIGS: ReadonlyMap<string, string> = new Map(
  [DEAD_LETTERS_TOPIC, DEAD_LETTERS_COPY].map((name) => [name, `millrace.setter.${name}`]),
)

type Configs = ReadonlyMap<string, string | null> | undefined

/**
 * This is Kafka's default retention. A letter is found later than its record, so a new topic keeps it at least so long.
 */
const LETTER_RETENTION_MS_MIN = 7 * DAY_MS
/** A letter's own headers take less, with the longest names and the longest error. */
const LETTER_HEADERS_BYTES = 4 * KIB

/** These limits of a topic matter to dead letters. */
export interface TopicLimits {
  /** It is Infinity if records do not expire. */
  readonly retentionMs: number
  readonly maxMessageBytes: number
}

/** Returns the configs with which a new topic takes the largest records of its sources, and keeps them as long. */
export function letterTopicConfigs(sources: readonly TopicLimits[]): { name: string; value: string }[] {
  if (sources.length === 0) return []
  const retentionMs = Math.max(LETTER_RETENTION_MS_MIN, ...sources.map((each) => each.retentionMs))
  const bytesMax = LETTER_HEADERS_BYTES + Math.max(...sources.map((each) => each.maxMessageBytes))
  return [
    { name: 'retention.ms', value: `${Number.isFinite(retentionMs) ? retentionMs : -1}` },
    { name: 'max.message.bytes', value: `${Math.min(bytesMax, 2 ** 31 - 1)}` },
  ]
}

/** Returns a notice if the letters expire sooner than the records of their source, and otherwise null. */
export function shortLifeOf(
  name: string,
  letters: TopicLimits,
  sourceName: string,
  source: TopicLimits,
): string | null {
  if (letters.retentionMs >= source.retentionMs) return null
  const sourceLife = Number.isFinite(source.retentionMs) ? `${source.retentionMs} ms` : 'ever'
  return `${name} keeps dead letters for ${letters.retentionMs} ms, and ${sourceName} keeps their records for ${sourceLife}: raise its retention.ms`
}

export function isSetterConfig(name: string): boolean {
  return [...SETTER_CONFIGS.values()].includes(name)
}

export function setterText({ clientHost, principal }: Caller): string {
  return `${clientHost}|${principal}`
}

/** There is none for a config that was set without an authorizer, or by an earlier release. */
export function settersOf(groupConfigs: Configs): Caller[] {
  return [...SETTER_CONFIGS.values()].flatMap((name) => {
    const text = groupConfigs?.get(name)
    if (!text) return []
    const at = text.indexOf('|')
    return { clientHost: text.slice(0, at), principal: text.slice(at + 1), clientId: '', listenerName: '' }
  })
}

export function takesDeadLetters(topicConfigs: Configs): boolean {
  return topicConfigs?.get(DEAD_LETTERS_ENABLE)?.trim().toLowerCase() === 'true'
}

/** Returns why a topic cannot have these configs together, or null. */
export function validateDeadLetterTopic(topicConfigs: Configs): string | null {
  return takesDeadLetters(topicConfigs) && listOf(topicConfigs?.get('cleanup.policy') ?? '').includes('compact')
    ? `A topic with ${DEAD_LETTERS_ENABLE} cannot be compacted: it would refuse dead letters without a key, and drop others`
    : null
}
