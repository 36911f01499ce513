// Keeps a table's copy of its topic's configs current.
import { realClock } from '../../../base/lib/real-env.ts'
import { InvalidTopicError } from '../../../client/log/errors.ts'
import type { TableSetup } from './table-reader.ts'
import { reduceObstacle, rulesIn, type TopicRules } from './topic-rules.ts'

/** A change of the topic's configs is noticed as soon as one of its partitions is. */
const AGE_MS_MAX = 10_000

export interface RulesSource extends Pick<TableSetup, 'leaders' | 'reduce'> {
  configs(): Promise<ReadonlyMap<string, string | null>>
}

export class CurrentRules {
  /** The first `read` sets it. */
  last!: TopicRules
  readonly #source: RulesSource
  /** The time at which the last reading that has ended was begun. */
  #askedMs = Number.POSITIVE_INFINITY
  #wantedMs = Number.NEGATIVE_INFINITY
  #isReading = false

  constructor(source: RulesSource) {
    this.#source = source
  }

  async read(): Promise<void> {
    const askedMs = realClock.nowMs()
    this.#take(await this.#source.configs())
    this.#askedMs = askedMs
  }

  /** The last rules stay in force while the configs cannot be read. Rejects if the new ones end the table. */
  async readIfDue(): Promise<void> {
    const nowMs = realClock.nowMs()
    if (this.#isReading || (nowMs - this.#askedMs <= AGE_MS_MAX && this.#wantedMs < this.#askedMs)) return
    this.#isReading = true
    const configs = await this.#source.configs().catch(() => null)
    this.#isReading = false
    this.#askedMs = nowMs
    if (configs !== null) this.#take(configs)
  }

  /** Makes a reading due. The function that it returns tells whether that has ended. */
  request(): () => boolean {
    const wantedMs = realClock.nowMs()
    this.#wantedMs = wantedMs
    return () => this.#askedMs > wantedMs
  }

  #take(configs: ReadonlyMap<string, string | null>): void {
    const { reduce, leaders } = this.#source
    this.last = rulesIn(configs)
    const obstacle = reduce === undefined ? null : reduceObstacle(this.last)
    if (obstacle !== null) throw new InvalidTopicError(`${leaders.topic}: ${obstacle}`)
  }
}
