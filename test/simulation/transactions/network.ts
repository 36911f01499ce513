// The simulated network, which delays messages and loses connections. A request whose connection is lost may still
// arrive, even long after its sender has timed out.
import { Reader } from '../../../src/base/wire/reader.ts'
import type { Writer } from '../../../src/base/wire/writer.ts'
import type { Random } from '../../kit/random.ts'
import { arena, type Message, write } from '../replication/memory.ts'
import type { Broker } from './broker.ts'
import type { Climate } from './climate.ts'
import { apis } from './node.ts'

/** The timeout of every request. */
const TIMEOUT_MS = 3000
const DECODED_BYTES_MAX = 1 << 20

export interface NetworkHost {
  readonly nowMs: number
  readonly random: Random
  readonly brokers: readonly Broker[]
  after(ms: number, action: () => void): void
  chance(): number
  /** Called when a request is handled after its sender has timed out. */
  onLate(request: unknown): void
}

export interface Request {
  readonly apiKey: number
  readonly apiVersion: number
  write(writer: Writer, version: number): void
}

/** `isLate` returns whether the requester has timed out. */
export type Serve<Result> = (respond: (result: Result) => void, isLate: () => boolean) => void

/** A request in flight. `onResponse` is null once it has been called. */
interface Expected {
  readonly untilMs: number
  onResponse: ((result: null) => void) | null
}

export class Network {
  /** Nothing is lost or late. */
  isCalm = true
  readonly #host: NetworkHost
  readonly #climate: Climate
  readonly #reader = new Reader()
  readonly #expected: Expected[] = []
  /** The brokers that are partitioned from all others. */
  #severed: ReadonlySet<number> = new Set()

  constructor(host: NetworkHost, climate: Climate) {
    this.#host = host
    this.#climate = climate
  }

  readerOf({ offset, end }: Message): Reader {
    this.#reader.reset(arena.bytes, arena.view, offset, end, DECODED_BYTES_MAX)
    return this.#reader
  }

  delayMs(): number {
    if (this.isCalm) return 1
    const { delayMsMax, lateness, lateMsMax } = this.#climate
    return this.#host.chance() * (this.#host.chance() < lateness ? lateMsMax : delayMsMax)
  }

  sever(brokers: ReadonlySet<number>, forMs: number): void {
    this.#severed = brokers
    this.#host.after(forMs, () => {
      if (this.#severed === brokers) this.#severed = new Set()
    })
  }

  get isSevered(): boolean {
    return this.#severed.size > 0
  }

  heal(): void {
    this.isCalm = true
    this.#severed = new Set()
  }

  /** Calls back with null if there is no response. `isThere` returns whether the requester is still alive. */
  send(
    from: number,
    to: number,
    request: Request,
    onResponse: (result: Message | null) => void,
    isThere = () => true,
  ): void {
    const { apiKey, apiVersion } = request
    const message = write((writer) => request.write(writer, apiVersion))
    const serve: Serve<Message> = (respond, isLate) => {
      const broker = this.#host.brokers[to - 1]
      broker?.enter(async () => {
        const api = apis.get(apiKey)!
        const decoded = api.readRequest(this.readerOf(message), apiVersion)
        if (isLate() || !isThere()) this.#host.onLate(decoded)
        const response = await broker.node!.serve(apiKey, apiVersion, decoded)
        respond(write((writer) => api.writeResponse(writer, apiVersion, response)))
      })
    }
    this.carry(from, to, serve, onResponse)
  }

  /** `serve` runs on the receiving side, and provides the response. */
  carry<Result>(from: number, to: number, serve: Serve<Result>, onResponse: (result: Result | null) => void): void {
    const expected: Expected = { untilMs: this.#host.nowMs + TIMEOUT_MS, onResponse }
    const conclude = (result: Result | null): void => {
      if (expected.onResponse === null) return
      expected.onResponse = null
      onResponse(result)
    }
    this.#expect(expected)
    const { random } = this.#host
    const isDown = this.#host.brokers[to - 1]?.node === null
    const isSevered = isDown || this.#severed.has(from) !== this.#severed.has(to)
    const isLost = isSevered || (!this.isCalm && this.#host.chance() < this.#climate.loss)
    if (isLost) this.#host.after(this.delayMs(), () => conclude(null))
    if (isSevered || (isLost && random.chance(2))) return
    // A request on a lost connection may be read long after its sender has timed out.
    const arrivesMs = isLost ? this.#host.chance() * this.#climate.lateMsMax : this.delayMs()
    const reply = (result: Result): void => {
      if (!isLost) this.#host.after(this.delayMs(), () => conclude(result))
    }
    this.#host.after(arrivesMs, () => serve(reply, () => expected.onResponse === null))
  }

  /** All requests have the same timeout, so one timer is enough. */
  #expect(expected: Expected): void {
    if (this.#expected.push(expected) === 1) this.#watch()
  }

  #watch(): void {
    const { nowMs } = this.#host
    const isOver = ({ onResponse, untilMs }: Expected) => onResponse === null || untilMs <= nowMs
    let count = 0
    while (count < this.#expected.length && isOver(this.#expected[count]!)) count++
    for (const expected of this.#expected.splice(0, count)) {
      const { onResponse } = expected
      expected.onResponse = null
      onResponse?.(null)
    }
    const [next] = this.#expected
    if (next !== undefined) this.#host.after(next.untilMs - nowMs, () => this.#watch())
  }
}
