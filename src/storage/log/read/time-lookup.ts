// Finds offsets by time (ListOffsets): the first record whose timestamp is not below a target.
//
// Owner: the shard of the partition. A background thread decompresses batches. If one cannot be decompressed, the
// result is its first offset and its largest timestamp.
import pLimit from 'p-limit'
import { LIMITS } from '../../../base/config/limits.ts'
import type { Disk, DiskFile } from '../../../base/lib/env.ts'
import type { ArenaView } from '../../../base/memory/arena.ts'
import type { DescriptorHolds } from '../../../base/memory/descriptor-holds.ts'
import { batchBaseOffset, batchMaxTimestamp } from '../../../base/wire/record-batch.ts'
import type { Batch } from '../batch.ts'
import type { PartitionLog } from '../partition-log.ts'
import { batchHeaders, type Indexes } from '../segment/index-files.ts'
import type { LoadedIndexes } from '../segment/loaded-indexes.ts'
import type { Segment } from '../segment/segment.ts'
import type { SegmentFiles } from '../segment/segment-files.ts'
import { findRecord, isSearchLong, type RecordSearch, type TimedOffset } from './record-search.ts'

const LOOKUPS_AT_ONCE = 64

/** Searches a compressed batch on another thread. */
export type SearchInBackground = (search: RecordSearch) => Promise<TimedOffset | null>

export class TimeLookup {
  readonly #disk: Disk
  readonly #files: SegmentFiles
  readonly #arenas: readonly ArenaView[]
  readonly #holds: DescriptorHolds
  readonly #indexes: LoadedIndexes
  readonly #search: SearchInBackground
  /** Lookups are limited, because each may hold a file. */
  readonly #lookups = pLimit(LOOKUPS_AT_ONCE)

  constructor(
    disk: Disk,
    files: SegmentFiles,
    arenas: readonly ArenaView[],
    holds: DescriptorHolds,
    indexes: LoadedIndexes,
    search: SearchInBackground,
  ) {
    this.#disk = disk
    this.#files = files
    this.#arenas = arenas
    this.#holds = holds
    this.#indexes = indexes
    this.#search = search
  }

  /**
   * The first record with a timestamp of at least `timestamp`, from the log's start on; null if there is none. It may
   * be beyond the high watermark.
   */
  find(log: PartitionLog, timestamp: number): Promise<TimedOffset | null> {
    return this.#lookups(() => this.#undisturbed(log, () => this.#find(log, timestamp)))
  }

  /** The first record that has the largest timestamp of all before `end`; null if there is none. */
  findLargest(log: PartitionLog, end: number): Promise<TimedOffset | null> {
    return this.#lookups(() => this.#undisturbed(log, () => this.#findLargest(log, end)))
  }

