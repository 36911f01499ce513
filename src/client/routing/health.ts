// This tracks which brokers a client can reach, by its attempts to connect. The router owns it. It does no I/O.
//
// A connection that ends proves nothing, because brokers close idle ones. The next request connects again, and only the
// result of that counts.
import { formatAddress } from '../../base/config/listeners.ts'
import type { Address } from '../connection.ts'

export interface HealthListener {
  /** `error` is null if the broker can be reached again. */
  onBroker(address: string, error: Error | null): void
  /** `error` is null if some broker can be reached again. */
  onCluster(error: Error | null): void
}

export class Health {
  listener: HealthListener | null = null
  isConnected = true
  readonly #unreachable = new Set<string>()
  readonly #knownAddresses: () => readonly Address[]

  constructor(knownAddresses: () => readonly Address[]) {
    this.#knownAddresses = knownAddresses
  }

  onDialed(address: Address, error: Error | null): void {
    const name = formatAddress(address)
    const wasReachable = !this.#unreachable.has(name)
    if (wasReachable === (error === null)) return
    if (error === null) this.#unreachable.delete(name)
    else this.#unreachable.add(name)
    this.listener?.onBroker(name, error)

    const isConnected = this.#knownAddresses().some((each) => !this.#unreachable.has(formatAddress(each)))
    if (isConnected === this.isConnected) return
    this.isConnected = isConnected
    this.listener?.onCluster(isConnected ? null : error)
  }
}
