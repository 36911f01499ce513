// Computes how long to wait so that bytes stay within a rate. Pure.
//
// Several threads may share one rate. Each has its own limiter, which reads the byte count of all of them.
export class RateLimit {
  /** The bytes that exceed the rate so far. */
  #owedBytes = 0
  #countedBytes = 0
  #atMs = 0

  /** Starts the limit at the current count. */
  begin(countedBytes: number, nowMs: number): void {
    this.#owedBytes = 0
    this.#countedBytes = countedBytes
    this.#atMs = nowMs
  }

  /** `countedBytes` is the total of all threads so far. Returns 0 if more may pass now. */
  waitMs(countedBytes: number, bytesPerSecond: number, nowMs: number): number {
    const paidBytes = (bytesPerSecond * Math.max(0, nowMs - this.#atMs)) / 1000
    this.#owedBytes = Math.max(0, this.#owedBytes + countedBytes - this.#countedBytes - paidBytes)
    this.#countedBytes = countedBytes
    this.#atMs = nowMs
    return this.#owedBytes === 0 ? 0 : (this.#owedBytes * 1000) / bytesPerSecond
  }
}
