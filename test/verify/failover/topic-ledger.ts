// Admin clients that create, alter and delete topics while nodes fail. Every acknowledged change must be on every node
// afterwards. A topic is left alone after a request with an unknown outcome, since both outcomes are correct.
import { setTimeout as sleep } from 'node:timers/promises'
import { ErrorCode } from '../../../src/base/model/error-codes.ts'
import * as apis from '../../../src/client/apis.ts'
import { type Client, RefusedError, throwIfError } from '../../../src/client/client.ts'
import { createTopics, deleteTopic, metadataOf } from '../../kit/admin.ts'
import type { Cluster } from '../../kit/cluster.ts'

const WORKERS = 4
const INTERVAL_MS = 20
const TOPIC_RESOURCE = 2
const CONFIG = 'retention.ms'
/** After these errors nothing has changed. */
const REJECTED = new Set<number>([
  ErrorCode.NotLeaderOrFollower,
  ErrorCode.InvalidReplicationFactor,
  ErrorCode.NotController,
])

interface Topic {
  readonly partitions: number
  readonly retentionMs?: string
}

export class TopicLedger {
  acknowledged = 0
  unknown = 0
  /** The acknowledged state of each topic, which is null after its deletion. */
  readonly #topics = new Map<string, Topic | null>()
  readonly #below: (bound: number) => number
  readonly #workers: Promise<void>[]
  #isStopped = false

  constructor(cluster: Cluster, random: () => number) {
    this.#below = (bound) => Math.floor(random() * bound)
    this.#workers = Array.from({ length: WORKERS }, (_, worker) => this.#work(cluster, worker))
  }

  async stop(): Promise<void> {
    this.#isStopped = true
    await Promise.all(this.#workers)
  }

  /** Resolves to a line for each acknowledged change that the node lacks. */
  async differences(client: Client): Promise<string[]> {
    const { topics } = await metadataOf(client, [...this.#topics.keys()])
    const differences = topics.flatMap(({ name, partitions: { length } }) => {
      const expected = this.#topics.get(name!)?.partitions ?? 0
      return length === expected ? [] : [`${name} has ${length} partitions instead of ${expected}`]
    })
    const resources = [...this.#topics]
      .filter(([, topic]) => topic?.retentionMs !== undefined)
      .map(([resourceName]) => ({ resourceType: TOPIC_RESOURCE, resourceName, configurationKeys: [CONFIG] }))
    const request = { resources, includeSynonyms: false, includeDocumentation: false }
    for (const { resourceName, configs } of (await client.request(apis.describeConfigs, request)).results) {
      const actual = configs[0]?.value
      const expected = this.#topics.get(resourceName)!.retentionMs
      if (actual !== expected) differences.push(`${resourceName} has ${CONFIG}=${actual} instead of ${expected}`)
    }
    return differences
  }

  async #work(cluster: Cluster, worker: number): Promise<void> {
    let client: Client | undefined
    let name = ''
    for (let step = 0; !this.#isStopped; step++) {
      await sleep(INTERVAL_MS)
      if (!this.#topics.get(name)) name = `topic-${worker}-${step}`
      try {
        client ??= await cluster.connect(cluster.ids[this.#below(cluster.ids.length)]!)
        this.#topics.set(name, await this.#change(client, name, step))
        this.acknowledged++
      } catch (error) {
        if (error instanceof RefusedError && REJECTED.has(error.code)) continue
        this.#topics.delete(name)
        this.unknown++
        client?.close()
        client = undefined
      }
    }
    client?.close()
  }

  /** Resolves to the topic's new state. */
  async #change(client: Client, name: string, step: number): Promise<Topic | null> {
    const topic = this.#topics.get(name)
    if (!topic) {
      const partitions = 1 + this.#below(4)
      await createTopics(client, [{ name, partitions, replicationFactor: 1 }])
      return { partitions }
    }
    if (this.#below(4) === 0) return deleteTopic(client, name).then(() => null)
    const retentionMs = `${100_000 + step}`
    const configs = [{ name: CONFIG, configOperation: 0, value: retentionMs }]
    const resources = [{ resourceType: TOPIC_RESOURCE, resourceName: name, configs }]
    const { responses } = await client.request(apis.incrementalAlterConfigs, { resources, validateOnly: false })
    throwIfError(responses[0]!.errorCode)
    return { ...topic, retentionMs }
  }
}
