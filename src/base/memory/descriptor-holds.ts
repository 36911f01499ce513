// Counts, over all shards, the responses in flight that still read from each open file. A file is closed only when its
// slot has no hold, so that a reused file descriptor never serves the wrong file.
//
// Thread: any. Each slot is one shared word, and `holder` is shard * slotsPerShard + slot.
import { MINUTE_MS } from '../lib/units.ts'

/** The slots of the tier's cache follow those of the shards. One more word comes last: see `onSendFailed`. */
export const CACHE_FILES_MAX = 512

export function createDescriptorHoldsMemory(shards: number, slotsPerShard: number): SharedArrayBuffer {
  return new SharedArrayBuffer((shards * slotsPerShard + CACHE_FILES_MAX + 1) * 4)
}

export class DescriptorHolds {
  readonly #words: Int32Array

  constructor(memory: SharedArrayBuffer) {
    this.#words = new Int32Array(memory)
  }

  get firstOfCache(): number {
    return this.#words.length - 1 - CACHE_FILES_MAX
  }

  hold(holder: number): void {
    Atomics.add(this.#words, holder, 1)
  }

  /** Publishes that the holder's reads are over. */
  release(holder: number): void {
    Atomics.sub(this.#words, holder, 1)
  }

  /**
   * The kernel could not read a file for a response, and the connection is closed. Nothing says which file that was, so
   * for a while all shards read what they are about to send. `wallMs` is the wall clock, which all threads share.
   */
  onSendFailed(wallMs: number): void {
    Atomics.store(this.#words, this.#words.length - 1, Math.floor(wallMs / MINUTE_MS))
  }

  get areFilesSuspect(): boolean {
    return this.#words[this.#words.length - 1] !== 0
  }

  /** It lasts for one to two minutes, and a client whose connection was closed has asked again by then. */
  expireSuspicion(wallMs: number): void {
    const minute = Atomics.load(this.#words, this.#words.length - 1)
    if (Math.abs(wallMs / MINUTE_MS - minute) >= 2)
      Atomics.compareExchange(this.#words, this.#words.length - 1, minute, 0)
  }

  isHeld(holder: number): boolean {
    return Atomics.load(this.#words, holder) !== 0
  }
}
