import type { Client } from '../client.ts'
import type { Address } from '../connection.ts'
import { KeyType, lookUpCoordinator } from './metadata.ts'
import type { Router } from './router.ts'

/** A coordinator responds to a commit within five seconds. One that hangs is abandoned long before the session times out. */
const REQUEST_MS = 6000

export class CoordinatorConnection {
  readonly #group: string
  readonly #router: Router
  #address: Address | null = null
  #turn = 0

  constructor(group: string, router: Router) {
    this.#group = group
    this.#router = router
  }

  async request<Response>(send: (coordinator: Client) => Promise<Response>, timeoutMs = REQUEST_MS): Promise<Response> {
    try {
      this.#address ??= await this.#find()
      return await this.#router.use(`coordinator ${this.#group}`, this.#address, send, timeoutMs)
    } catch (error) {
      this.#address = null
      this.abandon()
      throw error
    }
  }

  /** Abandons the request in flight. */
  abandon(): void {
    this.#router.drop(`coordinator ${this.#group}`, 'the request was abandoned')
  }

  #find(): Promise<Address> {
    return this.#router.atAny(this.#turn++, async (broker) => {
      const { nodeId, address } = await lookUpCoordinator(broker, this.#group, KeyType.Group)
      return this.#router.addressOf(nodeId) ?? address
    })
  }
}
