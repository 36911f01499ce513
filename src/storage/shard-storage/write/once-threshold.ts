// Says how many bytes a partition must have waiting to be written once.
//
// Pure. Writing once saves the disk a copy of the bytes, and costs it the fsync of one more file. So on a disk that is
// the bottleneck, it pays from the size that the disk writes in the time of such an fsync. Both are measured from the
// writes that the shard does anyway, in windows during which the disk was busy:
//
//   - The journal's large writes and their drains show the speed.
//   - The segment writes of commits.ts show what an fsync costs beyond the time for its bytes. That is much on a
//     spinning disk, and on a volume that allows few operations.
//
// A measurement expires, because the way of writing that it leads to may never show that the disk has changed.
import { KIB } from '../../../base/lib/units.ts'

/**
 * The threshold on a disk that keeps up. The CPU decides there. On XFS, a segment's fsync was measured to cost as much
 * CPU as the second copy of half a megabyte, and writes of that size were still faster inline.
 */
const BYTES_USUAL = 1024 * KIB
/** From this speed on, which is 800 MB/s, a shard runs out of CPU before its disk runs out of bandwidth. */
const FAST_BYTES_PER_MICRO = 800
/** An fsync also writes the file's last block again, and its inode. Below this size that eats a third of the saving. */
const BYTES_MIN = 30 * KIB
/** No fsync counts as cheaper. On a virtual SSD, one that shares a round with others was measured to take this long. */
const FSYNC_MICROS_MIN = 150

/** A smaller journal write shows the disk's latency and not its speed. */
const LARGE_WRITE_BYTES = 128 * KIB
/** Volumes enforce their limits in slices of up to 100 ms, so a window spans several. */
const WINDOW_MS = 500
/** The disk is the bottleneck if it is busy for this share of a window. The shard needs the rest between its writes. */
const BUSY_SHARE = 2 / 3
/** A window with fewer writes had a stall, which says nothing about the time after it. */
const WINDOW_WRITES_MIN = 4
/** A disk that is always short of bandwidth spends one window in this time on a new measurement, which costs 1 %. */
const EXPIRY_MS = 30_000

/** What the disk has done since the window began. */
class Window {
  bytes = 0
  journalWrites = 0
  journalMicros = 0
  fsyncs = 0
  onceMicros = 0
  readonly beganMs: number

  constructor(beganMs: number) {
    this.beganMs = beganMs
  }
}

export class OnceThreshold {
  /** A partition with at least this many bytes waiting is written once. */
  bytes: number
  readonly #isFixed: boolean
  #window = new Window(Number.NEGATIVE_INFINITY)
  #bytesPerMicro = Number.POSITIVE_INFINITY
  #speedExpiresMs = 0
  #fsyncMicros = FSYNC_MICROS_MIN
  #fsyncExpiresMs = 0
  /** A high cost ends the writes that measure it, and so it stays. It counts only if two windows in a row show it. */
  #lastWindowFsyncMicros = FSYNC_MICROS_MIN

  /** `fixedBytes` is the operator's choice, or null. */
  constructor(fixedBytes: number | null) {
    this.bytes = fixedBytes ?? BYTES_USUAL
    this.#isFixed = fixedBytes !== null
  }

  /** Reports that the disk has written and fsynced a journal write in `micros`. */
  onJournalWrite(bytes: number, micros: number): void {
    const window = this.#window
    window.bytes += bytes
    if (bytes < LARGE_WRITE_BYTES) return
    window.journalWrites++
    window.journalMicros += micros
  }

  /** Reports bytes that went to a segment, by a drain or written once. */
  onSegmentWrite(bytes: number): void {
    this.#window.bytes += bytes
  }

  /** Reports that a log was written once. `micros` counts from when the previous such write ended, if they overlap. */
  onWrittenOnce(micros: number): void {
    this.#window.fsyncs++
    this.#window.onceMicros += micros
  }

  /** Called once a tick. */
  run(nowMs: number): void {
    if (this.#isFixed || nowMs - this.#window.beganMs < WINDOW_MS) return
    this.#measure(this.#window, nowMs)
    this.#window = new Window(nowMs)
    if (nowMs >= this.#speedExpiresMs) this.#bytesPerMicro = Number.POSITIVE_INFINITY
    if (nowMs >= this.#fsyncExpiresMs) this.#fsyncMicros = FSYNC_MICROS_MIN

    const breakEven = Math.max(Math.round(this.#bytesPerMicro * this.#fsyncMicros), BYTES_MIN)
    this.bytes = this.#bytesPerMicro >= FAST_BYTES_PER_MICRO ? BYTES_USUAL : breakEven
  }

  #measure({ beganMs, bytes, journalWrites, journalMicros, fsyncs, onceMicros }: Window, nowMs: number): void {
    const busyMicros = (nowMs - beganMs) * 1000 * BUSY_SHARE
    if (onceMicros >= busyMicros && fsyncs >= WINDOW_WRITES_MIN) {
      // Without the speed, the time for the bytes would count as that of their fsyncs.
      if (this.#bytesPerMicro === Number.POSITIVE_INFINITY) return
      const fsyncMicros = Math.max((onceMicros - bytes / this.#bytesPerMicro) / fsyncs, FSYNC_MICROS_MIN)
      this.#fsyncMicros = Math.min(fsyncMicros, this.#lastWindowFsyncMicros)
      this.#lastWindowFsyncMicros = fsyncMicros
      this.#fsyncExpiresMs = nowMs + EXPIRY_MS
    } else if (journalMicros >= busyMicros && journalWrites >= WINDOW_WRITES_MIN) {
      this.#bytesPerMicro = bytes / journalMicros
      this.#speedExpiresMs = nowMs + EXPIRY_MS
    }
  }
}
