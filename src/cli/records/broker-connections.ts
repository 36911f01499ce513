// The connections of `produce` and `consume`. They have timeouts, and close with the command.
//
// A broker responds in order, so requests that may block there (Fetch, JoinGroup) use separate lanes.
import type { Client } from '../../client/client.ts'
import { type Address, ConnectionError } from '../../client/connection.ts'
import { Connections, joinedFailure } from '../../client/routing/connections.ts'
import type { ClientSecurity } from '../../client/security.ts'
import { formatAddress } from '../../config/listeners.ts'
import { CLIENT } from '../remote.ts'

/** This leaves time for a second name server. */
export const CONNECT_MS = 10_000
const REQUEST_MS = 30_000

export class BrokerConnections {
  readonly #connections: Connections
  #isClosed = false

  constructor(security: ClientSecurity | undefined) {
    this.#connections = new Connections({ ...CLIENT, security })
  }

  /** A `ConnectionError` names the broker. */
  async use<Response>(
    lane: string,
    address: Address,
    send: (broker: Client) => Promise<Response>,
    timeoutMs = REQUEST_MS,
  ): Promise<Response> {
    const within = <Result>(ms: number, step: (broker: Client) => Promise<Result>) => {
      if (this.#isClosed) throw new ConnectionError('no response before the command ended')
      return this.#connections.call(address, step, ms, lane)
    }
    try {
      // The handshake detects a hanging broker sooner than a request that may block.
      await within(CONNECT_MS, async () => undefined)
      return await within(timeoutMs, send)
    } catch (error) {
      if (!(error instanceof ConnectionError) || error.message.includes(`:${address.port}`)) throw error
      throw joinedFailure([error], `${formatAddress(address)}: `)
    }
  }

  /** The lane's requests in flight reject with a `ConnectionError` that gives `reason`. */
  drop(lane: string, reason: string): void {
    this.#connections.closeLane(lane, reason)
  }

  close(): void {
    this.#isClosed = true
    this.#connections.close()
  }
}
