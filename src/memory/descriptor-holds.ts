// Counts, over all shards, the responses in flight that still read from each open file. A file is closed only when its slot has
// no hold, so that a reused file descriptor never serves the wrong file.
//
// Thread: any. Each slot is one shared word, and `holder` is shard * slotsPerShard + slot.

/** The slots of the tier's cache follow those of the shards. */
export const CACHE_FILES_MAX = 512

export function createDescriptorHoldsMemory(shards: number, slotsPerShard: number): SharedArrayBuffer {
  return new SharedArrayBuffer((shards * slotsPerShard + CACHE_FILES_MAX) * 4)
}

export class DescriptorHolds {
  readonly #words: Int32Array

  constructor(memory: SharedArrayBuffer) {
    this.#words = new Int32Array(memory)
  }

  get firstOfCache(): number {
    return this.#words.length - CACHE_FILES_MAX
  }

  hold(holder: number): void {
    Atomics.add(this.#words, holder, 1)
  }

  /** Publishes that the holder's reads are over. */
  release(holder: number): void {
    Atomics.sub(this.#words, holder, 1)
  }

  isHeld(holder: number): boolean {
    return Atomics.load(this.#words, holder) !== 0
  }
}
