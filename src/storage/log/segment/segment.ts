// One segment of a partition: `<base offset>.log` and its two indexes, as positions and numbers. The file itself is
// opened lazily by `SegmentFiles`.
//
// Owner: the shard of the partition. Invariant: syncedBytes <= drainedBytes <= appendedBytes.

import type { LogIdentity } from '../identity.ts'
import { type AbortedTransaction, NONE_ABORTED } from '../producers/aborted-transactions.ts'
import { OffsetIndex } from './offset-index.ts'
import { TimeIndex } from './time-index.ts'

/** The approximate memory that one aborted transaction takes. */
const HELD_ABORTED_BYTES = 100

/**
 * The largest gap before a batch within a segment, whose indexes store offsets relative to its base offset in 31 bits.
 */
export const SEGMENT_GAP_MAX = 2 ** 30

/** The measures of a batch that a segment counts. */
export interface BatchMeasures {
  readonly baseOffset: number
  readonly length: number
  readonly maxTimestamp: number
  /** Its CRC as a signed number, if the caller has it. */
  readonly crc?: number
}

/** A corrupt range of a segment file. */
export interface CorruptRange {
  readonly from: number
  readonly to: number
}

export class Segment {
  readonly identity: LogIdentity
  readonly baseOffset: number
  /** The size of the segment, including the batches that are still in memory. */
  appendedBytes: number
  /** The bytes that are written to the file. */
  drainedBytes: number
  /** The bytes that are fsynced. */
  syncedBytes: number
  /** Null while the index is only on disk: see loaded-indexes.ts. The active segment's is always in memory. */
  offsetIndex: OffsetIndex | null
  timeIndex: TimeIndex | null
  /** Aborted transactions whose markers are here, in the order of the markers. Null while they are only on disk. */
  aborted: readonly AbortedTransaction[] | null = NONE_ABORTED
  /** How many index entries are in the index files. */
  storedOffsetEntries = 0
  storedTimeEntries = 0
  storedAbortedEntries = 0
  hasIndexFiles = false
  /** Its log had no readers at the last drain, so its pages leave the page cache after the next fsync. */
  isUnread = false
  /** No batch will be appended. */
  isSealed = false
  /** Its files were final when this object was made, or are absent. Nothing is appended to any of them. */
  isReadOnly = false
  /**
   * The CRC of the batch at its base offset, by which a start tells its file from one of another topic. It is null if
   * that is unknown, or if the segment begins with a gap, which a file that is put back may fill.
   */
  fingerprint: number | null = null
  bytesSinceIndexEntry = 0
  largestTimestamp = -1
  /** The relative offset of the batch that has `largestTimestamp`. */
  largestTimestampOffset = 0
  /** The first batch's timestamp, from which the time to roll counts; -1 if it has none. */
  firstTimestamp = -1
  /**
   * The time at which this process began the segment. segment.ms counts from here if the first batch has no timestamp.
   */
  openedAtMs = 0
  /** The part of `segment.jitter.ms` by which the segment rolls early, from 0 to 1. */
  rollChance = 0
  /** The file's modification time, and its size then. Retention uses it if no record has a timestamp. */
  fileDate: { readonly ms: number; readonly bytes: number } | null = null
  /** The largest timestamp was read from batch headers in the file, whose CRCs nobody has checked. */
  isDatedByHeaders = false
  /** The time at which the file was last read and found intact; 0 if unknown. See storage/upkeep/scrubber.ts. */
  checkedMs = 0
  /** It was not final at `checkedMs`, so the scrubber reads it again as soon as it is, to store its block checksums. */
  awaitsChecksums = false
  /** Whether the file's name survives a power cut: the directory was fsynced after the file was created. */
  isNameDurable: boolean
  /**
   * For a segment that replaces others, this resolves when its file has its final name. Null after that, and for all
   * others.
   */
  arrival: Promise<void> | null = null
  /** The producers' snapshot at the base offset. Null once it is stored or given up, and in a log's first segment. */
  producers: Uint8Array | null = null
  /** The segment was deleted or replaced, or its log is closed. Its file is never opened again. */
  isGone = false
  /** Its log is moving to another shard, which owns the index files from now on. */
  isHandedOver = false
  /** Its slot in `SegmentFiles`, or -1 while closed. */
  slot = -1

  constructor(identity: LogIdentity, baseOffset: number, bytes: number) {
    this.identity = identity
    this.baseOffset = baseOffset
    this.appendedBytes = bytes
    this.drainedBytes = bytes
    this.syncedBytes = bytes
    this.isNameDurable = bytes > 0
    this.offsetIndex = bytes === 0 ? new OffsetIndex() : null
    this.timeIndex = bytes === 0 ? new TimeIndex() : null
  }

