// Keeps the addresses at which this controller has connected to each broker's current process. Only a refused
// connection at one of them proves that the process has ended: Apache Kafka's controllers open no connections to
// brokers, so a firewall may well refuse all of ours.
//
// Owner: the control thread of every controller, because any of them may be the active one when a broker dies.

import { backoffMsAfter } from '../../../base/lib/backoff.ts'
import type { Clock } from '../../../base/lib/env.ts'
import type { Address } from '../../../client/connection.ts'
import type { BrokerImage } from '../../../cluster/metadata/brokers.ts'
import type { MetadataImage } from '../../../cluster/metadata/image.ts'

/** The first backoff after a listener was not reached. It doubles with each attempt. */
const RETRY_BACKOFF_MS = 250
const ATTEMPTS_MAX = 8

export interface ReachedBrokersOptions {
  readonly clock: Clock
  readonly image: MetadataImage
  /** Resolves to the IP address that accepted a connection, or to null. */
  readonly reach: (address: Address) => Promise<Address | null>
}

interface Reached {
  readonly epoch: number
  /** The IP addresses by listener name. A listener that has never accepted a connection has no entry. */
  readonly addresses: Map<string, Address>
  /** The broker was fenced when the latest attempts began. */
  wasFenced: boolean
}

export class ReachedBrokers {
  readonly #options: ReachedBrokersOptions
  readonly #brokers = new Map<number, Reached>()

  constructor(options: ReachedBrokersOptions) {
    this.#options = options
    options.image.listen({ batchApplied: () => this.#probeNew() })
    this.#probeNew()
  }

  /** Returns no address if no listener of this incarnation was ever reached. */
  addressesOf({ id, epoch }: BrokerImage): Address[] {
    const reached = this.#brokers.get(id)
    return reached?.epoch === epoch ? [...reached.addresses.values()] : []
  }

  /** A broker is probed when it registers, and again when it is unfenced, because some brokers listen only then. */
  #probeNew(): void {
    const { brokers } = this.#options.image
    for (const [id, { epoch }] of this.#brokers) if (brokers.get(id)?.epoch !== epoch) this.#brokers.delete(id)
    for (const { id, epoch, fenced, endPoints } of brokers.all()) {
      const known = this.#brokers.get(id)
      const reached = known ?? { epoch, addresses: new Map(), wasFenced: fenced }
      const isDue = known === undefined || (known.wasFenced && !fenced)
      reached.wasFenced = fenced
      this.#brokers.set(id, reached)
      if (isDue) for (const endPoint of endPoints) this.#reach(id, reached, endPoint)
    }
  }

  async #reach(id: number, reached: Reached, listener: Address & { readonly name: string }): Promise<void> {
    const { clock, reach } = this.#options
    for (let attempts = 0; attempts < ATTEMPTS_MAX; attempts++) {
      if (this.#brokers.get(id) !== reached || reached.addresses.has(listener.name)) return
      const address = await reach(listener)
      if (address !== null) reached.addresses.set(listener.name, address)
      if (address !== null || reached.wasFenced) return
      await clock.sleep(backoffMsAfter(attempts, RETRY_BACKOFF_MS))
    }
  }
}
