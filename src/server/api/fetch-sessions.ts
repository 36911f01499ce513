// The fetch sessions of a shard's connections.
//
// Owner: the shard. A session is not found on any other shard, and its client then creates a new one. Sessions are
// bounded in number and in memory.
import type { Random } from '../../base/lib/env.ts'
import { NO_SESSION } from '../../base/model/protocol-values.ts'
import { FetchSession } from './fetch-session.ts'

/** As in Kafka, a session that has been unused for this long may be evicted. */
const UNUSED_MS = 120_000

export class FetchSessions {
  /** Least recently used first. */
  readonly #sessions = new Map<number, FetchSession>()
  readonly #sessionsMax: number
  readonly #bytesMax: number
  readonly #random: Random
  /** The sum of the sessions' `measuredBytes`. */
  #byteLength = 0

  constructor(sessionsMax: number, bytesMax: number, random: Random) {
    this.#sessionsMax = sessionsMax
    this.#bytesMax = bytesMax
    this.#random = random
  }

  partitionCountOf(id: number): number {
    return this.#sessions.get(id)?.count ?? 0
  }

  /** Also marks the session as used. */
  find(id: number, principal: string, nowMs: number): FetchSession | undefined {
    const session = this.#sessions.get(id)
    if (session?.principal !== principal) return undefined
    session.usedMs = nowMs
    this.#sessions.delete(id)
    this.#sessions.set(id, session)
    return session
  }

  /** Has every partition read again, and so authorized again. */
  wakeAll(): void {
    for (const session of this.#sessions.values()) for (const member of session.partitions()) member.onGrown()
  }

  /** Returns null if the cache is full or disabled. The client then sends full fetches. */
  create(principal: string, byId: boolean, nowMs: number, isFollower = false): FetchSession | null {
    if (this.#sessions.size >= this.#sessionsMax && !this.#makeRoom(nowMs, isFollower)) return null
    let id: number
    do id = this.#random.uint32() & 0x7fffffff
    while (id === NO_SESSION || this.#sessions.has(id))
    const session = new FetchSession(id, principal, byId, isFollower)
    session.usedMs = nowMs
    this.#sessions.set(id, session)
    return session
  }

  /**
   * Evicts an unused session or, for a follower, any consumer's. Evicting other active sessions would thrash: each
   * client would come back at once and evict the next.
   */
  #makeRoom(nowMs: number, isFollower: boolean): boolean {
    for (const { id, usedMs, isFollower: isFollowers } of this.#sessions.values()) {
      const isUnused = nowMs - usedMs >= UNUSED_MS
      if (!isUnused && !isFollower) return false
      if (!isUnused && isFollowers) continue
      this.remove(id)
      return true
    }
    return false
  }

  remove(id: number): void {
    const session = this.#sessions.get(id)
    if (session === undefined) return
    this.#sessions.delete(id)
    this.#byteLength -= session.measuredBytes
    session.close()
  }

  /**
   * Accounts for a session whose partitions have changed, and evicts others to make room. If that is not enough, the
   * session itself is evicted and its client creates a new one.
   */
  measure(session: FetchSession): void {
    this.#byteLength += session.byteLength - session.measuredBytes
    session.measuredBytes = session.byteLength
    for (const { id, isFollower } of this.#sessions.values()) {
      if (this.#byteLength <= this.#bytesMax) return
      if (!isFollower || session.isFollower) this.remove(id)
    }
  }
}
