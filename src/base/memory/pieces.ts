// Allocates small pieces of the local arena, back to back in a block. Each piece has its own hold on the block.
//
// Owner: the shard. The receiver of a piece holds `arena.blockOf(offset)`, and releases that hold on any thread. The
// pieces of one `Pieces` should have similar lifetimes, because the last one pins the whole block.
import type { Arena } from './arena.ts'

/** A copy to an unaligned address of shared memory goes byte by byte, and is ten times slower. */
const ALIGNMENT_BYTES = 8

export class Pieces {
  readonly #arena: Arena
  #block = -1
  #position = 0
  #end = 0

  constructor(arena: Arena) {
    this.#arena = arena
  }

  /** Copies `bytes` into the arena. Returns the offset, or -1 if the arena has no room now. */
  put(bytes: Uint8Array): number {
    const arena = this.#arena
    const isLong = bytes.length > arena.blockBytes
    // A long piece gets its own run of blocks, and the hold on that run.
    const offset = isLong ? arena.allocate(bytes.length) : this.#take(bytes.length)
    if (offset >= 0) arena.bytes.set(bytes, offset)
    return offset
  }

  /** Releases the rest of the current block. The pieces in it stay valid. */
  close(): void {
    if (this.#block < 0) return
    this.#arena.release(this.#block)
    this.#arena.standingHolds--
    this.#block = -1
    this.#end = 0
  }

  #take(length: number): number {
    const arena = this.#arena
    if (this.#position + length > this.#end) {
      const offset = arena.allocate(arena.blockBytes)
      if (offset < 0) return -1
      this.close()
      arena.standingHolds++
      this.#block = arena.blockOf(offset)
      this.#position = offset
      this.#end = offset + arena.blockBytes
    }
    const offset = this.#position
    this.#position += (length + ALIGNMENT_BYTES - 1) & -ALIGNMENT_BYTES
    arena.hold(this.#block)
    return offset
  }
}
