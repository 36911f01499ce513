// The network of the simulation: it delays messages, loses them with their connection, and separates nodes.

import type { Writer } from '../../../src/base/wire/writer.ts'
import type { ApiVersionRange, BrokerLink, LinkUser } from '../../../src/server/shard/inter-broker/broker-links.ts'
import type { Broker } from './broker.ts'
import type { Climate } from './climate.ts'
import { arena, type Message, write } from './memory.ts'

/** The node id of the controllers' machines. */
export const CONTROLLERS = 0
/** The timeout of every request. */
export const TIMEOUT_MS = 1500
/** The factor by which a late message takes longer. */
const LATE_TIMES = 20
const REOPEN_MS = 50
const DECODED_BYTES_MAX = 1 << 20

/** `onNothing` is null once there is a response, or the caller has stopped waiting. */
interface PendingRequest {
  readonly untilMs: number
  onNothing: (() => void) | null
}

export interface NetworkHost {
  readonly nowMs: number
  readonly brokers: readonly Broker[]
  after(ms: number, action: () => void): void
  chance(): number
}

export class Network {
  readonly #host: NetworkHost
  readonly #climate: Climate
  readonly links = new Set<Link>()
  /** The partitioned pairs of nodes, as `from * 100 + to`. */
  #severed = new Set<number>()
  readonly #expected: PendingRequest[] = []
  /** Nothing is lost or late. */
  isCalm = true

  constructor(host: NetworkHost, climate: Climate) {
    this.#host = host
    this.#climate = climate
  }

  heal(): void {
    this.isCalm = true
    this.#severed = new Set()
  }

  /** `side` hears nothing of the others for a while, and they hear nothing of it, unless the failure is one-way. */
  sever(side: ReadonlySet<number>, isOneWay: boolean, forMs: number): void {
    const severed = new Set<number>()
    const all = [CONTROLLERS, ...this.#host.brokers.map(({ id }) => id)]
    for (const a of all) {
      for (const b of all) {
        if (!side.has(a) || side.has(b)) continue
        severed.add(a * 100 + b)
        if (!isOneWay) severed.add(b * 100 + a)
      }
    }
    this.#severed = severed
    this.#host.after(forMs, () => {
      if (this.#severed === severed) this.#severed = new Set()
    })
  }

  isSevered(from: number, to: number): boolean {
    return this.#severed.has(from * 100 + to)
  }

  isLost(from: number, to: number): boolean {
    return (
      this.isSevered(from, to) || (!this.isCalm && this.#climate.loss > 0 && this.#host.chance() < this.#climate.loss)
    )
  }

  delayMs(): number {
    if (this.isCalm) return 1
    const delayMs = this.#host.chance() * this.#climate.delayMsMax
    return this.#host.chance() < this.#climate.lateness ? delayMs * LATE_TIMES : delayMs
  }

  /**
   * Runs `serve` at the other side, which gives the response. Then `onResponse` is called, or `onNothing` after the
   * timeout. Each side checks that its process is still alive.
   */
  send<Response>(
    from: number,
    to: number,
    serve: (respond: (response: Response) => void) => void,
    onResponse: (response: Response) => void,
    onNothing: () => void,
  ): void {
    const pending: PendingRequest = { untilMs: this.#host.nowMs + TIMEOUT_MS, onNothing }
    this.#expect(pending)
    if (this.isLost(from, to)) return
    this.#host.after(this.delayMs(), () => {
      serve((response) => {
        if (this.isLost(to, from)) return
        this.#host.after(this.delayMs(), () => {
          if (pending.onNothing === null) return
          pending.onNothing = null
          onResponse(response)
        })
      })
    })
  }

  /** All requests have the same timeout, so one timer is enough. */
  #expect(pending: PendingRequest): void {
    if (this.#expected.push(pending) === 1) this.#look()
  }

  #look(): void {
    const { nowMs } = this.#host
    let count = 0
    while (
      count < this.#expected.length &&
      (this.#expected[count]!.onNothing === null || this.#expected[count]!.untilMs <= nowMs)
    )
      count++
    for (const pending of this.#expected.splice(0, count)) {
      const { onNothing } = pending
      pending.onNothing = null
      onNothing?.()
    }
    const [next] = this.#expected
    if (next !== undefined) this.#host.after(next.untilMs - nowMs, () => this.#look())
  }

  open(from: Broker, to: number, user: LinkUser): BrokerLink {
    const link = new Link(this, from, this.#host.brokers[to - 1]!, user)
    this.links.add(link)
    return link
  }

  /** The broker's process is gone, and its connections with it. */
  onEnded(broker: Broker): void {
    for (const link of this.links) link.onEnded(broker)
  }
}

