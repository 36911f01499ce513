// Opens a shard's TLS connections to other brokers. Their handshakes run on a thread of their own, which starts with
// the first.
//
// Owner: the shard's loop. Results come between two ticks.
import type { Native } from '../../base/native/contract.ts'
import type { Handshaker, TlsOptions } from '../../base/native/tls-contract.ts'

const SLOT = 0

/** Gets the file descriptor, or -1 and the reason. Returns false if the socket is no longer wanted. */
type OnOpened = (descriptor: number, error: string) => boolean

export class OutboundTls {
  readonly #native: Native
  readonly #timeoutMs: number
  readonly #checksHostName: boolean
  readonly #inFlight = new Map<number, OnOpened>()
  #options: TlsOptions
  #handshaker: Handshaker | null = null
  #lastTicket = 0

  constructor(native: Native, options: TlsOptions, checksHostName: boolean, timeoutMs: number) {
    this.#native = native
    this.#options = options
    this.#checksHostName = checksHostName
    this.#timeoutMs = timeoutMs
  }

  /** Open connections keep their certificates. */
  renew(options: TlsOptions): void {
    this.#options = options
    this.#handshaker?.configure(SLOT, options)
  }

  /** Throws if no socket can be created. */
  open(address: string, port: number, host: string, onOpened: OnOpened): void {
    if (this.#handshaker === null) {
      this.#handshaker = this.#native.createHandshaker(this.#timeoutMs, (ticket, descriptor, _, error) => {
        const isTaken = this.#inFlight.get(ticket)!(descriptor, error)
        this.#inFlight.delete(ticket)
        if (!isTaken && descriptor >= 0) this.#handshaker!.discard(descriptor)
      })
      this.renew(this.#options)
    }
    this.#lastTicket = (this.#lastTicket + 1) | 0
    this.#handshaker.connect(this.#lastTicket, SLOT, address, port, host, this.#checksHostName)
    this.#inFlight.set(this.#lastTicket, onOpened)
  }

  close(): void {
    this.#handshaker?.close()
  }
}
