// Decides for a whole shard whether its busy logs bypass the journal.
//
// Pure: bytes and times in, a choice out. The journal shares one fsync among all logs, but writes every byte twice. A
// bypass writes once, but has an fsync for each log. A shard begins with the bypass. On a disk with slow flushes or few
// IOPS the journal may be faster, and no fixed rule can tell. So while the disk is the bottleneck, the shard tries the
// other way for a moment, and keeps the bypass only if that is clearly faster.
// Producers with a pace of their own get the same rate either way, and
// then the wait for an fsync decides. Each trial without a clear win makes the next one rarer, because a switch costs
// more than a narrow win gains.

/** Rates are measured over windows of this length. */
const WINDOW_MS = 100
/** A trial takes this many windows. The first is ignored, since it pays for what came before. */
const TRIAL_WINDOWS = 5
/** A trial whose rate is below this share after fewer windows has lost. It counts as two. */
const HOPELESS_SHARE = 0.6
const HOPELESS_WINDOWS = 3
/** A trial ends without a result after this time, because the load has changed. */
const TRIAL_MS_MAX = 3000
/** The windows between two trials. */
const PAUSE_WINDOWS_MIN = 15
const PAUSE_WINDOWS_MAX = 1000
const PAUSE_GROWTH = 4
/** A win by this factor means that the disk has changed or stalled, so it is checked again soon. */
const CLEAR_WIN_FACTOR = 1.4
/** Any other win may be noise too, and holds for this long at most. */
const PAUSE_WINDOWS_WON = 150
/** The journal rarely beats writes of this size, so a short burst of them does not pay for a trial. */
const BYTES_PER_SYNC_LARGE = 256 << 10
const PAUSE_WINDOWS_LARGE = 100
/** A rate is the mean of about this many windows, since a single one may or may not include a checkpoint. */
const WINDOWS_AVERAGED = 8
/** The disk is the bottleneck if batches wait for an fsync for this share of the time. */
const BUSY_SHARE = 0.8
/**
 * A log needs this many bytes for each fsync, which also writes about 12 KiB of its last block, inode and extents. While
 * the disk has time to spare it needs more, because the journal acknowledges a small write sooner.
 */
const BYTES_PER_SYNC_BUSY = 36 << 10
const BYTES_PER_SYNC_SPARE = 96 << 10
/**
 * A segment's fsync takes several flushes where the journal's takes one. So a log also needs this many bytes for each
 * millisecond of a flush. That time is the quickest of the journal's small writes, once there were a few.
 */
const BYTES_PER_FLUSH_MS = 24 << 10
const SMALL_WRITE_BYTES = 256 << 10
const SMALL_WRITES_MIN = 8
/** A log keeps bypassing until it falls below this. */
const BYTES_PER_SYNC_STAYING = 30 << 10
/** The bypass must be faster by this factor, since an fsync for each log takes about half as much CPU again. */
const BYPASS_GAIN_MIN = 1.15
/** A way that keeps this share of the rate wins if its batches wait less, both by this factor and by this time. */
const SAME_RATE_SHARE = 0.8
const SOONER_FACTOR = 1.5
const SOONER_MS = 5
/** A result holds until the logs' bytes per fsync have moved towards the other way by this factor. */
const OUTGROWN_FACTOR = 2.5

interface Pace {
  readonly bytesPerMs: number
  /** The mean time from a batch's append to its fsync. */
  readonly waitMs: number
}

function isJournalBetter(journal: Pace, bypass: Pace): boolean {
  if (isSooner(bypass, journal)) return false
  return isSooner(journal, bypass) || bypass.bytesPerMs < journal.bytesPerMs * BYPASS_GAIN_MIN
}

function isSooner({ bytesPerMs, waitMs }: Pace, other: Pace): boolean {
  const keepsRate = bytesPerMs >= other.bytesPerMs * SAME_RATE_SHARE
  return keepsRate && other.waitMs > Math.max(waitMs * SOONER_FACTOR, waitMs + SOONER_MS)
}

