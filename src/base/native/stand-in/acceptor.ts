// The stand-in's Acceptor: node:net servers in the thread of the reactor that takes the sockets. A "descriptor" here is
// a number in a table of accepted sockets, from which `takeAccepted` removes them.

import { once } from 'node:events'
import { type AddressInfo, createServer, isIP, isIPv6, type Server, type Socket } from 'node:net'
import { clearTimeout, setTimeout } from '../../lib/timers.ts'
import type { Acceptor, OnAccepted } from '../contract.ts'
import { systemError } from './system-error.ts'

const accepted = new Map<number, Socket>()
const notes = new Map<number, string>()
let lastDescriptor = 0

/** Returns the socket's new number. */
export function putAccepted(socket: Socket): number {
  accepted.set(++lastDescriptor, socket)
  return lastDescriptor
}

/** Hands the accepted socket of that number to the caller. Returns undefined if there is none. */
export function takeAccepted(descriptor: number): Socket | undefined {
  const socket = accepted.get(descriptor)
  accepted.delete(descriptor)
  return socket
}

/** No number is used twice, so a note that nobody takes goes with its socket. */
export function attachNote(descriptor: number, note: string): void {
  notes.set(descriptor, note)
  accepted.get(descriptor)?.once('close', () => notes.delete(descriptor))
}

export function takeNote(descriptor: number): string {
  const note = notes.get(descriptor) ?? ''
  notes.delete(descriptor)
  return note
}

export class StandInAcceptor implements Acceptor {
  readonly #onAccepted: OnAccepted
  readonly #servers: Server[] = []
  /** Sockets accepted during a backoff, which are handed over after it. */
  readonly #deferred: (() => void)[] = []
  #backoffTimer: NodeJS.Timeout | undefined
  #isClosed = false

  constructor(onAccepted: OnAccepted) {
    this.#onAccepted = onAccepted
  }

  async listen(listener: number, address: string, port: number, backlog: number): Promise<number> {
    if (this.#isClosed) throw systemError('listen', 'EBADF')
    if (isIP(address) === 0 || !(port >= 0 && port <= 65535)) throw systemError('listen', 'EINVAL')
    // Half-open, because a client that has sent FIN still reads its responses. Paused, so that nothing is read before a
    // reactor takes it.
    const server = createServer({ allowHalfOpen: true, pauseOnConnect: true, noDelay: true }, (socket) => {
      socket.unref()
      // Until a reactor has the socket, its errors do not matter.
      socket.on('error', () => {})
      const descriptor = putAccepted(socket)
      const handOver = () => this.#onAccepted(descriptor, listener, plainAddress(socket.remoteAddress ?? ''))
      if (this.#backoffTimer === undefined) handOver()
      else this.#deferred.push(handOver)
    })
    await bind(server, address, port, backlog)
    if (this.#isClosed) {
      server.close()
      throw systemError('listen', 'EBADF')
    }
    this.#servers.push(server.unref())
    return (server.address() as AddressInfo).port
  }

  pause(ms: number): void {
    clearTimeout(this.#backoffTimer)
    this.#backoffTimer = setTimeout(() => this.#advance(), ms)
  }

  close(): void {
    this.#isClosed = true
    clearTimeout(this.#backoffTimer)
    for (const server of this.#servers.splice(0)) server.close()
  }

  #advance(): void {
    this.#backoffTimer = undefined
    for (const handOver of this.#deferred.splice(0)) handOver()
  }
}

/** Unwraps an IPv4-mapped IPv6 address. */
export function plainAddress(address: string): string {
  return address.replace(/^::ffff:(?=\d+\.)/, '')
}

async function bind(server: Server, host: string, port: number, backlog: number): Promise<void> {
  const ipv6Only = isIPv6(host) && host !== '::'
  try {
    // Without `exclusive`, the workers of a node:cluster would share the socket.
    await once(server.listen({ host, port, backlog, ipv6Only, exclusive: true }), 'listening')
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException
    throw code === undefined ? error : systemError('listen', code)
  }
}
