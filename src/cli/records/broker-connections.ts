// The connections of `produce` and `consume`. Each is opened when a request needs it, and again after it has failed.
//
// A broker responds in order, so requests that may wait there (a fetch, a join) have connections of their own: each has a name.
import { Client } from '../../client/client.ts'
import { type Address, ConnectionError } from '../../client/connection.ts'
import { formatAddress } from '../../config/listeners.ts'
import { CLIENT } from '../remote.ts'

/** This leaves time for a second name server. */
const CONNECT_MS = 10_000
const REQUEST_MS = 30_000

interface Connection {
  readonly client: Promise<Client>
  /** Aborting it ends the connection. Its reason is the error of the requests in flight. */
  readonly ending: AbortController
}

export class BrokerConnections {
  readonly #byName = new Map<string, Connection>()
  #isClosed = false

  get isClosed(): boolean {
    return this.#isClosed
  }

  /** `address` counts only if the named connection is not open. A `ConnectionError` ends it, and names the broker. */
  async use<Response>(
    name: string,
    address: Address,
    send: (broker: Client) => Promise<Response>,
    timeoutMs = REQUEST_MS,
  ): Promise<Response> {
    if (this.#isClosed) throw new ConnectionError('the command is ending')
    const connection = this.#byName.get(name) ?? this.#open(name, address)
    const broker = await this.#within(CONNECT_MS, name, connection, connection.client, (words) =>
      words.startsWith('cannot connect') ? words : `cannot connect to ${formatAddress(address)}: ${words}`,
    )
    return this.#within(timeoutMs, name, connection, send(broker), (words) => `${formatAddress(address)}: ${words}`)
  }

  /** The requests in flight reject with a `ConnectionError` that gives `reason`. */
  drop(name: string, reason: string): void {
    this.#byName.get(name)?.ending.abort(reason)
    this.#byName.delete(name)
  }

  close(): void {
    this.#isClosed = true
    for (const name of this.#byName.keys()) this.drop(name, 'no response before the command ended')
  }

  #open(name: string, address: Address): Connection {
    const ending = new AbortController()
    const connection = { client: Client.connect(address, { ...CLIENT, signal: ending.signal }), ending }
    this.#byName.set(name, connection)
    return connection
  }

  async #within<Result>(
    timeoutMs: number,
    name: string,
    connection: Connection,
    work: Promise<Result>,
    messageOf: (words: string) => string,
  ): Promise<Result> {
    const { ending } = connection
    const timer = setTimeout(() => ending.abort(`no response in ${timeoutMs / 1000} s`), timeoutMs)
    try {
      return await work
    } catch (error) {
      if (!(error instanceof ConnectionError)) throw error
      ending.abort(error.message)
      if (this.#byName.get(name) === connection) this.#byName.delete(name)
      throw new ConnectionError(messageOf(ending.signal.reason))
    } finally {
      clearTimeout(timer)
    }
  }
}