export class BypassChoice {
  #isBypass = true
  #isDiskBusy = false
  #smallWrites = 0
  #flushMicros = Number.POSITIVE_INFINITY
  /** The window that is being measured. */
  #beganMs = Number.NEGATIVE_INFINITY
  #bytes = 0
  #heavyBytes = 0
  /** The bytes, each times the bytes per fsync of its log. */
  #weighedBytes = 0
  #bypassedBytes = 0
  #drainedBytes = 0
  #busyMs = 0
  #batches = 0
  #waitedMicros = 0
  /** The last tick, if the shard was busy after it. */
  #busySinceMs = Number.POSITIVE_INFINITY
  /** The windows that have counted since the last change, and sums over them, in which older ones weigh less. */
  #windows = 0
  #meanBytes = 0
  #meanMs = 0
  #meanBatches = 0
  #meanWaitedMicros = 0
  #pauseWindows = PAUSE_WINDOWS_MIN
  /** The latest end of the trial; Infinity if there is none. */
  #trialEndMs = Number.POSITIVE_INFINITY
  #beforeTrial: Pace = { bytesPerMs: 0, waitMs: 0 }
  #judgedBytesPerSync = 0

  /** Whether a log should bypass the journal, given its average bytes per fsync. */
  admits(bytesPerSync: number, isBypassing: boolean): boolean {
    if (!this.#isBypass) return false
    if (isBypassing) return bytesPerSync >= BYTES_PER_SYNC_STAYING
    if (this.#smallWrites === SMALL_WRITES_MIN && bytesPerSync < (this.#flushMicros / 1000) * BYTES_PER_FLUSH_MS)
      return false
    return bytesPerSync >= (this.#isDiskBusy ? BYTES_PER_SYNC_BUSY : BYTES_PER_SYNC_SPARE)
  }

  /** Counts bytes of a log that were fsynced: in its segment if `isBypassed`, else in the journal. */
  onSynced(bytes: number, bytesPerSync: number, isBypassed: boolean): void {
    this.#bytes += bytes
    this.#weighedBytes += bytes * bytesPerSync
    if (isBypassed || bytesPerSync >= BYTES_PER_SYNC_STAYING) this.#heavyBytes += bytes
    if (isBypassed) this.#bypassedBytes += bytes
  }

  onJournalWrite(bytes: number, micros: number): void {
    // A write that began and ended at one reading of the clock tells nothing.
    if (bytes > SMALL_WRITE_BYTES || micros <= 0) return
    this.#smallWrites = Math.min(this.#smallWrites + 1, SMALL_WRITES_MIN)
    this.#flushMicros = Math.min(this.#flushMicros, micros)
  }

  /** Counts a batch that has waited this long for its fsync. */
  onWaited(micros: number): void {
    this.#batches++
    this.#waitedMicros += micros
  }

  /** Counts bytes of the journal that were written for the second time. */
  onDrained(bytes: number): void {
    this.#drainedBytes += bytes
  }

  /** Called once a tick. The shard is busy while a batch waits for its fsync. */
  run(nowMs: number, isBusy: boolean): void {
    this.#busyMs += Math.max(nowMs - this.#busySinceMs, 0)
    this.#busySinceMs = isBusy ? nowMs : Number.POSITIVE_INFINITY
    const ms = nowMs - this.#beganMs
    if (ms < WINDOW_MS) return
    this.#isDiskBusy = this.#busyMs >= ms * BUSY_SHARE
    // A disk that stalls catches up afterwards, so both belong in one window.
    if (isBusy && this.#isDiskBusy && this.#bytes === 0) return
    if (nowMs >= this.#trialEndMs) this.#endTrial(false)
    else if (this.#isTelling()) this.#count(nowMs, ms)
    this.#beganMs = nowMs
    this.#bytes = this.#heavyBytes = this.#weighedBytes = this.#bypassedBytes = this.#drainedBytes = this.#busyMs = 0
    this.#batches = this.#waitedMicros = 0
  }

  /** Whether the window shows what the present way can do. A journal shows that only once its drains have begun. */
  #isTelling(): boolean {
    const isTrial = this.#trialEndMs !== Number.POSITIVE_INFINITY
    // With time to spare, nothing speaks against a bypass, but the journal is still questioned.
    const isWorthTrying = (this.#isDiskBusy || !this.#isBypass) && this.#heavyBytes * 2 > this.#bytes
    if (this.#bytes === 0 || (!isTrial && !isWorthTrying)) return false
    if (this.#isBypass) return this.#bypassedBytes * 2 > this.#bytes
    return this.#windows > 0 || this.#drainedBytes * 2 > this.#bytes
  }

  #count(nowMs: number, ms: number): void {
    const kept = ++this.#windows > 2 ? 1 - 1 / WINDOWS_AVERAGED : 0
    // A journaled byte is half done until it is drained.
    this.#meanBytes = this.#meanBytes * kept + (this.#bytes + this.#bypassedBytes + this.#drainedBytes) / 2
    this.#meanMs = this.#meanMs * kept + ms
    this.#meanBatches = this.#meanBatches * kept + this.#batches
    this.#meanWaitedMicros = this.#meanWaitedMicros * kept + this.#waitedMicros
    const rate = this.#meanBytes / this.#meanMs
    // Without a batch that waited for its fsync, the wait is NaN, and only the rate decides.
    const pace = { bytesPerMs: rate, waitMs: this.#meanWaitedMicros / this.#meanBatches / 1000 }
    const before = this.#beforeTrial
    if (this.#trialEndMs === Number.POSITIVE_INFINITY) {
      if (this.#isTrialDue(rate)) this.#beginTrial(nowMs, pace)
      else if (this.#isBypass && this.#weighedBytes * OUTGROWN_FACTOR < this.#bytes * this.#judgedBytesPerSync)
        this.#forget()
    } else if (this.#windows >= HOPELESS_WINDOWS && rate < before.bytesPerMs * HOPELESS_SHARE) {
      this.#pauseWindows *= PAUSE_GROWTH
      this.#endTrial(false)
    } else if (this.#windows >= TRIAL_WINDOWS) {
      this.#endTrial(this.#isBypass ? !isJournalBetter(before, pace) : isJournalBetter(pace, before))
      if (rate > before.bytesPerMs * CLEAR_WIN_FACTOR || isSooner(pace, before)) this.#pauseWindows = PAUSE_WINDOWS_MIN
    }
  }

  #isTrialDue(rate: number): boolean {
    const isLarge = this.#isBypass && this.#weighedBytes >= this.#bytes * BYTES_PER_SYNC_LARGE
    if (isLarge && this.#windows < PAUSE_WINDOWS_LARGE) return false
    // A cloud volume gets much slower when its burst credits end, and then the last result says nothing.
    const isSlower = !this.#isBypass && rate < this.#beforeTrial.bytesPerMs * HOPELESS_SHARE
    if (this.#windows >= (isSlower ? PAUSE_WINDOWS_MIN : this.#pauseWindows)) return true
    return !this.#isBypass && this.#weighedBytes > this.#bytes * this.#judgedBytesPerSync * OUTGROWN_FACTOR
  }

  #beginTrial(nowMs: number, pace: Pace): void {
    this.#beforeTrial = pace
    this.#judgedBytesPerSync = this.#weighedBytes / this.#bytes
    this.#trialEndMs = nowMs + TRIAL_MS_MAX
    this.#isBypass = !this.#isBypass
    this.#windows = 0
  }

  /** The last result was about another load. */
  #forget(): void {
    this.#pauseWindows = PAUSE_WINDOWS_MIN
    this.#windows = this.#judgedBytesPerSync = 0
  }

  #endTrial(hasWon: boolean): void {
    this.#pauseWindows = Math.min(this.#pauseWindows * PAUSE_GROWTH, hasWon ? PAUSE_WINDOWS_WON : PAUSE_WINDOWS_MAX)
    this.#trialEndMs = Number.POSITIVE_INFINITY
    if (!hasWon) this.#isBypass = !this.#isBypass
    this.#windows = 0
  }
}
