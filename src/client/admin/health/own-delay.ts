// Measures how slow the command itself is, on its connection or its machine. A timeout that this explains says nothing
// about the node that it has hit.

import { realClock } from '../../../base/lib/real-env.ts'
import type { Unknown } from '../../routing/brokers.ts'

const TICK_MS = 50
/** A timer that is this late has waited for the processor or for synchronous code. */
const STALL_MS = 100
/** A call to a broker opens a connection, and asks for the API versions before its own request. */
const ROUND_TRIPS_PER_CALL = 3

export function isTimeout(found: object): boolean {
  return 'unknown' in found && (found as Unknown).unknown.startsWith('no response from ')
}

/** Measures the delays during `action`. */
export async function withOwnDelay<Found>(action: (delay: OwnDelay) => Promise<Found>): Promise<Found> {
  const delay = new OwnDelay()
  return action(delay).finally(() => delay.close())
}

export class OwnDelay {
  readonly #timer = setInterval(() => this.#tick(), TICK_MS).unref()
  #tickedMs = realClock.nowMs()
  #stalledMs = 0
  #roundTripMs = Number.POSITIVE_INFINITY

  /** Times a request that its broker answers at once. */
  async time<Response>(request: Promise<Response>): Promise<Response> {
    const sentMs = realClock.nowMs()
    const response = await request
    this.#roundTripMs = Math.min(this.#roundTripMs, realClock.nowMs() - sentMs)
    return response
  }

  /** Returns why the command has run out of time, or null if its own delays have left a node half of the timeout. */
  excuse(timeoutMs: number): string | null {
    this.#tick()
    const roundTripMs = Math.round(Number.isFinite(this.#roundTripMs) ? this.#roundTripMs : 0)
    const waitedMs = ROUND_TRIPS_PER_CALL * roundTripMs
    if (Math.max(waitedMs, this.#stalledMs) < timeoutMs / 2) return null
    const cause =
      waitedMs > this.#stalledMs
        ? `a request to the bootstrap broker takes ${roundTripMs} ms`
        : `its process has waited ${Math.round(this.#stalledMs)} ms for the processor`
    return `this command has run out of time, because ${cause}. The state of some nodes is unknown: raise --timeout`
  }

  close(): void {
    clearInterval(this.#timer)
  }

  #tick(): void {
    const nowMs = realClock.nowMs()
    const lateMs = nowMs - this.#tickedMs - TICK_MS
    if (lateMs > STALL_MS) this.#stalledMs += lateMs
    this.#tickedMs = nowMs
  }
}
