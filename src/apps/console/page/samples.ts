// Keeps the last hour of samples, for plots. Pure.
const SAMPLES_MAX = 720

export class Samples<Sample extends { readonly atMs: number }> {
  #samples: Sample[] = []

  add(sample: Sample): void {
    // The broker has restarted, and counts from 0 again.
    if (sample.atMs < (this.#samples.at(-1)?.atMs ?? 0)) this.#samples = []
    this.#samples.push(sample)
    if (this.#samples.length > SAMPLES_MAX) this.#samples.shift()
  }

  get timesMs(): number[] {
    return this.#samples.map(({ atMs }) => atMs)
  }

  at(sample: number): Sample | null {
    return this.#samples[sample] ?? null
  }

  /** Returns the rate per second since the previous sample. */
  rateAt(sample: number, countOf: (sample: Sample) => number | null): number | null {
    const before = this.at(sample - 1)
    const now = this.at(sample)
    if (before === null || now === null || now.atMs === before.atMs) return null
    const from = countOf(before)
    const to = countOf(now)
    return from === null || to === null ? null : Math.max(0, to - from) / ((now.atMs - before.atMs) / 1000)
  }
}
