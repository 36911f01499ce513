// The stand-in's Acceptor: node:net servers in the thread of the reactor that takes the sockets. A "descriptor" here is
// a number in a table of accepted sockets, from which `takeAccepted` removes them.
//
// A listener must be bound when `listen` returns, but net.Server binds asynchronously. So the socket is created, bound
// and put into listening through Node's internal handle first, and the server gets that handle.

import { createServer, isIPv4, isIPv6, type Server, type Socket } from 'node:net'
import { getSystemErrorName } from 'node:util'
import { clearTimeout, setTimeout } from '../../lib/timers.ts'
import type { Acceptor, OnAccepted } from '../contract.ts'
import { systemError } from './system-error.ts'

interface TcpHandle {
  bind(address: string, port: number): number
  bind6(address: string, port: number, flags: number): number
  listen(backlog: number): number
  getsockname(out: { port?: number }): number
  close(): void
}
interface TcpBinding {
  TCP: new (kind: number) => TcpHandle
  constants: { SERVER: number; UV_TCP_IPV6ONLY: number }
}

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

  listen(listener: number, address: string, port: number, backlog: number): number {
    if (this.#isClosed) throw systemError('listen', 'EBADF')
    if (!(port >= 0 && port <= 65535)) throw systemError('listen', 'EINVAL')
    const handle = bindAndListen(address, port, backlog)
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
    server.listen(handle, backlog).unref()
    this.#servers.push(server)
    const bound: { port?: number } = {}
    handle.getsockname(bound)
    return bound.port!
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

function bindAndListen(address: string, port: number, backlog: number): TcpHandle {
  const binding = (process as unknown as { binding(name: string): unknown }).binding('tcp_wrap') as TcpBinding
  const handle = new binding.TCP(binding.constants.SERVER)
  const flags = address === '::' ? 0 : binding.constants.UV_TCP_IPV6ONLY
  let status = -22
  if (isIPv4(address)) status = handle.bind(address, port)
  else if (isIPv6(address)) status = handle.bind6(address, port, flags)
  // libuv reports an address in use here only.
  if (status === 0) status = handle.listen(backlog)
  if (status === 0) return handle
  handle.close()
  throw systemError('listen', getSystemErrorName(status))
}
