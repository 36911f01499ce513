// Decides for a whole shard whether its busiest logs bypass the journal.
//
// Pure: bytes and times in, a choice out. The journal shares one sync among all logs, but has every byte written twice. A bypass writes
// once, but syncs each log by itself. Disks differ too much for a rule, so the shard measures both:
//
//   1. The journal is the limit: it is busy nearly all the time. Its rate tells what a second copy costs.
//   2. Most bytes are of logs whose second copy takes longer than a sync of their own might. Those logs bypass the journal, as a trial,
//      which tells what their syncs cost.
//   3. They go on while the shard takes in more than it did with the journal. After a trial that failed, the next one waits longer.

/** Rates are taken over windows of this length. The first window after a change is left out, since logs switch in it. */
const WINDOW_MS = 150
const WINDOWS_JUDGED = 2
/** A journal that has a group in flight for this part of the time is the limit. */
const BUSY_SHARE = 0.8
/** No disk is expected to spend less on a segment's sync, which writes the file's size and its blocks too. */
const SEGMENT_SYNC_MS_MIN = 0.4
/** A log with fewer bytes for each sync is never tried, and one with more always is. */
const BYTES_A_SYNC_MIN = 32 << 10
const BYTES_A_SYNC_MAX = 128 << 10
/** A log that bypasses goes on down to this part of the bytes that let it begin. */
const STAYING_SHARE = 1 / 4
/** The bypass has to be so much faster. */
const GAIN_MIN = 1.05
/** The journal's best rate counts for so long: a disk that stalls for a moment says nothing. */
const BEST_MS = 30_000
/** A bypass ends after a while, which grows, so that the journal's rate is measured anew. */
const BYPASS_MS_MIN = 10_000
const BYPASS_MS_MAX = 160_000
const RETRY_MS_MIN = 5000
const RETRY_MS_MAX = 300_000

export class BypassChoice {
  #isBypassing = false
  #bytesASync = BYTES_A_SYNC_MAX
  /** The window that is being measured. */
  #beganMs = Number.NEGATIVE_INFINITY
  #bytes = 0
  #heavyBytes = 0
  #busyMs = 0
  /** Windows since the last change, or since the journal became the limit. */
  #windows = 0
  /** Bytes a millisecond: in the last windows, and the journal's best. */
  #rate = 0
  #journalRate = 0
  #journalRateAtMs = 0
  /** The next trial begins no earlier, or the bypass ends. */
  #changeAtMs = 0
  #retryMs = RETRY_MS_MIN
  #bypassMs = BYPASS_MS_MIN

  /** Whether a log shall bypass the journal, of which each sync carries so many bytes on average. */
  admits(bytesASync: number, isBypassing: boolean): boolean {
    return this.#isBypassing && bytesASync >= this.#bytesASync * (isBypassing ? STAYING_SHARE : 1)
  }

  /** A journal group took so long from its start until it was synced. */
  onGroup(ms: number): void {
    this.#busyMs += ms
  }

  /** So many bytes of a log are synced, by the journal or in its segment. */
  onSynced(bytes: number, bytesASync: number): void {
    this.#bytes += bytes
    if (bytesASync >= this.#bytesASync) this.#heavyBytes += bytes
  }

  /** Once a tick. */
  run(nowMs: number): void {
    const ms = nowMs - this.#beganMs
    if (ms < WINDOW_MS) return
    // The windows that are judged count alike, and later ones take their place bit by bit.
    const weight = 1 / Math.min(Math.max(this.#windows++, 1), WINDOWS_JUDGED + 1)
    this.#rate += (this.#bytes / ms - this.#rate) * weight
    if (this.#isBypassing) this.#judgeBypass(nowMs)
    else this.#judgeJournal(nowMs, ms)
    this.#beganMs = nowMs
    this.#bytes = this.#heavyBytes = this.#busyMs = 0
  }

  #judgeJournal(nowMs: number, windowMs: number): void {
    if (this.#busyMs < windowMs * BUSY_SHARE) this.#windows = 0
    if (this.#windows <= WINDOWS_JUDGED) return
    if (this.#rate > this.#journalRate || nowMs - this.#journalRateAtMs > BEST_MS) {
      this.#journalRate = this.#rate
      this.#journalRateAtMs = nowMs
    }
    // The disk has written every byte twice at this rate.
    const bytesASync = SEGMENT_SYNC_MS_MIN * 2 * this.#journalRate
    this.#bytesASync = Math.min(Math.max(bytesASync, BYTES_A_SYNC_MIN), BYTES_A_SYNC_MAX)
    if (nowMs < this.#changeAtMs || this.#heavyBytes * 2 <= this.#bytes) return
    this.#change(true, nowMs + this.#bypassMs)
  }

  #judgeBypass(nowMs: number): void {
    if (this.#windows <= WINDOWS_JUDGED) return
    const isTrial = this.#windows === WINDOWS_JUDGED + 1
    const isFaster = this.#rate >= this.#journalRate * GAIN_MIN
    if (isTrial && !isFaster) {
      this.#change(false, nowMs + this.#retryMs)
      this.#retryMs = Math.min(this.#retryMs * 2, RETRY_MS_MAX)
      this.#bypassMs = BYPASS_MS_MIN
      return
    }
    this.#retryMs = RETRY_MS_MIN
    if (isFaster && nowMs < this.#changeAtMs) return
    this.#bypassMs = isFaster ? Math.min(this.#bypassMs * 2, BYPASS_MS_MAX) : BYPASS_MS_MIN
    this.#change(false, nowMs)
  }

  #change(isBypassing: boolean, nextAtMs: number): void {
    this.#isBypassing = isBypassing
    this.#changeAtMs = nextAtMs
    this.#windows = 0
  }
}
