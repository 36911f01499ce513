// Takes accepted sockets of TLS listeners through their handshakes, and names their clients. A socket reaches a shard
// only afterwards, with a note that has its principal.
//
// Owner: the thread that accepts.
import type { Settings } from '../../base/config/settings.ts'
import type { Native } from '../../base/native/contract.ts'
import type { TlsOptions } from '../../base/native/tls-contract.ts'
import { COUNTER, type Counters } from '../../base/observe/counters.ts'
import type { LimitedLog } from '../../base/observe/limited-log.ts'
import type { KnownIdentity } from '../../cluster/security/sessions.ts'
import { identifyClient, logFailedHandshake } from '../../cluster/security/tls-clients.ts'
import { HandshakerPool } from './handshaker-pool.ts'

export interface AcceptedSocket {
  readonly listener: number
  readonly address: string
  /** The slot that counts its end (address-counts.ts). */
  readonly addressSlot: number
}

export interface TlsAcceptsOptions {
  readonly native: Native
  readonly settings: Settings
  /** By listener number. */
  readonly listenerNames: readonly string[]
  /** The most shards that the node may have. */
  readonly shardsMax: number
  readonly counters: Counters
  readonly log: LimitedLog
  /** Returns false if the socket cannot be served, which is then closed. */
  onSecured(descriptor: number, socket: AcceptedSocket): boolean
  onClosed(socket: AcceptedSocket): void
}

export class TlsAccepts {
  readonly #options: TlsAcceptsOptions
  readonly #inFlight = new Map<number, { readonly socket: AcceptedSocket; readonly truststore: string }>()
  /** By listener number. */
  readonly #truststores: string[] = []
  /** It is null on a node without a TLS listener. */
  #handshaker: HandshakerPool | null = null
  #lastTicket = 0
  #isClosed = false

  constructor(options: TlsAcceptsOptions) {
    this.#options = options
  }

  get inFlightCount(): number {
    return this.#inFlight.size
  }

  /** Sets the certificates for the handshakes that begin from now on, by listener name. */
  configure(listeners: Readonly<Record<string, TlsOptions>>): void {
    const { native, settings, listenerNames, shardsMax } = this.#options
    for (const [listener, name] of listenerNames.entries()) {
      if (listeners[name] === undefined || this.#isClosed) continue
      const timeoutMs = settings['millrace.tls.handshake.timeout.ms']
      this.#handshaker ??= new HandshakerPool(native, timeoutMs, shardsMax, (...result) => this.#onHandshake(...result))
      this.#truststores[listener] = listeners[name].ca
      this.#handshaker.configure(listener, listeners[name])
    }
  }

  /** Returns false, and leaves the socket to the caller, if its listener has no TLS. */
  take(descriptor: number, socket: AcceptedSocket): boolean {
    const { settings, listenerNames } = this.#options
    if (settings.security.listeners[listenerNames[socket.listener]!]!.tls === null) return false
    this.#lastTicket = (this.#lastTicket + 1) | 0
    this.#inFlight.set(this.#lastTicket, { socket, truststore: this.#truststores[socket.listener]! })
    this.#handshaker!.accept(this.#lastTicket, socket.listener, descriptor)
    return true
  }

  close(): void {
    this.#isClosed = true
    this.#handshaker?.close()
  }

  #onHandshake(ticket: number, descriptor: number, certificate: Uint8Array | null, error: string): void {
    const { native, settings, listenerNames, counters, log, onSecured, onClosed } = this.#options
    const { socket, truststore } = this.#inFlight.get(ticket)!
    this.#inFlight.delete(ticket)
    const listenerName = listenerNames[socket.listener]!
    const truststores = { atBegin: truststore, now: this.#truststores[socket.listener]! }
    const identity: KnownIdentity | string =
      descriptor < 0 ? error : identifyClient(settings, listenerName, certificate, truststores)
    if (typeof identity === 'string') logFailedHandshake({ counters, log }, listenerName, socket.address, identity)
    else {
      counters.add(COUNTER.tlsHandshakes, 1)
      native.attachNote(descriptor, JSON.stringify(identity))
      if (onSecured(descriptor, socket)) return
    }
    if (descriptor >= 0) this.#handshaker!.discard(descriptor)
    onClosed(socket)
  }
}
