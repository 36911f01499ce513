// Decides which brokers a Metadata response lists: the unfenced brokers and, for a while, those that were killed.
//
// millrace fences a killed broker at once, whereas Apache Kafka's controllers wait for its session to time out. Some
// clients need that time: librdkafka forgets a broker that the metadata does not list, and may then wait for it forever
// as a group's coordinator.
//
// Owner: the shard.
import type { Clock } from '../../base/lib/env.ts'
import type { BrokersImage } from '../../cluster/metadata/brokers.ts'
import type { ImageListener } from '../../cluster/metadata/listener.ts'

export class ShownBrokers implements ImageListener {
  readonly #brokers: BrokersImage
  readonly #clock: Clock
  readonly #sessionMs: number
  /** The time until which each broker is listed. Infinity while it is unfenced. */
  readonly #untilMs = new Map<number, number>()

  /** `sessionMs` is broker.session.timeout.ms. */
  constructor(brokers: BrokersImage, clock: Clock, sessionMs: number) {
    this.#brokers = brokers
    this.#clock = clock
    this.#sessionMs = sessionMs
  }

  batchApplied(): void {
    for (const { id, fenced, inControlledShutdown } of this.#brokers.all()) {
      if (!fenced) this.#untilMs.set(id, Number.POSITIVE_INFINITY)
      else if (inControlledShutdown) this.#untilMs.delete(id)
      else if (this.#untilMs.get(id) === Number.POSITIVE_INFINITY) {
        this.#untilMs.set(id, this.#clock.nowMs() + this.#sessionMs)
      }
    }
  }

  has(id: number): boolean {
    return this.#clock.nowMs() < (this.#untilMs.get(id) ?? 0)
  }
}
