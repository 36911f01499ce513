// The network of the simulation: it delays messages, loses them with their connection, and separates nodes.
import type { BrokerLink, LinkUser, SpokenApi } from '../../../src/shard/inter-broker/broker-links.ts'
import type { Writer } from '../../../src/wire/writer.ts'
import type { Broker } from './broker.ts'
import type { Climate } from './climate.ts'
import { arena, type Message, write } from './memory.ts'

/** Stands for the controllers' machines. */
export const CONTROLLERS = 0
/** How long anybody waits for an answer. */
const ANSWER_MS = 1500
/** A late message takes so much longer. */
const LATE_TIMES = 20
const REOPEN_MS = 50
const DECODED_BYTES_MAX = 1 << 20

/** `onNothing`: null once there is an answer, or nobody waits any more. */
interface Question {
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
  /** Pairs that cannot speak: `from * 100 + to`. */
  #severed = new Set<number>()
  readonly #expected: Question[] = []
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
   * `ask` is done at the other side, and tells the answer. Then `onAnswer`, or after a while `onNothing`. Both sides look after their own
   * processes.
   */
  ask<Answer>(
    from: number,
    to: number,
    ask: (answer: (answer: Answer) => void) => void,
    onAnswer: (answer: Answer) => void,
    onNothing: () => void,
  ): void {
    const question: Question = { untilMs: this.#host.nowMs + ANSWER_MS, onNothing }
    this.#expect(question)
    if (this.isLost(from, to)) return
    this.#host.after(this.delayMs(), () => {
      ask((answer) => {
        if (this.isLost(to, from)) return
        this.#host.after(this.delayMs(), () => {
          if (question.onNothing === null) return
          question.onNothing = null
          onAnswer(answer)
        })
      })
    })
  }

  /** All wait equally long, so one look at a time will do. */
  #expect(question: Question): void {
    if (this.#expected.push(question) === 1) this.#look()
  }

  #look(): void {
    const { nowMs } = this.#host
    let count = 0
    while (
      count < this.#expected.length &&
      (this.#expected[count]!.onNothing === null || this.#expected[count]!.untilMs <= nowMs)
    )
      count++
    for (const question of this.#expected.splice(0, count)) {
      const { onNothing } = question
      question.onNothing = null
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

/** A connection from one broker to another. It has one request under way. */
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

  constructor(network: Network, from: Broker, to: Broker, user: LinkUser) {
    this.#network = network
    this.#from = from
    this.#to = to
    this.#user = user
    this.#fromRun = from.run
    this.#open()
  }

  versionOf({ maxVersion }: SpokenApi): number {
    return maxVersion
  }

  send(apiKey: number, apiVersion: number, writeBody: (writer: Writer) => void): boolean {
    const message = write(writeBody)
    const connection = this.#connection
    const { run } = this.#to
    const isSame = () => connection === this.#connection && !this.#isClosed && this.#from.run === this.#fromRun
    const fail = () => {
      if (isSame()) this.#fail()
    }
    this.#network.ask<Message | null>(
      this.#from.id,
      this.#to.id,
      (answer) => {
        // Nobody listens: the other machine says so. It may be another process by now.
        if (this.#to.shard === null || this.#to.run !== run) answer(null)
        else this.#to.serve(apiKey, apiVersion, message, answer)
      },
      (answer) => {
        this.#from.enter(() => {
          if (!isSame()) return
          if (answer === null) {
            this.#fail()
            return
          }
          this.#user.reader.reset(arena.bytes, arena.view, answer.offset, answer.end, DECODED_BYTES_MAX)
          this.#user.onAnswer(this.#user.reader, 0)
        })
      },
      () => this.#from.enter(fail),
    )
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
