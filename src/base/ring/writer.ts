// The writing end of a ring. Thread: the one sender of this ring.
import { assert } from '../lib/assert.ts'
import { HEAD_WORD, MESSAGE_WORDS, ringCapacity, SLOTS_WORD, TAIL_WORD } from './descriptor.ts'

export class RingWriter {
  /** The ring's words. The caller fills 16 of them, from the index that `claim` returned, before the next `publish`. */
  readonly words: Int32Array
  readonly #mask: number
  #claimed: number
  #published: number

  constructor(ring: Int32Array) {
    this.words = ring
    this.#mask = ringCapacity(ring) - 1
    this.#published = Atomics.load(this.words, TAIL_WORD)
    this.#claimed = this.#published
  }

  /** Returns the first word of the next message's slot. Throws if the ring is full, which the credits must prevent. */
  claim(): number {
    // Acquires the reader's `head`: the reader has finished with the slots before it.
    const taken = Atomics.load(this.words, HEAD_WORD)
    assert(((this.#claimed - taken) | 0) <= this.#mask, 'a ring never fills: its senders hold credits')
    const slot = SLOTS_WORD + (this.#claimed & this.#mask) * MESSAGE_WORDS
    this.#claimed = (this.#claimed + 1) | 0
    return slot
  }

  /** True if `claim` would throw. For the sender of accepted sockets, which has no credits. */
  isFull(): boolean {
    return this.freeSlots() === 0
  }

  isEmpty(): boolean {
    return this.freeSlots() > this.#mask
  }

  freeSlots(): number {
    return this.#mask + 1 - ((this.#claimed - Atomics.load(this.words, HEAD_WORD)) | 0)
  }

  /** Whether something is claimed that `publish` has not published. */
  hasClaimed(): boolean {
    return this.#claimed !== this.#published
  }

  /**
   * Publishes all claimed messages at once, and returns true if there were any. Called for each tick, not for each
   * message.
   */
  publish(): boolean {
    if (this.#claimed === this.#published) return false
    this.#published = this.#claimed
    // Releases the slots' words to the reader.
    Atomics.store(this.words, TAIL_WORD, this.#published)
    return true
  }
}
