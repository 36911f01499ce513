// The network of the simulation: it delays messages, and loses connections. A request whose connection is lost may arrive all the same,
// even long after its sender has given it up.
import { Reader } from '../../../src/wire/reader.ts'
import type { Writer } from '../../../src/wire/writer.ts'
import type { Random } from '../../kit/random.ts'
import { arena, type Message, write } from '../replication/memory.ts'
import type { Broker } from './broker.ts'
import type { Climate } from './climate.ts'
import { apis } from './node.ts'

/** How long anybody waits for an answer. */
const ANSWER_MS = 3000
const DECODED_BYTES_MAX = 1 << 20

export interface NetworkHost {
  readonly nowMs: number
  readonly random: Random
  readonly brokers: readonly Broker[]
  after(ms: number, action: () => void): void
  chance(): number
  /** A request is carried out that its sender has given up. */
  onLate(request: unknown): void
}

export interface Request {
  readonly apiKey: number
  readonly apiVersion: number
  write(writer: Writer, version: number): void
}

/** `isLate`: whoever asks has given it up. */
export type Serve<Answer> = (answer: (answer: Answer) => void, isLate: () => boolean) => void

/** `onAnswer`: null once it was called. */
interface Expected {
  readonly untilMs: number
  onAnswer: ((answer: null) => void) | null
}

export class Network {
  /** Nothing is lost or late. */
  isCalm = true
  readonly #host: NetworkHost
  readonly #climate: Climate
  readonly #reader = new Reader()
  readonly #expected: Expected[] = []
  /** Brokers that hear nothing of others, nor others of them. */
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

  /** Null: nobody answers. `isThere`: whoever asks still lives. */
  ask(
    from: number,
    to: number,
    request: Request,
    onAnswer: (answer: Message | null) => void,
    isThere = () => true,
  ): void {
    const { apiKey, apiVersion } = request
    const message = write((writer) => request.write(writer, apiVersion))
    const serve: Serve<Message> = (answer, isLate) => {
      const broker = this.#host.brokers[to - 1]
      broker?.enter(async () => {
        const api = apis.get(apiKey)!
        const asked = api.readRequest(this.readerOf(message), apiVersion)
        if (isLate() || !isThere()) this.#host.onLate(asked)
        const response = await broker.node!.serve(apiKey, apiVersion, asked)
        answer(write((writer) => api.writeResponse(writer, apiVersion, response)))
      })
    }
    this.carry(from, to, serve, onAnswer)
  }

  /** `serve` is done at the other side, and tells the answer. */
  carry<Answer>(from: number, to: number, serve: Serve<Answer>, onAnswer: (answer: Answer | null) => void): void {
    const expected: Expected = { untilMs: this.#host.nowMs + ANSWER_MS, onAnswer }
    const conclude = (answer: Answer | null): void => {
      if (expected.onAnswer === null) return
      expected.onAnswer = null
      onAnswer(answer)
    }
    this.#expect(expected)
    const { random } = this.#host
    const isDown = this.#host.brokers[to - 1]?.node === null
    const isSevered = isDown || this.#severed.has(from) !== this.#severed.has(to)
    const isLost = isSevered || (!this.isCalm && this.#host.chance() < this.#climate.loss)
    if (isLost) this.#host.after(this.delayMs(), () => conclude(null))
    if (isSevered || (isLost && random.chance(2))) return
    // What was on its way is read later, when its sender has long given it up.
    const arrivesMs = isLost ? this.#host.chance() * this.#climate.lateMsMax : this.delayMs()
    const tell = (answer: Answer): void => {
      if (!isLost) this.#host.after(this.delayMs(), () => conclude(answer))
    }
    this.#host.after(arrivesMs, () => serve(tell, () => expected.onAnswer === null))
  }

  /** All wait equally long, so one look at a time will do. */
  #expect(expected: Expected): void {
    if (this.#expected.push(expected) === 1) this.#look()
  }

  #look(): void {
    const { nowMs } = this.#host
    const isOver = ({ onAnswer, untilMs }: Expected) => onAnswer === null || untilMs <= nowMs
    let count = 0
    while (count < this.#expected.length && isOver(this.#expected[count]!)) count++
    for (const expected of this.#expected.splice(0, count)) {
      const { onAnswer } = expected
      expected.onAnswer = null
      onAnswer?.(null)
    }
    const [next] = this.#expected
    if (next !== undefined) this.#host.after(next.untilMs - nowMs, () => this.#look())
  }
}
