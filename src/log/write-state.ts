// The write state of one log: whether a direct write is in flight, which part of its files is not fsynced, how much each fsync carries, and
// when it was last read.
//
// Owner: the shard. drainer.ts, direct-writes.ts, stream-syncs.ts and journal-bypass.ts in storage/write/ change it. Fetches report their
// reads.
import { RecentWrites } from './recent-writes.ts'
import type { Segment } from './segment/segment.ts'

/** The moving average covers about 2 ** SYNCS_AVERAGED fsyncs. */
const SYNCS_AVERAGED = 3
/** One fsync counts as this at most, so that the backlog after a stall does not make a log look busy. */
const SYNC_BYTES_MAX = 256 << 10
/** V8 still keeps this time as a small integer. */
const LONG_AGO_SECONDS = -(2 ** 29)

/** The position in a segment's file at which the batches before an offset end. */
export interface SegmentEnd {
  readonly offset: number
  readonly segment: Segment
  readonly bytes: number
}

export class WriteState {
  #isBusy = false
  #isStreaming = false
  #hasStreamed = false
  #takesLongBatches = false
  /** Null until there is a direct write. */
  #recentWrites: RecentWrites | null = null
  #syncedEnd: SegmentEnd | null = null
  #journalBytes = 0
  #averageSyncBytes = 0
  /** A read only sets the flag, and the next write gives it a time. */
  #wasRead = false
  #readAtSeconds = LONG_AGO_SECONDS

  /** A direct write is in flight or about to start. Batches that are appended meanwhile gather for the next one. */
  get isBusy(): boolean {
    return this.#isBusy
  }

  /** The log gets so much that a copy in the journal would cost more than its own fsyncs; see storage/write/journal-bypass.ts. */
  get isStreaming(): boolean {
    return this.#isStreaming
  }

  /** The log has streamed since it was opened. Its checkpoint rows let it do so again at any time. */
  get hasStreamed(): boolean {
    return this.#hasStreamed
  }

  /** The log takes batches that are too long for the journal. */
  get takesLongBatches(): boolean {
    return this.#takesLongBatches
  }

  /** The end of the fsynced part of a streaming log's files. Null while everything in its files is fsynced. */
  get syncedEnd(): SegmentEnd | null {
    return this.#syncedEnd
  }

  /** The log's bytes in the journal write whose fsync is being reported. */
  get journalBytes(): number {
    return this.#journalBytes
  }

  /** A consumer or a follower has fetched records. */
  onRead(): void {
    this.#wasRead = true
  }

  secondsSinceRead(nowSeconds: number): number {
    if (this.#wasRead) this.#readAtSeconds = nowSeconds
    this.#wasRead = false
    return nowSeconds - this.#readAtSeconds
  }

  begin(): void {
    this.#isBusy = true
  }

  end(): void {
    this.#isBusy = false
  }

  stream(isStreaming: boolean): void {
    this.#isStreaming = isStreaming
    this.#hasStreamed ||= isStreaming
  }

  takeLongBatches(takesLongBatches: boolean): void {
    this.#takesLongBatches = takesLongBatches
  }

  /** Remembers that a write began with the batch at `baseOffset`, at `position` of its segment's file. */
  onWritten(baseOffset: number, position: number): void {
    this.#recentWrites ??= new RecentWrites()
    this.#recentWrites.add(baseOffset, position)
  }

  /** Returns the file position of the batch at `baseOffset`, or -1 if no recent write began with it. */
  positionOf(baseOffset: number): number {
    return this.#recentWrites === null ? -1 : this.#recentWrites.positionOf(baseOffset)
  }

  /** Forgets the recent writes, because their segments were replaced. */
  forgetPositions(): void {
    this.#recentWrites = null
  }

  /** Records where the fsynced part ends, when the files have more than that. */
  syncedTo(end: SegmentEnd): void {
    this.#syncedEnd = end
  }

  allSynced(): void {
    this.#syncedEnd = null
  }

  addJournalBytes(bytes: number): void {
    this.#journalBytes += bytes
  }

  clearJournalBytes(): void {
    this.#journalBytes = 0
  }

  /** Counts an fsync that carried `bytes` of the log, and returns the moving average. */
  averageSync(bytes: number): number {
    this.#averageSyncBytes += (Math.min(bytes, SYNC_BYTES_MAX) - this.#averageSyncBytes) >> SYNCS_AVERAGED
    return this.#averageSyncBytes
  }
}
