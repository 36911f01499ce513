// The reading end of a ring. Thread: the one receiver of this ring.
import { HEAD_WORD, MESSAGE_WORDS, ringCapacity, SLOTS_WORD, TAIL_WORD } from './descriptor.ts'

/** Receives one message. Its 16 words begin at `words[slot]`, and the writer may reuse them after this returns. */
export type OnMessage = (words: Int32Array, slot: number) => void

export class RingReader {
  readonly #words: Int32Array
  readonly #mask: number
  readonly #onMessage: OnMessage
  #taken: number

  constructor(ring: Int32Array, onMessage: OnMessage) {
    this.#words = ring
    this.#mask = ringCapacity(ring) - 1
    this.#onMessage = onMessage
    this.#taken = Atomics.load(this.#words, HEAD_WORD)
  }

  /**
   * Handles only the messages published before this call, so that a busy sender cannot stall the tick. Returns their
   * number.
   */
  poll(): number {
    // Acquires the words of every slot before the writer's `tail`.
    const published = Atomics.load(this.#words, TAIL_WORD)
    const count = (published - this.#taken) | 0
    for (let i = 0; i < count; i++) {
      const slot = SLOTS_WORD + ((this.#taken + i) & this.#mask) * MESSAGE_WORDS
      this.#onMessage(this.#words, slot)
    }
    if (count === 0) return 0
    this.#taken = published
    // Releases the slots to the writer.
    Atomics.store(this.#words, HEAD_WORD, published)
    return count
  }
}
