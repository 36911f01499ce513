// This thread's rings to and from every other shard, and the credits that keep them from filling.
//
// Owner: the shard. A request spends a credit until its answer comes, so that the answer's slot is free when it is sent.
// Without a credit the request waits here, in order, and nobody blocks. What may take long to be answered, or never is,
// holds no credit: it is told when the ring has room beyond what all credits may need, and waits here till then.
import { Queue } from '../../lib/queue.ts'
import { MESSAGE_WORDS } from '../../ring/descriptor.ts'
import { type OnMessage, RingReader } from '../../ring/reader.ts'
import type { SleepFlags } from '../../ring/sleep.ts'
import { RingWriter } from '../../ring/writer.ts'
import { type Message, ticketOf } from './messages/message.ts'

/** Waits for an answer under a ticket. */
export interface Asker {
  /** The answer's words begin at `words[at]`; they are gone when this returns. */
  onAnswer(words: Int32Array, at: number): void
}

export interface ShardChannelsOptions {
  /** This thread's number. */
  own: number
  /** Rings from this thread to thread i, and from thread i to this; null for its own number. */
  writers: readonly (SharedArrayBuffer | null)[]
  readers: readonly (SharedArrayBuffer | null)[]
  /** Requests under way to one peer at most: a quarter of a ring, so that answers and cancels fit beside them. */
  credits: number
  sleep: SleepFlags
  wake: (thread: number) => void
  /** A request from `thread`, or an answer. */
  onMessage: (thread: number, words: Int32Array, at: number) => void
}

export class ShardChannels {
  readonly #options: ShardChannelsOptions
  readonly #writers: (RingWriter | null)[]
  readonly #readers: (RingReader | null)[]
  readonly #credits: number[]
  /** Requests without a credit, oldest first, per peer. */
  readonly #stalled: Queue<Int32Array>[]
  /** Messages that found no room yet, for each peer, oldest first. */
  readonly #untold: Int32Array[][]
  /** The peers for which something is claimed or untold: the first `#addressedCount` words. Each is there once. */
  readonly #addressed: Int32Array
  #addressedCount = 0
  readonly #roomMin: number
  /** By ticket. Tickets are used again. */
  readonly #askers: (Asker | null)[] = []
  readonly #freeTickets: number[] = []

  constructor(options: ShardChannelsOptions) {
    this.#options = options
    this.#writers = options.writers.map((memory) => (memory === null ? null : new RingWriter(memory)))
    this.#readers = options.readers.map((memory, thread) => {
      if (memory === null) return null
      const onMessage: OnMessage = (words, at) => options.onMessage(thread, words, at)
      return new RingReader(memory, onMessage)
    })
    this.#credits = options.writers.map(() => options.credits)
    this.#stalled = options.writers.map(() => new Queue())
    this.#untold = options.writers.map(() => [])
    this.#addressed = new Int32Array(options.writers.length)
    // Requests, and answers to the peer's.
    this.#roomMin = 2 * options.credits
  }

  /** A ticket whose answer goes to `asker`. */
  issueTicket(asker: Asker): number {
    const ticket = this.#freeTickets.pop() ?? this.#askers.length
    this.#askers[ticket] = asker
    return ticket
  }

  /** Sends a request to the peer, now or when there is a credit. */
  ask(peer: number, request: Message): void {
    if (this.#credits[peer]! > 0 && this.#stalled[peer]!.length === 0) {
      this.#credits[peer]!--
      this.#write(peer, request)
    } else this.#stalled[peer]!.push(wordsOf(request))
  }

  /** Sends a message without a credit, in order with what else is told, now or when there is room. */
  tell(peer: number, message: Message): void {
    if (this.#untold[peer]!.length === 0 && this.#hasRoom(peer)) this.#write(peer, message)
    else {
      this.#address(peer)
      this.#untold[peer]!.push(wordsOf(message))
    }
  }

  /** Sends the answer to what was asked: its slot is free. */
  answer(peer: number, answer: Message): void {
    this.#write(peer, answer)
  }

  /** Hands an answer to who asked, and lets the next stalled request go. */
  deliver(peer: number, words: Int32Array, at: number): void {
    const stalled = this.#stalled[peer]!.shift()
    if (stalled === undefined) this.#credits[peer]!++
    else this.#put(peer, stalled)
    this.deliverTold(words, at)
  }

  /** The same for what was told. */
  deliverTold(words: Int32Array, at: number): void {
    const ticket = ticketOf(words, at)
    const asker = this.#askers[ticket]!
    this.#askers[ticket] = null
    this.#freeTickets.push(ticket)
    asker.onAnswer(words, at)
  }

  /** Handles what has come. */
  poll(): void {
    if (!this.#options.sleep.takeNews(this.#options.own)) return
    for (let peer = 0; peer < this.#readers.length; peer++) this.#readers[peer]?.poll()
  }

  /** Whether `poll` may have something to do. */
  hasMessages(): boolean {
    return this.#options.sleep.hasNews(this.#options.own)
  }

  /** Whether `publish` has something to do. */
  hasUnsent(): boolean {
    return this.#addressedCount > 0
  }

  /** Publishes what was claimed, and wakes the receivers that sleep. Once a tick. */
  publish(): void {
    const { sleep, wake } = this.#options
    let leftCount = 0
    for (let i = 0; i < this.#addressedCount; i++) {
      const peer = this.#addressed[i]!
      if (this.#untold[peer]!.length > 0) this.#tellRest(peer)
      if (this.#writers[peer]!.publish() && sleep.announce(peer)) wake(peer)
      if (this.#untold[peer]!.length > 0) this.#addressed[leftCount++] = peer
    }
    this.#addressedCount = leftCount
  }

  /** Has `publish` visit the peer. Comes before a message for it is claimed or kept. */
  #address(peer: number): void {
    const isAddressed = this.#writers[peer]!.hasClaimed() || this.#untold[peer]!.length > 0
    if (!isAddressed) this.#addressed[this.#addressedCount++] = peer
  }

  #tellRest(peer: number): void {
    const untold = this.#untold[peer]!
    let told = 0
    for (; told < untold.length && this.#hasRoom(peer); told++) this.#put(peer, untold[told]!)
    untold.splice(0, told)
  }

  #hasRoom(peer: number): boolean {
    return this.#writers[peer]!.freeSlots() > this.#roomMin
  }

  #write(peer: number, message: Message): void {
    const writer = this.#writers[peer]!
    this.#address(peer)
    message.write(writer.words, writer.claim())
  }

  #put(peer: number, message: Int32Array): void {
    const writer = this.#writers[peer]!
    this.#address(peer)
    writer.words.set(message, writer.claim())
  }
}

/** For what has to wait. */
function wordsOf(message: Message): Int32Array {
  const words = new Int32Array(MESSAGE_WORDS)
  message.write(words, 0)
  return words
}