/** A connection from one broker to another. It has one request in flight. */
class Link implements BrokerLink {
  isReady = false
  readonly #network: Network
  readonly #from: Broker
  readonly #to: Broker
  readonly #user: LinkUser
  readonly #fromRun: number
  #isClosed = false
  /** Counts connections. */
  #connection = 0
  /** Ends the wait of the last request, at the other broker. */
  #interruption = new AbortController()

  constructor(network: Network, from: Broker, to: Broker, user: LinkUser) {
    this.#network = network
    this.#from = from
    this.#to = to
    this.#user = user
    this.#fromRun = from.run
    this.#open()
  }

  versionOf({ maxVersion }: ApiVersionRange): number {
    return maxVersion
  }

  send(apiKey: number, apiVersion: number, writeBody: (writer: Writer) => void): boolean {
    const message = write(writeBody)
    const connection = this.#connection
    const { run } = this.#to
    this.#interruption = new AbortController()
    const { signal } = this.#interruption
    const isSame = () => connection === this.#connection && !this.#isClosed && this.#from.run === this.#fromRun
    const fail = () => {
      if (isSame()) this.#fail()
    }
    this.#network.send<Message | null>(
      this.#from.id,
      this.#to.id,
      (respond) => {
        // The connection is refused. Another process may listen by now.
        if (this.#to.shard === null || this.#to.run !== run) respond(null)
        else this.#to.serve(apiKey, apiVersion, message, respond, signal)
      },
      (response) => {
        this.#from.enter(() => {
          if (!isSame()) return
          if (response === null) {
            this.#fail()
            return
          }
          this.#user.reader.reset(arena.bytes, arena.view, response.offset, response.end, DECODED_BYTES_MAX)
          this.#user.onResponse(this.#user.reader, 0)
        })
      },
      () => this.#from.enter(fail),
    )
    return true
  }

  /** If it is lost, the fetch waits to its end. */
  interrupt(): boolean {
    const interruption = this.#interruption
    if (!this.#network.isLost(this.#from.id, this.#to.id))
      this.#to.later(this.#network.delayMs(), () => interruption.abort(null))
    return true
  }

  close(): void {
    this.#isClosed = true
    this.isReady = false
    this.#network.links.delete(this)
  }

  onEnded(broker: Broker): void {
    if (broker === this.#from) this.close()
    if (broker !== this.#to || !this.isReady) return
    const connection = this.#connection
    this.#from.later(this.#network.delayMs(), () => {
      if (connection === this.#connection && !this.#isClosed) this.#fail()
    })
  }

  #fail(): void {
    this.isReady = false
    this.#connection++
    this.#user.onLost()
    this.#open()
  }

  #open(): void {
    const { id } = this.#from
    this.#from.later(this.#network.delayMs(), () => {
      if (this.#isClosed) return
      if (
        this.#to.shard === null ||
        this.#network.isSevered(id, this.#to.id) ||
        this.#network.isSevered(this.#to.id, id)
      ) {
        this.#from.later(REOPEN_MS, () => this.#isClosed || this.#open())
        return
      }
      this.isReady = true
      this.#user.onReady()
    })
  }
}
