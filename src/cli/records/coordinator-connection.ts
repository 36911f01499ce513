// The connection to a group's coordinator. After a failed request, the next one looks the coordinator up again.
import { findCoordinator } from '../../client/apis.ts'
import { type Client, throwIfError } from '../../client/client.ts'
import type { Address } from '../../client/connection.ts'
import type { TopicLeaders } from './topic-leaders.ts'

const LANE = 'coordinator'
const GROUP_KEY = 0
/** A coordinator responds to a commit within five seconds. One that hangs is abandoned long before the session times out. */
const REQUEST_MS = 6000

export class CoordinatorConnection {
  readonly #group: string
  readonly #leaders: TopicLeaders
  #address: Address | null = null

  constructor(group: string, leaders: TopicLeaders) {
    this.#group = group
    this.#leaders = leaders
  }

  async request<Response>(send: (coordinator: Client) => Promise<Response>, timeoutMs = REQUEST_MS): Promise<Response> {
    try {
      this.#address ??= await this.#find()
      return await this.#leaders.connections.use(LANE, this.#address, send, timeoutMs)
    } catch (error) {
      this.#address = null
      this.abandon()
      throw error
    }
  }

  /** Abandons the request in flight. */
  abandon(): void {
    this.#leaders.connections.drop(LANE, 'the request was abandoned')
  }

  #find(): Promise<Address> {
    const request = { key: this.#group, keyType: GROUP_KEY, coordinatorKeys: [this.#group] }
    return this.#leaders.anyBroker.request(async (broker) => {
      const { coordinators } = await broker.request(findCoordinator, request)
      const { nodeId, host, port, errorCode, errorMessage } = coordinators[0]!
      throwIfError(errorCode, errorMessage)
      return this.#leaders.addressOf(nodeId) ?? { host, port }
    })
  }
}
