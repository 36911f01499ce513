// A shard's calls to the tier's thread. Each ends at its deadline, or at a shutdown, whatever the store does.
//
// Owner: the shard.
import { Deadlines, type Timed } from '../../../base/lib/deadlines.ts'
import type { Clock } from '../../../base/lib/env.ts'
import type { CallTier, RelayToTier, TierApi } from '../../../services/tier/contract.ts'

export class TierTimeout extends Error {}

interface Call extends Timed {
  reject(error: Error): void
}

export class TierCalls {
  readonly #calls = new Deadlines<Call>()
  readonly #clock: Clock
  readonly #wake: () => void
  #relay: RelayToTier | undefined

  constructor(relay: RelayToTier | undefined, clock: Clock, wake: () => void) {
    this.#relay = relay
    this.#clock = clock
    this.#wake = wake
  }

  within(timeoutMs: number): CallTier {
    const send = (name: keyof TierApi, ...args: unknown[]) =>
      new Promise((resolve, reject) => {
        if (this.#relay === undefined) throw new TierTimeout('the tier is closed')
        const call = { deadlineMs: this.#clock.nowMs() + timeoutMs, heapIndex: -1, reject }
        this.#calls.add(call)
        this.#wake()
        this.#relay(name, args)
          .then(resolve, reject)
          .then(() => {
            this.#calls.remove(call)
            if (this.#relay !== undefined) this.#wake()
          })
      })
    return send as CallTier
  }

  nextDeadlineMs(): number {
    return this.#calls.nextMs()
  }

  run(nowMs: number): void {
    for (let due = this.#calls.popDue(nowMs); due !== undefined; due = this.#calls.popDue(nowMs))
      due.reject(new TierTimeout('the store has not responded in time'))
  }

  close(): void {
    this.#relay = undefined
    this.run(Number.POSITIVE_INFINITY)
  }
}
