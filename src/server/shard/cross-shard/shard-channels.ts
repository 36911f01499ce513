// This thread's rings to and from every other shard, and the credits that keep them from filling.
//
// Owner: the shard. A request spends a credit until its response arrives, so that the response always finds a free
// slot. Without a credit the request waits here, in order, and no thread blocks. A message whose response may take
// long, or that has none, spends no credit: it is sent when the ring has room beyond what all credits may need, and
// waits here until then.
import { Queue } from '../../../base/lib/queue.ts'
import { MESSAGE_WORDS } from '../../../base/ring/descriptor.ts'
import { type OnMessage, RingReader } from '../../../base/ring/reader.ts'
import type { SleepFlags } from '../../../base/ring/sleep.ts'
import { RingWriter } from '../../../base/ring/writer.ts'
import { type Message, ticketOf } from './messages/message.ts'

/** The receiver of the response to a ticket. */
export interface Requester {
  /** The words of the response begin at `words[at]`, and are valid only during this call. */
  onResponse(words: Int32Array, at: number): void
}

export interface ShardChannelsOptions {
  /** This thread's number. */
  thread: number
  /** The rings from this thread to thread i, and from thread i to this one. Null at this thread's own number. */
  writers: readonly (Int32Array | null)[]
  readers: readonly (Int32Array | null)[]
  /**
   * The limit on requests in flight to one thread. It is a quarter of a ring, so that responses and cancels fit beside
   * them.
   */
  credits: number
  sleep: SleepFlags
  wake: (thread: number) => void
  /** Receives each request and response from `thread`. */
  onMessage: (thread: number, words: Int32Array, at: number) => void
}

export class ShardChannels {
  readonly #options: ShardChannelsOptions
  readonly #writers: (RingWriter | null)[]
  readonly #readers: (RingReader | null)[]
  readonly #credits: number[]
  /** The requests that wait for a credit, for each thread, oldest first. */
  readonly #stalled: Queue<Int32Array>[]
  /** The messages without a credit that wait for room, for each thread, oldest first. */
  readonly #unsent: Int32Array[][]
  /** The first `#addressedCount` words are the threads with claimed or unsent messages. Each is listed once. */
  readonly #addressed: Int32Array
  #addressedCount = 0
  readonly #roomMin: number
  /** The requesters by ticket. Tickets are reused. */
  readonly #requesters: (Requester | null)[] = []
  /** The thread that owes the response, by ticket. */
  readonly #responders: number[] = []
  readonly #freeTickets: number[] = []

