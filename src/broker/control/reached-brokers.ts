// Keeps the addresses at which this controller has connected to each broker's current process. Only a refusal there proves that the
// process has ended: Apache Kafka's controllers open no connections to brokers, so a firewall may well refuse all of ours.
//
// Owner: the control thread of every controller, because any of them may be the active one when a broker dies.
import type { Address } from '../../client/connection.ts'
import type { Clock } from '../../lib/env.ts'
import type { BrokerImage } from '../../metadata/brokers.ts'
import type { MetadataImage } from '../../metadata/image.ts'

/** A listener that is not reached is tried again after so long, and then after twice as long each time. */
const RETRY_MS = 250
const TRIES_MAX = 8

export interface ReachedBrokersOptions {
  readonly clock: Clock
  readonly image: MetadataImage
  /** Resolves to the IP address that accepted a connection, or to null. */
  readonly reach: (address: Address) => Promise<Address | null>
}

interface Reached {
  readonly epoch: number
  /** A listener that has not accepted a connection has none. */
  readonly addresses: Map<string, Address>
  /** The broker was fenced when the last tries began. */
  wasFenced: boolean
}

export class ReachedBrokers {
  readonly #options: ReachedBrokersOptions
  readonly #brokers = new Map<number, Reached>()

  constructor(options: ReachedBrokersOptions) {
    this.#options = options
    options.image.listen({ batchApplied: () => this.#look() })
    this.#look()
  }

  /** Returns none if no listener of this incarnation was ever reached. */
  addressesOf({ id, epoch }: BrokerImage): Address[] {
    const reached = this.#brokers.get(id)
    return reached?.epoch === epoch ? [...reached.addresses.values()] : []
  }

  /** A broker is tried when it registers, and again when it is unfenced: some listen only then. */
  #look(): void {
    const { brokers } = this.#options.image
    for (const [id, { epoch }] of this.#brokers) if (brokers.get(id)?.epoch !== epoch) this.#brokers.delete(id)
    for (const { id, epoch, fenced, endPoints } of brokers.all()) {
      const known = this.#brokers.get(id)
      const reached = known ?? { epoch, addresses: new Map(), wasFenced: fenced }
      const isNews = known === undefined || (known.wasFenced && !fenced)
      reached.wasFenced = fenced
      this.#brokers.set(id, reached)
      if (isNews) for (const endPoint of endPoints) this.#reach(id, reached, endPoint)
    }
  }

  async #reach(id: number, reached: Reached, listener: Address & { readonly name: string }): Promise<void> {
    const { clock, reach } = this.#options
    for (let tries = 0; tries < TRIES_MAX; tries++) {
      if (this.#brokers.get(id) !== reached || reached.addresses.has(listener.name)) return
      const address = await reach(listener)
      if (address !== null) reached.addresses.set(listener.name, address)
      if (address !== null || reached.wasFenced) return
      await clock.sleep(RETRY_MS * 2 ** tries)
    }
  }
}
