// Finds the bytes for a fetch response: in memory near the log end, otherwise in a segment file. It parses no records.
// In a file it reads only batch headers, to find the batch that holds the offset.
//
// Owner: the shard of the partition. Results are slice tables (base/memory/slices.ts), whose holds pass to the caller.
import type { Disk, DiskFile } from '../../../base/lib/env.ts'
import type { DescriptorHolds } from '../../../base/memory/descriptor-holds.ts'
import type { SliceTables } from '../../../base/memory/slices.ts'
import type { PartitionLog } from '../partition-log.ts'
import { type BatchHeader, batchHeaders } from '../segment/index-files.ts'
import type { LoadedIndexes } from '../segment/loaded-indexes.ts'
import type { OffsetIndex } from '../segment/offset-index.ts'
import type { Segment } from '../segment/segment.ts'
import type { SegmentFiles } from '../segment/segment-files.ts'
import { type FetchIsolation, fileLimitOf, limitOf, positionOf, type StableRead } from './commit-limit.ts'
import type { SendSuspicion } from './send-suspicion.ts'

const ROWS_MAX = 1024
/** About the number of bytes between two index entries. */
const LOCATE_BYTES = 4096

/** The batch at `offset` is in a hole or a damaged segment, or the file does not have it where it should be. */
export class UnreadableOffsetError extends Error {
  override name = 'UnreadableOffsetError'
  readonly offset: number

  constructor({ path }: Segment, offset: number) {
    super(`${path}: no intact batch holds offset ${offset}`)
    this.offset = offset
  }
}

export class LogReader {
  readonly #disk: Disk
  readonly #files: SegmentFiles
  readonly #tables: SliceTables
  readonly #holds: DescriptorHolds
  readonly #indexes: LoadedIndexes
  readonly #suspicion: SendSuspicion

  constructor(
    disk: Disk,
    files: SegmentFiles,
    tables: SliceTables,
    holds: DescriptorHolds,
    indexes: LoadedIndexes,
    suspicion: SendSuspicion,
  ) {
    this.#suspicion = suspicion
    this.#disk = disk
    this.#files = files
    this.#tables = tables
    this.#holds = holds
    this.#indexes = indexes
  }

  /** Whether `offset`, which is before the reader's limit, is in memory. */
  isInMemory(log: PartitionLog, offset: number): boolean {
    return log.tail !== null && log.tail.indexOf(offset) >= 0
  }

  /**
   * Fills a table with whole batches, from the one that holds `offset` up to the reader's limit and `bytesMax`. The
   * first batch is included whatever its size (KIP-74). Returns false if the arena has no block for the table.
   */
  readMemory(log: PartitionLog, offset: number, bytesMax: number, kind: FetchIsolation | StableRead): boolean {
    const tail = log.tail!
    const limit = limitFrom(log, offset, kind)
    const tables = this.#tables
    if (!tables.begin(Math.min(ROWS_MAX, tail.count), abortedMax(kind))) return false
    let i = tail.indexOf(offset)
    for (; i < tail.count && tables.count < ROWS_MAX; i++) {
      const batch = tail.at(i)
      if (batch.nextOffset > limit) break
      if (tables.byteLength > 0 && tables.byteLength + batch.length > bytesMax) break
      tables.addMemory(batch.arena, batch.offset, batch.length, batch.block)
    }
    tables.hasMore = i < tail.count && tail.at(i).nextOffset <= limit
    if (tables.count > 0) addAborted(tables, kind, tail.at(i - 1).nextOffset)
    tables.end()
    return true
  }

