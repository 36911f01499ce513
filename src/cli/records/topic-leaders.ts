// The partitions of a topic and their leaders, kept current while `produce` or `consume` runs.
//
// Metadata is refreshed every few seconds, and soon after a failed request. That finds added partitions, and the successor of a
// leader that hangs: the requests in flight to the old leader are then abandoned. Invariant: a leader epoch never moves back.
import { metadataRequest } from '../../client/admin/topics.ts'
import { metadata } from '../../client/apis.ts'
import { type Client, RefusedError, throwIfError } from '../../client/client.ts'
import type { Address } from '../../client/connection.ts'
import type { SecuredAddress } from '../../client/routing/connect.ts'
import {
  BACKOFF_MS,
  Failures,
  isTransient,
  type Notify,
  pause,
  RETRY_TIMEOUT_MS,
} from '../../client/routing/retries.ts'
import { ErrorCode } from '../../model/error-codes.ts'
import type { MetadataResponse } from '../../wire/generated/03-metadata.ts'
import { InputError } from '../terminal.ts'
import { AnyBroker } from './any-broker.ts'
import { BrokerConnections } from './broker-connections.ts'

const REFRESH_MS = 2000
/** Apache Kafka reports a topic as unknown while it creates it. */
const CREATION_MS = 3000
export const NO_LEADER = -1

export interface Leadership {
  readonly leaderId: number
  readonly leaderEpoch: number
}

export class TopicLeaders {
  readonly topic: string
  readonly notify: Notify
  readonly connections: BrokerConnections
  readonly anyBroker: AnyBroker
  readonly #isProducer: boolean
  readonly #closing = new AbortController()
  /** By partition. */
  readonly #leaderships: Leadership[] = []
  /** By node id. */
  readonly #addresses = new Map<number, Address>()
  /** It is null before the first response that has the topic. */
  #identity: { readonly clusterId: string | null; readonly topicId: string } | null = null
  /** A request has failed since the last refresh began, or there was none yet. */
  #isStale = true

  /**
   * A producer allows automatic topic creation, and outlasts any outage while it has nothing to write.
   * A consumer ends when the topic or all brokers are gone.
   */
  constructor(bootstrap: readonly SecuredAddress[], topic: string, role: 'producer' | 'consumer', notify: Notify) {
    this.#isProducer = role === 'producer'
    this.topic = topic
    this.notify = notify
    this.connections = new BrokerConnections(bootstrap[0]?.security)
    this.anyBroker = new AnyBroker(this.connections, bootstrap)
  }

