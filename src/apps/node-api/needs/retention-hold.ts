// Keeps retention from deleting the records that a group has not finished, in all topics that it comes to read.
import { HELD_TOPICS } from '../../../base/config/groups/group-configs.ts'
import { UnsupportedError } from '../../../client/log/errors.ts'
import { pause } from '../../../client/routing/retries.ts'
import type { Topics } from '../../../client/routing/topic-leaders.ts'
import type { Opening } from '../opening.ts'
import type { FoundConfigs } from './config-access.ts'
import { meetNeeds, refusalOf, risksOf } from './meet-needs.ts'
import { holdNeed } from './needs.ts'

/** A topic that a pattern adds is new, so none of its records is near its retention within this time. */
const RENEW_MS = 10_000
const UNKNOWN_TO_CONTROLLER = `Unknown group config name: ${HELD_TOPICS}`

export class RetentionHold {
  readonly #group: string
  readonly #topics: Topics
  readonly #opening: Opening
  readonly #safeTopics = new Set<string>()

  constructor(group: string, topics: Topics, opening: Opening) {
    this.#group = group
    this.#topics = topics
    this.#opening = opening
  }

  /** `found` spares a read of the group's configs. */
  async take(found?: FoundConfigs): Promise<void> {
    const topics = [...this.#topics.keys()].filter((topic) => !this.#safeTopics.has(topic))
    if (topics.length === 0) return
    if (!(await this.#opening.isMillrace())) await this.#requireNoRetention(topics)
    else if (!(await this.#hold(topics, found))) return
    for (const topic of topics) this.#safeTopics.add(topic)
  }

  /** Takes the hold of further topics, until the signal aborts. */
  async renewUntil(signal: AbortSignal): Promise<void> {
    for (await pause(RENEW_MS, signal); !signal.aborted; await pause(RENEW_MS, signal)) {
      await this.take().catch((error) => signal.aborted || Promise.reject(error))
    }
  }

  /** Resolves to false during a rolling upgrade, while a node does not know the config yet. */
  async #hold(topics: readonly string[], found: FoundConfigs | undefined): Promise<boolean> {
    try {
      await meetNeeds(this.#opening, { group: this.#group }, [holdNeed(topics)], found)
      return true
    } catch (error) {
      const isUnknown = (text: string) => text.includes(UNKNOWN_TO_CONTROLLER) || text.includes('type is not LIST')
      if (error instanceof UnsupportedError && isUnknown(error.message)) return false
      throw error
    }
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
