// A topic with a producer and the workers of one share group, on a cluster of either make.
import { setTimeout as sleep } from 'node:timers/promises'
import { describeShareGroupOffsetsApi } from '../../../src/base/wire/generated/90-describe-share-group-offsets.ts'
import * as apis from '../../../src/client/apis.ts'
import { type Client, throwIfError } from '../../../src/client/client.ts'
import { produceRecords, type RecordToProduce } from '../../../src/client/records.ts'
import { RESOURCE_GROUP } from '../../../src/cluster/metadata/configs.ts'
import type { Cluster } from '../../kit/cluster.ts'
import type { NodeSettings } from '../../kit/settings.ts'
import { retry } from '../../kit/until.ts'
import { coordinatorOf, createTopic, leadersBy } from '../lib/cluster-admin.ts'
import { listed } from '../lib/parts.ts'
import type { Report } from '../lib/verify.ts'
import { Ledger } from './ledger.ts'
import { GROUP, TOPIC, type Work, Worker } from './worker.ts'

export const STATE_TOPIC = '__share_group_state'
const BATCH_RECORDS = 100
const TIMEOUT_MS = 180_000
const DELIVERY_COUNT_LIMIT = 10

/** Locks last two seconds and sessions six. Each internal topic has one partition. */
export function shareSettings(replicationFactor: number): NodeSettings {
  return {
    'group.share.record.lock.duration.ms': 2000,
    'group.share.min.record.lock.duration.ms': 1000,
    'group.share.session.timeout.ms': 6000,
    'group.share.min.session.timeout.ms': 6000,
    'group.share.heartbeat.interval.ms': 500,
    'group.share.min.heartbeat.interval.ms': 500,
    'offsets.topic.num.partitions': 1,
    'offsets.topic.replication.factor': replicationFactor,
    'share.coordinator.state.topic.num.partitions': 1,
    'share.coordinator.state.topic.replication.factor': replicationFactor,
    'share.coordinator.state.topic.min.isr': Math.min(2, replicationFactor),
    'min.insync.replicas': Math.min(2, replicationFactor),
    'auto.leader.rebalance.enable': false,
  }
}

export async function configureGroup(cluster: Cluster, group: string, given: NodeSettings): Promise<void> {
  const configs = Object.entries(given).map(([name, value]) => ({ name, configOperation: 0, value: `${value}` }))
  const request = { resources: [{ resourceType: RESOURCE_GROUP, resourceName: group, configs }], validateOnly: false }
  const { responses } = await cluster.withClient(cluster.brokers[0]!, (client) =>
    client.request(apis.incrementalAlterConfigs, request),
  )
  throwIfError(responses[0]!.errorCode, responses[0]!.errorMessage)
}

export interface QueueOptions extends Pick<Work, 'fetching' | 'workMs' | 'decide'> {
  /** The replicas of each partition. */
  readonly replicas: readonly (readonly number[])[]
  readonly workers: number
  readonly configs?: NodeSettings
  /** Returns the record with this number. The default has the number as its value. */
  recordOf?(number: number): RecordToProduce
}

export class Queue {
  readonly ledger: Ledger
  /** The end offset of each partition, as far as the producer knows. */
  readonly ends: number[]
  producedCount = 0
  readonly #cluster: Cluster
  readonly #options: QueueOptions
  readonly #work: Work
  readonly #workers: Worker[]
  readonly #producers = new Map<number, Client>()
  #killCount = 0

  /** Resolves once a first record has been settled in each partition. */
  static async open(cluster: Cluster, options: QueueOptions): Promise<Queue> {
    const given = {
      'share.auto.offset.reset': 'earliest',
      'share.delivery.count.limit': DELIVERY_COUNT_LIMIT,
      ...options.configs,
    }
    await configureGroup(cluster, GROUP, given)
    await createTopic(cluster, cluster.brokers[0]!, TOPIC, options.replicas)
    const queue = new Queue(cluster, options, given['share.delivery.count.limit'])
    await queue.produce(options.replicas.length)
    await queue.untilSettled()
    return queue
  }

  private constructor(cluster: Cluster, options: QueueOptions, deliveryCountLimit: number) {
    this.#cluster = cluster
    this.#options = options
    this.ledger = new Ledger(deliveryCountLimit)
    this.ends = options.replicas.map(() => 0)
    this.#work = { ...options, cluster, ledger: this.ledger, errors: new Map() }
    this.#workers = Array.from({ length: options.workers }, () => new Worker(this.#work))
  }

