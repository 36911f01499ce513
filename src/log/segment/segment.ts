// One segment of a partition: `<base offset>.log` and its two indexes, as positions and numbers. The file itself is
// opened lazily by `SegmentFiles`.
//
// Owner: the shard of the partition. Invariant: syncedBytes <= drainedBytes <= appendedBytes.

import type { LogIdentity } from '../identity.ts'
import { type AbortedTransaction, NONE_ABORTED } from '../producers/aborted-transactions.ts'
import { OffsetIndex } from './offset-index.ts'
import type { SnapshotProducer } from './producer-snapshot.ts'
import type { Damage } from './segment-checksums.ts'
import { TimeIndex } from './time-index.ts'

/** One aborted transaction takes about so much memory. */
const HELD_ABORTED_BYTES = 100

/** No more offsets are missing before a batch within a segment: its indexes have them relative to its first one, in 31 bits. */
export const SEGMENT_GAP_MAX = 2 ** 30

/** The measures of a batch that a segment counts. */
export interface BatchMeasures {
  readonly baseOffset: number
  readonly length: number
  readonly maxTimestamp: number
}

export class Segment {
  readonly identity: LogIdentity
  readonly baseOffset: number
  /** End of what was appended, the part still in memory included. */
  appendedBytes: number
  /** End of what is in the file. */
  drainedBytes: number
  /** End of what is in the file for sure, whatever happens to the machine. */
  syncedBytes: number
  /** Null while it is only on disk: see loaded-indexes.ts. Of the segment that is written it is here. */
  offsetIndex: OffsetIndex | null
  timeIndex: TimeIndex | null
  /** Aborted transactions whose markers are here, in the order of the markers. Null while they are only on disk. */
  aborted: readonly AbortedTransaction[] | null = NONE_ABORTED
  /** How many index entries are in the index files. */
  storedOffsetEntries = 0
  storedTimeEntries = 0
  storedAbortedEntries = 0
  hasIndexFiles = false
  /** No batch will be appended. */
  isSealed = false
  bytesSinceIndexEntry = 0
  largestTimestamp = -1
  /** The relative offset of the record batch that brought `largestTimestamp`. */
  largestTimestampOffset = 0
  /** The first batch's timestamp, from which the time to roll counts; -1 if it has none. */
  firstTimestamp = -1
  /** When this process began the segment: the time to roll counts from here if the first batch has no timestamp. */
  openedAtMs = 0
  /** The part of `segment.jitter.ms` by which the segment rolls early, from 0 to 1. */
  rollChance = 0
  /** The file's time, when the file had so many bytes. Retention uses it if no record has a timestamp. */
  fileDate: { readonly ms: number; readonly bytes: number } | null = null
  /** When its file was last read and found as it was written; 0 if that is not known. See upkeep/scrubber.ts. */
  checkedMs = 0
  /** Bytes of its file that are not what was written: nobody gets them. Null if none are known. */
  damages: readonly Damage[] | null = null
  /** Whether its name survives a power cut: the directory was synced after the file was made. */
  isNameDurable: boolean
  /** A segment that takes the place of others: resolves when its file has its name. Null after that, and for all others. */
  arrival: Promise<void> | null = null
  /** The log's producers as they were when the segment began; null once they are stored, and in a log's first segment. */
  producers: readonly SnapshotProducer[] | null = null
  /** The partition is deleted, or all of its records, or another segment has taken its place: its file is not opened any more. */
  isGone = false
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

  /** Whether everything is in its files, be it synced or not, so that its indexes could be loaded again. */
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
   * Counts a batch in: its place in the file, and index entries where they are due, as Kafka writes them. It takes the
   * batch because a timestamp that is passed by itself may be a new object each time.
   */
  append(lastOffset: number, batch: BatchMeasures, indexIntervalBytes: number): number {
    const { baseOffset, length, maxTimestamp } = batch
    const position = this.appendedBytes
    const relativeOffset = lastOffset - this.baseOffset
    if (position === 0) this.firstTimestamp = maxTimestamp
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

  /** Whether the index files have an entry of what is at `position` or behind, where the batch at `offset` begins. */
  hasStoredBeyond(position: number, offset: number): boolean {
    const { storedOffsetEntries, storedTimeEntries, offsetIndex, timeIndex } = this
    const isOffsetStored = storedOffsetEntries > 0 && offsetIndex!.positionAt(storedOffsetEntries - 1) >= position
    const isTimeStored = storedTimeEntries > 0 && timeIndex!.offsetAt(storedTimeEntries - 1) >= offset - this.baseOffset
    return isOffsetStored || isTimeStored
  }

  /** Takes out what was appended at `position` and behind, where the batch at `offset` begins. `times` has counted what is before. */
  cutTo(position: number, offset: number, times: Segment): void {
    this.appendedBytes = position
    const index = this.offsetIndex!
    index.truncateTo(position)
    this.timeIndex!.truncateTo(offset - this.baseOffset)
    this.bytesSinceIndexEntry = position - (index.count > 0 ? index.positionAt(index.count - 1) : 0)
    this.largestTimestamp = times.largestTimestamp
    this.largestTimestampOffset = times.largestTimestampOffset
  }

  /** Its marker is the last batch of the segment, whose aborted transactions are in memory. */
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