  /**
   * As `readMemory`, from a segment file, if that needs no I/O: the file is open, and the index or a recent write has
   * the position of `offset`. That is usual for a consumer that continues where its last response ended. Returns false
   * if it needs `readFile`.
   */
  readOpenFile(log: PartitionLog, offset: number, bytesMax: number, kind: FetchIsolation | StableRead): boolean {
    const segment = log.segmentOf(offset)
    const offsets = segment.offsetIndex
    // A file may be open while its index is only on disk.
    if (offsets === null || log.damage !== null || this.#holds.areFilesSuspect) return false
    const file = this.#files.fileOf(segment)
    const position = positionOf(log, segment, offset)
    const limit = limitOf(log, kind)
    const readableBytes = fileLimitOf(log, segment, limit)
    if (file === null || position < 0 || position >= readableBytes || !this.#files.mayHold(segment)) return false
    const end = endOfResponse(offsets, readableBytes, position, 0, bytesMax)
    // The first batch is longer than `bytesMax`: its header says how long.
    if (end === position || !this.#tables.begin(1, abortedMax(kind))) return false
    this.#tables.addFile(file.descriptor, this.#files.holderOf(segment), position, end - position)
    this.#tables.hasMore = end < readableBytes || hasMoreAfter(log, segment, limit)
    if (abortedMax(kind) > 0) addAborted(this.#tables, kind, offsetAfter(log, segment, offsets, end))
    this.#tables.end()
    return true
  }

  /**
   * As `readMemory`, from a segment file; the response ends on a batch boundary that the index knows. `onTable` is
   * called while the table is the open one. Also resolves to false if the log was closed meanwhile, or if slow readers
   * hold too many files. Rejects with an UnreadableOffsetError if the batch at `offset` is damaged.
   */
  async readFile(
    log: PartitionLog,
    offset: number,
    bytesMax: number,
    kind: FetchIsolation | StableRead,
    onTable: (tables: SliceTables) => void,
  ): Promise<boolean> {
    // Compaction may have emptied the rest of a segment, or replaced the segment meanwhile.
    for (let from = offset; !log.isClosed && offset >= log.localStartOffset;) {
      const segment = log.segmentOf(from)
      if (log.readableFrom(from) > from) throw new UnreadableOffsetError(segment, from)
      if (from < segment.baseOffset && log.hasGaps) {
        // The log begins with a gap, and its first segment may have no file yet.
        if (segment.baseOffset >= limitFrom(log, from, kind)) return false
        from = segment.baseOffset
      }
      if (from > offset && this.isInMemory(log, from)) {
        if (!this.readMemory(log, from, bytesMax, kind)) return false
        onTable(this.#tables)
        return true
      }
      const file = await this.#files.openToRead(segment)
      if (file === null) {
        if (segment.isGone) continue
        return false
      }
      // The hold keeps the file descriptor open.
      const holder = this.#files.holderOf(segment)
      this.#holds.hold(holder)
      try {
        const offsets =
          segment.offsetIndex ??
          (await this.#indexes.load(this.#disk, segment, file, log.config.indexIntervalBytes)).offsets
        const first = await this.#locate(segment, offsets, file, from)
        if (first !== null && first.baseOffset > from && !log.hasGaps) throw new UnreadableOffsetError(segment, from)
        const limit = limitFrom(log, from, kind)
        let readableBytes = fileLimitOf(log, segment, limit)
        if (readableBytes < 0) {
          readableBytes = (await this.#locate(segment, offsets, file, limit))?.position ?? segment.drainedBytes
        }
        if (log.isClosed) return false
        if (first !== null) {
          if (first.position >= readableBytes) return false
          const end = endOfResponse(offsets, readableBytes, first.position, first.length, bytesMax)
          if (this.#holds.areFilesSuspect) {
            await this.#suspicion.requireReadable(log, segment, file, { from: first.position, to: end })
            if (log.isClosed) return false
          }
          if (!this.#tables.begin(1, abortedMax(kind))) return false
          this.#tables.addFile(file.descriptor, holder, first.position, end - first.position)
          this.#tables.hasMore = end < readableBytes || hasMoreAfter(log, segment, limit)
          if (abortedMax(kind) > 0) addAborted(this.#tables, kind, offsetAfter(log, segment, offsets, end))
          this.#tables.end()
          onTable(this.#tables)
          return true
        }
      } finally {
        this.#holds.release(holder)
      }
      // The cleaner may have merged the following segments into this one's replacement, which must not be skipped.
      if (segment.isGone) continue
      const next = log.segmentAfter(segment)
      if (next === undefined || next.baseOffset >= limitOf(log, kind)) return false
      if (!log.hasGaps) throw new UnreadableOffsetError(segment, from)
      const holeOffset = log.readableUpTo(from)
      if (holeOffset <= next.baseOffset) throw new UnreadableOffsetError(segment, holeOffset)
      from = Math.max(from, next.baseOffset)
    }
    return false
  }

  /**
   * The first batch of the segment whose last offset is not below `offset`; null if there is none. Rejects if the index
   * or a header on the way is damaged.
   */
  async #locate(segment: Segment, offsets: OffsetIndex, file: DiskFile, offset: number): Promise<BatchHeader | null> {
    const { drainedBytes } = segment
    const start = offsets.floorPosition(offset - segment.baseOffset)
    // An index entry of the active segment may be for a batch that is still in memory.
    let end = Math.min(start, drainedBytes)
    for await (const header of batchHeaders(file, start, drainedBytes, LOCATE_BYTES)) {
      const contradictsIndex = header.position === start && start > 0 && header.lastOffset > offset
      if (contradictsIndex) throw new UnreadableOffsetError(segment, offset)
      if (header.lastOffset >= offset) return header
      end = header.position + header.length
    }
    if (end < drainedBytes) throw new UnreadableOffsetError(segment, offset)
    return null
  }
}

/** Returns the offset before which a read from `offset` on may take everything. */
function limitFrom(log: PartitionLog, offset: number, kind: FetchIsolation | StableRead): number {
  const limit = limitOf(log, kind)
  return log.damage === null ? limit : Math.min(limit, log.readableUpTo(offset))
}

function abortedMax(kind: FetchIsolation | StableRead): number {
  return typeof kind === 'object' ? kind.found.length : 0
}

/** Lists the aborted transactions that begin before `endOffset`, an upper bound of the open table's records. */
function addAborted(tables: SliceTables, kind: FetchIsolation | StableRead, endOffset: number): void {
  if (typeof kind !== 'object') return
  for (const { producerId, firstOffset } of kind.found) {
    if (firstOffset < endOffset) tables.addAborted(producerId, firstOffset)
  }
}

/** Returns an offset beyond all batches before `position` of the segment's file, as close as the index allows. */
function offsetAfter(log: PartitionLog, segment: Segment, offsets: OffsetIndex, position: number): number {
  const indexed = segment.baseOffset + offsets.offsetAfter(position)
  if (Number.isFinite(indexed)) return indexed
  return log.segmentAfter(segment)?.baseOffset ?? Number.POSITIVE_INFINITY
}

/** Whether some records before `limit` come after this segment's file. */
function hasMoreAfter(log: PartitionLog, segment: Segment, limit: number): boolean {
  const { active, tail } = log
  // All of them may have been deleted while the file was being read.
  if (limit <= log.logStartOffset) return false
  if (segment !== active) return log.segmentOf(limit - 1).baseOffset > segment.baseOffset
  return tail !== null && tail.count > 0 && tail.at(0).nextOffset <= limit
}

function endOfResponse(
  offsets: OffsetIndex,
  readableBytes: number,
  position: number,
  firstLength: number,
  bytesMax: number,
): number {
  if (position + bytesMax >= readableBytes) return readableBytes
  return Math.max(position + firstLength, offsets.floorBoundary(position + bytesMax))
}
