// A relay on loopback in front of a node's port. It can hold back the traffic of one node to a controller, as a network
// does that has silently lost a link. That node is recognized by its client id, which ends with its node id. It can
// also make connections distant.
import { once } from 'node:events'
import { type AddressInfo, connect, createServer, type Socket } from 'node:net'

/** The client id follows a request's length, API key, version and correlation id, and its own length. */
const CLIENT_ID_AT = 14

export class Gate {
  readonly #server = createServer({ noDelay: true })
  /** The node that each socket belongs to. It is null until the first request. */
  readonly #sockets = new Map<Socket, number | null>()
  readonly #held = new Set<number>()

  /** Returns the delay in each direction for a connection with this client id. */
  delayMsOf = (_clientId: string) => 0
  readonly #delays = new WeakMap<Socket, number>()

  static async to(port: number): Promise<Gate> {
    const gate = new Gate()
    gate.#server.on('connection', (socket) => gate.#accept(socket, port)).listen(0, '127.0.0.1')
    await once(gate.#server, 'listening')
    return gate
  }

  get port(): number {
    return (this.#server.address() as AddressInfo).port
  }

  /** From now on the node's connections are accepted, but nothing passes. */
  hold(node: number): void {
    this.#held.add(node)
    for (const [socket, from] of this.#sockets) if (from === node) socket.pause()
  }

  release(node: number): void {
    this.#held.delete(node)
    for (const [socket, from] of this.#sockets) if (from === node) socket.resume()
  }

  close(): void {
    this.#server.close()
    for (const socket of this.#sockets.keys()) socket.destroy()
  }

  #accept(near: Socket, port: number): void {
    const far = connect({ host: '127.0.0.1', port, noDelay: true })
    this.#join(near, far)
    this.#join(far, near)
    near.prependOnceListener('data', (bytes: Buffer) => {
      const length = bytes.readInt16BE(CLIENT_ID_AT - 2)
      const clientId = bytes.toString('latin1', CLIENT_ID_AT, CLIENT_ID_AT + length)
      const node = Number(/\d+$/.exec(clientId)?.[0])
      for (const socket of [near, far]) {
        this.#sockets.set(socket, node)
        this.#delays.set(socket, this.delayMsOf(clientId))
        if (this.#held.has(node)) socket.pause()
      }
    })
  }

  #join(from: Socket, to: Socket): void {
    this.#sockets.set(from, null)
    from.on('data', (bytes: Buffer) => {
      const delayMs = this.#delays.get(from) ?? 0
      if (delayMs === 0) to.write(bytes)
      else setTimeout(() => to.write(bytes), delayMs)
    })
    from.on('error', () => undefined)
    from.on('close', () => {
      this.#sockets.delete(from)
      to.destroy()
    })
  }
}
