// A share group's limit of deliveries, by which a worker tells that a job is given up. The broker does not say so.

import { realClock } from '../../../base/lib/real-env.ts'
import { pause } from '../../../client/routing/retries.ts'

/** @internal This is the default of `share.delivery.count.limit`. */
export const USUAL_DELIVERY_LIMIT = 5
/** An operator may change the limit, so it is read again this often while jobs fail. */
const AGE_MS_MAX = 1000
/** A failed job waits no longer for the limit than its first backoff lasts by default. */
const READ_WAIT_MS = 1000

/** @internal */
export class DeliveryLimit {
  readonly #read: () => Promise<number | null>
  /** It is null if the worker may not read it. */
  #limit: number | null
  #readMs = realClock.nowMs()
  #reading: Promise<unknown> | null = null

  constructor(limit: number | null, read: () => Promise<number | null>) {
    this.#limit = limit
    this.#read = read
  }

  get isKnown(): boolean {
    return this.#limit !== null
  }

  isReachedBy(deliveryCount: number): boolean {
    return deliveryCount >= (this.#limit ?? USUAL_DELIVERY_LIMIT)
  }

  /** Resolves when the limit is current, or after a short wait if the brokers do not tell. */
  async refresh(): Promise<void> {
    if (this.#reading === null && realClock.nowMs() - this.#readMs > AGE_MS_MAX) {
      const done = new AbortController()
      this.#reading = pause(READ_WAIT_MS, done.signal)
      void this.#readAgain().finally(() => done.abort())
    }
    await this.#reading
  }

  async #readAgain(): Promise<void> {
    this.#limit = await this.#read().catch(() => this.#limit)
    this.#readMs = realClock.nowMs()
    this.#reading = null
  }
}
