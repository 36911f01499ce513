// Decides how many bytes a log must have waiting to be written once, which means straight to its segment with an fsync.
// With fewer bytes its batches go inline: into the journal now, and into the segment later. commits.ts reads `bytes`.
//
// Writing once saves the disk the second copy of the bytes, and costs it the fsync of one more file. If the disk is the
// bottleneck, that pays from the size that the disk can write in the time of such an fsync:
//
//   threshold = the disk's speed * the time of an fsync
//
// If the disk keeps up, the CPU is the limit, and the threshold is a constant. One constant for all disks would not do,
// because the break-even size ranges from tens of kilobytes on a slow SSD to a megabyte on a spinning disk. Trying both
// ways in turn and comparing their throughput was done before, and sometimes chose the slower one.
//
// Both factors are measured from the writes that the shard does anyway, in windows during which the disk was busy:
//
// - The journal's large writes and their drains show the speed.
// - The segments that are written once show what an fsync costs beyond the time for its bytes. That is much on a
//   spinning disk, and on a volume that allows few operations.
//
// The other shards of the log directory have the same disk, so their writes count too. Each shard would otherwise take
// its share of the speed for the whole, and fsync a file for far too few bytes.
//
// Each way of writing shows only one of the factors. So a measurement expires: the way of writing that it leads to may
// never show that the disk has changed.
//
// Pure. The shard reports its writes, and storage.ts calls `run` once a tick.
import { KIB } from '../../../base/lib/units.ts'

/**
 * The threshold on a disk that keeps up. On XFS, a segment's fsync was measured to cost as much CPU as the second copy
 * of half a megabyte, and writes of that size were still faster inline.
 */
const USUAL_THRESHOLD_BYTES = 1024 * KIB
/**
 * The lowest threshold. An fsync also writes the file's last block again, and its inode. Below this size, that eats a
 * third of the saving.
 */
const THRESHOLD_BYTES_MIN = 30 * KIB
/** From this speed on, which is 800 MB/s, a shard runs out of CPU before its disk runs out of bandwidth. */
const FAST_DISK_BYTES_PER_MICRO = 800
/**
 * No fsync counts as cheaper than this, and it is assumed until there is a measurement. On a virtual SSD, an fsync that
 * shares a sync round with others was measured to take this long.
 */
const FSYNC_MICROS_MIN = 150

/**
 * Only a journal write of this size counts as time in which the disk was busy. A smaller one shows the disk's latency
 * and not its speed. The size was chosen, not measured.
 */
const LARGE_WRITE_BYTES = 128 * KIB
/** Volumes enforce their limits in slices of up to 100 ms, so a window was chosen to span several slices. */
const WINDOW_MS = 500
/**
 * The disk counts as the bottleneck if it is busy for this share of a window. The share was chosen well below 1,
 * because even a shard that waits for its disk needs some time between two writes.
 */
const BUSY_SHARE = 2 / 3
/**
 * A window that is busy with fewer writes than this had a stall, which says nothing about the time after it. The number
 * was chosen, not measured.
 */
const WINDOW_WRITES_MIN = 4
/**
 * A measurement counts for this long. A disk that is always short of bandwidth then spends one window on inline writes
 * to measure its speed again, which costs about 1 % of its throughput.
 */
const EXPIRY_MS = 30_000

const UNKNOWN_SPEED = Number.POSITIVE_INFINITY

/** These totals never fall. */
export interface DiskWork {
  readonly writtenBytes: number
  readonly onceWrites: number
}

const NO_WORK: DiskWork = { writtenBytes: 0, onceWrites: 0 }

/** A window counts the disk's work since `beganMs`. */
class MeasurementWindow {
  /** All bytes of batches that went to the journal or to segments. */
  writtenBytes = 0
  largeJournalWrites = 0
  largeJournalWriteMicros = 0
  /** The number of times that a log was written once. Each counts as one fsync. */
  onceWrites = 0
  onceWriteMicros = 0
  readonly beganMs: number

  constructor(beganMs: number) {
    this.beganMs = beganMs
  }
}

export class OnceThreshold {
  /** A log with at least this many bytes waiting is written once. */
  bytes: number
  readonly #isFixed: boolean
  readonly #workOfOthers: () => DiskWork
  #others = NO_WORK
  #window = new MeasurementWindow(Number.NEGATIVE_INFINITY)
  #diskBytesPerMicro = UNKNOWN_SPEED
  #speedExpiresMs = 0
  #fsyncMicros = FSYNC_MICROS_MIN
  #fsyncExpiresMs = 0
  /** The cost of an fsync in the last window that has measured it. */
  #previousFsyncMicros = FSYNC_MICROS_MIN