  /**
   * Spreads the records over that time. A record's partition is its number modulo their count. A retry may append a
   * batch twice.
   */
  async produce(count: number, overMs = 0): Promise<void> {
    const { recordOf = (number: number) => ({ value: `${number}` }) } = this.#options
    const startedMs = performance.now()
    for (let done = 0; done < count;) {
      const length = Math.min(count - done, BATCH_RECORDS * this.ends.length)
      const numbers = Array.from({ length }, () => this.producedCount++)
      const batches = this.ends.map((_, partition) =>
        numbers.filter((number) => number % this.ends.length === partition).map(recordOf),
      )
      await Promise.all(
        batches.map(
          (records, partition) => records.length > 0 && retry(() => this.#append(partition, records), TIMEOUT_MS),
        ),
      )
      done += length
      const aheadMs = startedMs + (overMs * done) / count - performance.now()
      if (aheadMs > 0) await sleep(aheadMs)
    }
  }

  /** A worker dies, or hangs every second time. Another takes its place. */
  killWorker(): void {
    const worker = this.#workers.at(-this.#options.workers)!
    if (this.#killCount++ % 2 === 0) worker.kill()
    else worker.hang()
    this.#workers.push(new Worker(this.#work))
  }

  /** Resolves when the group's coordinator reports no lag. Rejects if what it reports stays the same for too long. */
  async untilSettled(): Promise<void> {
    for (let before = '', sinceMs = performance.now(); performance.now() < sinceMs + TIMEOUT_MS; await sleep(200)) {
      const lags = await this.#lags().catch(() => [])
      if (lags.length === this.ends.length && lags.every((lag) => lag === 0)) return
      if (lags.length > 0 && `${lags}` !== before) [before, sinceMs] = [`${lags}`, performance.now()]
    }
    throw new Error(`the lags stay at ${await this.#lags()}, after ${this.#summary()}`)
  }

  /** Waits for the last record, ends the workers, and checks the promises of every share group. */
  async finish({ say, check }: Report): Promise<void> {
    await this.untilSettled().finally(() => this.#close())
    const { returned, twoHolders } = this.ledger.problems
    const open = this.ledger.open(this.ends)
    say(this.#summary())
    check(
      open.length === 0,
      `each of ${this.producedCount} records is settled, by a worker or at the limit${listed(open)}`,
    )
    check(
      returned.length === 0,
      `none of ${this.ledger.acceptedCount} confirmed accepts has come back${listed(returned)}`,
    )
    check(twoHolders.length === 0, `no record has had two holders${listed(twoHolders)}`)
  }

  #close(): void {
    for (const worker of this.#workers) worker.kill()
    for (const client of this.#producers.values()) client.close()
  }

  #summary(): string {
    const errors = [...this.#work.errors].map(([kind, count]) => `${count} × ${kind}`)
    return `${this.ledger.deliveryCount} deliveries, and these errors: ${errors.join(', ') || 'none'}`
  }

  async #append(partition: number, records: RecordToProduce[]): Promise<void> {
    const cluster = this.#cluster
    try {
      const leader = async () => (await leadersBy(cluster, cluster.brokers[0]!, TOPIC))[partition]!
      const client = this.#producers.get(partition) ?? (await cluster.connect(await leader()))
      this.#producers.set(partition, client)
      this.ends[partition] = (await produceRecords(client, TOPIC, partition, records)) + records.length
    } catch (error) {
      this.#producers.get(partition)?.close()
      this.#producers.delete(partition)
      await sleep(100)
      throw error
    }
  }

  async #lags(): Promise<number[]> {
    const cluster = this.#cluster
    const request = { groups: [{ groupId: GROUP, topics: null }] }
    const coordinator = await coordinatorOf(cluster, cluster.brokers[0]!, GROUP)
    const { groups } = await cluster.withClient(coordinator, (client) =>
      client.request(describeShareGroupOffsetsApi, request),
    )
    throwIfError(groups[0]!.errorCode)
    return groups[0]!.topics.flatMap(({ partitions }) => partitions.map(({ lag }) => lag))
  }
}
