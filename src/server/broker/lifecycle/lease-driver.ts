// Runs the broker's `LeaderLease`: it notices lapses, publishes the lease to the shards, and asks them before a return.
//
// Owner: the control thread.
// Invariant: the shards' trust ends before the broker's session can. It counts from when a heartbeat was sent, and the
// session counts from when that arrived.
import type { Clock } from '../../../base/lib/env.ts'
import { clearTimeout, setTimeout } from '../../../base/lib/timers.ts'
import { within } from '../../../base/lib/within.ts'
import type { Log } from '../../../base/observe/log.ts'
import type { LeaseClaim, LeaseResponse } from '../../../base/wire/generated/63-broker-heartbeat.ts'
import type { LeaseMemory } from '../../shard/produce/lease-memory.ts'
import { LeaderLease } from './leader-lease.ts'

/**
 * The shards trust their metadata for this long after the control thread last ran. That is far less than any sensible
 * session timeout, and more than a busy machine usually delays a thread.
 */
const TRUST_MS = 1000
const RENEWAL_MS = TRUST_MS / 4
/** The rest of a lease's time is a margin for clocks that drift, and for a tick that has begun before its end. */
const DURATION_SHARE = 0.9
/**
 * A controller of Apache Kafka names no duration. At the default timeouts, it may respond for a third of a session
 * after it was replaced.
 */
const ASSUMED_SESSION_SHARE = 2 / 3
/** A producer with acks=1 that pauses for less than this causes no write to the metadata log. */
const UNUSED_MS_MAX = 60_000
/**
 * A shutdown waits for followers for a session and this much more. By then one that has stalled is fenced and out of
 * the ISR, even if the controllers had to elect a leader first.
 */
const STOP_MARGIN_MS = 3000
const STOP_POLL_MS = 10

export interface LeaseDriverOptions {
  readonly clock: Clock
  readonly memory: LeaseMemory
  readonly log: Log
  /** broker.session.timeout.ms */
  readonly sessionMs: number
  /**
   * Whether the balancer may take a leadership at any moment. Otherwise nothing is gained by returning an unused lease.
   */
  readonly routesAroundSlowBrokers: () => boolean
  /** Resolves to whether the in-sync followers of every shard have all the records that it has acknowledged. */
  readonly isAllReplicated: () => Promise<boolean>
  /** Sends a heartbeat without waiting for its interval. */
  readonly sendHeartbeat: () => void
  /** Called once when no controller has responded for the time of a lease. */
  readonly onExpired: () => void
}

export class LeaseDriver {
  readonly #options: LeaseDriverOptions
  readonly #lease = new LeaderLease()
  #ranWallMs = 0
  #claimedMs = 0
  #expiresMs = 0
  #usedMs = Number.NEGATIVE_INFINITY
  #isAskingShards = false
  #isStarted = false
  #timer: NodeJS.Timeout | undefined

  constructor(options: LeaseDriverOptions) {
    this.#options = options
    options.memory.publish(0, false)
  }

  /** The shards are open, and the broker is about to ask to be unfenced. */
  start(): void {
    this.#isStarted = true
    this.#ranWallMs = this.#options.clock.wallMs()
    // The broker leads nothing before the response to a heartbeat, so this wait is no failure yet.
    this.#expiresMs = this.#options.clock.nowMs() + ASSUMED_SESSION_SHARE * this.#options.sessionMs
    this.#renew()
  }

