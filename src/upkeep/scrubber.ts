// Rereads each sealed segment of this shard once every `millrace.scrub.interval.ms`, to find corruption on disk. A
// segment without checksums gets them once its batches are found intact.
//
// Owner: the shard. It reads one segment at a time, throttled, in pieces too small to delay a tick. Corruption is
// logged, and fetches of its range fail (log/read/reader.ts) until it is repaired from another replica
// (segment-repairs.ts). Nothing is truncated.
import type { Disk, DiskFile } from '../lib/env.ts'
import { BatchOrder } from '../log/batch-order.ts'
import type { PartitionLog } from '../log/partition-log.ts'
import { forEachBatch } from '../log/read/segment-walk.ts'
import type { CorruptRange, Segment } from '../log/segment/segment.ts'
import {
  BlockSums,
  checksumsBytes,
  checksumsPath,
  differences,
  encodeChecksums,
  readChecksums,
  type SegmentChecksums,
} from '../log/segment/segment-checksums.ts'
import type { Native } from '../native/contract.ts'
import { COUNTER, type Counters } from '../observe/counters.ts'
import type { Log } from '../observe/log.ts'
import type { FileChanges } from '../storage/disk/file-changes.ts'
import { isBatchIntact } from '../wire/record-batch.ts'
import type { SegmentRepairs } from './segment-repairs.ts'

const LOGS_PER_TICK = 2048
/** The longest interval between two searches for segments that are due. */
const SWEEP_MS_MAX = 60_000
const PIECE_BYTES = 256 << 10
/** The throttle charges this much for reading a checksum file. */
const SIDECAR_BYTES = 16 << 10
/** The backoff after a failed repair. */
const REPAIR_BACKOFF_MS = 600_000

export interface ScrubberOptions {
  disk: Disk
  fileChanges: FileChanges
  repairs: SegmentRepairs
  logs: () => ReadonlySet<PartitionLog>
  crc32c: Native['crc32c']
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
    return Math.min(SWEEP_MS_MAX, this.#options.intervalMs)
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
      for (let i = 0; i < log.segments.length - 1; i++) {
        const segment = log.segments[i]!
        const isSynced = segment.syncedBytes === segment.appendedBytes && segment.appendedBytes > 0
        if (isSynced && segment.checkedMs <= beforeMs) this.#due.push({ log, segment })
      }
      if (++count === LOGS_PER_TICK || this.#due.length >= LOGS_PER_TICK) return
    }
    this.#remaining = null
  }

  async #scrub(log: PartitionLog, segment: Segment): Promise<void> {
    const { disk, fileChanges, wallMs, intervalMs, counters, crc32c } = this.#options
    if (segment.isGone) return
    await this.#throttle(SIDECAR_BYTES)
    // Compaction may still be swapping it in.
    await segment.arrival
    const file = await disk.open(segment.path, 'read')
    try {
      const modifiedMs = await file.modifiedMs()
      const known = await readChecksums(disk, segment, modifiedMs, crc32c)
      // An earlier run has checked it recently.
      if (known !== null && known.checkedMs > wallMs() - intervalMs && known.checkedMs <= wallMs()) {
        segment.checkedMs = known.checkedMs
        return
      }
      const sums = new BlockSums(segment.appendedBytes, crc32c)
      const read = this.#throttledReader(file, sums)
      const corruptions = await (known === null
        ? this.#walk(log, segment, read)
        : this.#compare(segment, read, sums, known))
      if (this.#isClosed || segment.isGone) return
      segment.checkedMs = wallMs()
      counters.add(COUNTER.scrubbedBytes, segment.appendedBytes)
      if (corruptions.length > 0) {
        this.#report(segment, corruptions)
        await this.#repair(log, segment, corruptions, known)
      }
      // Once the segment is gone, its directory may belong to another topic.
      else await fileChanges.run(log, () => this.#writeChecksums(segment, modifiedMs, sums.blocks))
    } finally {
      await file.close()
    }
  }

  /** Compares every block with its checksum. */
  async #compare(
    segment: Segment,
    read: DiskFile['read'],
    sums: BlockSums,
    known: SegmentChecksums,
  ): Promise<CorruptRange[]> {
    const piece = new Uint8Array(PIECE_BYTES)
    for (let position = 0; position < segment.appendedBytes && !this.#isClosed; position += PIECE_BYTES) {
      await read(piece, position)
    }
    return differences(known, sums.blocks)
  }

  /** Validates batch by batch, for a segment without block checksums. */
  async #walk({ partition, hasGaps }: PartitionLog, segment: Segment, read: DiskFile['read']): Promise<CorruptRange[]> {
    const { crc32c } = this.#options
    const order = new BatchOrder(segment.baseOffset, partition.leaderEpoch, hasGaps)
    const corruptions: CorruptRange[] = []
    let position = 0
    const end = await forEachBatch({ read }, 0, segment.appendedBytes, {
      mayFollow: (view, at) => !this.#isClosed && order.validate(view, at) === null,
      onBatch: (bytes, view, at) => {
        if (!isBatchIntact(bytes, crc32c)) corruptions.push({ from: position, to: position + bytes.length })
        order.take(view, at)
        position += bytes.length
        return true
      },
    })
    // The start of the next batch is unknown, so the whole rest counts as corrupt.
    if (end < segment.appendedBytes) corruptions.push({ from: end, to: segment.appendedBytes })
    return corruptions
  }

  #report(segment: Segment, corruptions: readonly CorruptRange[]): void {
    const { log, counters } = this.#options
    if (segment.corruptRanges === null) counters.add(COUNTER.damagedSegments, 1)
    segment.corruptRanges = corruptions
    const ranges = corruptions.map(({ from, to }) => `${from}-${to}`).join(', ')
    log.error({ path: segment.path, ranges }, 'a segment is corrupt on disk: these bytes differ from what was written')
  }

  /** Tries to repair the segment from another replica. */
  async #repair(
    partition: PartitionLog,
    segment: Segment,
    corruptions: readonly CorruptRange[],
    known: SegmentChecksums | null,
  ): Promise<void> {
    const { repairs, counters, log, wallMs, intervalMs } = this.#options
    if (!repairs.isPossible(partition)) return
    const broker = await repairs.repair(partition, segment, corruptions, known)
    if (this.#isClosed || segment.isGone) return
    if (broker === null) {
      segment.checkedMs = wallMs() - intervalMs + Math.min(intervalMs, REPAIR_BACKOFF_MS)
      log.error({ path: segment.path }, 'no other replica could repair a corrupt segment: will retry')
      return
    }
    segment.corruptRanges = null
    // It is read once more soon, and gets new checksums.
    segment.checkedMs = 0
    counters.add(COUNTER.repairedSegments, 1)
    log.info({ path: segment.path, broker }, 'a corrupt segment was repaired from another replica')
  }

  /** Returns a throttled reader that feeds what it reads into `sums`. */
  #throttledReader(file: DiskFile, sums: BlockSums): DiskFile['read'] {
    return async (into, position) => {
      let filled = 0
      while (filled < into.length) {
        const piece = into.subarray(filled, filled + PIECE_BYTES)
        await this.#throttle(piece.length)
        const read = await file.read(piece, position + filled)
        sums.take(piece.subarray(0, read), position + filled)
        filled += read
        if (read < piece.length) break
      }
      return filled
    }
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
    const file = await disk.open(checksumsPath(segment), 'write')
    try {
      await file.write(encodeChecksums({ segmentBytes, modifiedMs, checkedMs, blocks }, crc32c), 0)
      await file.truncate(checksumsBytes(segmentBytes))
    } finally {
      await file.close()
    }
  }
}