  /**
   * `fixedBytes` is the value of `millrace.write.once.bytes`, or null if the operator has not set it. `workOfOthers`
   * returns that of the directory's other shards.
   */
  constructor(fixedBytes: number | null, workOfOthers = () => NO_WORK) {
    this.#workOfOthers = workOfOthers
    this.bytes = fixedBytes ?? USUAL_THRESHOLD_BYTES
    this.#isFixed = fixedBytes !== null
  }

  /** Reports that the disk has written and fsynced a journal write in `micros`. */
  onJournalWrite(bytes: number, micros: number): void {
    const window = this.#window
    window.writtenBytes += bytes
    if (bytes < LARGE_WRITE_BYTES) return

    window.largeJournalWrites++
    window.largeJournalWriteMicros += micros
  }

  /** Reports bytes that went to a segment, whether they were drained or written once. */
  onSegmentWrite(bytes: number): void {
    this.#window.writtenBytes += bytes
  }

  /** Reports that a log was written once. If such writes overlap, `micros` counts from the end of the previous one. */
  onWrittenOnce(micros: number): void {
    this.#window.onceWrites++
    this.#window.onceWriteMicros += micros
  }

  /** Updates `bytes` if the window has ended, and begins the next window. Called once a tick. */
  run(nowMs: number): void {
    if (this.#isFixed || nowMs - this.#window.beganMs < WINDOW_MS) return

    this.#measure(this.#window, nowMs)
    this.#window = new MeasurementWindow(nowMs)

    if (nowMs >= this.#speedExpiresMs) this.#diskBytesPerMicro = UNKNOWN_SPEED
    if (nowMs >= this.#fsyncExpiresMs) this.#fsyncMicros = FSYNC_MICROS_MIN
    this.bytes = this.#thresholdBytes()
  }

  #thresholdBytes(): number {
    // An unknown speed counts as fast, because no recent window has shown the disk to be the bottleneck.
    if (this.#diskBytesPerMicro >= FAST_DISK_BYTES_PER_MICRO) return USUAL_THRESHOLD_BYTES

    const breakEvenBytes = Math.round(this.#diskBytesPerMicro * this.#fsyncMicros)
    return Math.max(breakEvenBytes, THRESHOLD_BYTES_MIN)
  }

  #measure(window: MeasurementWindow, nowMs: number): void {
    const windowMicros = (nowMs - window.beganMs) * 1000
    const busyMicrosMin = windowMicros * BUSY_SHARE
    const wasBusyWritingOnce = window.onceWriteMicros >= busyMicrosMin && window.onceWrites >= WINDOW_WRITES_MIN
    const wasBusyWithJournal =
      window.largeJournalWriteMicros >= busyMicrosMin && window.largeJournalWrites >= WINDOW_WRITES_MIN

    const before = this.#others
    this.#others = this.#workOfOthers()
    window.writtenBytes += this.#others.writtenBytes - before.writtenBytes
    window.onceWrites += this.#others.onceWrites - before.onceWrites

    if (wasBusyWritingOnce) this.#measureFsyncCost(window, nowMs)
    else if (wasBusyWithJournal) this.#measureSpeed(window, nowMs)
  }

  /** The drained bytes count too, because a journal write waits for the drains that the disk was given before it. */
  #measureSpeed(window: MeasurementWindow, nowMs: number): void {
    this.#diskBytesPerMicro = window.writtenBytes / window.largeJournalWriteMicros
    this.#speedExpiresMs = nowMs + EXPIRY_MS
  }

  #measureFsyncCost(window: MeasurementWindow, nowMs: number): void {
    // Without the speed, the time for the bytes would count as time for their fsyncs.
    if (this.#diskBytesPerMicro === UNKNOWN_SPEED) return

    const transferMicros = window.writtenBytes / this.#diskBytesPerMicro
    const measuredMicros = (window.onceWriteMicros - transferMicros) / window.onceWrites
    const fsyncMicros = Math.max(measuredMicros, FSYNC_MICROS_MIN)

    // A high cost raises the threshold, which ends the very writes that could correct it. One slow window would then
    // decide until the expiry. That is why a high cost counts only if two measurements in a row show it.
    this.#fsyncMicros = Math.min(fsyncMicros, this.#previousFsyncMicros)
    this.#previousFsyncMicros = fsyncMicros
    this.#fsyncExpiresMs = nowMs + EXPIRY_MS
  }
}
