import { ErrorCode } from '../../base/model/error-codes.ts'
import { type Client, hasCode } from '../client.ts'
import type { Address } from '../connection.ts'
import { KeyType, lookUpCoordinator } from './metadata.ts'
import type { Router } from './router.ts'

/**
 * A coordinator responds to a commit within five seconds. One that hangs is abandoned long before the session times
 * out.
 */
const REQUEST_MS = 6000

export class CoordinatorConnection {
  readonly #key: string
  readonly #keyType: number
  readonly #lane: string
  readonly #router: Router
  #address: Address | null = null
  #turn = 0

  constructor(key: string, router: Router, keyType: number = KeyType.Group) {
    this.#key = key
    this.#keyType = keyType
    this.#lane = router.newLane()
    this.#router = router
  }

  request<Response>(send: (coordinator: Client) => Promise<Response>, timeoutMs = REQUEST_MS): Promise<Response> {
    return this.#router.urgently(this.#request(send, timeoutMs))
  }

  async #request<Response>(send: (coordinator: Client) => Promise<Response>, timeoutMs: number): Promise<Response> {
    try {
      this.#address ??= await this.#find()
      return await this.#router.use(this.#lane, this.#address, send, timeoutMs)
    } catch (error) {
      if (hasCode(error, ErrorCode.ConcurrentTransactions, ErrorCode.CoordinatorLoadInProgress)) throw error
      this.#address = null
      this.abandon()
      throw error
    }
  }

  /** Abandons the request in flight. */
  abandon(): void {
    this.#router.drop(this.#lane, 'the request was abandoned')
  }

  #find(): Promise<Address> {
    return this.#router.atAny(this.#turn++, async (broker) => {
      const { nodeId, address } = await lookUpCoordinator(broker, this.#key, this.#keyType)
      return this.#router.addressOf(nodeId) ?? address
    })
  }
}
