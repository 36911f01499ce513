// Decides for a whole shard whether its busiest logs bypass the journal.
//
// Pure: bytes and times in, a choice out. The journal shares one fsync among all logs, but writes every byte twice. A
// bypass writes once, but fsyncs each log separately. Disks differ too much for a fixed rule, so the shard measures
// both:
//
//   1. The disk is the bottleneck: batches wait for it nearly all the time. The journal's rate gives the cost of a
//      second copy.
//   2. Most bytes belong to logs whose second copy may take longer than a separate fsync. Those logs bypass the
//      journal as a trial, which gives the cost of their fsyncs.
//   3. They continue while throughput is higher than with the journal. After a failed trial, the backoff grows.

/**
 * Rates are measured over windows of this length. The first window after a switch is ignored, since it pays for what
 * came before.
 */
const WINDOW_MS = 150
const WINDOWS_JUDGED = 3
/** A rate is the mean of about this many windows, since a single one may or may not include a checkpoint. */
const WINDOWS_AVERAGED = 8
/** The disk is the bottleneck if batches wait for an fsync for this share of the time. */
const BUSY_SHARE = 0.8
/** A lower bound for a segment's fsync, which also writes the file's size and extents. */
const SEGMENT_SYNC_MS_MIN = 0.4
/** A log with fewer bytes per fsync than the minimum is never tried, and one above the maximum always is. */
const BYTES_PER_SYNC_MIN = 32 << 10
const BYTES_PER_SYNC_MAX = 96 << 10
/** A log keeps bypassing until it falls below this share of the threshold. */
const STAYING_SHARE = 1 / 4
/** The bypass must be faster by this factor. */
const GAIN_MIN = 1.05
/** The journal's best rate counts for this long, so that a brief stall of the disk changes nothing. */
const BEST_MS = 30_000
/** A bypass ends after a period that grows each time, so that the journal's rate is measured again. */
const BYPASS_MS_MIN = 10_000
const BYPASS_MS_MAX = 160_000
const RETRY_MS_MIN = 5000
const RETRY_MS_MAX = 300_000

export class BypassChoice {
  #state: 'journal' | 'trial' | 'bypass' = 'journal'
  #bytesPerSync = BYTES_PER_SYNC_MAX
  /** The window that is being measured. */
  #beganMs = Number.NEGATIVE_INFINITY
  #bytes = 0
  #heavyBytes = 0
  #bypassedBytes = 0
  #busyMs = 0
  /** The last tick, if the shard was busy after it. */
  #busySinceMs = Number.POSITIVE_INFINITY
  /**
   * Consecutive windows in which the disk was the bottleneck and most bytes went the chosen way. Logs switch only at a
   * checkpoint.
   */
  #windows = 0
  /** Sums over those windows, in which older ones weigh less. */
  #meanBytes = 0
  #meanMs = 0
  /** The journal's rate in bytes per millisecond: before the trial, and at its best. */
  #journalRate = 0
  #bestRate = 0
  #bestAtMs = 0
  /** The earliest start of the next trial, or the end of the bypass. */
  #changeAtMs = 0
  #retryMs = RETRY_MS_MIN
  #bypassMs = BYPASS_MS_MIN

  /** Whether a log should bypass the journal, given its average bytes per fsync. */
  admits(bytesPerSync: number, isBypassing: boolean): boolean {
    return this.#state !== 'journal' && bytesPerSync >= this.#bytesPerSync * (isBypassing ? STAYING_SHARE : 1)
  }

  /** Counts bytes of a log that were fsynced: in its segment if `isBypassed`, else in the journal. */
  onSynced(bytes: number, bytesPerSync: number, isBypassed: boolean): void {
    this.#bytes += bytes
    if (bytesPerSync >= this.#bytesPerSync) this.#heavyBytes += bytes
    if (isBypassed) this.#bypassedBytes += bytes
  }

  /** Called once a tick. The shard is busy while a batch waits for its fsync. */
  run(nowMs: number, isBusy: boolean): void {
    this.#busyMs += Math.max(nowMs - this.#busySinceMs, 0)
    this.#busySinceMs = isBusy ? nowMs : Number.POSITIVE_INFINITY
    const ms = nowMs - this.#beganMs
    // A disk that stalls catches up afterwards, so both belong in one window.
    if (ms < WINDOW_MS || (isBusy && this.#bytes === 0 && this.#busyMs >= ms * BUSY_SHARE)) return
    const isBypassed = this.#bypassedBytes * 2 > this.#bytes
    const counts = this.#busyMs >= ms * BUSY_SHARE && isBypassed === (this.#state !== 'journal')
    this.#windows = counts ? this.#windows + 1 : 0
    const kept = this.#windows > 2 ? 1 - 1 / WINDOWS_AVERAGED : 0
    this.#meanBytes = this.#meanBytes * kept + this.#bytes
    this.#meanMs = kept === 0 ? ms : this.#meanMs * kept + ms
    if (this.#windows > WINDOWS_JUDGED) {
      if (this.#state === 'journal') this.#judgeJournal(nowMs, this.#meanBytes / this.#meanMs)
      else this.#judgeBypass(nowMs, this.#meanBytes / this.#meanMs)
    }
    if (this.#state !== 'journal' && nowMs >= this.#changeAtMs) this.#expire(nowMs)
    this.#beganMs = nowMs
    this.#bytes = this.#heavyBytes = this.#bypassedBytes = this.#busyMs = 0
  }

  #judgeJournal(nowMs: number, rate: number): void {
    if (rate > this.#bestRate || nowMs - this.#bestAtMs > BEST_MS) {
      this.#bestRate = rate
      this.#bestAtMs = nowMs
    }
    // The disk has written every byte twice at this rate.
    const bytesPerSync = SEGMENT_SYNC_MS_MIN * 2 * this.#bestRate
    this.#bytesPerSync = Math.min(Math.max(bytesPerSync, BYTES_PER_SYNC_MIN), BYTES_PER_SYNC_MAX)
    if (nowMs < this.#changeAtMs || this.#heavyBytes * 2 <= this.#bytes) return
    this.#journalRate = rate
    this.#change('trial', nowMs + this.#bypassMs)
  }

  #judgeBypass(nowMs: number, rate: number): void {
    if (rate >= this.#journalRate * GAIN_MIN) {
      this.#state = 'bypass'
      this.#retryMs = RETRY_MS_MIN
      return
    }
    const isTrial = this.#state === 'trial'
    this.#change('journal', nowMs + (isTrial ? this.#retryMs : 0))
    if (isTrial) this.#retryMs = Math.min(this.#retryMs * 4, RETRY_MS_MAX)
    this.#bypassMs = BYPASS_MS_MIN
  }

  /** Ends a bypass that has lasted its full period. */
  #expire(nowMs: number): void {
    this.#bypassMs = Math.min(this.#bypassMs * 2, BYPASS_MS_MAX)
    this.#change('journal', nowMs)
  }

  #change(state: 'journal' | 'trial', nextAtMs: number): void {
    this.#state = state
    this.#changeAtMs = nextAtMs
    this.#windows = 0
  }
}
