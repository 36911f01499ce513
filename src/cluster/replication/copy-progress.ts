// Tells the backlog of a replica that a reassignment adds from what is produced meanwhile. Pure.
//
// Only the backlog is throttled, so the copy of a partition ends however busy that is.

/** A copy that yields pauses this many times as long as its response was delayed, up to a limit. */
const PAUSE_FACTOR = 30
const PAUSE_MS_MAX = 100

export class CopyProgress {
  requestedMs = 0
  pausedUntilMs = 0
  #fastestMs = Number.POSITIVE_INFINITY
  /** From then on the leader's high watermark may wait for this replica, so it is never throttled again. */
  hasCaughtUp = false
  #highWatermark = -1
  /** The offsets that were produced since the copy began, less those that have passed in their place. */
  #freeOffsets = 0
  #bytesPerOffset = 0

  get freeBytes(): number {
    return this.#freeOffsets * this.#bytesPerOffset
  }

  /** A response's latency above the lowest one is queueing delay, which the producers suffer too. */
  yieldAfterResponse(nowMs: number): void {
    const tookMs = nowMs - this.requestedMs
    this.#fastestMs = Math.min(this.#fastestMs, tookMs)
    this.pausedUntilMs = nowMs + Math.min(PAUSE_FACTOR * (tookMs - this.#fastestMs), PAUSE_MS_MAX)
  }

  /**
   * A response has brought the offsets from `from` to before `to`. Returns how many of its bytes count against the
   * throttle.
   */
  onFetched(from: number, to: number, bytes: number, highWatermark: number): number {
    if (this.#highWatermark >= 0) this.#freeOffsets += Math.max(0, highWatermark - this.#highWatermark)
    this.#highWatermark = highWatermark
    this.hasCaughtUp ||= to >= highWatermark
    if (to <= from) return 0
    const free = Math.min(this.#freeOffsets, to - from)
    this.#freeOffsets -= free
    this.#bytesPerOffset = bytes / (to - from)
    return Math.round(bytes - free * this.#bytesPerOffset)
  }
}
