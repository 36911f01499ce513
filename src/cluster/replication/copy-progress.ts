// Follows a replica that a reassignment adds. It tells the backlog from what is produced meanwhile, and sizes and paces
// the fetches. Pure.
//
// Only the backlog is throttled, so the copy of a partition ends however busy that is.

/** A copy that yields pauses this many times as long as its response was delayed, up to a limit. */
const PAUSE_FACTOR = 30
const PAUSE_MS_MAX = 100

/**
 * In-sync partitions share a response and its fsync with the copies. So a fetch from a near leader asks only for the
 * bytes of this time. It was chosen, not measured.
 */
const FETCH_MS_MIN = 5
/**
 * One fetch is in flight at a time, so a fetch from a distant leader must cover its round trip. It covers as much again
 * for the transfer and the follower's fsync. The throttle holds back what is too much.
 */
const ROUND_TRIPS_PER_FETCH = 2

export class CopyProgress {
  requestedMs = 0
  pausedUntilMs = 0
  /** The quickest response stands for the round trip. It is null until there is one. */
  #roundTripMs: number | null = null
  /** This is the quickest response after the first, which is smaller than the others, and so no measure for them. */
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

  /** Returns how many bytes of backlog a fetch must ask for, to keep up this rate. */
  fetchBytesAt(bytesPerSecond: number): number {
    return (bytesPerSecond * Math.max(FETCH_MS_MIN, ROUND_TRIPS_PER_FETCH * (this.#roundTripMs ?? 0))) / 1000
  }

  onResponse(nowMs: number): void {
    const tookMs = nowMs - this.requestedMs
    if (this.#roundTripMs !== null) this.#fastestMs = Math.min(this.#fastestMs, tookMs)
    this.#roundTripMs = Math.min(this.#roundTripMs ?? tookMs, tookMs)
  }

  /** A response's latency above the lowest one is queueing delay, which the producers suffer too. */
  yieldAfterResponse(nowMs: number): void {
    const delayMs = Math.max(0, nowMs - this.requestedMs - this.#fastestMs)
    this.pausedUntilMs = nowMs + Math.min(PAUSE_FACTOR * delayMs, PAUSE_MS_MAX)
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
