// The rules for the topic that gets a share group's dead letters, and for who may direct them there. Pure.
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
