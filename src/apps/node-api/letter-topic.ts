// Fits a dead-letter topic to the topics whose records it gets, for consumers and workers alike.
import { letterTopicConfigs, shortLifeOf, type TopicLimits } from '../../base/config/groups/dead-letter-topics.ts'
import type { NamedValue } from '../../client/admin/configs.ts'
import type { Topics } from '../../client/routing/topic-leaders.ts'
import type { Opening } from './opening.ts'
import type { Reports } from './reports.ts'

/** A pattern may match thousands of topics, and each takes a request. */
const SOURCES_MAX = 100

/** @internal */
export class LetterTopic {
  readonly name: string
  readonly #opening: Opening
  /** It has the topics whose configs the member may read. */
  readonly #sources = new Map<string, TopicLimits>()
  readonly #hiddenSources: string[] = []

  static async of(name: string, topics: Topics, opening: Opening): Promise<LetterTopic> {
    const letters = new LetterTopic(name, opening)
    const read = async (topic: string) => {
      const limits = limitsIn(await opening.optionalTopicConfigs(topic))
      if (limits === null) letters.#hiddenSources.push(topic)
      else letters.#sources.set(topic, limits)
    }
    await Promise.all([...topics.keys()].slice(0, SOURCES_MAX).map(read))
    return letters
  }

  private constructor(name: string, opening: Opening) {
    this.name = name
    this.#opening = opening
  }

  /** A new topic gets these. */
  get configs(): NamedValue[] {
    return letterTopicConfigs([...this.#sources.values()])
  }

  /** Gives a notice if the topic will not keep its letters. Resolves to its `max.message.bytes`, or to Infinity. */
  async check(reports: Reports): Promise<number> {
    if (this.#hiddenSources.length > 0) {
      const lack = `it lacks DescribeConfigs on ${this.#hiddenSources[0]}`
      reports.notify(`${lack}, so the dead-letter topic ${this.name} may keep smaller records, or keep them less long`)
    }
    const configs = await this.#opening.optionalTopicConfigs(this.name).catch(() => undefined)
    const limits = limitsIn(configs)
    if (limits === null) return Number.POSITIVE_INFINITY
    if (configs?.get('cleanup.policy')?.includes('compact'))
      reports.notify(`the dead-letter topic ${this.name} is compacted, so it keeps only the last letter of each key`)
    const [shortLife] = [...this.#sources].flatMap((source) => shortLifeOf(this.name, limits, ...source) ?? [])
    if (shortLife !== undefined) reports.notify(shortLife)
    return limits.maxMessageBytes
  }
}

function limitsIn(configs: ReadonlyMap<string, string | null> | undefined): TopicLimits | null {
  if (configs === undefined) return null
  const retentionMs = Number(configs.get('retention.ms'))
  const expires = retentionMs >= 0 && configs.get('cleanup.policy')?.includes('delete')
  return {
    retentionMs: expires ? retentionMs : Number.POSITIVE_INFINITY,
    maxMessageBytes: Number(configs.get('max.message.bytes')),
  }
}
