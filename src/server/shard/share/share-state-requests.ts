// Batches the calls to the share coordinators of other brokers. A request names one group, so each broker, API and
// group has a queue.
//
// Owner: the shard. A queue has one request in flight. The calls of one tick, and those that arrive meanwhile, share
// the next.
import type {
  PartitionRow,
  SharePartitionKey,
  StateApi,
  StateResult,
} from '../../../groups/coordinator/share/state-apis.ts'
import type { Brokers } from '../inter-broker/broker-requests.ts'

/** A write may have many ranges, so the size of a request is bounded by its number of partitions. */
const PARTITIONS_MAX = 100

interface Call {
  readonly key: SharePartitionKey
  readonly row: PartitionRow
  readonly resolve: (result: StateResult | undefined) => void
}

type AnyApi = StateApi<PartitionRow, StateResult>

export class ShareStateRequests {
  readonly #brokers: Brokers
  readonly #queues = new Map<string, Call[]>()

  constructor(brokers: Brokers) {
    this.#brokers = brokers
  }

  /** Resolves to undefined if the broker gives no result for the partition. */
  send<Row extends PartitionRow, Result extends StateResult>(
    brokerId: number,
    api: StateApi<Row, Result>,
    key: SharePartitionKey,
    row: Row,
  ): Promise<Result | undefined> {
    return new Promise((resolve) => {
      const call = { key, row, resolve: resolve as Call['resolve'] }
      const name = `${brokerId} ${api.codec.key} ${key.groupId}`
      const queue = this.#queues.get(name)
      if (queue !== undefined) queue.push(call)
      else {
        this.#queues.set(name, [call])
        queueMicrotask(() => this.#drain(name, brokerId, api))
      }
    })
  }

  async #drain(name: string, brokerId: number, api: AnyApi): Promise<void> {
    const queue = this.#queues.get(name)!
    while (queue.length > 0) {
      const calls = takeDistinct(queue)
      const byTopic = new Map<string, PartitionRow[]>()
      for (const { key, row } of calls.values()) byTopic.set(key.topicId, [...(byTopic.get(key.topicId) ?? []), row])
      const topics = Array.from(byTopic, ([topicId, partitions]) => ({ topicId, partitions }))
      const { groupId } = calls.values().next().value!.key
      const response = await this.#brokers.send(brokerId, api.codec, { groupId, topics })
      for (const { topicId, partitions } of response?.results ?? [])
        for (const result of partitions) calls.get(`${topicId}:${result.partition}`)?.resolve(result)
      // The waiting calls fail with an unreachable broker too, so that they look for the coordinator again.
      for (const { resolve } of [...calls.values(), ...(response === null ? queue.splice(0) : [])]) resolve(undefined)
    }
    this.#queues.delete(name)
  }
}

/**
 * Takes calls from the head of the queue until a partition repeats, because a response identifies results by the
 * partition alone.
 */
function takeDistinct(queue: Call[]): Map<string, Call> {
  const calls = new Map<string, Call>()
  for (const call of queue) {
    const name = `${call.key.topicId}:${call.key.partition}`
    if (calls.has(name) || calls.size === PARTITIONS_MAX) break
    calls.set(name, call)
  }
  queue.splice(0, calls.size)
  return calls
}
