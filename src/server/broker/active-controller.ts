// Tracks the address of the active controller, as far as this node knows it.
//
// Owner: the control thread. The quorum driver updates it, and the controller channels read it.

import { NO_BROKER } from '../../base/model/ids.ts'
import type { Address } from '../../client/connection.ts'
import type { QuorumLeader } from '../../cluster/raft/quorum-options.ts'

export class ActiveController {
  readonly #listenerName: string
  readonly #listeners: (() => void)[] = []
  #address: Address | null = null
  /** The last known address. It is kept while there is no leader. */
  #lastAddress: Address | null = null

  /** `listenerName` is the name of the controller listener. */
  constructor(listenerName: string) {
    this.#listenerName = listenerName
  }

  /** Null while no active controller is known. */
  get address(): Address | null {
    return this.#address
  }

  set({ leaderId, endpoints }: QuorumLeader): void {
    const endpoint = endpoints.find(({ name }) => name === this.#listenerName) ?? endpoints[0]
    this.#address = leaderId === NO_BROKER || endpoint === undefined ? null : endpoint
    const last = this.#lastAddress
    if (this.#address === null) return
    this.#lastAddress = this.#address
    const isSame = last === null || (last.host === this.#address.host && last.port === this.#address.port)
    if (!isSame) for (const listener of this.#listeners) listener()
  }

  /** Calls `listener` whenever a controller at a different address becomes active. */
  onChange(listener: () => void): void {
    this.#listeners.push(listener)
  }
}
