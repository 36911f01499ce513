// The controller listener, on which other controllers, brokers and tools reach this node's controller. It uses Node's
// own sockets and needs nothing from the shards, so it responds while they are busy. Owner: the control thread.
import { createServer, type Server, type Socket } from 'node:net'
import { clearTimeout, setTimeout } from '../../../base/lib/timers.ts'
import { Session } from '../../../cluster/security/session.ts'
import { ControllerConnection, type ControllerConnectionOptions } from './controller-connection.ts'

const STRANGER_MS_MAX = 30_000

/**
 * Resolves to the socket that carries the requests, and its session. It resolves to null, and never rejects, if a
 * handshake has failed.
 */
export type OpenSession = (socket: Socket, address: string) => Promise<{ socket: Socket; session: Session } | null>

export interface ControllerPortOptions extends ControllerConnectionOptions {
  /** Without it, every client is anonymous. */
  readonly openSession?: OpenSession
  /** A connection is closed unless it has logged in, where it must, and sent a valid request within this time. */
  readonly strangerMsMax?: number
  readonly connectionsMax: number
  /** Whether an IP address may not connect at all. */
  readonly isShutOut?: (address: string) => boolean
  /** The limit on the size of the requests in flight, over all connections. */
  readonly bytesInFlightMax: number
}

export class ControllerPort {
  readonly options: ControllerPortOptions
  readonly #server: Server
  /** Each connection, with the socket that was accepted. */
  readonly #connections = new Map<ControllerConnection, Socket>()
  /** The accepted sockets that are not trusted yet, oldest first, with their timeouts. */
  readonly #strangers = new Map<Socket, NodeJS.Timeout>()
  #socketCount = 0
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

  onTrusted(connection: ControllerConnection): void {
    this.#endTimeout(this.#connections.get(connection)!)
  }

  forget(connection: ControllerConnection): void {
    this.#connections.delete(connection)
    this.#waiting.delete(connection)
  }

  closeEnded(hasEnded: (session: Session) => boolean): void {
    for (const connection of this.#connections.keys()) connection.closeIfEnded(hasEnded)
  }

  /** Closes all connections. Close the quorum's driver first, because its last messages need them. */
  async close(): Promise<void> {
    const closed = new Promise<void>((resolve) => this.#server.close(() => resolve()))
    for (const connection of this.#connections.keys()) connection.close()
    for (const socket of this.#strangers.keys()) socket.destroy()
    await closed
  }

  async #accept(accepted: Socket): Promise<void> {
    const { openSession, cluster, strangerMsMax = STRANGER_MS_MAX, onProblem } = this.options
    // A listener on all interfaces sees IPv4 addresses in their IPv6 form.
    const address = (accepted.remoteAddress ?? '').replace(/^::ffff:(?=\d+\.)/, '')
    const reason = this.#rejectionReason(address)
    if (reason !== null) {
      onProblem(`a connection from ${address} was rejected: ${reason}`)
      accepted.destroy()
      return
    }
    this.#socketCount++
    this.#strangers.set(accepted, setTimeout(() => accepted.destroy(), strangerMsMax).unref())
    accepted.on('error', () => undefined)
    accepted.once('close', () => {
      this.#socketCount--
      this.#endTimeout(accepted)
    })
    const opened = openSession
      ? await openSession(accepted, address)
      : { socket: accepted, session: new Session(cluster.listenerName, address) }
    if (opened === null || accepted.destroyed) accepted.destroy()
    else this.#connections.set(new ControllerConnection(this, opened.socket, opened.session), accepted)
  }

  #rejectionReason(address: string): string | null {
    if (this.options.isShutOut?.(address)) return 'max.connections.per.ip is 0 for it'
    if (this.#socketCount < this.options.connectionsMax) return null
    // Strangers must not keep the cluster's nodes out, so the oldest one makes room.
    const [oldest] = this.#strangers.keys()
    if (oldest === undefined) return `the limit of ${this.options.connectionsMax} connections is reached`
    this.#endTimeout(oldest)
    oldest.destroy()
    return null
  }

  #endTimeout(socket: Socket): void {
    clearTimeout(this.#strangers.get(socket))
    this.#strangers.delete(socket)
  }
}
