// One request at a time to each node, a pause after one that failed, and a limit on how long an answer is waited for. Pure.

export interface RequestTimes {
  readonly requestTimeoutMs: number
  readonly retryMs: number
}

interface Row {
  /** The request under way has it; 0 if there is none. */
  ticket: number
  sentAtMs: number
  retryAtMs: number
}

export class InFlightRequests {
  readonly #times: RequestTimes
  readonly #rows = new Map<number, Row>()
  #lastTicket = 0

  constructor(times: RequestTimes) {
    this.#times = times
  }

  /** Whether the node may be asked something now. */
  isFree(id: number, nowMs: number): boolean {
    const row = this.#rows.get(id)
    if (row === undefined) return true
    return row.ticket === 0 && nowMs >= row.retryAtMs
  }

  /** Its last request failed a moment ago. */
  isPausing(id: number, nowMs: number): boolean {
    const row = this.#rows.get(id)
    return row !== undefined && row.ticket === 0 && nowMs < row.retryAtMs
  }

  /** Returns the ticket that the answer brings back. */
  begin(id: number, nowMs: number): number {
    const ticket = ++this.#lastTicket
    this.#rows.set(id, { ticket, sentAtMs: nowMs, retryAtMs: 0 })
    return ticket
  }

  /** Returns false if nobody waits for this answer any more. */
  end(id: number, ticket: number, isAnswered: boolean, nowMs: number): boolean {
    const row = this.#rows.get(id)
    if (row === undefined || row.ticket !== ticket) return false
    if (isAnswered) row.ticket = 0
    else this.#fail(row, nowMs)
    return true
  }

  /** The node's last answer was of no use. */
  pause(id: number, nowMs: number): void {
    const row = this.#rows.get(id)
    if (row !== undefined) this.#fail(row, nowMs)
  }

  /** Answers to what was asked before count no more. */
  forget(): void {
    this.#rows.clear()
  }

  /** Gives up what was not answered in time. */
  expire(nowMs: number): void {
    for (const row of this.#rows.values()) {
      if (row.ticket !== 0 && nowMs >= row.sentAtMs + this.#times.requestTimeoutMs) this.#fail(row, nowMs)
    }
  }

  /** When a node that is not free now may be free. */
  nextDeadlineMs(nowMs: number): number {
    let next = Number.POSITIVE_INFINITY
    for (const { ticket, sentAtMs, retryAtMs } of this.#rows.values()) {
      const atMs = ticket === 0 ? retryAtMs : sentAtMs + this.#times.requestTimeoutMs
      if (atMs > nowMs) next = Math.min(next, atMs)
    }
    return next
  }

  #fail(row: Row, nowMs: number): void {
    row.ticket = 0
    row.retryAtMs = nowMs + this.#times.retryMs
  }
}