  /** Stops using the lease, and waits for the followers, so that a controlled shutdown loses no record with acks=1. */
  async giveUp(): Promise<void> {
    const { clock, memory, isAllReplicated, sessionMs, log } = this.#options
    if (!this.#isStarted) return
    memory.setStopping(true)
    this.#change(() => this.#lease.setNeeded(false))

    const waitMs = sessionMs + STOP_MARGIN_MS
    const deadlineMs = clock.nowMs() + waitMs
    const isReplicated = () => isAllReplicated().catch(() => true)
    const waitForFollowers = async () => {
      while (clock.nowMs() < deadlineMs) {
        if (await isReplicated()) return true
        await clock.sleep(STOP_POLL_MS)
      }
      return false
    }
    if (await within(waitMs, waitForFollowers(), { clock })) return
    log.warn(
      { waitMs },
      'in-sync followers lack records that were acknowledged with acks=1, and the broker stops all the same',
    )
  }

  close(): void {
    this.#isStarted = false
    clearTimeout(this.#timer)
  }

  claim(): LeaseClaim {
    this.#noticeLapse()
    this.#claimedMs = this.#options.clock.nowMs()
    return this.#lease.claim()
  }

  /** One heartbeat is in flight at a time, so `claim` is the last one. */
  onResponse(claim: LeaseClaim, response: LeaseResponse | undefined): void {
    const durationMs = response?.durationMs ?? ASSUMED_SESSION_SHARE * this.#options.sessionMs
    this.#change(() => {
      this.#expiresMs = this.#claimedMs + DURATION_SHARE * durationMs
      this.#lease.onResponse(claim, response)
    })
  }

  /**
   * The lease does not wait for its end, because the broker has hung up. Behind a firewall that refuses connections it
   * then looks dead, and is fenced early: see control/dead-brokers.ts.
   */
  onHeartbeatFailed(): void {
    if (this.#isStarted) this.#change(() => this.#lease.onLapsed())
  }

  onApplied(offset: number): void {
    this.#change(() => this.#lease.onApplied(offset))
  }

  #renew(): void {
    const { clock, memory, routesAroundSlowBrokers, sendHeartbeat } = this.#options
    if (memory.takeUse()) this.#usedMs = clock.nowMs()
    const isNeeded = !routesAroundSlowBrokers() || clock.nowMs() - this.#usedMs < UNUSED_MS_MAX
    this.#change(() => this.#lease.setNeeded(isNeeded && !memory.isStopping))

    this.#timer = setTimeout(() => this.#renew(), RENEWAL_MS).unref()
    if (this.#lease.isUrgent) sendHeartbeat()
  }

  /** A pause between the check and the publication is harmless, because the trust counts from the check. */
  #change(change: () => void): void {
    this.#noticeLapse()
    change()
    if (!this.#isStarted) return

    const { clock, memory } = this.#options
    const { isInDoubt, isInUse } = this.#lease
    const leftMs = this.#expiresMs - clock.nowMs()
    memory.publish(isInDoubt ? 0 : this.#ranWallMs + Math.min(TRUST_MS, leftMs), isInUse)
    const isExpired = leftMs <= 0
    if (isExpired !== memory.isExpired) this.#setExpired(isExpired)
    this.#tryToReturn()
  }

  #noticeLapse(): void {
    if (!this.#isStarted) return
    const { clock } = this.#options
    const wallMs = clock.wallMs()
    if (wallMs - this.#ranWallMs > TRUST_MS || clock.nowMs() >= this.#expiresMs) this.#lease.onLapsed()
    this.#ranWallMs = wallMs
  }

  #setExpired(isExpired: boolean): void {
    const { memory, log, onExpired } = this.#options
    memory.setExpired(isExpired)
    if (isExpired) {
      log.warn('no controller responds to the heartbeats: this broker acknowledges only what its followers have')
      onExpired()
    } else log.info('a controller responds to the heartbeats')
  }

  async #tryToReturn(): Promise<void> {
    const { isAllReplicated, sendHeartbeat, log } = this.#options
    const ticket = this.#lease.returnTicket
    if (ticket === null || this.#isAskingShards) return

    this.#isAskingShards = true
    try {
      if (!(await isAllReplicated())) return
      this.#lease.onReplicated(ticket)
      sendHeartbeat()
    } catch (error) {
      log.debug({ err: error }, 'the shards did not say whether their records are replicated')
    } finally {
      this.#isAskingShards = false
    }
  }
}
