// The controller's listener: other controllers, brokers and tools speak to this node's controller here, over Node's own sockets. So it
// needs nothing of the shards, and answers while they are busy.
//
// Requests of the quorum go to its driver; ApiVersions is answered here; all others go to `handle`. Owner: the control thread.
import { createServer, type Server, type Socket } from 'node:net'
import type { Caller } from '../../model/caller.ts'
import type { QuorumRequest, QuorumResponse } from '../../raft/machine/quorum-messages.ts'
import type { Cluster } from '../../raft/messages/quorum-api.ts'
import { servedQuorumApis } from '../../raft/messages/quorum-apis.ts'
import { type ApiVersionsResponse, apiVersionsApi } from '../../wire/generated/18-api-versions.ts'
import { ControllerConnection } from './controller-connection.ts'

export interface ServedVersions {
  readonly key: number
  readonly minVersion: number
  readonly maxVersion: number
}

/** A request that is none of the quorum's. */
export interface ControllerRequest {
  readonly apiKey: number
  readonly apiVersion: number
  readonly caller: Caller
  /** Behind the header. */
  readonly body: Uint8Array
}

export type ServedFeatures = Pick<
  ApiVersionsResponse,
  'supportedFeatures' | 'finalizedFeaturesEpoch' | 'finalizedFeatures'
>

/** Told of each client by the id that it says with its first request. */
export interface ClientWatch {
  opened(clientId: string): void
  closed(clientId: string): void
}

export interface ControllerPortOptions {
  readonly cluster: Cluster
  /** The quorum's driver. */
  readonly quorum: { ask(request: QuorumRequest): Promise<QuorumResponse> }
  /** `handle` serves these. */
  readonly apis: readonly ServedVersions[]
  features(): ServedFeatures
  /** Resolves to the answer's body. An empty one closes the connection; `refusal` says why, if the request was malformed. */
  handle(request: ControllerRequest): Promise<{ readonly body: Uint8Array; readonly refusal: string | null }>
  readonly clients?: ClientWatch
  /** Something for the node's log. It may come often. */
  onProblem(what: string): void
  readonly requestBytesMax: number
  readonly connectionsMax: number
  /** Whether a numeric address may not connect at all. */
  readonly isShutOut?: (address: string) => boolean
  /** Requests that are not answered yet may take so much, all connections together. */
  readonly bytesInFlightMax: number
  /** A connection that says nothing for so long is closed. */
  readonly idleMsMax: number
}

export class ControllerPort {
  readonly options: ControllerPortOptions
  /** By API key: all that this listener serves. */
  readonly served: ReadonlyMap<number, ServedVersions>
  readonly #server: Server
  readonly #connections = new Set<ControllerConnection>()
  /** Connections that are not read from until there is room again. */
  readonly #waiting = new Set<ControllerConnection>()
  #bytesInFlight = 0

  private constructor(options: ControllerPortOptions) {
    this.options = options
    const ofQuorum = [...servedQuorumApis.values()].map(({ api }) => api)
    this.served = new Map([...options.apis, ...ofQuorum, apiVersionsApi].map((api) => [api.key, api]))
    this.#server = createServer({ noDelay: true }, (socket) => this.#accept(socket))
  }

  /** Resolves when others can connect. */
  static async listen(
    address: { host?: string; port: number },
    options: ControllerPortOptions,
  ): Promise<ControllerPort> {
    const port = new ControllerPort(options)
    await new Promise<void>((resolve, reject) => {
      port.#server.once('error', reject)
      port.#server.listen(address, () => {
        port.#server.off('error', reject)
        resolve()
      })
    })
    port.#server.on('error', (error) => options.onProblem(`the controller's listener: ${error.message}`))
    return port
  }

  get port(): number {
    const address = this.#server.address()
    return address === null || typeof address === 'string' ? 0 : address.port
  }

  /** A request of so many bytes came, or (less than 0) was answered. */
  countInFlight(bytes: number): void {
    this.#bytesInFlight += bytes
    if (bytes > 0 || this.#bytesInFlight > this.options.bytesInFlightMax) return
    const waiting = [...this.#waiting]
    this.#waiting.clear()
    for (const connection of waiting) connection.resume()
  }

  /** Returns false if the connection must wait: it is told to go on. */
  hasRoom(connection: ControllerConnection): boolean {
    if (this.#bytesInFlight <= this.options.bytesInFlightMax) return true
    this.#waiting.add(connection)
    return false
  }

  forget(connection: ControllerConnection): void {
    this.#connections.delete(connection)
    this.#waiting.delete(connection)
  }

  /** Ends all connections. Close the quorum's driver first: its last words need them. */
  async close(): Promise<void> {
    const closed = new Promise<void>((resolve) => this.#server.close(() => resolve()))
    for (const connection of this.#connections) connection.close()
    await closed
  }

  #accept(socket: Socket): void {
    // A listener on all interfaces sees IPv4 addresses in their IPv6 form.
    const address = (socket.remoteAddress ?? '').replace(/^::ffff:(?=\d+\.)/, '')
    const refusal = this.#refusal(address)
    if (refusal === null) this.#connections.add(new ControllerConnection(this, socket))
    else {
      this.options.onProblem(`a connection from ${address} was refused: ${refusal}`)
      socket.destroy()
    }
  }

  #refusal(address: string): string | null {
    if (this.options.isShutOut?.(address)) return 'max.connections.per.ip is 0 for it'
    return this.#connections.size >= this.options.connectionsMax ? `there are ${this.#connections.size}` : null
  }
}
