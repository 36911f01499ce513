// Tracks each broker's last heartbeat, and how far it has applied the metadata. Pure. Sessions are not in the metadata
// log, so each new active controller starts them afresh.
import type { BrokenLink, BrokerHeartbeatRequest } from '../../base/wire/generated/63-broker-heartbeat.ts'
import type { MetadataImage } from '../metadata/image.ts'

interface BrokerSession {
  /** A later incarnation has another epoch, and so another session. */
  readonly brokerEpoch: number
  /** The time of the last heartbeat; null before the first. */
  heartbeatMs: number | null
  /** The last metadata offset that the broker has applied; -1 before its first heartbeat. */
  metadataOffset: number
  /** The broker may be unfenced when it has applied this offset, which has its registration. */
  readonly registeredOffset: number
  /** During a controlled shutdown, the offset at which the broker's last leadership moved away; otherwise null. */
  shutdownOffset: number | null
  /** The brokers that this one cannot reach, and those that are late in following it, as of its last heartbeat. */
  unreachedIds: readonly number[]
  lateIds: readonly number[]
}

export class BrokerSessions {
  readonly #timeoutMs: number
  readonly #sessions = new Map<number, BrokerSession>()

  /** Each unfenced broker gets a full session from `nowMs` on. */
  constructor(timeoutMs: number, { brokers, offset }: MetadataImage, nowMs: number) {
    this.#timeoutMs = timeoutMs
    for (const { id, epoch, fenced } of brokers.all()) {
      this.#begin(id, epoch, offset, fenced ? null : nowMs)
    }
  }

  get(brokerId: number): Readonly<BrokerSession> | undefined {
    return this.#sessions.get(brokerId)
  }

  /** Notes the registration at `offset`. The broker has no session yet, so another incarnation may register at once. */
  register(brokerId: number, brokerEpoch: number, offset: number): void {
    const before = this.#sessions.get(brokerId)
    this.#begin(brokerId, brokerEpoch, offset, before?.brokerEpoch === brokerEpoch ? before.heartbeatMs : null)
  }

  remove(brokerId: number): void {
    this.#sessions.delete(brokerId)
  }

  onHeartbeat(brokerId: number, metadataOffset: number, nowMs: number): void {
    const session = this.#sessions.get(brokerId)!
    session.heartbeatMs = nowMs
    session.metadataOffset = metadataOffset
  }

  onLinks({ brokerId, unreachedBrokers = [], lateFollowers = [] }: BrokerHeartbeatRequest): void {
    const session = this.#sessions.get(brokerId)!
    session.unreachedIds = [...new Set(unreachedBrokers)]
    session.lateIds = lateFollowers
  }

  /** Returns the live brokers that find this one late as a follower. */
  leadersWaitingFor(brokerId: number, { brokers }: MetadataImage): number[] {
    const leaderIds: number[] = []
    for (const [id, { lateIds }] of this.#sessions)
      if (lateIds.includes(brokerId) && brokers.isAlive(id)) leaderIds.push(id)
    return leaderIds
  }

  /** Returns the broken links between live brokers. */
  brokenLinks({ brokers }: MetadataImage): BrokenLink[] {
    const links: BrokenLink[] = []
    for (const [from, { unreachedIds }] of this.#sessions) {
      for (const to of unreachedIds) if (brokers.isAlive(from) && brokers.isAlive(to)) links.push({ from, to })
    }
    return links
  }

  /**
   * All leaderships of the broker have moved away by `offset`. Null means that it is not shutting down, or is fenced.
   */
  setShutdown(brokerId: number, offset: number | null): void {
    const session = this.#sessions.get(brokerId)!
    session.shutdownOffset = offset === null ? null : (session.shutdownOffset ?? offset)
  }

  isValid(brokerId: number, nowMs: number): boolean {
    const heartbeatMs = this.#sessions.get(brokerId)?.heartbeatMs ?? null
    return heartbeatMs !== null && nowMs < heartbeatMs + this.#timeoutMs
  }

  /**
   * Extends all sessions after the controller stalled for `ms`, since heartbeats of that time may still be unread. All
   * other time counts: a controller that is always late must still detect a dead broker.
   */
  extend(ms: number, nowMs: number): void {
    for (const session of this.#sessions.values())
      if (session.heartbeatMs !== null) session.heartbeatMs = Math.min(session.heartbeatMs + ms, nowMs)
  }

  /** Returns when the next session expires, whether its broker is fenced or not. */
  nextEndMs(): number {
    let nextMs = Infinity
    for (const { heartbeatMs } of this.#sessions.values()) {
      if (heartbeatMs !== null) nextMs = Math.min(nextMs, heartbeatMs + this.#timeoutMs)
    }
    return nextMs
  }

  /** Ends one expired session. Returns its broker, or null if there is none. */
  endOne(nowMs: number): number | null {
    for (const [brokerId, { heartbeatMs }] of this.#sessions) {
      if (heartbeatMs === null || this.isValid(brokerId, nowMs)) continue
      this.end(brokerId)
      return brokerId
    }
    return null
  }

  end(brokerId: number): void {
    const session = this.#sessions.get(brokerId)!
    session.heartbeatMs = null
    session.shutdownOffset = null
  }

  /** Returns the lowest offset applied by a broker that is neither fenced nor shutting down. */
  lowestActiveOffset({ brokers }: MetadataImage): number {
    let lowest = Infinity
    for (const { id, fenced } of brokers.all()) {
      const session = this.#sessions.get(id)
      if (fenced || session === undefined || session.shutdownOffset !== null) continue
      lowest = Math.min(lowest, session.metadataOffset)
    }
    return lowest
  }

  #begin(brokerId: number, brokerEpoch: number, registeredOffset: number, heartbeatMs: number | null): void {
    this.#sessions.set(brokerId, {
      brokerEpoch,
      heartbeatMs,
      metadataOffset: -1,
      registeredOffset,
      shutdownOffset: null,
      unreachedIds: [],
      lateIds: [],
    })
  }
}
