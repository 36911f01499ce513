// Latency histograms in shared memory. Each thread has a table, with one row of counts for each histogram.
//
// Each table has one writer. Readers see each number whole, but a table is not a consistent snapshot. Times are
// microseconds, as 32-bit integers that wrap, from one reading of the clock for each tick (TickClock). So a duration is
// exact to a tick, and work that begins and ends within one tick takes 0. Hot: an observation is two additions to a
// typed array.
//
// Bucket bounds double, with one step in between: 64 µs, 96, 128, 192 … up to 17 s, and one bucket for everything
// above.

const FIRST_EXPONENT = 6
const LAST_EXPONENT = 24
const BUCKETS = (LAST_EXPONENT - FIRST_EXPONENT) * 2 + 2
/** A row holds the buckets, followed by the sum of all durations. */
const ROW_WORDS = BUCKETS + 1

/** The number of API keys. The index of a request's histogram is its API key. */
const API_KEYS = 128
/** The APIs that have separate stage histograms: Produce, Fetch, and all others together. */
const STAGED = ['Produce', 'Fetch', 'other'] as const

/** The index of each histogram. `queue` and `send` are the first of three, one for each of `STAGED`. */
export const HISTOGRAM = {
  /** From the tick in which a request's frame arrived to the tick in which the last slice of its response was sent. */
  request: 0,
  /** From the arrival until the handler started: the wait behind earlier requests of the connection. */
  queue: API_KEYS,
  /** From when the response was ready until it was sent: the wait for earlier responses and for the socket. */
  send: API_KEYS + STAGED.length,
  /** From when a batch was accepted until its journal write was submitted. */
  append: API_KEYS + 2 * STAGED.length,
  /** From that submission until the batch was durable. */
  sync: API_KEYS + 2 * STAGED.length + 1,
  /** A journal write and its fsync. */
  journalSync: API_KEYS + 2 * STAGED.length + 2,
} as const
const HISTOGRAMS = API_KEYS + 2 * STAGED.length + 3

/** The tick's reading of the clock. */
export class TickClock {
  /** Microseconds, modulo 2^32. */
  micros = 0

  read(nowMs: number): void {
    this.micros = (nowMs * 1000) | 0
  }
}

export function createHistogramsMemory(threads: number): SharedArrayBuffer {
  return new SharedArrayBuffer(threads * HISTOGRAMS * ROW_WORDS * 8)
}

export class Histograms {
  readonly #table: Float64Array

  constructor(memory: SharedArrayBuffer, thread: number) {
    const words = HISTOGRAMS * ROW_WORDS
    this.#table = new Float64Array(memory, thread * words * 8, words)
  }

  /** `from` and `to` are readings of a TickClock. */
  observe(histogram: number, from: number, to: number): void {
    const micros = (to - from) | 0
    const row = histogram * ROW_WORDS
    this.#table[row + bucketOf(micros)]! += 1
    this.#table[row + BUCKETS]! += micros
  }

  /** Records a completed request. All times are readings of a TickClock. */
  observeRequest(apiKey: number, arrivedAt: number, begunAt: number, readyAt: number, endedAt: number): void {
    const staged = apiKey === 0 ? 0 : apiKey === 1 ? 1 : 2
    this.observe(HISTOGRAM.request + apiKey, arrivedAt, endedAt)
    this.observe(HISTOGRAM.queue + staged, arrivedAt, begunAt)
    this.observe(HISTOGRAM.send + staged, readyAt, endedAt)
  }

  read(histogram: number): Distribution {
    const row = histogram * ROW_WORDS
    return { counts: this.#table.slice(row, row + BUCKETS), sumMicros: this.#table[row + BUCKETS]! }
  }
}

/** How often a duration fell into each bucket. */
export interface Distribution {
  readonly counts: Float64Array
  readonly sumMicros: number
}

/** Sums a histogram over all threads. */
export function sumOf(tables: readonly Histograms[], histogram: number): Distribution {
  const counts = new Float64Array(BUCKETS)
  let sumMicros = 0
  for (const table of tables) {
    const distribution = table.read(histogram)
    for (let i = 0; i < BUCKETS; i++) counts[i]! += distribution.counts[i]!
    sumMicros += distribution.sumMicros
  }
  return { counts, sumMicros }
}

/** Lists the stage histograms of requests, each with its API. */
export function stagesOf(): { stage: string; api: string; histogram: number }[] {
  return [
    ...STAGED.map((api, i) => ({ stage: 'queue', api, histogram: HISTOGRAM.queue + i })),
    { stage: 'append', api: 'Produce', histogram: HISTOGRAM.append },
    { stage: 'sync', api: 'Produce', histogram: HISTOGRAM.sync },
    ...STAGED.map((api, i) => ({ stage: 'send', api, histogram: HISTOGRAM.send + i })),
  ]
}

export function bucketOf(micros: number): number {
  if (micros < 1 << FIRST_EXPONENT) return 0
  const exponent = 31 - Math.clz32(micros)
  if (exponent >= LAST_EXPONENT) return BUCKETS - 1
  return 1 + (exponent - FIRST_EXPONENT) * 2 + ((micros >> (exponent - 1)) & 1)
}

/** The exclusive upper bound of a bucket, or Infinity for the last one. */
export function bucketEndMicros(bucket: number): number {
  if (bucket === BUCKETS - 1) return Number.POSITIVE_INFINITY
  const step = bucket + 1
  return 2 ** (FIRST_EXPONENT + (bucket >> 1)) * (step % 2 === 1 ? 1 : 1.5)
}
