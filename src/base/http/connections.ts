// Bounds the connections of an HTTP server so that strangers cannot keep anybody out.
//
// Beyond the limit, the address with the most connections loses the one whose last request is the oldest. A connection
// that is silent, sends slowly or reads slowly goes before one whose request the server is working on.
import type { Server, ServerResponse } from 'node:http'
import type { Socket } from 'node:net'

interface Open {
  readonly socket: Socket
  readonly address: string | undefined
  /** The response to its last request. */
  readonly response: ServerResponse | null
}

export class HttpConnections {
  /** The connection whose last request is the oldest comes first. Those in their TLS handshake are here too. */
  readonly #open = new Map<string, Open>()

  constructor(server: Server, countMax: number) {
    server.on('connection', (socket) => {
      this.#add(socket)
      if (this.#open.size > countMax) this.#close(this.#leastNeeded())
    })
    server.on('request', ({ socket }, response) => {
      const key = keyOf(socket)
      const open = this.#open.get(key)
      if (this.#open.delete(key)) this.#open.set(key, { ...open!, response })
    })
  }

  closeAll(): void {
    for (const key of this.#open.keys()) this.#close(key)
  }

  #add(socket: Socket): void {
    const key = keyOf(socket)
    // An earlier socket with these addresses has been reset.
    this.#close(key)
    this.#open.set(key, { socket, address: socket.remoteAddress, response: null })
    socket.once('close', () => this.#open.get(key)?.socket === socket && this.#open.delete(key))
  }

  #close(key: string): void {
    this.#open.get(key)?.socket.destroy()
    this.#open.delete(key)
  }

  #leastNeeded(): string {
    const counts = new Map<Open['address'], number>()
    for (const { address } of this.#open.values()) counts.set(address, (counts.get(address) ?? 0) + 1)
    const most = Math.max(...counts.values())
    const candidates = [...this.#open].filter(([, { address }]) => counts.get(address) === most)
    const waiting = candidates.find(([, { response }]) => !response?.req.complete || response.writableEnded)
    return (waiting ?? candidates[0]!)[0]
  }
}

/** With TLS a request has another socket than the one that was accepted, but the same addresses. */
function keyOf({ localAddress, remoteAddress, remotePort }: Socket): string {
  return `${localAddress} ${remoteAddress} ${remotePort}`
}
