// Estimates the bytes of a disk that deleted logs still take. Pure.
//
// Their files go after a delay, and in steps. Without this estimate a relieved disk would look as full as before, and
// lose further replicas.
const DELETION_MS_MAX = 300_000

export class FreedSpace {
  #logBytes = 0
  #otherBytes = 0
  #pendingBytes = 0
  #deletedMs = 0

  /** Returns the bytes that stay in use. */
  measure(usedBytes: number, logBytes: number, nowMs: number): number {
    const otherBytes = usedBytes - logBytes
    // Deleted logs count as other files until their space is freed, so the pending bytes rise and fall with those.
    const change = Math.min(otherBytes - this.#otherBytes, Math.max(0, this.#logBytes - logBytes))
    if (change > 0) this.#deletedMs = nowMs
    this.#pendingBytes = nowMs - this.#deletedMs > DELETION_MS_MAX ? 0 : Math.max(0, this.#pendingBytes + change)
    this.#logBytes = logBytes
    this.#otherBytes = otherBytes
    return usedBytes - this.#pendingBytes
  }
}
