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

  /** With `isKept`, the window may use the arena's reserved blocks. */
  constructor(arena: Arena, isKept = false) {
    this.#arena = arena
    this.#isKept = isKept
  }

  /** Returns false if the arena had no block for an empty slot. */
  refill(): boolean {
    return this.#fill(WINDOW_OFFSET, WINDOW_END) && this.#fill(WINDOW_SPARE_OFFSET, WINDOW_SPARE_END)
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