  /** Repeats the lookup if segments were replaced meanwhile, because it may have missed some. */
  async #undisturbed<Found>(log: PartitionLog, find: () => Promise<Found>): Promise<Found> {
    for (;;) {
      const { replacements } = log
      const found = await find()
      if (log.replacements === replacements) return found
    }
  }

  async #find(log: PartitionLog, timestamp: number): Promise<TimedOffset | null> {
    for (const segment of [...log.segments]) {
      if (isBefore(segment, timestamp)) continue
      const indexes = await this.#indexesOf(log, segment)
      if (indexes === null || segment.isGone || segment.largestTimestamp < timestamp) continue
      const found = await this.#findInSegment(log, segment, indexes, timestamp)
      if (found !== null) return found
    }
    return null
  }

  async #findLargest(log: PartitionLog, end: number): Promise<TimedOffset | null> {
    let largest = -1
    for (const segment of [...log.segments]) {
      if (segment.baseOffset >= end) break
      if (isBefore(segment, largest)) continue
      const indexes = await this.#indexesOf(log, segment)
      if (indexes === null || segment.isGone) continue
      const { baseOffset, largestTimestamp, largestTimestampOffset } = segment
      const isKnown = baseOffset >= log.localStartOffset && baseOffset + largestTimestampOffset < end
      const segmentLargest = isKnown ? largestTimestamp : await this.#largestBefore(log, end, segment, indexes)
      largest = Math.max(largest, segmentLargest)
    }
    return largest < 0 ? null : this.#find(log, largest)
  }

  /**
   * Finds the largest timestamp between the log start and `end` in a segment whose overall largest may be outside that
   * range.
   */
  async #largestBefore(log: PartitionLog, end: number, segment: Segment, { offsets }: Indexes): Promise<number> {
    const from = log.localStartOffset
    let largest = -1
    await this.#withFile(segment, async (file) => {
      const start = offsets.floorPosition(Math.max(0, from - segment.baseOffset))
      for await (const { lastOffset, maxTimestamp } of batchHeaders(file, start, segment.drainedBytes)) {
        if (lastOffset >= end) break
        if (lastOffset >= from) largest = Math.max(largest, maxTimestamp)
      }
      return null
    })
    for (let i = 0; log.tail !== null && i < log.tail.count; i++) {
      const batch = log.tail.at(i)
      if (batch.segment === segment && batch.nextOffset <= end) largest = Math.max(largest, batch.maxTimestamp)
    }
    return largest
  }

  /** Null when the segment is deleted. */
  #indexesOf(log: PartitionLog, segment: Segment): Promise<Indexes | null> {
    const { offsetIndex: offsets, timeIndex: times } = segment
    if (offsets !== null && times !== null) return Promise.resolve({ offsets, times })
    return this.#withFile(segment, (file) =>
      this.#indexes.load(this.#disk, segment, file, log.config.indexIntervalBytes),
    )
  }

  /** Searches the file, then memory, and the file again if batches were drained meanwhile. */
  async #findInSegment(
    log: PartitionLog,
    segment: Segment,
    { offsets, times }: Indexes,
    timestamp: number,
  ): Promise<TimedOffset | null> {
    const floor = Math.max(times.floorOffset(timestamp), log.localStartOffset - segment.baseOffset)
    let position = offsets.floorPosition(floor)
    for (;;) {
      const drained = segment.drainedBytes
      if (drained > position) {
        const found = await this.#findInFile(log, segment, position, drained, timestamp)
        if (found !== null) return found
        position = drained
        continue
      }
      const batch = batchInMemory(log, segment, position, timestamp)
      if (batch === null) return null
      position = batch.position + batch.length
      const { bytes } = this.#arenas[batch.arena]!
      const found = await this.#findInBatch(log, bytes.slice(batch.offset, batch.offset + batch.length), timestamp)
      if (found !== null) return found
    }
  }

  #findInFile(
    log: PartitionLog,
    segment: Segment,
    start: number,
    end: number,
    timestamp: number,
  ): Promise<TimedOffset | null> {
    return this.#withFile(segment, async (file) => {
      for await (const header of batchHeaders(file, start, end)) {
        if (header.maxTimestamp < timestamp || header.lastOffset < log.localStartOffset) continue
        const bytes = new Uint8Array(header.length)
        await file.read(bytes, header.position)
        const found = await this.#findInBatch(log, bytes, timestamp)
        if (found !== null) return found
      }
      return null
    })
  }

  /** Also resolves to null if the segment is deleted. */
  async #withFile<Found>(segment: Segment, find: (file: DiskFile) => Promise<Found | null>): Promise<Found | null> {
    const file = await this.#files.open(segment)
    if (file === null) return null
    const holder = this.#files.holderOf(segment)
    this.#holds.hold(holder)
    try {
      return await find(file)
    } finally {
      this.#holds.release(holder)
    }
  }

  async #findInBatch(log: PartitionLog, batch: Uint8Array, timestamp: number): Promise<TimedOffset | null> {
    const search = {
      batch,
      timestamp,
      from: log.localStartOffset,
      decompressedBytesMax: LIMITS.decompressedBatchBytesMax,
    }
    if (!isSearchLong(search)) return findRecord(search)
    try {
      return await this.#search(search)
    } catch {
      const view = new DataView(batch.buffer)
      return { offset: Math.max(batchBaseOffset(view, 0), search.from), timestamp: batchMaxTimestamp(view, 0) }
    }
  }
}

/** Whether the segment is known to end before `timestamp`, without its indexes, which may be on disk only. */
function isBefore({ largestTimestamp }: Segment, timestamp: number): boolean {
  return largestTimestamp >= 0 && largestTimestamp < timestamp
}

/** Returns the segment's first batch in the tail, from `position` on, that reaches `timestamp`. */
function batchInMemory({ tail }: PartitionLog, segment: Segment, position: number, timestamp: number): Batch | null {
  for (let i = 0; tail !== null && i < tail.count; i++) {
    const batch = tail.at(i)
    if (batch.segment === segment && batch.position >= position && batch.maxTimestamp >= timestamp) return batch
  }
  return null
}