  get path(): string {
    return segmentPath(this.identity.directory, this.baseOffset, 'log')
  }

  get indexHeldBytes(): number {
    const abortedBytes = (this.aborted?.length ?? 0) * HELD_ABORTED_BYTES
    return (this.offsetIndex?.heldBytes ?? 0) + (this.timeIndex?.heldBytes ?? 0) + abortedBytes
  }

  /** Whether everything is in its files, fsynced or not, so that its indexes could be loaded again. */
  get isComplete(): boolean {
    const { offsetIndex, timeIndex, storedOffsetEntries, storedTimeEntries } = this
    const isStored = offsetIndex?.count === storedOffsetEntries && timeIndex?.count === storedTimeEntries
    const isAbortedStored = this.aborted === null || this.aborted.length === this.storedAbortedEntries
    return this.isSealed && isStored && isAbortedStored && this.drainedBytes === this.appendedBytes
  }

  indexPath(kind: 'index' | 'timeindex' | 'txnindex'): string {
    return segmentPath(this.identity.directory, this.baseOffset, kind)
  }

  /**
   * Accounts for a batch, adds index entries as Kafka does, and returns the batch's position. It takes the batch as an
   * object, because V8 may allocate to pass a timestamp by itself.
   */
  append(lastOffset: number, batch: BatchMeasures, indexIntervalBytes: number): number {
    const { baseOffset, length, maxTimestamp } = batch
    const position = this.appendedBytes
    const relativeOffset = lastOffset - this.baseOffset
    if (position === 0) this.takeFirstBatch(batch)
    // V8 may allocate memory to pass a timestamp. This check spares most batches the call.
    if (maxTimestamp > this.largestTimestamp) this.countTimestamp(maxTimestamp, relativeOffset)
    if (this.bytesSinceIndexEntry > indexIntervalBytes) {
      this.offsetIndex!.append(baseOffset - this.baseOffset, relativeOffset, position)
      this.timeIndex!.maybeAppend(this.largestTimestamp, this.largestTimestampOffset)
      this.bytesSinceIndexEntry = 0
    }
    this.bytesSinceIndexEntry += length
    this.appendedBytes = position + length
    return position
  }

  /** It is called again if the batch's CRC changes after the append. */
  takeFirstBatch({ baseOffset, maxTimestamp, crc }: BatchMeasures): void {
    this.firstTimestamp = maxTimestamp
    this.fingerprint = baseOffset === this.baseOffset ? (crc ?? null) : null
  }

  /** Whether the index files have an entry for the batch at `offset` and `position`, or for a later one. */
  hasStoredBeyond(position: number, offset: number): boolean {
    const { storedOffsetEntries, storedTimeEntries, offsetIndex, timeIndex } = this
    const isOffsetStored = storedOffsetEntries > 0 && offsetIndex!.positionAt(storedOffsetEntries - 1) >= position
    const isTimeStored = storedTimeEntries > 0 && timeIndex!.offsetAt(storedTimeEntries - 1) >= offset - this.baseOffset
    return isOffsetStored || isTimeStored
  }

  /**
   * Removes the batch at `offset` and `position`, and all later ones. `times` has the timestamps of the earlier ones.
   */
  truncateTo(position: number, offset: number, times: Segment): void {
    this.appendedBytes = position
    const index = this.offsetIndex!
    index.truncateTo(position)
    this.timeIndex!.truncateTo(offset - this.baseOffset)
    this.bytesSinceIndexEntry = position - (index.count > 0 ? index.positionAt(index.count - 1) : 0)
    this.largestTimestamp = times.largestTimestamp
    this.largestTimestampOffset = times.largestTimestampOffset
  }

  /**
   * Adds a transaction whose abort marker is the segment's last batch. The segment's transaction index must be in
   * memory.
   */
  addAborted(transaction: AbortedTransaction): void {
    if (this.aborted === NONE_ABORTED) this.aborted = []
    ;(this.aborted as AbortedTransaction[]).push(transaction)
  }

  countTimestamp(maxTimestamp: number, relativeOffset: number): void {
    if (maxTimestamp <= this.largestTimestamp) return
    this.largestTimestamp = maxTimestamp
    this.largestTimestampOffset = relativeOffset
  }

  /** Kafka ends a sealed segment's time index with its largest timestamp. */
  seal(): void {
    this.isSealed = true
    if (this.largestTimestamp >= 0) this.timeIndex!.maybeAppend(this.largestTimestamp, this.largestTimestampOffset)
  }
}

/** `<directory>/00000000000000000042.log` */
export function segmentPath(directory: string, baseOffset: number, extension: string): string {
  return `${directory}/${String(baseOffset).padStart(20, '0')}.${extension}`
}
