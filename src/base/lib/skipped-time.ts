// The time that a test has skipped on a broker in memory. Only the waits of queues go by it. Clients keep their own
// clocks, so if retention, sessions or locks did too, a skip would expire what is sent and held afterwards.
//
// Thread: any. The control thread appends each skip to shared memory, and the count publishes it.
import type { Clock } from './env.ts'

/** These take 64 KiB of address space, and no memory until a test skips. */
const SKIPS_MAX = 4096
const COUNT_BYTES = 8

export const SKIPPED_TIME_BYTES = COUNT_BYTES + 2 * SKIPS_MAX * Float64Array.BYTES_PER_ELEMENT

export class SkippedTime {
  readonly #count: Int32Array
  /** The wall time of each skip. */
  readonly #timesMs: Float64Array
  /** The sum of the skips up to each one. */
  readonly #sumsMs: Float64Array

  constructor(memory: SharedArrayBuffer, byteOffset: number) {
    this.#count = new Int32Array(memory, byteOffset, 1)
    const rows = new Float64Array(memory, byteOffset + COUNT_BYTES, 2 * SKIPS_MAX)
    this.#timesMs = rows.subarray(0, SKIPS_MAX)
    this.#sumsMs = rows.subarray(SKIPS_MAX)
  }

  get totalMs(): number {
    return this.#sumOfFirst(Atomics.load(this.#count, 0))
  }

  /** Returns the time that was skipped at this wall time and later. */
  sinceMs(wallMs: number): number {
    const count = Atomics.load(this.#count, 0)
    let earlierCount = count
    while (earlierCount > 0 && this.#timesMs[earlierCount - 1]! >= wallMs) earlierCount--
    return this.#sumOfFirst(count) - this.#sumOfFirst(earlierCount)
  }

  /** Resolves once a new record has a later timestamp than the skip. */
  async add(ms: number, clock: Clock): Promise<void> {
    const count = this.#count[0]!
    if (count === SKIPS_MAX) throw new RangeError(`a clock can be advanced ${SKIPS_MAX} times`)
    const wallMs = Math.ceil(clock.wallMs())
    this.#timesMs[count] = wallMs
    this.#sumsMs[count] = this.totalMs + ms
    Atomics.store(this.#count, 0, count + 1)
    while (clock.wallMs() < wallMs + 1) await clock.sleep(1)
  }

  #sumOfFirst(count: number): number {
    return count === 0 ? 0 : this.#sumsMs[count - 1]!
  }
}
