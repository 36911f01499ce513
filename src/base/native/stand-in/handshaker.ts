// The stand-in's Handshaker: node:tls in the caller's thread, with the failure texts of the add-on.
//
// It differs from the add-on in that a handshake beyond the bound does not wait for its turn, and in that a certificate
// is judged when the handshake is complete, so a rejected peer gets no alert.

import { connect, isIP, type Socket } from 'node:net'
import type { SecureContext, TLSSocket } from 'node:tls'
import { getSystemErrorMap } from 'node:util'
import { errnoOf } from '../../lib/errno.ts'
import { otherRuntime } from '../../lib/platform.ts'
import { clearTimeout, setTimeout } from '../../lib/timers.ts'
import { contextOptionsOf } from '../node-tls-options.ts'
import type { Handshaker, OnHandshake, TlsOptions } from '../tls-contract.ts'
import { putAccepted, takeAccepted } from './acceptor.ts'
import { systemError } from './system-error.ts'

const HANDSHAKES_MAX = 512
const PATIENCE_MS = 500
/** The first byte of a handshake record, and that of an alert. */
const FIRST_BYTES = [22, 21]

interface Slot {
  readonly context: SecureContext
  readonly peerCertificate: TlsOptions['peerCertificate']
}

interface Handshake {
  readonly ticket: number
  socket: Socket
  readonly timers: NodeJS.Timeout[]
}

/** Only a tls.Server reports the verdict on a client, and it takes no context of ours. */
type Verified = TLSSocket & { readonly ssl: { verifyError(): Error | null } }

export class StandInHandshaker implements Handshaker {
  readonly #tls = process.getBuiltinModule('node:tls')
  readonly #timeoutMs: number
  readonly #onHandshake: OnHandshake
  readonly #slots = new Map<number, Slot>()
  readonly #inFlight = new Set<Handshake>()
  /** These have TLS state. The second set has those of them that began more than `PATIENCE_MS` ago, oldest first. */
  readonly #active = new Set<Handshake>()
  readonly #slow = new Set<Handshake>()

  constructor(timeoutMs: number, onHandshake: OnHandshake) {
    this.#timeoutMs = timeoutMs
    this.#onHandshake = onHandshake
  }

  configure(slot: number, options: TlsOptions): void {
    // Deno gives no verdict on the certificate of a socket that it has not accepted itself.
    if (otherRuntime === 'Deno' && options.peerCertificate !== 'none')
      throw new Error(
        "on Deno a broker cannot check a peer's certificate. Run it with Node, or set ssl.client.auth=none",
      )
    const context = this.#tls.createSecureContext(contextOptionsOf(options))
    this.#slots.set(slot, { context, peerCertificate: options.peerCertificate })
  }

