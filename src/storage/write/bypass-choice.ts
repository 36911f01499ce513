// Decides for a whole shard whether its busiest logs bypass the journal.
//
// Pure: bytes and times in, a choice out. The journal shares one sync among all logs, but has every byte written twice. A bypass writes
// once, but syncs each log by itself. Disks differ too much for a rule, so the shard measures both:
//
//   1. The disk is the limit: batches wait for it nearly all the time. The journal's rate tells what a second copy costs.
//   2. Most bytes are of logs whose second copy takes longer than a sync of their own might. Those logs bypass the journal, as a trial,
//      which tells what their syncs cost.
//   3. They go on while the shard takes in more than it did with the journal. After a trial that failed, the next one waits longer.

/** Rates are taken over windows of this length. The first window of either way is left out, since it pays for what came before. */
const WINDOW_MS = 150
const WINDOWS_JUDGED = 3
/** A rate is the mean of about so many windows. A single one may lie between two checkpoints, or within one. */
const WINDOWS_AVERAGED = 8
/** The disk is the limit if batches wait for a sync for this part of the time. */
const BUSY_SHARE = 0.8
/** No disk is expected to spend less on a segment's sync, which writes the file's size and its blocks too. */
const SEGMENT_SYNC_MS_MIN = 0.4
/** A log with fewer bytes for each sync is never tried, and one with more always is. */
const BYTES_A_SYNC_MIN = 32 << 10
const BYTES_A_SYNC_MAX = 96 << 10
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
  #state: 'journal' | 'trial' | 'bypass' = 'journal'
  #bytesASync = BYTES_A_SYNC_MAX
  /** The window that is being measured. */
  #beganMs = Number.NEGATIVE_INFINITY
  #bytes = 0
  #heavyBytes = 0
  #bypassedBytes = 0
  #busyMs = 0
  /** The last tick, if the shard was busy after it. */
  #busySinceMs = Number.POSITIVE_INFINITY
  /** Windows in a row in which the disk was the limit, and most bytes went the chosen way. Logs switch only at a checkpoint. */
  #windows = 0
  /** Sums over those windows, in which older ones weigh less. */
  #meanBytes = 0
  #meanMs = 0
  /** Bytes a millisecond of the journal: before the trial, and at its best. */
  #journalRate = 0
  #bestRate = 0
  #bestAtMs = 0
  /** The next trial begins no earlier, or the bypass ends. */
  #changeAtMs = 0
  #retryMs = RETRY_MS_MIN
  #bypassMs = BYPASS_MS_MIN

  /** Whether a log shall bypass the journal, of which each sync carries so many bytes on average. */
  admits(bytesASync: number, isBypassing: boolean): boolean {
    return this.#state !== 'journal' && bytesASync >= this.#bytesASync * (isBypassing ? STAYING_SHARE : 1)
  }

  /** So many bytes of a log are synced: in its segment if `isBypassed`, or else by the journal. */
  onSynced(bytes: number, bytesASync: number, isBypassed: boolean): void {
    this.#bytes += bytes
    if (bytesASync >= this.#bytesASync) this.#heavyBytes += bytes
    if (isBypassed) this.#bypassedBytes += bytes
  }

  /** Once a tick. The shard is busy while a batch waits for its sync. */
  run(nowMs: number, isBusy: boolean): void {
    this.#busyMs += Math.max(nowMs - this.#busySinceMs, 0)
    this.#busySinceMs = isBusy ? nowMs : Number.POSITIVE_INFINITY
    const ms = nowMs - this.#beganMs
    // A disk that stalls makes up for it afterwards, so both belong to one window.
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
    const bytesASync = SEGMENT_SYNC_MS_MIN * 2 * this.#bestRate
    this.#bytesASync = Math.min(Math.max(bytesASync, BYTES_A_SYNC_MIN), BYTES_A_SYNC_MAX)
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

  /** Nothing has spoken against the bypass. */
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
