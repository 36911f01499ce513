// Keeps retention from deleting the records that a group has not finished, in all topics that it comes to read.
import { HELD_TOPICS } from '../../../base/config/groups/group-configs.ts'
import { pause } from '../../../client/routing/retries.ts'
import type { Topics } from '../../../client/routing/topic-leaders.ts'
import type { Opening } from '../opening.ts'
import type { FoundConfigs } from './config-access.ts'
import { meetNeeds, refusalOf, risksOf } from './meet-needs.ts'
import { holdNeed } from './needs.ts'

/** Every broker has learnt of a deletion by then. */
const CHECK_MS = 10_000

export class RetentionHold {
  readonly #group: string
  readonly #topics: Topics
  readonly #opening: Opening
  readonly #safeTopicIds = new Set<string>()

  constructor(group: string, topics: Topics, opening: Opening) {
    this.#group = group
    this.#topics = topics
    this.#opening = opening
  }

  /** `found` spares a read of the group's configs. */
  async take(found?: FoundConfigs): Promise<void> {
    const unsafe = [...this.#topics.values()].filter(({ topicId }) => !this.#safeTopicIds.has(topicId))
    if (unsafe.length === 0) return
    const topics = unsafe.map(({ topic }) => topic)
    await ((await this.#opening.isMillrace()) ? this.#hold(topics, found) : this.#requireNoRetention(topics))
    for (const { topicId } of unsafe) this.#safeTopicIds.add(topicId)
  }

  /** The first look may have found the hold of a group that was just being deleted. */
  async checkLater(signal: AbortSignal): Promise<void> {
    await pause(CHECK_MS, signal)
    this.#safeTopicIds.clear()
    if (!signal.aborted) await this.take()
  }

  async #hold(topics: readonly string[], given: FoundConfigs | undefined): Promise<void> {
    const subject = { group: this.#group }
    const found = given ?? (await this.#opening.access.read(subject))
    if (found !== undefined) requireKnownHold(this.#group, found, this.#opening)
    await meetNeeds(this.#opening, subject, [holdNeed(topics)], found)
  }

  /** Apache Kafka holds nothing, so only a topic that removes no record is safe there. */
  async #requireNoRetention(topics: readonly string[]): Promise<void> {
    for (const topic of topics) {
      const { values } = (await this.#opening.access.read({ topic })) ?? {}
      const isUnlimited = (name: string) => Number(values?.get(name)) < 0
      if (values?.get('cleanup.policy') === 'delete' && isUnlimited('retention.ms') && isUnlimited('retention.bytes'))
        continue
      const configs = 'cleanup.policy=delete, retention.ms=-1 and retention.bytes=-1'
      const right = values === undefined ? ', and checking them needs the right DescribeConfigs on it' : ''
      const cause = `Apache Kafka has no retention hold, so ${topic} needs ${configs}${right}`
      throw refusalOf({ group: this.#group }, cause, risksOf([holdNeed([])]), this.#opening.audience)
    }
  }
}

export function requireKnownHold(group: string, { values }: FoundConfigs, { audience }: Opening): void {
  if (values.has(HELD_TOPICS)) return
  const cause = `its brokers do not know ${HELD_TOPICS}: upgrade them before their programs`
  throw refusalOf({ group }, cause, risksOf([holdNeed([])]), audience)
}
