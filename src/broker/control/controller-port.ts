// The controller listener, on which other controllers, brokers and tools reach this node's controller. It uses Node's own sockets and
// needs nothing from the shards, so it responds while they are busy. Owner: the control thread.
import { createServer, type Server, type Socket } from 'node:net'
import { ControllerConnection, type ControllerConnectionOptions } from './controller-connection.ts'

export interface ControllerPortOptions extends ControllerConnectionOptions {
  readonly connectionsMax: number
  /** Whether an IP address may not connect at all. */
  readonly isShutOut?: (address: string) => boolean
  /** The limit on the size of the requests in flight, over all connections. */
  readonly bytesInFlightMax: number
}

export class ControllerPort {
  readonly options: ControllerPortOptions
  readonly #server: Server
  readonly #connections = new Set<ControllerConnection>()
  /** Connections that are not read from until there is room again. */
  readonly #waiting = new Set<ControllerConnection>()
  #bytesInFlight = 0

  private constructor(options: ControllerPortOptions) {
    this.options = options
    this.#server = createServer({ noDelay: true }, (socket) => this.#accept(socket))
  }

  /** Resolves when the listener accepts connections. */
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
    port.#server.on('error', (error) => options.onProblem(`the controller listener: ${error.message}`))
    return port
  }

  get port(): number {
    const address = this.#server.address()
    return address === null || typeof address === 'string' ? 0 : address.port
  }

  /** Counts a request that has arrived or, with negative `bytes`, one that has had its response. */
  countInFlight(bytes: number): void {
    this.#bytesInFlight += bytes
    if (bytes > 0 || this.#bytesInFlight > this.options.bytesInFlightMax) return
    const waiting = [...this.#waiting]
    this.#waiting.clear()
    for (const connection of waiting) connection.resume()
  }

  /** Returns false if the connection must wait. It is resumed later. */
  hasRoom(connection: ControllerConnection): boolean {
    if (this.#bytesInFlight <= this.options.bytesInFlightMax) return true
    this.#waiting.add(connection)
    return false
  }

  forget(connection: ControllerConnection): void {
    this.#connections.delete(connection)
    this.#waiting.delete(connection)
  }

  /** Closes all connections. Close the quorum's driver first, because its last messages need them. */
  async close(): Promise<void> {
    const closed = new Promise<void>((resolve) => this.#server.close(() => resolve()))
    for (const connection of this.#connections) connection.close()
    await closed
  }

  #accept(socket: Socket): void {
    // A listener on all interfaces sees IPv4 addresses in their IPv6 form.
    const address = (socket.remoteAddress ?? '').replace(/^::ffff:(?=\d+\.)/, '')
    const reason = this.#rejectionReason(address)
    if (reason === null) this.#connections.add(new ControllerConnection(this, socket))
    else {
      this.options.onProblem(`a connection from ${address} was rejected: ${reason}`)
      socket.destroy()
    }
  }

  #rejectionReason(address: string): string | null {
    if (this.options.isShutOut?.(address)) return 'max.connections.per.ip is 0 for it'
    return this.#connections.size >= this.options.connectionsMax
      ? `the limit of ${this.#connections.size} connections is reached`
      : null
  }
}
