// One client connection: its requests in order, and their responses in the same order.
//
// Owner: the shard's loop. Produce and Fetch requests run concurrently. Any other request has the connection to itself,
// as in Kafka, so that the next request sees its effects. Frames that arrive too early wait in the arena.

import type { Timed } from '../../base/lib/deadlines.ts'
import { ConnectionUse } from '../../base/model/connection-use.ts'
import type { Login } from '../../base/sasl/server/login.ts'
import { Session } from '../../cluster/security/session.ts'
import type { Call, CallOwner } from '../api/call.ts'
import type { SessionConnection } from '../api/share/sessions.ts'
import type { ConnectionHome } from './connection-home.ts'

/** The shard's loop (frame-loop.ts), as a connection uses it. */
export interface ConnectionLoop {
  /** The memory that the requests in flight take, over all connections. */
  requestBytes: number
  nowMicros(): number
  peerOf(connection: Connection): string
  respond(connection: Connection, call: Call): void
  onCallGone(connection: Connection): void
}

export class Connection implements CallOwner, Timed {
  readonly number: number
  readonly id: number
  use = new ConnectionUse()
  readonly listener: number
  readonly listenerName: string
  /** The slot that counts its end (address-counts.ts); negative if there is none. */
  readonly addressSlot: number
  readonly home: ConnectionHome
  readonly #loop: ConnectionLoop
  #session: Session | null = null
  #closeFollowerSession: (() => void) | null = null
  #first: Call | null = null
  #last: Call | null = null
  /** The queued calls, plus the responses whose slices have not been sent. */
  inFlight = 0
  /** The memory that they take. */
  inFlightBytes = 0
  /** The SASL state. It is null on a listener without SASL. */
  login: Login | null = null
  /** The end of a quota's pause, and the place among the muted connections (throttles.ts). */
  deadlineMs = 0
  heapIndex = -1
  /** The client has sent a valid request, and has logged in where it must. */
  isTrusted = false
  /** The call that has the connection to itself, if any. */
  exclusive: Call | null = null
  shareSessions: SessionConnection['shareSessions'] = null
  isPaused = false
  isClosed = false
  /** The client has closed its side. The requests that it sent still get responses. */
  isEnding = false
  /** The client has closed its side, and the socket has yet to take the last responses. */
  awaitsAllSent = false
  /** The connection is waiting for memory for a frame that is longer than a block. */
  awaitsMemory = false
  /** SEND_CLOSE has been queued. */
  isClosing = false
  /** When the frame that is being started arrived. */
  arrivedAt = 0
  /** Offset, length and arrival time of each waiting frame. Their blocks are held. */
  readonly deferred: number[] = []
  /** The client's software name and version, from ApiVersions (KIP-511). */
  clientSoftware = ''
  /** Whether the client has been logged (introductions.ts), and the API versions that it has used until then. */
  isIntroduced = false
  readonly versions: string[] = []
  /** Its traffic since it came to this shard. */
  countedFromMs = 0
  requests = 0
  receivedBytes = 0
  sentBytes = 0

  constructor(
    loop: ConnectionLoop,
    number: number,
    id: number,
    listener: number,
    listenerName: string,
    addressSlot: number,
    home: ConnectionHome,
  ) {
    this.#loop = loop
    this.number = number
    this.id = id
    this.listener = listener
    this.listenerName = listenerName
    this.addressSlot = addressSlot
    this.home = home
  }

  /** On a plaintext listener it is created with the first request. */
  get session(): Session {
    this.#session ??= new Session(this.listenerName, this.address)
    return this.#session
  }

  set session(session: Session) {
    this.#session = session
    this.login = session.login
  }

  get isMuted(): boolean {
    return this.heapIndex >= 0
  }

  get address(): string {
    return addressOf(this.peer)
  }

  pin(): void {
    this.home.pin()
  }

  ownSession(close: () => void): void {
    this.closeFollowerSession()
    this.#closeFollowerSession = close
  }

