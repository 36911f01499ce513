// Limits the asynchronous tasks of each key, so that no key can hold up the others. A key without a task takes no
// memory.
import pLimit, { type LimitFunction } from 'p-limit'

/** A key has as many tasks in flight as it may. */
export class BusyError extends Error {
  override name = 'BusyError'
}

export class KeyedLimits {
  readonly #runningMax: number
  readonly #inFlightMax: number
  readonly #byKey = new Map<string, { readonly limited: LimitFunction; inFlight: number }>()

  /** Both limits are for each key. A task that waits is in flight too. */
  constructor({ runningMax, inFlightMax }: { readonly runningMax: number; readonly inFlightMax: number }) {
    this.#runningMax = runningMax
    this.#inFlightMax = inFlightMax
  }

  /** Rejects like the task, or with a `BusyError`. */
  async run<Result>(key: string, task: () => Promise<Result>): Promise<Result> {
    const ofKey = this.#byKey.get(key) ?? { limited: pLimit(this.#runningMax), inFlight: 0 }
    if (ofKey.inFlight >= this.#inFlightMax) throw new BusyError('too many tasks are in flight')
    this.#byKey.set(key, ofKey)
    ofKey.inFlight++
    try {
      return await ofKey.limited(task)
    } finally {
      if (--ofKey.inFlight === 0) this.#byKey.delete(key)
    }
  }
}
