// Appends each completed rebalance as JSON to `millrace.rebalance.history.topic`, keyed by its group. No group waits
// for that, and an entry that cannot be appended is dropped with a warning.
//
// Owner: the shard.

import { ErrorCode, errorName } from '../../../base/model/error-codes.ts'
import type { LimitedLog } from '../../../base/observe/limited-log.ts'
import type { Rebalance } from '../../../base/wire/generated/69-consumer-group-describe.ts'
import { encodeText } from '../../../base/wire/text.ts'
import { partitionOfKey } from '../../../client/partitioner.ts'
import type { ImageView } from '../../../cluster/metadata/image.ts'
import type { Routes } from '../../../storage/shard-storage/routes.ts'
import type { InternalProducer } from '../produce/internal-producer.ts'

const IN_FLIGHT_MAX = 1000

export interface HistoryTopicOptions {
  image: ImageView
  routes: Routes
  producer: Pick<InternalProducer, 'produce'>
  clock: { wallMs(): number }
}

export class HistoryTopic {
  readonly #topic: string
  readonly #options: HistoryTopicOptions
  readonly #log: LimitedLog
  #inFlight = 0

  constructor(topic: string, options: HistoryTopicOptions, log: LimitedLog) {
    this.#topic = topic
    this.#options = options
    this.#log = log
  }

  async append(group: string, rebalance: Rebalance): Promise<void> {
    const problem = await this.#produce(group, rebalance)
    if (problem === null) return
    const message = `a rebalance was not appended to millrace.rebalance.history.topic: ${problem}`
    this.#log.writeSeldom('history', 'warn', () => ({ topic: this.#topic }), message)
  }

  async #produce(group: string, rebalance: Rebalance): Promise<string | null> {
    const { image, routes, producer, clock } = this.#options
    const topic = routes.topicByName(this.#topic)
    const count = image.topics.partitionCountOf(topic?.image)
    if (topic === undefined || count === 0) return 'the topic does not exist'
    if (topic.isInternal) return 'it is an internal topic'
    if (this.#inFlight >= IN_FLIGHT_MAX) return 'too many appends are in flight'
    const key = encodeText(group)
    const record = { timestampMs: clock.wallMs(), key, value: encodeText(JSON.stringify({ group, ...rebalance })) }
    this.#inFlight++
    const error = await producer.produce(topic, partitionOfKey(key, count), [record])
    this.#inFlight--
    return error === ErrorCode.None ? null : errorName(error)
  }
}