  accept(ticket: number, slotNumber: number, descriptor: number): void {
    const socket = takeAccepted(descriptor)
    const slot = this.#slots.get(slotNumber)
    if (socket === undefined || slot === undefined) {
      socket?.destroy()
      throw systemError('handshake', 'EBADF')
    }
    const handshake = this.#begin(ticket, socket)
    socket.on('close', () => handshake.socket === socket && this.#fail(handshake, ''))
    socket.once('readable', () => {
      const bytes: Buffer | null = socket.read()
      if (bytes === null) return this.#fail(handshake, '')
      if (!FIRST_BYTES.includes(bytes[0]!)) return this.#fail(handshake, 'the peer does not speak TLS')
      socket.unshift(bytes)
      const secured = new this.#tls.TLSSocket(socket, {
        isServer: true,
        secureContext: slot.context,
        requestCert: slot.peerCertificate !== 'none',
        rejectUnauthorized: slot.peerCertificate === 'required',
      })
      this.#await(handshake, secured, 'secure', null)
    })
  }

  connect(ticket: number, slotNumber: number, address: string, port: number, host: string, checksHost: boolean): void {
    const slot = this.#slots.get(slotNumber)
    if (host === '' || isIP(address) === 0 || !(port > 0 && port <= 65535)) throw systemError('connect', 'EINVAL')
    if (slot === undefined) throw systemError('handshake', 'EBADF')
    const socket = this.#tls.connect({
      socket: connect({ host: address, port, noDelay: true, allowHalfOpen: true }).unref(),
      secureContext: slot.context,
      rejectUnauthorized: false,
      ...(isIP(host) === 0 && { servername: host }),
    })
    this.#await(this.#begin(ticket, socket), socket, 'secureConnect', checksHost ? host : null)
  }

  discard(descriptor: number): void {
    takeAccepted(descriptor)?.destroy()
  }

  close(): void {
    this.#slots.clear()
    for (const handshake of this.#inFlight) {
      this.#forget(handshake)
      handshake.socket.destroy()
    }
  }

  #begin(ticket: number, socket: Socket): Handshake {
    const timer = setTimeout(() => this.#fail(handshake, 'it timed out'), this.#timeoutMs).unref()
    const handshake = { ticket, socket, timers: [timer] }
    this.#inFlight.add(handshake)
    return handshake
  }

  /** `host` is the name that the certificate must have, if any. */
  #await(handshake: Handshake, socket: TLSSocket, event: string, host: string | null): void {
    handshake.socket = socket
    const onEnd = () =>
      this.#fail(handshake, socket.bytesRead === 0 && event !== 'secure' ? '' : 'the peer closed the connection')
    socket.on('end', onEnd).on('close', onEnd)
    socket.on('error', (error: NodeJS.ErrnoException) =>
      error.code === 'ECONNRESET' ? onEnd() : this.#fail(handshake, reasonOf(error)),
    )
    socket.once(event, () => this.#finish(handshake, socket as Verified, host))
    const becomeSlow = () => {
      this.#slow.add(handshake)
      this.#bound()
    }
    handshake.timers.push(setTimeout(becomeSlow, PATIENCE_MS).unref())
    this.#active.add(handshake)
    this.#bound()
  }

  #bound(): void {
    for (const handshake of this.#slow) {
      if (this.#active.size <= HANDSHAKES_MAX) return
      this.#fail(handshake, 'it stalled while other handshakes were waiting')
    }
  }

  #finish(handshake: Handshake, socket: Verified, host: string | null): void {
    const shown = socket.getPeerCertificate()
    const certificate: Buffer | null = shown.raw ?? null
    // Node adds its own advice after a semicolon.
    let verdict = certificate === null ? undefined : socket.ssl.verifyError()?.message.split(';')[0]
    if (host !== null && this.#tls.checkServerIdentity(host, shown))
      verdict ??= isIP(host) ? 'IP address mismatch' : 'hostname mismatch'
    if (verdict !== undefined) this.#fail(handshake, `the peer's certificate is rejected: ${verdict}`)
    if (!this.#forget(handshake)) return
    // Node reports a broken record under this name, and leaves the socket open.
    socket.on('_tlsError', (error) =>
      socket.destroy(Object.assign(error, { errno: error.errno ?? -errnoOf('EPROTO') })),
    )
    this.#onHandshake(handshake.ticket, putAccepted(socket), certificate, '')
  }

  #fail(handshake: Handshake, reason: string): void {
    if (!this.#forget(handshake)) return
    handshake.socket.destroy()
    this.#onHandshake(handshake.ticket, -1, null, reason)
  }

  /** Returns false if the handshake has ended already. */
  #forget(handshake: Handshake): boolean {
    for (const timer of handshake.timers) clearTimeout(timer)
    this.#active.delete(handshake)
    this.#slow.delete(handshake)
    return this.#inFlight.delete(handshake)
  }
}

function reasonOf({ errno = 0, reason, message }: NodeJS.ErrnoException & { reason?: string }): string {
  const text =
    reason ?? /SSL routines:[^:]*:([^:]+)/.exec(message)?.[1] ?? getSystemErrorMap().get(errno)?.[1] ?? message
  return /^(wrong version number|packet length too long)$/.test(text) ? 'the peer does not speak TLS' : text
}
