// The blocks that the reactor receives into next. They are refilled from the arena before each flush.
//
// Owner: the shard's loop. The reactor releases its hold on a full block, and the frames in the block keep it by their
// holds.
import type { Arena } from '../../base/memory/arena.ts'
import {
  WINDOW_END,
  WINDOW_OFFSET,
  WINDOW_SPARE_END,
  WINDOW_SPARE_OFFSET,
  WINDOW_WORDS,
} from '../../base/native/contract.ts'

export class ReceiveWindow {
  readonly words = new Int32Array(WINDOW_WORDS).fill(-1)
  readonly #arena: Arena
  readonly #isKept: boolean
  /** The slots that had a block after the last refill. */
  #filledCount = 0

  /** With `isKept`, the window may use the arena's reserved blocks. */
  constructor(arena: Arena, isKept = false) {
    this.#arena = arena
    this.#isKept = isKept
  }

  /** Returns false if the arena had no block for an empty slot. */
  refill(): boolean {
    const isFull = this.#fill(WINDOW_OFFSET, WINDOW_END) && this.#fill(WINDOW_SPARE_OFFSET, WINDOW_SPARE_END)
    const filledCount = Number(this.words[WINDOW_OFFSET]! >= 0) + Number(this.words[WINDOW_SPARE_OFFSET]! >= 0)
    this.#arena.standingHolds += filledCount - this.#filledCount
    this.#filledCount = filledCount
    return isFull
  }

  #fill(offsetWord: number, endWord: number): boolean {
    if (this.words[offsetWord]! >= 0) return true
    const { blockBytes } = this.#arena
    const offset = this.#isKept ? this.#arena.allocateKept(blockBytes) : this.#arena.allocate(blockBytes)
    if (offset < 0) return false
    this.words[offsetWord] = offset
    this.words[endWord] = offset + blockBytes
    return true
  }
}
