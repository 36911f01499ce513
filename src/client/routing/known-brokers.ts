import { formatAddress } from '../../base/config/listeners.ts'
import type { Client, ClientOptions } from '../client.ts'
import { type Address, ConnectionError } from '../connection.ts'
import { type SecuredAddress, secured } from './connect.ts'
import { connectToAny } from './connections.ts'
import { metadataOf } from './metadata.ts'
import { Failures, type Notify } from './retries.ts'
import { CONNECT_MS } from './router.ts'

const OUTAGE_MS_MAX = 60_000

export class KnownBrokers {
  /** They are tried in this order. A broker stays when it is fenced, since it may be the first one to return. */
  #addresses: readonly SecuredAddress[]
  readonly #options: ClientOptions
  readonly #leaving: number | null
  /** It is undefined until a broker has responded. */
  #clusterId: string | null | undefined

  /** The node `leaving` is used only if no other responds. */
  constructor(bootstrap: readonly SecuredAddress[], options: ClientOptions, leaving: number | null = null) {
    this.#addresses = bootstrap
    this.#options = options
    this.#leaving = leaving
  }

  /** Polls the first broker that responds, once. */
  async use<Found>(poll: (client: Client) => Promise<Found>): Promise<Found> {
    const client = await connectToAny(this.#addresses, this.#options, CONNECT_MS)
    try {
      await this.#learnFrom(client)
      return await poll(client)
    } catch (error) {
      this.putLast(client.address)
      throw error
    } finally {
      client.close()
    }
  }

  /** Repeats the poll while brokers or controllers fail over, so it must be safe to repeat. */
  retry<Found>(poll: (client: Client) => Promise<Found>, notify: Notify): Promise<Found> {
    return new Failures('the cluster', notify, OUTAGE_MS_MAX).retry(new AbortController().signal, () => this.use(poll))
  }

  putLast(address: Address): void {
    const rankOf = (each: Address) => Number(formatAddress(each) === formatAddress(address))
    this.#addresses = this.#addresses.toSorted((a, b) => rankOf(a) - rankOf(b))
  }

  async #learnFrom(client: Client): Promise<void> {
    const { clusterId, brokers } = await metadataOf(client, [])
    if (this.#clusterId !== undefined && clusterId !== this.#clusterId)
      throw new ConnectionError(`${formatAddress(client.address)} is a broker of another cluster`)
    this.#clusterId = clusterId
    // The only broker of a cluster is reached where it has responded, whatever it advertises.
    const staying = brokers.length === 1 ? [] : brokers.filter(({ nodeId }) => nodeId !== this.#leaving)
    const known = [client.address, ...this.#addresses]
    const names = new Set(staying.map(formatAddress))
    const preferred = this.#leaving === null ? known : known.filter((each) => names.has(formatAddress(each)))
    const all = [...preferred, ...staying, ...known].map((each) => secured(each, client.security))
    this.#addresses = [...new Map(all.map((each) => [formatAddress(each), each])).values()]
  }
}
