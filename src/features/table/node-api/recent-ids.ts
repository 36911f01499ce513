// Remembers the ids that each key has had within the window. Pure.
//
// Ids are kept in generations by their time, and a whole generation is forgotten at once. So an id stays for its
// window at least, and for an eighth of that longer at most.
import { LargeMap } from './large-map.ts'

const GENERATIONS_PER_WINDOW = 8
/** An id takes about this much beside its bytes and those of its key. bench/tables.ts measures it. */
const ID_OVERHEAD_BYTES = 64

interface Generation {
  readonly offsets: LargeMap<number>
  bytes: number
}

export class RecentIds {
  bytes = 0
  readonly #windowMs: number
  readonly #generationMs: number
  /** By the time at which they are forgotten. */
  readonly #generations = new Map<number, Generation>()

  constructor(windowMs: number) {
    this.#windowMs = windowMs
    this.#generationMs = Math.ceil(windowMs / GENERATIONS_PER_WINDOW)
  }

  /** No id stays longer. */
  get lifeMs(): number {
    return this.#windowMs + this.#generationMs
  }

  /** Returns the offset of the first record with the id, or null. */
  offsetOf(key: string, id: string): number | null {
    const name = nameOf(key, id)
    let first = Number.POSITIVE_INFINITY
    for (const { offsets } of this.#generations.values()) first = Math.min(first, offsets.get(name) ?? first)
    return Number.isFinite(first) ? first : null
  }

  /** The window begins at `storedMs`. */
  add(key: string, id: string, offset: number, storedMs: number, nowMs: number): void {
    const untilMs = Math.ceil((storedMs + this.#windowMs) / this.#generationMs) * this.#generationMs
    if (untilMs < nowMs) return
    if (!this.#generations.has(untilMs)) this.#generations.set(untilMs, { offsets: new LargeMap(), bytes: 0 })

    const generation = this.#generations.get(untilMs)!
    const name = nameOf(key, id)
    if (generation.offsets.get(name) !== undefined) return
    generation.offsets.set(name, offset)
    generation.bytes += ID_OVERHEAD_BYTES + name.length
    this.bytes += ID_OVERHEAD_BYTES + name.length
  }

  forgetAll(): void {
    this.#generations.clear()
    this.bytes = 0
  }

  expire(nowMs: number): void {
    for (const [untilMs, { bytes }] of this.#generations) {
      if (untilMs >= nowMs) continue
      this.#generations.delete(untilMs)
      this.bytes -= bytes
    }
  }
}

/** The length tells the key from the id. `join` makes one flat string, where `+` would keep its parts too. */
function nameOf(key: string, id: string): string {
  return [key.length, ':', key, id].join('')
}
