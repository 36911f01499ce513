// Rereads each segment of this shard once every `millrace.scrub.interval.ms`, to find damage that no reader has met. A
// sealed segment gets block checksums once its batches are found intact.
//
// Owner: the shard. It reads one segment at a time, throttled, in pieces too small to delay a tick. It only suspects:
// repair/inspector.ts decides.
import type { Disk, DiskFile } from '../../base/lib/env.ts'
import type { Native } from '../../base/native/contract.ts'
import { COUNTER, type Counters } from '../../base/observe/counters.ts'
import type { Log } from '../../base/observe/log.ts'
import type { PartitionLog } from '../log/partition-log.ts'
import type { Segment } from '../log/segment/segment.ts'
import { checksumsPath, encodeChecksums, readChecksums } from '../log/segment/segment-checksums.ts'
import { writeSpareFile } from '../log/segment/spare-file.ts'
import type { FileChanges } from '../shard-storage/disk/file-changes.ts'
import type { Inspector } from './repair/inspector.ts'
import { faultOfFile, inspectSegment, isFinal, openIfThere, type SegmentFile } from './repair/segment-inspection.ts'

const LOGS_PER_TICK = 2048
/** The longest interval between two searches for segments that are due. */
const SWEEP_MS_MAX = 60_000
/** An interval has at least this many searches, so that no segment is read much later than it is due. */
const SWEEPS_MIN = 4
const PIECE_BYTES = 256 << 10
/** The throttle charges this much for reading a checksum file. */
const SIDECAR_BYTES = 16 << 10

export interface ScrubberOptions {
  disk: Disk
  fileChanges: FileChanges
  inspector: Pick<Inspector, 'inspect'>
  logs: () => ReadonlySet<PartitionLog>
  crc32c: Native['crc32c']
  evictFile: Native['evictFile']
  intervalMs: number
  bytesPerSecondMax: number
  /** The wall-clock time. */
  wallMs: () => number
  counters: Counters
  log: Log
  /** Schedules a tick. */
  wake: () => void
}

export class Scrubber {
  readonly #options: ScrubberOptions
  #nextSweepMs = Number.POSITIVE_INFINITY
  /** The logs that the sweep has yet to visit; null between sweeps. The iterator survives across ticks. */
  #remaining: IterableIterator<PartitionLog> | null = null
  #due: { log: PartitionLog; segment: Segment }[] = []
  #step: Promise<void> | null = null
  /** The time from which the next piece may be read. `#resume` wakes the read that waits for it. */
  #pieceMs = 0
  #resume: (() => void) | null = null
  #nowMs = 0
  #isClosed = false

  constructor(options: ScrubberOptions) {
    this.#options = options
  }

