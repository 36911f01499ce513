// How one log is written at present: whether a direct write is under way, what its files have that is not synced, how much each
// sync carries, and where its readers are.
//
// Owner: the shard. The classes of storage/ that write segments change it: drainer.ts, direct-writes.ts, stream-syncs.ts and
// journal-bypass.ts. Fetches tell it of their reads.
import { RecentWrites } from './recent-writes.ts'
import type { Segment } from './segment/segment.ts'

/** As a shift: the average is over about two to the power of it. */
const SYNCS_AVERAGED = 3
/** Counts end here, where V8 still keeps them as small integers. */
const LONG_AGO_BYTES = 2 ** 29

/** Where the batches before an offset end in a segment's file. */
export interface SegmentEnd {
  readonly offset: number
  readonly segment: Segment
  readonly bytes: number
}

export class WriteState {
  #isBusy = false
  #isStreaming = false
  #takesLongBatches = false
  /** Null until there is a direct write. */
  #recentWrites: RecentWrites | null = null
  #syncedEnd: SegmentEnd | null = null
  #groupBytes = 0
  #averageSyncBytes = 0
  /** Bytes that went to segments since the last read of any kind, and since the last read from a file. */
  #bytesSinceRead = LONG_AGO_BYTES
  #bytesSinceFileRead = LONG_AGO_BYTES

  /** A direct write is under way, or about to be: what is appended meanwhile gathers. */
  get isBusy(): boolean {
    return this.#isBusy
  }

  /** So much comes that a copy in the journal would cost more than syncs of the log's own; see storage/write/journal-bypass.ts. */
  get isStreaming(): boolean {
    return this.#isStreaming
  }

  /** The log takes batches that are too long for the journal. */
  get takesLongBatches(): boolean {
    return this.#takesLongBatches
  }

  /** Where what is synced ends in the files of a log that streams. Null while everything that is in files is synced. */
  get syncedEnd(): SegmentEnd | null {
    return this.#syncedEnd
  }

  /** The log's bytes in the journal group whose sync is being told. */
  get groupBytes(): number {
    return this.#groupBytes
  }

  get bytesSinceRead(): number {
    return this.#bytesSinceRead
  }

  get bytesSinceFileRead(): number {
    return this.#bytesSinceFileRead
  }

  /** A consumer or a follower has fetched records. */
  onRead(isFromFile: boolean): void {
    this.#bytesSinceRead = 0
    if (isFromFile) this.#bytesSinceFileRead = 0
  }

  /** So many bytes go to a segment. */
  countWritten(bytes: number): void {
    this.#bytesSinceRead = Math.min(this.#bytesSinceRead + bytes, LONG_AGO_BYTES)
    this.#bytesSinceFileRead = Math.min(this.#bytesSinceFileRead + bytes, LONG_AGO_BYTES)
  }

  begin(): void {
    this.#isBusy = true
  }

  end(): void {
    this.#isBusy = false
  }

  stream(isStreaming: boolean): void {
    this.#isStreaming = isStreaming
  }

  takeLongBatches(takesLongBatches: boolean): void {
    this.#takesLongBatches = takesLongBatches
  }

  /** Remembers that a write began with the batch at `baseOffset`, at `position` of its segment's file. */
  onWritten(baseOffset: number, position: number): void {
    this.#recentWrites ??= new RecentWrites()
    this.#recentWrites.add(baseOffset, position)
  }

  /** Where the batch at `baseOffset` begins in its segment's file, or -1 if no recent write began with it. */
  positionOf(baseOffset: number): number {
    return this.#recentWrites === null ? -1 : this.#recentWrites.positionOf(baseOffset)
  }

  /** Other files took the place of the segments that recent writes went to. */
  forgetPositions(): void {
    this.#recentWrites = null
  }

  /** The files have more than what is synced, which ends here. */
  syncedTo(end: SegmentEnd): void {
    this.#syncedEnd = end
  }

  allSynced(): void {
    this.#syncedEnd = null
  }

  addGroupBytes(bytes: number): void {
    this.#groupBytes += bytes
  }

  clearGroupBytes(): void {
    this.#groupBytes = 0
  }

  /** A sync has carried so many bytes of the log. Returns how many the last few syncs carried on average. */
  averageSync(bytes: number): number {
    this.#averageSyncBytes += (bytes - this.#averageSyncBytes) >> SYNCS_AVERAGED
    return this.#averageSyncBytes
  }
}