  constructor(options: ShardChannelsOptions) {
    this.#options = options
    this.#writers = options.writers.map((ring) => (ring === null ? null : new RingWriter(ring)))
    this.#readers = options.readers.map((ring, thread) => {
      if (ring === null) return null
      const onMessage: OnMessage = (words, at) => options.onMessage(thread, words, at)
      return new RingReader(ring, onMessage)
    })
    this.#credits = options.writers.map(() => options.credits)
    this.#stalled = options.writers.map(() => new Queue())
    this.#unsent = options.writers.map(() => [])
    this.#addressed = new Int32Array(options.writers.length)
    // The room for this thread's requests, and for its responses to the other thread's.
    this.#roomMin = 2 * options.credits
  }

  get creditsMax(): number {
    return this.#options.credits
  }

  /** Returns a ticket whose response comes from `thread`, and goes to `requester`. */
  issueTicket(thread: number, requester: Requester): number {
    const ticket = this.#freeTickets.pop() ?? this.#requesters.length
    this.#requesters[ticket] = requester
    this.#responders[ticket] = thread
    return ticket
  }

  /** Returns whether the thread has yet to take a message of this one, or to respond to one. */
  isWaitingFor(thread: number): boolean {
    if (this.#writers[thread]?.isEmpty() === false || this.#unsent[thread]!.length > 0) return true
    return this.#requesters.some((requester, ticket) => requester !== null && this.#responders[ticket] === thread)
  }

  /** Sends a request to a thread, now or when there is a credit. */
  request(thread: number, request: Message): void {
    if (this.#credits[thread]! > 0 && this.#stalled[thread]!.length === 0) {
      this.#credits[thread]!--
      this.#write(thread, request)
    } else this.#stalled[thread]!.push(wordsOf(request))
  }

  /** Sends a message without a credit, now or when there is room. Such messages keep their order. */
  send(thread: number, message: Message): void {
    if (this.#unsent[thread]!.length === 0 && this.#hasRoom(thread)) this.#write(thread, message)
    else {
      this.#address(thread)
      this.#unsent[thread]!.push(wordsOf(message))
    }
  }

  /** Sends the response to a request that spent a credit, so its slot is free. */
  respond(thread: number, response: Message): void {
    this.#write(thread, response)
  }

  /** Delivers a response to its requester, and passes its credit to the next waiting request. */
  deliver(thread: number, words: Int32Array, at: number): void {
    const stalled = this.#stalled[thread]!.shift()
    if (stalled === undefined) this.#credits[thread]!++
    else this.#put(thread, stalled)
    this.deliverUncredited(words, at)
  }

  /** Delivers the response to a message that spent no credit. */
  deliverUncredited(words: Int32Array, at: number): void {
    const ticket = ticketOf(words, at)
    const requester = this.#requesters[ticket]!
    this.#requesters[ticket] = null
    this.#freeTickets.push(ticket)
    requester.onResponse(words, at)
  }

  /** Handles the messages that have arrived. */
  poll(): void {
    if (!this.#options.sleep.takeNews(this.#options.thread)) return
    for (let thread = 0; thread < this.#readers.length; thread++) this.#readers[thread]?.poll()
  }

  /** Whether `poll` may have something to do. */
  hasMessages(): boolean {
    return this.#options.sleep.hasNews(this.#options.thread)
  }

  /** Whether `publish` has something to do. */
  hasUnsent(): boolean {
    return this.#addressedCount > 0
  }

  /** Publishes the claimed messages, and wakes the receivers that sleep. Called each tick. */
  publish(): void {
    const { sleep, wake } = this.#options
    let leftCount = 0
    for (let i = 0; i < this.#addressedCount; i++) {
      const thread = this.#addressed[i]!
      if (this.#unsent[thread]!.length > 0) this.#sendUnsent(thread)
      if (this.#writers[thread]!.publish() && sleep.announce(thread)) wake(thread)
      if (this.#unsent[thread]!.length > 0) this.#addressed[leftCount++] = thread
    }
    this.#addressedCount = leftCount
  }

  /** Makes `publish` visit the thread. Must be called before a message to it is claimed or queued. */
  #address(thread: number): void {
    const isAddressed = this.#writers[thread]!.hasClaimed() || this.#unsent[thread]!.length > 0
    if (!isAddressed) this.#addressed[this.#addressedCount++] = thread
  }

  #sendUnsent(thread: number): void {
    const unsent = this.#unsent[thread]!
    let sent = 0
    for (; sent < unsent.length && this.#hasRoom(thread); sent++) this.#put(thread, unsent[sent]!)
    unsent.splice(0, sent)
  }

  #hasRoom(thread: number): boolean {
    return this.#writers[thread]!.freeSlots() > this.#roomMin
  }

  #write(thread: number, message: Message): void {
    const writer = this.#writers[thread]!
    this.#address(thread)
    message.write(writer.words, writer.claim())
  }

  #put(thread: number, message: Int32Array): void {
    const writer = this.#writers[thread]!
    this.#address(thread)
    writer.words.set(message, writer.claim())
  }
}

/** Copies a message that has to wait. */
function wordsOf(message: Message): Int32Array {
  const words = new Int32Array(MESSAGE_WORDS)
  message.write(words, 0)
  return words
}
