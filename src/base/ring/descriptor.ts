// A ring carries messages of 16 words from one thread to one other, through shared memory.
//
//   word    0        16       32                                32 + 16 * capacity
//           | head   | tail   | slot 0 | slot 1 | …             |
//           reader's writer's  64 bytes each: one cache line
//
// Each word has one writer: only the reader writes `head` (the messages it has taken), and only the writer writes
// `tail` (the messages it has published). Each has its own cache line. The counts wrap at 2^32, and the capacity is a
// power of two.
//
// A ring never fills: a sender holds a credit for every request it may send (`SharedMemory.ringCredits`), and a
// request's credit also reserves its response's slot in the ring of the other direction. Messages that hold no credit
// leave room for both.
import { assert } from '../lib/assert.ts'

export const HEAD_WORD = 0
export const TAIL_WORD = 16
export const SLOTS_WORD = 32
export const MESSAGE_WORDS = 16

/** Creates that many rings in one buffer. The kernel gives a page memory only once a message has touched it. */
export function createRingMemory(capacity: number, count = 1): SharedArrayBuffer {
  assert(capacity > 0 && (capacity & (capacity - 1)) === 0, "a ring's capacity is a power of two")
  return new SharedArrayBuffer(count * (SLOTS_WORD + capacity * MESSAGE_WORDS) * Int32Array.BYTES_PER_ELEMENT)
}

/** Returns the words of one of the `count` rings in `memory`. */
export function ringIn(memory: SharedArrayBuffer, index = 0, count = 1): Int32Array {
  const bytes = memory.byteLength / count
  return new Int32Array(memory, index * bytes, bytes / Int32Array.BYTES_PER_ELEMENT)
}

export function ringCapacity(ring: Int32Array): number {
  return (ring.length - SLOTS_WORD) / MESSAGE_WORDS
}
