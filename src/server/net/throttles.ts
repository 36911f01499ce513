// Enforces client quotas on connections (KIP-219). A client over its quota gets its response at once, with the pause in
// it, and its connection is muted for that long: no request begins, and the socket is not read. That holds with acks=0
// too.
//
// Owner: the shard's loop. It also measures the request time (KIP-124): a request costs the time in which it began,
// plus its share of what else the last tick did, since receives, writes and sends serve all requests of a tick
// together.
import { Deadlines } from '../../base/lib/deadlines.ts'
import type { Clock } from '../../base/lib/env.ts'
import type { Caller } from '../../base/model/caller.ts'
import { QuotaKey } from '../../base/model/quota.ts'
import { COUNTER, type Counters } from '../../base/observe/counters.ts'
import type { Quotas } from '../../cluster/quota/quotas.ts'
import type { Connection } from './connection.ts'

/** A tick may also do work for nobody, such as a checkpoint. */
const SHARE_MS_MAX = 1
/** A muted socket does not notice that its client has gone. The debt stays, so the next request is paused again. */
const MUTED_MS_MAX = 300_000

export interface ThrottlesOptions {
  readonly quotas: Quotas
  readonly clock: Clock
  readonly counters: Counters
  onMuted(connection: Connection): void
  onUnmuted(connection: Connection): void
}

export class Throttles {
  readonly #options: ThrottlesOptions
  readonly #muted = new Deadlines<Connection>()
  /** The request that has caused the pause of each muted connection. */
  readonly #causes = new Map<Connection, { readonly caller: Caller; readonly apiKey: number }>()
  #quotasVersion = 0
  /** The requests that began in this tick, and the time that they took. */
  #begunCount = 0
  #begunMs = 0
  #shareMs = 0
  /** Whether any quota exists, as of this tick. */
  isActive = false

  constructor(options: ThrottlesOptions) {
    this.#options = options
  }

  beginTick(nowMs: number): void {
    this.isActive = this.#options.quotas.isActive
    if (this.#muted.size === 0) return
    if (this.#options.quotas.version !== this.#quotasVersion) this.#shortenPauses(nowMs)
    this.unmuteDue(nowMs)
  }

  endTick(startedMs: number): void {
    if (this.#begunCount === 0) return
    const otherMs = this.#options.clock.nowMs() - startedMs - this.#begunMs
    this.#shareMs = Math.min(otherMs / this.#begunCount, SHARE_MS_MAX)
    this.#begunCount = 0
    this.#begunMs = 0
  }

  nextDeadlineMs(): number {
    return this.#muted.nextMs()
  }

  /** A request that started at `startedMs` has begun. */
  onBegun(connection: Connection, caller: Caller, apiKey: number, startedMs: number): void {
    const tookMs = this.#options.clock.nowMs() - startedMs
    this.#begunCount++
    this.#begunMs += tookMs
    this.#options.quotas.charge(caller, QuotaKey.Request, tookMs + this.#shareMs)
    this.muteIfOver(connection, caller, apiKey)
  }

  muteIfOver(connection: Connection, caller: Caller, apiKey: number): void {
    const { quotas, clock, counters, onMuted } = this.#options
    const pauseMs = Math.min(quotas.throttleTimeMs(caller, apiKey), MUTED_MS_MAX)
    if (pauseMs === 0 || connection.isClosed || connection.isEnding) return
    const nowMs = clock.nowMs()
    const fromMs = connection.isMuted ? Math.max(connection.deadlineMs, nowMs) : nowMs
    if (nowMs + pauseMs <= fromMs) return
    if (!connection.isMuted) counters.add(COUNTER.throttledRequests, 1)
    counters.add(COUNTER.throttledMs, nowMs + pauseMs - fromMs)
    this.#causes.set(connection, { caller, apiKey })
    this.#muteUntil(connection, nowMs + pauseMs)
    onMuted(connection)
  }

  /** The connection has closed. */
  forget(connection: Connection): void {
    this.#muted.remove(connection)
    this.#causes.delete(connection)
  }

  unmuteDue(nowMs: number): void {
    for (let each = this.#muted.popDue(nowMs); each !== undefined; each = this.#muted.popDue(nowMs)) {
      this.#causes.delete(each)
      this.#options.onUnmuted(each)
    }
  }

  /** A quota that is raised or deleted takes effect on the pauses that have begun. */
  #shortenPauses(nowMs: number): void {
    const { quotas } = this.#options
    this.#quotasVersion = quotas.version
    for (const [connection, { caller, apiKey }] of this.#causes) {
      this.#muteUntil(connection, Math.min(connection.deadlineMs, nowMs + quotas.throttleTimeMs(caller, apiKey)))
    }
  }

  #muteUntil(connection: Connection, deadlineMs: number): void {
    this.#muted.remove(connection)
    connection.deadlineMs = deadlineMs
    this.#muted.add(connection)
  }
}