  /** Looks the topic up. From then until `close`, `onLost` is called if the command cannot continue. */
  async open(onLost: (error: unknown) => void): Promise<void> {
    const failures = new Failures(this.topic, this.notify)
    const createdByMs = performance.now() + (this.#isProducer ? CREATION_MS : 0)
    for (;;) {
      try {
        await this.#refresh()
        break
      } catch (error) {
        const code = error instanceof RefusedError ? error.code : ErrorCode.None
        const mayBeCreated = code === ErrorCode.UnknownTopicOrPartition && performance.now() < createdByMs
        if (!mayBeCreated && code !== ErrorCode.LeaderNotAvailable) throw error
        failures.add(error)
        this.refreshSoon()
        await pause(BACKOFF_MS, this.closed)
      }
    }
    this.#keepCurrent().catch((error) => this.closed.aborted || onLost(error))
  }

  get closed(): AbortSignal {
    return this.#closing.signal
  }

  get topicId(): string {
    return this.#identity!.topicId
  }

  get partitionCount(): number {
    return this.#leaderships.length
  }

  leadershipOf(partition: number): Leadership {
    return this.#leaderships[partition] ?? { leaderId: NO_LEADER, leaderEpoch: -1 }
  }

  /** Sends a request to a leader, once. */
  async atLeader<Response>(leaderId: number, send: (leader: Client) => Promise<Response>): Promise<Response> {
    try {
      if (leaderId === NO_LEADER) throw new RefusedError(ErrorCode.LeaderNotAvailable, 'it has no leader')
      return await this.connections.use(`leader ${leaderId}`, this.#addresses.get(leaderId)!, send)
    } catch (error) {
      if (isTransient(error)) this.refreshSoon()
      throw error
    }
  }

  /** Abandons the requests in flight to the broker. */
  abandon(leaderId: number): void {
    this.connections.drop(`leader ${leaderId}`, 'it is no longer the leader')
  }

  /** The only broker of a cluster is reached where it has responded, whatever address it advertises. */
  addressOf(nodeId: number): Address | undefined {
    return this.#addresses.get(nodeId)
  }

  refreshSoon(): void {
    this.#isStale = true
  }

  close(): void {
    this.#closing.abort()
    this.connections.close()
  }

  async #keepCurrent(): Promise<void> {
    const failures = new Failures(
      this.topic,
      this.notify,
      this.#isProducer ? Number.POSITIVE_INFINITY : RETRY_TIMEOUT_MS,
    )
    while (!this.closed.aborted) {
      const dueMs = performance.now() + REFRESH_MS
      do await pause(BACKOFF_MS, this.closed)
      while (!this.#isStale && performance.now() < dueMs && !this.closed.aborted)
      await failures.retry(this.closed, () => this.#refresh())
    }
  }

  async #refresh(): Promise<void> {
    // An idle producer does not bring a deleted topic back.
    const mayCreate = this.#isProducer && this.#isStale
    this.#isStale = false
    const { response, address } = await this.anyBroker.request(async (broker, address) => {
      const response = await broker.request(metadata, metadataRequest([this.topic], mayCreate))
      this.#check(response)
      return { response, address }
    })
    const { clusterId, brokers, topics } = response
    const { topicId, partitions } = topics[0]!
    if (this.#identity !== null && topicId !== this.#identity.topicId) {
      // A consumer's offsets mean nothing in the new topic.
      if (!this.#isProducer) throw new InputError(`${this.topic} was deleted and created again`)
      this.#leaderships.length = 0
    }
    this.#identity = { clusterId, topicId }
    const isAlone = new Set([...this.#addresses.keys(), ...brokers.map(({ nodeId }) => nodeId)]).size === 1
    for (const { nodeId, host, port } of brokers) {
      this.#addresses.set(nodeId, isAlone ? address : { host, port })
      if (!isAlone) this.anyBroker.learn(nodeId, { host, port })
    }
    for (const { partitionIndex, leaderId, leaderEpoch } of partitions) {
      const known = this.leadershipOf(partitionIndex)
      if (leaderEpoch < known.leaderEpoch || partitionIndex >= partitions.length) continue
      if (leaderId !== known.leaderId) this.abandon(known.leaderId)
      this.#leaderships[partitionIndex] = {
        leaderId: this.#addresses.has(leaderId) ? leaderId : NO_LEADER,
        leaderEpoch,
      }
    }
  }

  #check({ clusterId, topics }: MetadataResponse): void {
    if (this.#identity !== null && clusterId !== this.#identity.clusterId) {
      throw new RefusedError(ErrorCode.InconsistentClusterId, 'a broker of another cluster responds')
    }
    const { errorCode = ErrorCode.UnknownTopicOrPartition, partitions = [] } = topics[0] ?? {}
    throwIfError(errorCode, this.#messageOf(errorCode))
    if (partitions.length === 0) throw new RefusedError(ErrorCode.LeaderNotAvailable, null)
  }

  #messageOf(errorCode: number): string | null {
    if (errorCode === ErrorCode.UnknownTopicOrPartition) return `there is no topic ${this.topic}`
    return errorCode === ErrorCode.InvalidTopicException ? `'${this.topic}' is not a valid topic name` : null
  }
}
