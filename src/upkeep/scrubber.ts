// Reads the sealed segments of this shard's logs again, each once in `millrace.scrub.interval.ms`, to find what the disk has
// changed in them. A segment that has no checksums yet gets them, once its batches are found whole.
//
// Owner: the shard. One segment at a time, in pieces that a tick does not feel, so many bytes a second. Damage is told, and its range is
// not read to clients any more (log/read/reader.ts), until another replica has given the bytes back (segment-repairs.ts). Nothing is cut.
import type { Disk, DiskFile } from '../lib/env.ts'
import { BatchOrder } from '../log/batch-order.ts'
import type { PartitionLog } from '../log/partition-log.ts'
import { forEachBatch } from '../log/read/segment-walk.ts'
import type { Segment } from '../log/segment/segment.ts'
import {
  BlockSums,
  checksumsBytes,
  checksumsPath,
  type Damage,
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

const LOOKED_AT_A_TICK = 2048
/** How often it is looked for segments that are due, at the least. */
const SWEEP_MS_MAX = 60_000
const PIECE_BYTES = 256 << 10
/** What a look at a sidecar counts as. */
const SIDECAR_BYTES = 16 << 10
/** The time until a repair is tried again. */
const REPAIR_AGAIN_MS = 600_000

export interface ScrubberOptions {
  disk: Disk
  fileChanges: FileChanges
  repairs: SegmentRepairs
  logs: () => ReadonlySet<PartitionLog>
  crc32c: Native['crc32c']
  intervalMs: number
  bytesPerSecondMax: number
  /** Time of day. */
  wallMs: () => number
  counters: Counters
  log: Log
  /** Has a tick run soon. */
  wake: () => void
}

export class Scrubber {
  readonly #options: ScrubberOptions
  #nextSweepMs = Number.POSITIVE_INFINITY
  /** The logs that the sweep has still to look at, null between sweeps: a set's, so a loop may leave it and come back. */
  #rest: IterableIterator<PartitionLog> | null = null
  #due: { log: PartitionLog; segment: Segment }[] = []
  #step: Promise<void> | null = null
  /** The next piece may be read from then on; who waits for it, if anybody does. */
  #pieceMs = 0
  #resume: (() => void) | null = null
  #nowMs = 0
  #isClosed = false

  constructor(options: ScrubberOptions) {
    this.#options = options
  }

  /** From here on the logs are complete. */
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

  /** A sweep goes on in the next tick. */
  get hasMore(): boolean {
    return this.#step === null && !this.#isClosed && (this.#rest !== null || this.#due.length > 0)
  }

  /** Once a tick. */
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
        // Not at once again.
        next.segment.checkedMs = wallMs()
        log.error({ err: error }, `${next.segment.path} cannot be read to be checked`)
      })
      .finally(() => {
        this.#step = null
        wake()
      })
  }

  get #sweepMs(): number {
    return Math.min(SWEEP_MS_MAX, this.#options.intervalMs)
  }

  /** Looks at some more logs for segments that were not read for so long. */
  #sweep(nowMs: number): void {
    if (this.#rest === null) {
      if (nowMs < this.#nextSweepMs) return
      this.#nextSweepMs = nowMs + this.#sweepMs
      this.#rest = this.#options.logs().values()
    }
    const beforeMs = this.#options.wallMs() - this.#options.intervalMs
    let count = 0
    for (const log of this.#rest) {
      for (let i = 0; i < log.segments.length - 1; i++) {
        const segment = log.segments[i]!
        const isAtRest = segment.syncedBytes === segment.appendedBytes && segment.appendedBytes > 0
        if (isAtRest && segment.checkedMs <= beforeMs) this.#due.push({ log, segment })
      }
      if (++count === LOOKED_AT_A_TICK || this.#due.length >= LOOKED_AT_A_TICK) return
    }
    this.#rest = null
  }

  async #scrub(log: PartitionLog, segment: Segment): Promise<void> {
    const { disk, fileChanges, wallMs, intervalMs, counters, crc32c } = this.#options
    if (segment.isGone) return
    await this.#turn(SIDECAR_BYTES)
    // Compaction may still be putting it in the place of others.
    await segment.arrival
    const file = await disk.open(segment.path, 'read')
    try {
      const modifiedMs = await file.modifiedMs()
      const known = await readChecksums(disk, segment, modifiedMs, crc32c)
      // Of a run before this one.
      if (known !== null && known.checkedMs > wallMs() - intervalMs && known.checkedMs <= wallMs()) {
        segment.checkedMs = known.checkedMs
        return
      }
      const sums = new BlockSums(segment.appendedBytes, crc32c)
      const read = this.#pacedReader(file, sums)
      const damages = await (known === null
        ? this.#walk(log, segment, read)
        : this.#compare(segment, read, sums, known))
      if (this.#isClosed || segment.isGone) return
      segment.checkedMs = wallMs()
      counters.add(COUNTER.scrubbedBytes, segment.appendedBytes)
      if (damages.length > 0) {
        this.#tell(segment, damages)
        await this.#repair(log, segment, damages, known)
      }
      // Its directory may be another topic's as soon as it is gone.
      else await fileChanges.run(log, () => this.#writeChecksums(segment, modifiedMs, sums.blocks))
    } finally {
      await file.close()
    }
  }

  /** Every block against its checksum. */
  async #compare(
    segment: Segment,
    read: DiskFile['read'],
    sums: BlockSums,
    known: SegmentChecksums,
  ): Promise<Damage[]> {
    const piece = new Uint8Array(PIECE_BYTES)
    for (let position = 0; position < segment.appendedBytes && !this.#isClosed; position += PIECE_BYTES) {
      await read(piece, position)
    }
    return differences(known, sums.blocks)
  }

  /** Batch by batch, as nothing is known of the blocks. */
  async #walk({ partition, hasGaps }: PartitionLog, segment: Segment, read: DiskFile['read']): Promise<Damage[]> {
    const { crc32c } = this.#options
    const order = new BatchOrder(segment.baseOffset, partition.leaderEpoch, hasGaps)
    const damages: Damage[] = []
    let position = 0
    const end = await forEachBatch({ read }, 0, segment.appendedBytes, {
      mayFollow: (view, at) => !this.#isClosed && order.refusal(view, at) === null,
      onBatch: (bytes, view, at) => {
        if (!isBatchIntact(bytes, crc32c)) damages.push({ from: position, to: position + bytes.length })
        order.take(view, at)
        position += bytes.length
        return true
      },
    })
    // Where the next batch begins is not known then.
    if (end < segment.appendedBytes) damages.push({ from: end, to: segment.appendedBytes })
    return damages
  }

  #tell(segment: Segment, damages: readonly Damage[]): void {
    const { log, counters } = this.#options
    if (segment.damages === null) counters.add(COUNTER.damagedSegments, 1)
    segment.damages = damages
    const ranges = damages.map(({ from, to }) => `${from}-${to}`).join(', ')
    log.error({ path: segment.path, ranges }, 'a segment is damaged on the disk: these bytes are not what was written')
  }

  /** Another replica may have what was there. */
  async #repair(
    partition: PartitionLog,
    segment: Segment,
    damages: readonly Damage[],
    known: SegmentChecksums | null,
  ): Promise<void> {
    const { repairs, counters, log, wallMs, intervalMs } = this.#options
    if (!repairs.isPossible(partition)) return
    const broker = await repairs.repair(partition, segment, damages, known)
    if (this.#isClosed || segment.isGone) return
    if (broker === null) {
      segment.checkedMs = wallMs() - intervalMs + Math.min(intervalMs, REPAIR_AGAIN_MS)
      log.error({ path: segment.path }, 'no other replica has given back what the disk has changed: it is tried again')
      return
    }
    segment.damages = null
    // It is read once more soon, and gets new checksums.
    segment.checkedMs = 0
    counters.add(COUNTER.repairedSegments, 1)
    log.info({ path: segment.path, broker }, 'a damaged segment is whole again: another replica had its records')
  }

  /** A reader that waits its turn, and sums up what it reads. */
  #pacedReader(file: DiskFile, sums: BlockSums): DiskFile['read'] {
    return async (into, position) => {
      let filled = 0
      while (filled < into.length) {
        const piece = into.subarray(filled, filled + PIECE_BYTES)
        await this.#turn(piece.length)
        const read = await file.read(piece, position + filled)
        sums.take(piece.subarray(0, read), position + filled)
        filled += read
        if (read < piece.length) break
      }
      return filled
    }
  }

  /** Resolves when so many bytes may be read. */
  async #turn(bytes: number): Promise<void> {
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
