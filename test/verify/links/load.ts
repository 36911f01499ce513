// Writes to each partition of two topics, one with acks=all and one with acks=1, and watches who leads them.
import { setTimeout as sleep } from 'node:timers/promises'
import { ErrorCode } from '../../../src/base/model/error-codes.ts'
import { produce } from '../../../src/client/apis.ts'
import type { Client } from '../../../src/client/client.ts'
import { produceRequest } from '../../../src/client/record-requests.ts'
import { batchOf } from '../../../src/client/records.ts'
import { describeBrokers } from '../../../src/client/routing/brokers.ts'
import { metadataOf } from '../../kit/admin.ts'
import type { Cluster } from '../../kit/cluster.ts'

export const TOPICS = { all: -1, one: 1 } as const
const INTERVAL_MS = 100
const TIMEOUT_MS = 3000

export interface Acknowledged {
  readonly value: string
  readonly broker: number
  readonly sentMs: number
  /** Some node had named a later leader when the record was sent. */
  readonly hadSuccessor: boolean
}

export class PartitionLoad {
  readonly name: string
  readonly topic: keyof typeof TOPICS
  readonly partition: number
  readonly acknowledged: Acknowledged[] = []
  /** The leader of the highest epoch that any node has named. */
  leader = { id: -1, epoch: -1 }
  acknowledgedMs = performance.now()

  constructor(topic: keyof typeof TOPICS, partition: number) {
    this.name = `${topic}-${partition}`
    this.topic = topic
    this.partition = partition
  }
}

export class Load {
  readonly partitions: PartitionLoad[]
  /** By broker, these are the times at which some node has called it fenced. */
  readonly fencedMs = new Map<number, number[]>()
  readonly #cluster: Cluster
  readonly #loops: Promise<void>[]
  #isStopped = false
  #sentCount = 0

  constructor(cluster: Cluster) {
    this.#cluster = cluster
    const topics = Object.keys(TOPICS) as (keyof typeof TOPICS)[]
    this.partitions = topics.flatMap((topic) => cluster.ids.map((_, i) => new PartitionLoad(topic, i)))
    this.#loops = [
      ...cluster.ids.map((id) => this.#repeat(() => this.#on(id, (client) => this.#watch(client)))),
      ...this.partitions.map((each) => this.#repeat(() => this.#write(each))),
    ]
  }

  async stop(): Promise<void> {
    this.#isStopped = true
    await Promise.all(this.#loops)
  }

  async #repeat(action: () => Promise<void>): Promise<void> {
    while (!this.#isStopped) await action().then(() => sleep(INTERVAL_MS))
  }

  /** Repeats a step on one connection until it returns false or the connection fails. */
  async #on(id: number, step: (client: Client) => Promise<boolean>): Promise<void> {
    const loop = async (client: Client) => {
      while (!this.#isStopped && (await step(client))) await sleep(INTERVAL_MS)
    }
    await this.#cluster.withClient(id, loop, TIMEOUT_MS).catch(() => undefined)
  }

  async #watch(client: Client): Promise<boolean> {
    const { topics } = await metadataOf(client, Object.keys(TOPICS))
    for (const load of this.partitions) {
      const state = topics
        .find(({ name }) => name === load.topic)
        ?.partitions.find((each) => each.partitionIndex === load.partition)
      if (state !== undefined && state.leaderEpoch > load.leader.epoch)
        load.leader = { id: state.leaderId, epoch: state.leaderEpoch }
    }
    for (const { brokerId, isFenced } of (await describeBrokers(client)).brokers) {
      if (isFenced) this.fencedMs.set(brokerId, [...(this.fencedMs.get(brokerId) ?? []), performance.now()])
    }
    await sleep(INTERVAL_MS)
    return true
  }

  /** Like a client with stale metadata, it stays with one broker until that fails. */
  async #write(load: PartitionLoad): Promise<void> {
    const broker = load.leader.id
    if (broker < 0) return
    await this.#on(broker, async (client) => {
      const value = `${this.#sentCount++}`
      const sent = { value, broker, sentMs: performance.now(), hadSuccessor: ![broker, -1].includes(load.leader.id) }
      const request = produceRequest(load.topic, [[load.partition, batchOf([{ value }])]], TOPICS[load.topic])
      const { responses } = await client.request(produce, request)
      if (responses.at(0).partitionResponses.at(0).errorCode !== ErrorCode.None) return false
      load.acknowledged.push(sent)
      load.acknowledgedMs = performance.now()
      return true
    })
  }
}
