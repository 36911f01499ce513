// Tracks the leader of one partition and the connections of one client, as Apache Kafka's Java client does.
//
// Metadata requests back off while their responses bring nothing new. A leader that a produce response names (KIP-951)
// counts at once.
import { setTimeout as sleep } from 'node:timers/promises'
import { Client, metadata } from '../../kit/client.ts'
import type { Cluster } from '../../kit/cluster.ts'

/** These are the defaults of the Java client's settings of the same names. */
const RETRY_BACKOFF_MS = 100
const RETRY_BACKOFF_MAX_MS = 1000
const RECONNECT_BACKOFF_MS = 50
const REQUEST_TIMEOUT_MS = 30_000
const JITTER = 0.2

export type Brokers = Pick<Cluster, 'ids' | 'hostOf' | 'portOf'>

export interface PartitionOptions {
  readonly topic: string
  readonly partition: number
  readonly random: () => number
}

/** Returns the backoff after this many consecutive failures. */
export function backoffMs(failures: number, random: () => number, firstMs = RETRY_BACKOFF_MS): number {
  return Math.min(firstMs * 2 ** failures, RETRY_BACKOFF_MAX_MS) * (1 - JITTER + 2 * JITTER * random())
}

export class Leadership {
  leaderId = -1
  leaderEpoch = -1
  readonly #brokers: Brokers
  readonly #options: PartitionOptions
  readonly #trace: (event: string) => void
  readonly #clients = new Map<number, Client>()
  #isStale = true
  #refreshedAtMs = Number.NEGATIVE_INFINITY
  /** The number of consecutive metadata responses without a new leader epoch. */
  #equivalentResponses = 0
  #refreshing: Promise<void> | null = null
  /** The broker to which the last connection has failed. */
  #unreachable = { id: -1, failures: 0, retryAtMs: 0 }

  constructor(brokers: Brokers, options: PartitionOptions, trace: (event: string) => void = () => undefined) {
    this.#brokers = brokers
    this.#options = options
    this.#trace = trace
  }

  requestUpdate(): void {
    this.#isStale = true
  }

  /** Takes the leader that a response of the former leader names. */
  update(leaderId: number, leaderEpoch: number): void {
    if (leaderId < 0 || leaderEpoch <= this.leaderEpoch) return
    this.leaderId = leaderId
    this.leaderEpoch = leaderEpoch
    this.#isStale = false
  }

  /**
   * Resolves to a connection to the leader, or to null once `isOver`. It tries the last known leader while metadata is
   * refreshed.
   */
  async connect(isOver: () => boolean): Promise<Client | null> {
    while (!isOver()) {
      const id = this.leaderId
      if (this.#isStale || id < 0) this.#refreshing ??= this.#refresh().finally(() => (this.#refreshing = null))
      const waitMs = id === this.#unreachable.id ? this.#unreachable.retryAtMs - performance.now() : 0
      if (id < 0) await this.#refreshing
      else if (waitMs > 0) await Promise.race([sleep(waitMs), ...(this.#refreshing === null ? [] : [this.#refreshing])])
      else {
        const client = await this.#clientOf(id).catch(() => null)
        if (client !== null) {
          this.#unreachable.failures = 0
          return client
        }
        this.#isStale = true
        const { failures } = this.#unreachable
        const retryAtMs = performance.now() + backoffMs(failures, this.#options.random, RECONNECT_BACKOFF_MS)
        this.#unreachable = { id, failures: failures + 1, retryAtMs }
      }
    }
    return null
  }

  close(): void {
    for (const client of this.#clients.values()) client.close()
    this.#clients.clear()
  }

  async #clientOf(id: number): Promise<Client> {
    const known = this.#clients.get(id)
    if (known?.isEnded === false) return known
    const client = await Client.connect(this.#brokers.portOf(id), this.#brokers.hostOf(id))
    this.#clients.set(id, client)
    return client
  }

  async #refresh(): Promise<void> {
    const { topic, partition, random } = this.#options
    const delayMs =
      this.#equivalentResponses === 0 ? RETRY_BACKOFF_MS : backoffMs(this.#equivalentResponses - 1, random)
    const waitMs = this.#refreshedAtMs + delayMs - performance.now()
    if (waitMs > 0) await sleep(waitMs)
    this.#refreshedAtMs = performance.now()
    // The last known leader comes last, since it may be busy or gone.
    const { ids } = this.#brokers
    const others = ids.filter((id) => id !== this.leaderId).sort(() => random() - 0.5)
    for (const id of [...others, ...ids.filter((id) => id === this.leaderId)]) {
      const response = await this.#clientOf(id)
        .then((client) => withTimeout(client, metadata(client, [topic])))
        .catch(() => null)
      if (response === null) continue
      const state = response.topics[0]?.partitions.find(({ partitionIndex }) => partitionIndex === partition)
      this.#equivalentResponses++
      this.#isStale = state?.errorCode !== 0
      this.#trace(`metadata: leader ${state?.leaderId} in epoch ${state?.leaderEpoch}`)
      if (state === undefined || state.leaderEpoch < this.leaderEpoch) return
      if (state.leaderEpoch > this.leaderEpoch) this.#equivalentResponses = 0
      this.leaderId = state.leaderId
      this.leaderEpoch = state.leaderEpoch
      return
    }
  }
}

/** Closes the connection after the request timeout, which rejects every request in flight on it. */
export function withTimeout<Response>(client: Client, response: Promise<Response>): Promise<Response> {
  const timer = setTimeout(() => client.close(), REQUEST_TIMEOUT_MS)
  return response.finally(() => clearTimeout(timer))
}