  closeFollowerSession(): void {
    this.#closeFollowerSession?.()
    this.#closeFollowerSession = null
  }

  /** The connection is open, and has nothing in flight: no request, no pause and no login. */
  get isQuiet(): boolean {
    const isOpen = !this.isClosed && !this.isEnding && !this.isClosing
    const isLoggingIn = this.login?.isComplete === false
    return isOpen && !isLoggingIn && this.inFlight === 0 && this.deferred.length === 0 && !this.isPaused
  }

  /** The remote address and port, for log lines. */
  get peer(): string {
    return this.#loop.peerOf(this)
  }

  /** Yields the calls that have no response yet. */
  *calls(): Generator<Call> {
    for (let call = this.#first; call !== null; call = call.next) yield call
  }

  /** A call of that cost is no longer in flight. */
  leave(costBytes: number): void {
    this.inFlight--
    this.inFlightBytes -= costBytes
    this.#loop.requestBytes -= costBytes
  }

  add(call: Call): void {
    call.owner = this
    call.arrivedAt = this.arrivedAt
    call.begunAt = this.#loop.nowMicros()
    this.inFlight++
    this.inFlightBytes += call.costBytes
    this.#loop.requestBytes += call.costBytes
    if (this.#last === null) this.#first = call
    else this.#last.next = call
    this.#last = call
  }

  onReady(call: Call): void {
    call.readyAt = this.#loop.nowMicros()
    if (this.isClosed) {
      this.#remove(call)
      this.leave(call.costBytes)
      call.finish(false)
      this.#loop.onCallGone(this)
      return
    }
    if (this.#first === call) this.#respondToReady()
  }

  #respondToReady(): void {
    while (this.#first?.isReady) {
      const ready: Call = this.#first
      this.#first = ready.next
      if (this.#first === null) this.#last = null
      this.#loop.respond(this, ready)
    }
  }

  /** A frame cannot begin before the oldest call has ended. */
  onDeferred(): void {
    this.#first?.onRequestBehind()
  }

  /** Memory is short, so the queued calls should stop waiting. Returns false if one cannot. */
  hurry(): boolean {
    let isSoon = true
    for (let call = this.#first; call !== null; call = call.next) if (!call.isReady && !call.hurry()) isSoon = false
    return isSoon
  }

  /** The socket has closed: ends every call that can be ended now. */
  drop(): void {
    this.isClosed = true
    this.#removeWhere((call) => {
      if (!call.isReady) return call.cancel()
      call.finish(false)
      return true
    })
  }

  /** Cancels the calls that are only waiting, and responds to the ready ones behind them. */
  cancelWaiting(): void {
    this.#removeWhere((call) => !call.isReady && call.cancel())
    this.#respondToReady()
  }

  /** Removes the calls for which `isGone` returns true from the queue. */
  #removeWhere(isGone: (call: Call) => boolean): void {
    let call = this.#first
    this.#first = null
    this.#last = null
    while (call !== null) {
      const next: Call | null = call.next
      call.next = null
      const { costBytes } = call
      if (isGone(call)) {
        this.leave(costBytes)
        if (this.exclusive === call) this.exclusive = null
      } else this.#keep(call)
      call = next
    }
  }

  #keep(call: Call): void {
    if (this.#last === null) this.#first = call
    else this.#last.next = call
    this.#last = call
  }

  #remove(call: Call): void {
    let before: Call | null = null
    for (let each = this.#first; each !== null; before = each, each = each.next) {
      if (each !== call) continue
      if (before === null) this.#first = call.next
      else before.next = call.next
      if (this.#last === call) this.#last = before
      return
    }
  }
}

/** The address in `address:port` or `[address]:port`. */
function addressOf(peer: string): string {
  return peer.slice(0, Math.max(0, peer.lastIndexOf(':'))).replace(/^\[|\]$/g, '')
}