  /** Called once the logs are recovered. */
  open(nowMs: number): void {
    if (this.#options.intervalMs >= 0) this.#nextSweepMs = nowMs + this.#sweepMs
  }

  /** Resolves when nothing is read any more. */
  async close(): Promise<void> {
    this.#isClosed = true
    this.#nextSweepMs = Number.POSITIVE_INFINITY
    this.#resume?.()
    await this.#step
  }

  nextDeadlineMs(): number {
    if (this.#resume !== null) return this.#pieceMs
    return this.#step === null && !this.hasMore ? this.#nextSweepMs : Number.POSITIVE_INFINITY
  }

  /** Whether a sweep continues in the next tick. */
  get hasMore(): boolean {
    return this.#step === null && !this.#isClosed && (this.#remaining !== null || this.#due.length > 0)
  }

  /** Called once a tick. */
  run(nowMs: number): void {
    this.#nowMs = nowMs
    if (this.#resume !== null && nowMs >= this.#pieceMs) this.#resume()
    if (this.#step !== null || this.#isClosed) return
    if (this.#due.length === 0) this.#sweep(nowMs)
    const next = this.#due.pop()
    if (next === undefined) return
    const { log, wallMs, wake } = this.#options
    this.#step = this.#scrub(next.log, next.segment)
      .catch((error: Error) => {
        // The retry waits for the next interval.
        next.segment.checkedMs = wallMs()
        log.error({ err: error }, `${next.segment.path} cannot be read for scrubbing`)
      })
      .finally(() => {
        this.#step = null
        wake()
      })
  }

  get #sweepMs(): number {
    return Math.min(SWEEP_MS_MAX, this.#options.intervalMs / SWEEPS_MIN)
  }

  /** Searches some more logs for segments that are due. */
  #sweep(nowMs: number): void {
    if (this.#remaining === null) {
      if (nowMs < this.#nextSweepMs) return
      this.#nextSweepMs = nowMs + this.#sweepMs
      this.#remaining = this.#options.logs().values()
    }
    const beforeMs = this.#options.wallMs() - this.#options.intervalMs
    let count = 0
    for (const log of this.#remaining) {
      for (const segment of log.segments) {
        const isDue = segment.checkedMs <= beforeMs || (segment.awaitsChecksums && isFinal(log, segment))
        if (isDue && (segment.drainedBytes > 0 || isFinal(log, segment))) this.#due.push({ log, segment })
      }
      if (++count === LOGS_PER_TICK || this.#due.length >= LOGS_PER_TICK) return
    }
    this.#remaining = null
  }

  async #scrub(log: PartitionLog, segment: Segment): Promise<void> {
    const { disk, inspector, wallMs } = this.#options
    segment.awaitsChecksums = false
    if (segment.isGone) return
    await this.#throttle(SIDECAR_BYTES)
    // Compaction may still be swapping it in.
    await segment.arrival
    if (segment.isGone || log.damage?.segments.has(segment.baseOffset)) return

    const isUsable = (await faultOfFile(disk, log, segment, this.#options.crc32c)) === null
    const file = isUsable ? await openIfThere(disk, segment) : null
    const looksIntact = file !== null && (await this.#read(log, segment, file).finally(() => file.close()))
    if (looksIntact) return
    segment.checkedMs = wallMs()
    await inspector.inspect(log, segment)
  }

  /** Resolves to false if the segment or its indexes look damaged. */
  async #read(log: PartitionLog, segment: Segment, file: DiskFile): Promise<boolean> {
    const { disk, fileChanges, wallMs, intervalMs, counters, crc32c } = this.#options
    const wasFinal = isFinal(log, segment)
    const { drainedBytes } = segment
    const modifiedMs = await file.modifiedMs()
    const known = wasFinal ? await readChecksums(disk, segment, modifiedMs, crc32c).catch(() => null) : null
    // An earlier run has checked it recently.
    if (known !== null && known.checkedMs > wallMs() - intervalMs && known.checkedMs <= wallMs()) {
      segment.checkedMs = known.checkedMs
      return true
    }

    // The disk is tested, and not the page cache. A segment that has just been sealed keeps its pages for its readers.
    if (known !== null || !wasFinal) this.#options.evictFile(file.descriptor)
    const isDone = () => this.#isClosed || segment.isGone
    const findings = await inspectSegment(log, segment, this.#throttled(file), { disk, crc32c, isDone })
    if (isDone()) return true
    counters.add(COUNTER.scrubbedBytes, drainedBytes)
    if (findings.fault !== null || findings.indexFault !== null) return false

    segment.checkedMs = wallMs()
    segment.awaitsChecksums = !wasFinal
    // Once the segment is gone, its directory may belong to another topic.
    if (wasFinal) await fileChanges.run(log, () => this.#writeChecksums(segment, modifiedMs, findings.blocks))
    return true
  }

  #throttled(file: DiskFile): SegmentFile {
    const read: DiskFile['read'] = async (into, position) => {
      let filled = 0
      while (filled < into.length) {
        const piece = into.subarray(filled, filled + PIECE_BYTES)
        await this.#throttle(piece.length)
        const pieceBytes = await file.read(piece, position + filled)
        filled += pieceBytes
        if (pieceBytes < piece.length) break
      }
      return filled
    }
    return { read, modifiedMs: () => file.modifiedMs() }
  }

  /** Resolves when this many bytes may be read. */
  async #throttle(bytes: number): Promise<void> {
    if (this.#isClosed) return
    if (this.#nowMs < this.#pieceMs) {
      await new Promise<void>((resolve) => {
        this.#resume = resolve
        this.#options.wake()
      })
      this.#resume = null
    }
    this.#pieceMs = Math.max(this.#pieceMs, this.#nowMs) + (bytes * 1000) / this.#options.bytesPerSecondMax
  }

  async #writeChecksums(segment: Segment, modifiedMs: number, blocks: Uint32Array): Promise<void> {
    if (segment.isGone) return
    const { disk, crc32c } = this.#options
    const { appendedBytes: segmentBytes, checkedMs } = segment
    await writeSpareFile(
      disk,
      checksumsPath(segment),
      encodeChecksums({ segmentBytes, modifiedMs, checkedMs, blocks }, crc32c),
    )
  }
}
