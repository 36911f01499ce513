// Makes a shard's calls to the node's tier thread, which does all requests to the store
// (features/tier/service/contract.ts).
//
// The store may take any time to respond, and neither a client's request nor a shutdown may wait for ever. So each call
// rejects with `TierTimeout` at its deadline, or when the shard closes. The tier thread is not told: it finishes the
// work, and its result is ignored.
//
// Owner: the shard, which calls `run` in its ticks.

import { Deadlines, type Timed } from '../../../base/lib/deadlines.ts'
import type { Clock } from '../../../base/lib/env.ts'
import { TierTimeout } from '../../../storage/log/tier.ts'
import type { CallTier, RelayToTier, TierApi } from '../service/contract.ts'

interface PendingCall extends Timed {
  reject(error: Error): void
}

export class TierCalls {
  isClosed = false
  readonly #pendingCalls = new Deadlines<PendingCall>()
  readonly #clock: Clock
  readonly #wake: () => void
  /** It sends a call to the tier thread. It is undefined after `close`, or if the shard was given none. */
  #relay: RelayToTier | undefined

  /** `wake` schedules a tick of the shard. */
  constructor(relay: RelayToTier | undefined, clock: Clock, wake: () => void) {
    this.#relay = relay
    this.#clock = clock
    this.#wake = wake
  }

  /** Returns a function whose calls each time out after `timeoutMs`. With Infinity, only `close` ends them early. */
  withTimeout(timeoutMs: number): CallTier {
    const call = (name: keyof TierApi, ...args: unknown[]) => this.#send(name, args, timeoutMs)
    return call as CallTier
  }

  nextDeadlineMs(): number {
    return this.#pendingCalls.nextMs()
  }

  /** Rejects the calls whose deadline has come. */
  run(nowMs: number): void {
    let overdueCall = this.#pendingCalls.popDue(nowMs)
    while (overdueCall !== undefined) {
      overdueCall.reject(new TierTimeout('the store has not responded in time'))
      overdueCall = this.#pendingCalls.popDue(nowMs)
    }
  }

  /** Rejects all pending calls, and all later ones. */
  close(): void {
    this.isClosed = true
    this.#relay = undefined
    this.run(Number.POSITIVE_INFINITY)
  }

  #send(name: keyof TierApi, args: unknown[], timeoutMs: number): Promise<unknown> {
    return new Promise((resolve, reject) => {
      if (this.#relay === undefined) throw new TierTimeout('the tier is closed')

      const pendingCall = { deadlineMs: this.#clock.nowMs() + timeoutMs, heapIndex: -1, reject }
      this.#pendingCalls.add(pendingCall)
      // The shard learns of the new deadline only in a tick.
      this.#wake()

      this.#relay(name, args)
        .then(resolve, reject)
        .then(() => this.#onSettled(pendingCall))
    })
  }

  #onSettled(pendingCall: PendingCall): void {
    this.#pendingCalls.remove(pendingCall)
    // The result arrives between ticks, and what the caller does with it may need one.
    if (this.#relay !== undefined) this.#wake()
  }
}
