// Makes a dead-letter topic that keeps the records of its sources whole and for good, for consumers and workers alike.
import { createHash } from 'node:crypto'
import {
  DEAD_LETTERS_ENABLE,
  letterTopicConfigs,
  type TopicLimits,
  USUAL_DEAD_LETTERS_PREFIX,
} from '../../../base/config/groups/dead-letter-topics.ts'
import { KAFKA_KEYS } from '../../../base/config/kafka-keys.ts'
import { DAY_MS } from '../../../base/lib/units.ts'
import { RefusedError } from '../../../client/client.ts'
import { InvalidTopicError } from '../../../client/log/errors.ts'
import { isTransient } from '../../../client/routing/retries.ts'
import type { Topics } from '../../../client/routing/topic-leaders.ts'
import type { Opening } from '../opening.ts'
import type { FoundConfigs } from './config-access.ts'
import { meetNeeds, refusalOf, risksOf } from './meet-needs.ts'
import { LETTER_BYTES_MAX, letterTopicNeeds, type Need } from './needs.ts'

/** A pattern may match thousands of topics, and each takes a request. */
const SOURCES_MAX = 100
const USUAL_LIMITS = { retentionMs: 7 * DAY_MS, maxMessageBytes: Number(KAFKA_KEYS['message.max.bytes'].default) }
/** With a prefix and a hash, the name still has room among the 249 characters of a topic's. */
const NAME_LENGTH_MAX = 200

/** A group's id may have any characters. The hash keeps two ids apart that differ only in those which are replaced. */
export function letterTopicOf(group: string, prefix: string): string {
  const name = group.replace(/[^\w.-]/g, '-').slice(0, NAME_LENGTH_MAX)
  const hash = name === group ? '' : `-${createHash('sha256').update(group).digest('hex').slice(0, 8)}`
  return `${prefix || USUAL_DEAD_LETTERS_PREFIX}${name}${hash}`
}

export async function prepareLetterTopic(
  topic: string,
  sources: Topics,
  opening: Opening,
  isOfShareGroup: boolean,
): Promise<void> {
  const needs = letterTopicNeeds(isOfShareGroup)
  const refusal = (cause: string) => refusalOf({ topic }, cause, risksOf(needs), opening.audience)
  const create = (config: typeof needs) => opening.createIfMissing(topic, { config })
  const refuse = (error: unknown) => {
    if (isTransient(error) || !(error instanceof InvalidTopicError || error instanceof RefusedError)) throw error
    const cause = `it is missing, and cannot be created without the right Create on it (${error.message})`
    throw refusal(/AUTHORIZATION_FAILED/.test(error.message) ? cause : `it cannot be created (${error.message})`)
  }
  const hasUsualPrefix = topic.startsWith(USUAL_DEAD_LETTERS_PREFIX)
  // Workers may come to share a consumer's topic. Apache Kafka before 4.4 does not know the config that they need.
  const creating =
    hasUsualPrefix && !isOfShareGroup ? create(letterTopicNeeds(true)).catch(() => create(needs)) : create(needs)
  if (await creating.catch(refuse)) return

  const found = await opening.access.read({ topic })
  if (found === undefined)
    throw refusal('it needs the rights DescribeConfigs and Write on it, and the right Create on it if it is missing')
  // A topic with another name may be in use for other records, so its owner has to give that consent.
  if (isOfShareGroup && !hasUsualPrefix && found.values.get(DEAD_LETTERS_ENABLE) !== 'true')
    throw refusal(`it needs the config ${DEAD_LETTERS_ENABLE}=true`)

  const unchosen = await unchosenConfigsOf(found, sources, opening)
  const ownNeeds = needs.map((need): Need => (unchosen.includes(need.name) ? { ...need, ifSet: 'replace' } : need))
  await meetNeeds(opening, { topic }, ownNeeds, found)
}

/**
 * A broker that creates the topic fits it to its sources, and so did earlier workers. Nobody has chosen those values.
 */
async function unchosenConfigsOf({ values }: FoundConfigs, sources: Topics, opening: Opening): Promise<string[]> {
  if (values.get('max.message.bytes') === `${LETTER_BYTES_MAX}`) return []
  const found = await Promise.all(
    sources
      .keys()
      .take(SOURCES_MAX)
      .map((topic) => opening.access.read({ topic })),
  )
  const limits = found.flatMap((each) => (each === undefined ? [] : limitsIn(each)))
  // The sources may have had Kafka's defaults then.
  const fitted = [...letterTopicConfigs(limits), ...letterTopicConfigs([USUAL_LIMITS])]
  const kept = fitted.filter(({ name, value }) => values.get(name) === value).map(({ name }) => name)
  // A week may well be a choice, but such an odd size is none.
  return kept.includes('max.message.bytes') ? kept : []
}

function limitsIn({ values }: FoundConfigs): TopicLimits {
  const retentionMs = Number(values.get('retention.ms'))
  const expires = retentionMs >= 0 && values.get('cleanup.policy')?.includes('delete')
  return {
    retentionMs: expires ? retentionMs : Number.POSITIVE_INFINITY,
    maxMessageBytes: Number(values.get('max.message.bytes')),
  }
}
