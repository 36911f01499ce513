// Allows one request in flight to each node, with a timeout, and a backoff after a failure. Pure.

import { backoffMsAfter } from '../../../base/lib/backoff.ts'

/**
 * An observer's backoff doubles up to this multiple of the first. While there is no leader, every broker of the cluster
 * asks the few voters for one, which must have time for their election. The limit was chosen, not measured: by default
 * an observer still learns of the new leader within 160 ms.
 */
const OBSERVER_BACKOFF_FACTOR_MAX = 8

export interface RequestTimes {
  readonly requestTimeoutMs: number
  readonly retryMs: number
}

interface Row {
  /** The ticket of the request in flight; 0 if there is none. */
  ticket: number
  sentAtMs: number
  retryAtMs: number
  /** The number of requests that have failed since the last success. */
  failures: number
}

export class InFlightRequests {
  readonly #times: RequestTimes
  readonly #isVoter: () => boolean
  readonly #rows = new Map<number, Row>()
  #lastTicket = 0

  constructor(times: RequestTimes, isVoter: () => boolean) {
    this.#times = times
    this.#isVoter = isVoter
  }

  /** Says whether a request may be sent to the node now. */
  isFree(id: number, nowMs: number): boolean {
    const row = this.#rows.get(id)
    if (row === undefined) return true
    return row.ticket === 0 && nowMs >= row.retryAtMs
  }

  /** Says whether the node's last request failed within the backoff. */
  isBackingOff(id: number, nowMs: number): boolean {
    const row = this.#rows.get(id)
    return row !== undefined && row.ticket === 0 && nowMs < row.retryAtMs
  }

  /** Returns the ticket that comes back with the response. */
  begin(id: number, nowMs: number): number {
    const ticket = ++this.#lastTicket
    this.#rows.set(id, { ticket, sentAtMs: nowMs, retryAtMs: 0, failures: this.#rows.get(id)?.failures ?? 0 })
    return ticket
  }

  /** Returns false if the response is no longer expected. */
  end(id: number, ticket: number, hasSucceeded: boolean, nowMs: number): boolean {
    const row = this.#rows.get(id)
    if (row === undefined || row.ticket !== ticket) return false
    if (hasSucceeded) {
      row.ticket = 0
      row.failures = 0
    } else this.#fail(row, nowMs)
    return true
  }

  /** Starts a backoff, because the node's last response was of no use. */
  backOff(id: number, nowMs: number): void {
    const row = this.#rows.get(id)
    if (row !== undefined) this.#fail(row, nowMs)
  }

  /** From now on, responses to earlier requests are ignored. */
  forget(): void {
    this.#rows.clear()
  }

  /** Fails the requests that have timed out. */
  expire(nowMs: number): void {
    for (const row of this.#rows.values()) {
      if (row.ticket !== 0 && nowMs >= row.sentAtMs + this.#times.requestTimeoutMs) this.#fail(row, nowMs)
    }
  }

  /** Returns when the next timeout or backoff ends. */
  nextDeadlineMs(nowMs: number): number {
    let next = Number.POSITIVE_INFINITY
    for (const { ticket, sentAtMs, retryAtMs } of this.#rows.values()) {
      const atMs = ticket === 0 ? retryAtMs : sentAtMs + this.#times.requestTimeoutMs
      if (atMs > nowMs) next = Math.min(next, atMs)
    }
    return next
  }

  #fail(row: Row, nowMs: number): void {
    const { retryMs } = this.#times
    const backoffMsMax = this.#isVoter() ? retryMs : OBSERVER_BACKOFF_FACTOR_MAX * retryMs
    row.ticket = 0
    row.retryAtMs = nowMs + backoffMsAfter(row.failures++, retryMs, backoffMsMax)
  }
}
