// Holds back the copying of partitions that move, so that it leaves room for clients. Operators name the replicas in their topic's configs,
// and a rate for each broker, while all run.
//
// Owner: the shard. A replica in sync is never held back: producers wait for it. The rate is the broker's, so all shards count together.
import { FOLLOWER_RATE, LEADER_RATE } from '../../config/replication-rates.ts'
import type { LogIdentity } from '../../log/identity.ts'
import { RESOURCE_BROKER, RESOURCE_TOPIC } from '../../metadata/configs.ts'
import type { MetadataImage } from '../../metadata/image.ts'
import type { ImageListener } from '../../metadata/listener.ts'
import { COUNTER, type Counters, type TotalCounters } from '../../observe/counters.ts'
import { RateLimit } from '../../replication/rate-limit.ts'

export interface ReplicationThrottlesOptions {
  nodeId: number
  image: MetadataImage
  counters: Counters
  /** Of all threads. */
  totals: TotalCounters
  nowMs: () => number
}

/** One side of the copying: what this broker gives, or what it takes. */
interface Side {
  readonly rateName: string
  readonly replicasName: string
  readonly counter: number
  readonly limit: RateLimit
  /** Infinity while there is none. */
  bytesPerSecond: number
}

export class ReplicationThrottles implements ImageListener {
  readonly #options: ReplicationThrottlesOptions
  readonly #leader = sideOf(LEADER_RATE, 'leader.replication.throttled.replicas', COUNTER.throttledSentBytes)
  readonly #follower = sideOf(FOLLOWER_RATE, 'follower.replication.throttled.replicas', COUNTER.throttledReceivedBytes)
  /** The replicas that a topic's config names, by its value. */
  readonly #named = new Map<string, ReadonlySet<string>>()
  #isStale = true

  constructor(options: ReplicationThrottlesOptions) {
    this.#options = options
  }

  /** Whether a follower gets nothing of the partition now, which is led here. */
  isHeldBack(partition: LogIdentity, replicaId: number): boolean {
    return this.#waitMs(this.#leader, partition, replicaId) > 0
  }

  /** A follower got so many bytes of the partition. */
  onSent(partition: LogIdentity, replicaId: number, bytes: number): void {
    this.#count(this.#leader, partition, replicaId, bytes)
  }

  /** How long nothing is to be fetched for the partition, which is followed here. */
  heldMs(partition: LogIdentity): number {
    return this.#waitMs(this.#follower, partition, this.#options.nodeId)
  }

  onReceived(partition: LogIdentity, bytes: number): void {
    this.#count(this.#follower, partition, this.#options.nodeId, bytes)
  }

  configsChanged(resourceType: number): void {
    if (resourceType === RESOURCE_BROKER || resourceType === RESOURCE_TOPIC) this.#isStale = true
  }

  batchApplied(): void {
    if (!this.#isStale) return
    this.#isStale = false
    this.#named.clear()
    for (const side of [this.#leader, this.#follower]) this.#readRate(side)
  }

  #readRate(side: Side): void {
    const { nodeId, image, totals, nowMs } = this.#options
    const { configs } = image
    const rate = [`${nodeId}`, ''].map((name) => configs.of(RESOURCE_BROKER, name)?.get(side.rateName))
    const value = rate.find((each) => each !== undefined)
    const hadNone = side.bytesPerSecond === Number.POSITIVE_INFINITY
    side.bytesPerSecond = value === undefined ? Number.POSITIVE_INFINITY : Number(value)
    if (hadNone) side.limit.begin(totals.get(side.counter), nowMs())
  }

  #waitMs(side: Side, partition: LogIdentity, replicaId: number): number {
    if (!this.#isThrottled(side, partition, replicaId)) return 0
    const { totals, nowMs } = this.#options
    return side.limit.waitMs(totals.get(side.counter), side.bytesPerSecond, nowMs())
  }

  #count(side: Side, partition: LogIdentity, replicaId: number, bytes: number): void {
    if (bytes > 0 && this.#isThrottled(side, partition, replicaId)) this.#options.counters.add(side.counter, bytes)
  }

  #isThrottled(side: Side, { topic, partition }: LogIdentity, replicaId: number): boolean {
    if (side.bytesPerSecond === Number.POSITIVE_INFINITY) return false
    const { nodeId, image } = this.#options
    const value = image.configs.ofTopic(topic)?.get(side.replicasName)
    if (value === undefined || value === '') return false
    if (value !== '*' && !this.#replicasIn(value).has(`${partition}:${nodeId}`)) return false
    return image.topics.byName(topic)?.partitions[partition]?.isr.includes(replicaId) === false
  }

  #replicasIn(value: string): ReadonlySet<string> {
    let replicas = this.#named.get(value)
    if (replicas === undefined) {
      replicas = new Set(value.split(',').map((each) => each.trim()))
      this.#named.set(value, replicas)
    }
    return replicas
  }
}

function sideOf(rateName: string, replicasName: string, counter: number): Side {
  return { rateName, replicasName, counter, limit: new RateLimit(), bytesPerSecond: Number.POSITIVE_INFINITY }
}
