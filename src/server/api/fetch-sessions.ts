// The fetch sessions of a shard's connections.
//
// Owner: the shard. A session is not found on any other shard, and its client then creates a new one.
//
// The consumers of all shards share the node's slots. A follower needs no slot, because without a session each of its
// fetches would list every partition. Its session ends with its connection instead: see fetch-parts.ts.
import type { Random } from '../../base/lib/env.ts'
import { NO_SESSION } from '../../base/model/protocol-values.ts'
import { FetchSession, PARTITION_BYTES } from './fetch-session.ts'

/** As in Kafka, a session that has been unused for this long may be evicted. */
const UNUSED_MS = 120_000
/** A partition usually has this many followers. Each has it in one session. */
const USUAL_FOLLOWERS = 2

/** The node's max.incremental.fetch.session.cache.slots. */
export interface SessionSlots {
  /** Returns false if all are taken. */
  take(): boolean
  give(): void
  /** Asks the other shards to call `evictUnused`. */
  reclaim(nowMs: number): void
}

export interface FetchSessionsOptions {
  readonly slots: SessionSlots
  /** The memory for the partitions of the consumers' sessions. */
  readonly bytesMax: number
  /** Returns the number of partitions in the cluster, which bounds what real followers need. */
  readonly partitionCount: () => number
  readonly random: Random
}

/** The sessions of one kind. */
class Cache {
  /** The least recently used session is first. */
  readonly sessions = new Map<number, FetchSession>()
  /** The sum of the sessions' `measuredBytes`. */
  byteLength = 0
}

export class FetchSessions {
  readonly #options: FetchSessionsOptions
  readonly #consumers = new Cache()
  readonly #followers = new Cache()

  constructor(options: FetchSessionsOptions) {
    this.#options = options
  }

  partitionCountOf(id: number): number {
    return this.#get(id)?.count ?? 0
  }

  hasTopic(id: number, topic: string, topicId: string): boolean {
    return this.#get(id)?.hasTopic(topic, topicId) === true
  }

  /** Also marks the session as used. */
  find(id: number, principal: string, nowMs: number): FetchSession | undefined {
    const session = this.#get(id)
    if (session?.principal !== principal) return undefined

    const { sessions } = this.#cacheOf(session)
    session.usedMs = nowMs
    sessions.delete(id)
    sessions.set(id, session)
    return session
  }

  /** Has every partition read again, and so authorized again. */
  wakeAll(): void {
    for (const { sessions } of [this.#consumers, this.#followers]) {
      for (const session of sessions.values()) for (const member of session.partitions()) member.onGrown()
    }
  }

  /** Returns null if a consumer gets no slot. It then sends full fetches, each of which asks for a session again. */
  create(principal: string, byId: boolean, nowMs: number, isFollower = false): FetchSession | null {
    if (!isFollower && !this.#takeSlot(nowMs)) return null

    let id: number
    do id = this.#options.random.uint32() & 0x7fffffff
    while (id === NO_SESSION || this.#get(id) !== undefined)
    const session = new FetchSession(id, principal, byId, isFollower)
    session.usedMs = nowMs
    this.#cacheOf(session).sessions.set(id, session)
    return session
  }

  remove(session: FetchSession): void {
    if (session.isClosed) return
    const cache = this.#cacheOf(session)
    cache.sessions.delete(session.id)
    cache.byteLength -= session.measuredBytes
    if (!session.isFollower) this.#options.slots.give()
    session.close()
  }

  /** The shard has no connections, and a session that one has left behind would go on watching its partitions. */
  clear(): void {
    for (const session of this.#consumers.sessions.values()) this.remove(session)
  }

  /**
   * Evicts at most `countMax` of the consumers' sessions that are no longer used. Evicting active ones would thrash:
   * each client would come back at once and evict the next.
   */
  evictUnused(nowMs: number, countMax = Number.POSITIVE_INFINITY): void {
    let count = 0
    for (const session of this.#consumers.sessions.values()) {
      if (count++ === countMax || nowMs - session.usedMs < UNUSED_MS) return
      this.remove(session)
    }
  }

  /**
   * Accounts for a session whose partitions have changed, and evicts others of its kind to make room. If that is not
   * enough, the session itself is evicted and its client creates a new one.
   */
  measure(session: FetchSession): void {
    const cache = this.#cacheOf(session)
    cache.byteLength += session.byteLength - session.measuredBytes
    session.measuredBytes = session.byteLength

    const bytesMax = session.isFollower ? this.#followerBytesMax() : this.#options.bytesMax
    if (cache.byteLength <= bytesMax) return
    for (const each of cache.sessions.values()) {
      this.remove(each)
      if (cache.byteLength <= bytesMax) return
    }
  }

  /**
   * Without an authorizer any client can pose as a follower, so followers have a limit too. It is enough even if this
   * node leads every partition of the cluster, and all followers connect to this shard.
   */
  #followerBytesMax(): number {
    const { bytesMax, partitionCount } = this.#options
    return bytesMax + USUAL_FOLLOWERS * PARTITION_BYTES * partitionCount()
  }

  #takeSlot(nowMs: number): boolean {
    const { slots } = this.#options
    if (slots.take()) return true
    this.evictUnused(nowMs, 1)
    if (slots.take()) return true
    slots.reclaim(nowMs)
    return false
  }

  #get(id: number): FetchSession | undefined {
    return this.#consumers.sessions.get(id) ?? this.#followers.sessions.get(id)
  }

  #cacheOf({ isFollower }: FetchSession): Cache {
    return isFollower ? this.#followers : this.#consumers
  }
}
