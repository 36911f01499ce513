// Makes a dead-letter topic that keeps the records of its sources whole and for good, for consumers and workers alike.
import { createHash } from 'node:crypto'
import {
  DEAD_LETTERS_ENABLE,
  LETTER_HEADERS_BYTES,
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
import { letterTopicNeeds } from './needs.ts'

/** A pattern may match thousands of topics, and each takes a request. A letter that does not fit waits. */
const SOURCES_MAX = 100
const USUAL_MESSAGE_BYTES = Number(KAFKA_KEYS['message.max.bytes'].default)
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
  const bytesMax = await letterBytesMaxOf(sources, opening)
  const needs = letterTopicNeeds(bytesMax, isOfShareGroup)
  const create = (config: typeof needs) => opening.createIfMissing(topic, { config })
  const refuse = (error: unknown) => {
    if (isTransient(error) || !(error instanceof InvalidTopicError || error instanceof RefusedError)) throw error
    const cause = `it is missing, and cannot be created without the right Create on it (${error.message})`
    const why = /AUTHORIZATION_FAILED/.test(error.message) ? cause : `it cannot be created (${error.message})`
    throw refusalOf({ topic }, why, risksOf(needs), opening.audience)
  }
  // Workers may come to share a consumer's topic. Apache Kafka before 4.4 does not know the config that they need.
  const mayBeShared = !isOfShareGroup && topic.startsWith(USUAL_DEAD_LETTERS_PREFIX)
  const creating = mayBeShared ? create(letterTopicNeeds(bytesMax, true)).catch(() => create(needs)) : create(needs)
  if (await creating.catch(refuse)) return

  const found = await opening.access.read({ topic })
  // Without any right on the topic, the brokers do not even tell whether it exists.
  if (found === undefined) {
    const cause = 'it needs the rights DescribeConfigs and Write on it, and the right Create on it if it is missing'
    throw refusalOf({ topic }, cause, risksOf(needs), opening.audience)
  }
  // The topic's owner gives that consent, so that nobody turns another's topic into one for dead letters.
  if (isOfShareGroup && found.values.get(DEAD_LETTERS_ENABLE) !== 'true')
    throw refusalOf({ topic }, `it needs the config ${DEAD_LETTERS_ENABLE}=true`, risksOf(needs), opening.audience)
  if (!hasFormerDefaults(found)) return void (await meetNeeds(opening, { topic }, needs, found))

  // The second config marks the topic as migrated, so a week that somebody sets afterwards stays.
  const values = new Map(found.values).set('retention.bytes', '0')
  const setNames = found.setNames.difference(new Set(['retention.ms']))
  await meetNeeds(opening, { topic }, needs, { values, setNames })
}

/** The library used to make the topic with a week's retention, which nobody has chosen. */
function hasFormerDefaults({ values, setNames }: FoundConfigs): boolean {
  const isMadeByLibrary = setNames.has('max.message.bytes') && !setNames.has('retention.bytes')
  return isMadeByLibrary && values.get('retention.ms') === `${7 * DAY_MS}` && values.get('retention.bytes') === '-1'
}

async function letterBytesMaxOf(sources: Topics, opening: Opening): Promise<number> {
  const limitOf = async (topic: string) =>
    Number((await opening.access.read({ topic }))?.values.get('max.message.bytes') ?? USUAL_MESSAGE_BYTES)
  const limits = await Promise.all(sources.keys().take(SOURCES_MAX).map(limitOf))
  return Math.min(2 ** 31 - 1, LETTER_HEADERS_BYTES + (limits.length > 0 ? Math.max(...limits) : USUAL_MESSAGE_BYTES))
}
