// Times single calls that are as short as a reading of the clock.
//
// Every 61st call is timed, and the median time of two readings alone is subtracted. The interval is a prime, so that
// it does not fall into step with partitions or turns of the event loop.
const SAMPLES_MAX = 4 << 20
const CLOCK_PAIRS = 100_000

export const TIMED_EVERY = 61

export class CallTimes {
  #samples = new Float64Array(SAMPLES_MAX)
  #count = 0

  /** Takes two readings of `performance.now()`. */
  add(before, after) {
    this.#samples[this.#count++ % SAMPLES_MAX] = after - before
  }

  /** Returns the quantile for each share, 0 to 1. */
  nanoseconds(...shares) {
    const sorted = this.#samples.subarray(0, Math.min(this.#count, SAMPLES_MAX)).sort()
    const clock = clockMs()
    return shares.map((share) => Math.max(0, (sorted[Math.floor(sorted.length * share)] - clock) * 1e6))
  }
}

function clockMs() {
  const pairs = new Float64Array(CLOCK_PAIRS)
  for (let i = 0; i < pairs.length; i++) {
    const before = performance.now()
    pairs[i] = performance.now() - before
  }
  return pairs.sort()[pairs.length >> 1]
}
