// Deals the handshakes of accepted sockets to threads. One more starts whenever all have a backlog, so that a large
// host keeps up when all its clients connect at once.
//
// Owner: the thread that accepts.

import type { Native } from '../../base/native/contract.ts'
import type { Handshaker, OnHandshake, TlsOptions } from '../../base/native/tls-contract.ts'

/** A handshake takes about 2 ms of CPU, so the last of this many waits for 30 ms. */
const BACKLOG = 16
/** Established connections keep most of the cores. */
const SHARDS_A_THREAD = 4

interface Thread {
  readonly handshaker: Handshaker
  inFlightCount: number
}

export class HandshakerPool implements Omit<Handshaker, 'connect'> {
  readonly #start: () => Thread
  readonly #threads: Thread[]
  readonly #options = new Map<number, TlsOptions>()
  #threadsMax: number

  constructor(
    native: Pick<Native, 'createHandshaker'>,
    timeoutMs: number,
    shardsMax: number,
    onHandshake: OnHandshake,
  ) {
    this.#threadsMax = Math.ceil(shardsMax / SHARDS_A_THREAD)
    this.#start = () => {
      const handshaker = native.createHandshaker(timeoutMs, (...result) => {
        thread.inFlightCount--
        onHandshake(...result)
      })
      const thread = { handshaker, inFlightCount: 0 }
      for (const [slot, options] of this.#options) handshaker.configure(slot, options)
      return thread
    }
    this.#threads = [this.#start()]
  }

  configure(slot: number, options: TlsOptions): void {
    for (const { handshaker } of this.#threads) handshaker.configure(slot, options)
    this.#options.set(slot, options)
  }

  accept(ticket: number, slot: number, descriptor: number): void {
    const threads = this.#threads
    if (threads.length < this.#threadsMax && threads.every(({ inFlightCount }) => inFlightCount >= BACKLOG))
      this.#grow()
    const thread = threads.reduce((least, each) => (each.inFlightCount < least.inFlightCount ? each : least))
    thread.handshaker.accept(ticket, slot, descriptor)
    thread.inFlightCount++
  }

  discard(descriptor: number): void {
    this.#threads[0]!.handshaker.discard(descriptor)
  }

  close(): void {
    for (const { handshaker } of this.#threads) handshaker.close()
  }

  /** If the system has no room for another thread, the present ones do all handshakes. */
  #grow(): void {
    try {
      this.#threads.push(this.#start())
    } catch {
      this.#threadsMax = this.#threads.length
    }
  }
}
