// One partition's log: an ordered run of record batches in segments, the newest of them in memory. log-progress.ts has its offsets.
//
// Owner: the one shard that owns the partition; no other thread touches it. Other files read its fields, and change them by its
// methods only. `writes` is changed by storage/, `checkpoint` by the checkpointer.
//
// A journaled log has its batches durable in the journal before they are drained to their segment. A direct log has them written to
// its segment only: its topic has `millrace.durability=os`, or so much comes that a second copy would cost too much; see
// storage/write/direct-writes.ts, which also takes a log from one to the other.
//
// Offsets have no gaps, except where compaction left some out, here or at the leader that this log follows.
//
// Invariants: logStartOffset <= drainedOffset <= endOffset. Journaled: drainedOffset <= durableOffset.

import type { TopicSettings } from '../config/topic-configs.ts'
import { assert, broken } from '../lib/assert.ts'
import { ErrorCode } from '../model/error-codes.ts'
import type { LeaderEpochs } from '../replication/leader-epochs.ts'
import type { Batch } from './batch.ts'
import { CheckpointMarks } from './checkpoint-marks.ts'
import { ENTRY_APPEND_SPARSE } from './entry-kinds.ts'
import type { LogIdentity } from './identity.ts'
import { LogProgress } from './log-progress.ts'
import { ProducerState, SEQUENCE_OK } from './producers/producer-state.ts'
import { Transactions } from './producers/transactions.ts'
import { RetentionHold } from './retention-hold.ts'
import { snapshotOf } from './segment/producer-snapshot.ts'
import { mustRoll } from './segment/rolling.ts'
import { SEGMENT_GAP_MAX, type Segment } from './segment/segment.ts'
import { type RollSource, SegmentList } from './segment/segment-list.ts'
import { Tail } from './tail.ts'

/** Is told before what a log's row in a checkpoint says changes. */
export interface RowWatcher {
  changing(log: PartitionLog): void
}

export class PartitionLog extends LogProgress {
  readonly identity: LogIdentity
  /** The topic id as four words, as the journal writes it. */
  readonly topicIdWords: Int32Array
  /** Oldest first, at least one; the last is active. */
  readonly segments: readonly Segment[]
  readonly #list: SegmentList
  readonly #rolls: RollSource
  /** Batches that no segment has. Null while there are none. */
  tail: Tail | null = null
  readonly leaderEpochs: LeaderEpochs
  /** Null until an idempotent producer writes. */
  producers: ProducerState | null
  /** Null until there is a transaction. */
  transactions: Transactions | null
  readonly checkpoint = new CheckpointMarks()
  readonly #rows: RowWatcher | null
  /** Offsets are, or were, missing between or within batches of a leader. The log's row in a checkpoint says so. */
  isSparse: boolean
  /** Before this, compaction has kept only the last record of each key. 0 if it never ran here. */
  cleanOffset = 0
  /** The records that are kept for slow groups. Null if the topic waits for none. */
  retentionHold: RetentionHold | null = null
  /** Who waits for the end of a cut. */
  #onWhole: (() => void)[] | null = null

  constructor(
    identity: LogIdentity,
    topicIdWords: Int32Array,
    config: TopicSettings,
    state: RecoveredLog,
    rolls: RollSource,
    rows: RowWatcher | null = null,
  ) {
    super(config, state.leaderEpoch, state.logStartOffset, state.endOffset)
    this.identity = identity
    this.topicIdWords = topicIdWords
    this.segments = state.segments
    this.#list = new SegmentList(identity, state.segments, rolls)
    this.#rolls = rolls
    this.leaderEpochs = state.leaderEpochs
    this.producers = state.producers
    this.transactions = state.transactions
    this.isSparse = state.isSparse === true
    this.#rows = rows
  }

  get active(): Segment {
    return this.segments[this.segments.length - 1]!
  }

  /** Where the log ends in its segment files. */
  get drainedOffset(): number {
    return this.tail === null || this.tail.count === 0 ? this.endOffset : this.tail.startOffset
  }

  /** Before this, every transaction has ended: readers of committed records may read up to here. */
  get lastStableOffset(): number {
    return this.transactions?.lastStableOffset(this.highWatermark, this.logStartOffset) ?? this.highWatermark
  }

  /** The leader epoch that the last record was written in; -1 if there is none. */
  get lastRecordEpoch(): number {
    return this.leaderEpochs.at(this.endOffset - 1)
  }

  /** Offsets may be missing. Compaction leaves some out, and those stay out when the policy changes. */
  get hasGaps(): boolean {
    return this.config.cleanupPolicy.compact || this.cleanOffset > 0 || this.isSparse
  }

  /** Whether something may be kept for groups that have not read it. */
  holdForGroups(isWanted: boolean): void {
    if (isWanted) this.retentionHold ??= new RetentionHold(this)
    else this.retentionHold = null
  }

  /** Compaction has kept only the last record of each key before `offset`. */
  markClean(offset: number): void {
    this.cleanOffset = offset
  }

  /** Call it before anything changes that the log's row in a checkpoint says: a checkpoint under way wants the row as it was. */
  beforeRowChange(): void {
    if (this.#rows !== null) this.#rows.changing(this)
  }

  // --- appending ----------------------------------------------------------------------------------------------------

  /** SEQUENCE_OK, SEQUENCE_DUPLICATE (see `producers`), or the error code that refuses the batch. */
  checkSequence(
    producerId: number,
    epoch: number,
    baseSequence: number,
    recordCount: number,
    isTransactional: boolean,
  ): number {
    if (producerId < 0 || this.producers === null) return SEQUENCE_OK
    const verdict = this.producers.check(producerId, epoch, baseSequence, recordCount)
    // Plain records in the middle of a transaction, of a producer that has been told of no end.
    if (!isTransactional && verdict === SEQUENCE_OK && this.transactions?.isOpen(producerId)) {
      return ErrorCode.InvalidTxnState
    }
    return verdict
  }

  /**
   * Gives `batch` (its memory, length, timestamp and CRC filled in) its offsets and its place. The caller has validated
   * it, writes the offsets into its bytes, and hands it to the journal or to the direct writes.
   */
  append(batch: Batch, recordCount: number, leaderEpoch: number): void {
    batch.baseOffset = this.endOffset
    batch.nextOffset = this.endOffset + recordCount
    this.#place(batch, leaderEpoch)
  }

  /**
   * As `append`, for a batch that has its offsets: base and next offset are filled in, and the first is not before the log's
   * end. `recordCount` may be less than the offsets that it uses, down to 0.
   */
  appendAsIs(batch: Batch, recordCount: number, leaderEpoch: number): void {
    const { baseOffset, nextOffset } = batch
    if (baseOffset < this.endOffset || nextOffset <= baseOffset) {
      broken('a batch goes on where the log ends, or later', { baseOffset, nextOffset, endOffset: this.endOffset })
    }
    batch.gap = baseOffset - this.endOffset
    if (batch.gap > 0 || recordCount < nextOffset - baseOffset) {
      batch.kind = ENTRY_APPEND_SPARSE
      this.beSparse()
    }
    this.leaderEpochs.endAt(this.endOffset, leaderEpoch)
    if (batch.gap > SEGMENT_GAP_MAX) this.#beginSegmentAt(baseOffset)
    this.#place(batch, leaderEpoch)
  }

  #place(batch: Batch, leaderEpoch: number): void {
    if (this.isClosed || this.isTruncating) {
      const { closedError, isTruncating } = this
      broken('nothing is appended to a log that is closed, or being cut', { closedError, isTruncating })
    }
    const lastOffset = batch.nextOffset - 1
    if (mustRoll(this.active, lastOffset, batch, this.config, this.#rolls)) this.roll()
    const segment = this.active
    batch.log = this
    batch.segment = segment
    batch.leaderEpoch = leaderEpoch
    batch.position = segment.append(lastOffset, batch, this.config.indexIntervalBytes)
    this.leaderEpochs.assign(leaderEpoch, batch.baseOffset)
    this.tail ??= new Tail()
    this.tail.push(batch)
    this.advanceEnd(batch.nextOffset)
  }

  /** From now on offsets may be missing, and the next row says so. */
  beSparse(): void {
    if (this.isSparse) return
    this.beforeRowChange()
    this.isSparse = true
    this.checkpoint.onSparse()
  }

  /** The state of the log's producers, which is made for the first of them. */
  trackProducers(): ProducerState {
    this.producers ??= new ProducerState()
    return this.producers
  }

  /** Counts in a transactional batch, which was appended last. */
  followTransaction(bytes: Uint8Array, view: DataView, at: number): void {
    this.transactions ??= new Transactions()
    const aborted = this.transactions.add(bytes, view, at)
    if (aborted !== null) this.active.addAborted(aborted)
    this.transactions.settle(Math.min(this.highWatermark, this.drainedOffset))
  }

  /** Sets the transactions as they are after a cut, which the caller has read from the log's files. */
  restoreTransactions(transactions: Transactions): void {
    this.transactions = transactions
  }

  /** Lets the tail go if it has no batches. */
  dropEmptyTail(): void {
    if (this.tail === null || this.tail.count > 0) return
    this.tail.close()
    this.tail = null
  }

  /**
   * This node leads the log, whose leader epoch begins here. Followers ask where the epoch before it ended, also if this one has no
   * record. False if its beginning is known.
   */
  beginEpoch(): boolean {
    const { leaderEpoch } = this.partition
    if (leaderEpoch <= this.leaderEpochs.latest()) return false
    // A log without records has no row, and needs none.
    if (this.endOffset > 0) this.beforeRowChange()
    return this.leaderEpochs.assign(leaderEpoch, this.endOffset)
  }

  // --- segments -----------------------------------------------------------------------------------------------------

  /** The segment that holds `offset`, which is drained. */
  segmentOf(offset: number): Segment {
    return this.#list.of(offset)
  }

  /** Begins a new segment for the next batch. Nothing happens while the active segment is empty. */
  roll(): void {
    if (this.active.appendedBytes === 0) return
    this.active.seal()
    this.#beginSegment()
  }

  #beginSegment(baseOffset = this.endOffset): void {
    this.#list.begin(baseOffset, snapshotOf(this.producers, this.transactions))
  }

  /** The next batch is so far beyond the end that the active segment cannot hold it. */
  #beginSegmentAt(offset: number): void {
    if (this.active.appendedBytes > 0) this.active.seal()
    else this.#list.dropEmpty()
    this.#beginSegment(offset)
  }

  /** `segment` takes the place of `replaced`, neighbours that are sealed. Their files are the caller's. */
  replaceSegments(replaced: readonly Segment[], segment: Segment): void {
    this.#list.replace(replaced, segment)
    this.writes.forgetPositions()
  }

  /** How often other segments took the place of some. */
  get replacements(): number {
    return this.#list.replacements
  }

  /** Whether there are segments of which no record is left. */
  get hasObsolete(): boolean {
    return this.#list.hasObsolete(this.logStartOffset)
  }

  /** Takes the segments out of the log of which no record is left; the active one stays. Their files are the caller's. */
  takeObsolete(): Segment[] {
    return this.#list.takeObsolete(this.logStartOffset)
  }

  // --- deleting and cutting -----------------------------------------------------------------------------------------

  /**
   * Deletes the records before `offset`, all of them drained. The caller has made that durable, for they must not come back.
   * Nothing happens if `offset` is behind the log's start.
   */
  advanceLogStart(offset: number): void {
    const { logStartOffset, drainedOffset } = this
    if (offset <= logStartOffset) return
    assert(offset <= drainedOffset, 'only what is drained can be deleted', { offset, drainedOffset })
    this.beforeRowChange()
    this.beginAt(offset)
    this.leaderEpochs.truncateBefore(offset)
    if (offset === this.endOffset) this.roll()
    this.waits.wakeReaders()
  }

  /**
   * Recovery only. Records up to `offset` were deleted, but after a power cut the files end earlier. The log continues with an empty
   * segment at `offset`, so that no offset is used twice. `advanceLogStart` follows.
   */
  skipTo(offset: number): void {
    const { endOffset, drainedOffset } = this
    assert(offset > endOffset && drainedOffset === endOffset, 'only what is gone is skipped', { offset, endOffset })
    this.advanceEnd(offset)
    this.advanceDurable(offset)
    this.partition.learnCommitted(offset)
    this.commit()
    // Its file may be there, be it empty: it goes with what is obsolete.
    this.active.seal()
    this.#beginSegment()
  }

  /** Recovery only. The log was opened at its first segment, and there is a gap of so many offsets before that. */
  beginBefore(gap: number): void {
    this.beginAt(this.logStartOffset - gap)
  }

  /**
   * Recovery only. The log's files had nothing, so it was opened at its start. But the journal has the batch that holds this start,
   * and that batch begins earlier, at `offset`: the log goes on from there.
   */
  stepBackTo(offset: number): void {
    const { active, endOffset } = this
    const isEmpty = active.appendedBytes === 0 && active.baseOffset === endOffset
    assert(isEmpty && offset < endOffset, 'a log that has records ends between two batches', { offset, endOffset })
    this.#list.dropEmpty()
    this.goBackTo(offset)
    this.#beginSegment()
  }

  /** From now on nothing is appended, and the log goes by way of the journal. `endTruncation` ends that. */
  beginTruncation(): void {
    this.isTruncating = true
  }

  endTruncation(): void {
    // The last checkpoint's row may not let the log go past the journal.
    this.beforeRowChange()
    this.isTruncating = false
    this.#tellWhole()
  }

  beginMove(): void {
    this.isMoving = true
  }

  /** The log is closed, or has stayed. */
  endMove(): void {
    this.isMoving = false
    this.#tellWhole()
  }

  #tellWhole(): void {
    for (const resolve of this.#onWhole ?? []) resolve()
    this.#onWhole = null
  }

  /** Resolves when the log is neither being cut nor on its way to another shard. */
  whole(): Promise<void> {
    if (!this.isTruncating && !this.isMoving) return Promise.resolve()
    this.#onWhole ??= []
    const waiting = this.#onWhole
    return new Promise((resolve) => waiting.push(resolve))
  }

  /**
   * Ends the log at `offset`. All of it is drained. `segment` is what is left of the segment that holds `offset`, and `producers` is
   * what is known of them there. Returns the segments that are gone, the one that `segment` stands for first; their files are the
   * caller's.
   */
  truncateTo(offset: number, segment: Segment, producers: ProducerState | null): Segment[] {
    const { logStartOffset, drainedOffset, endOffset } = this
    assert(drainedOffset === endOffset, 'a log is cut when all of it is drained', { drainedOffset, endOffset })
    const isWithin = offset >= logStartOffset && offset <= endOffset
    assert(isWithin, 'a log is cut within itself', { offset, logStartOffset, endOffset })
    this.beforeRowChange()
    this.checkpoint.onCut(segment.baseOffset)
    const gone = this.#list.cutTo(segment)
    this.endAt(offset)
    this.cleanOffset = Math.min(this.cleanOffset, offset)
    this.leaderEpochs.truncateFrom(offset)
    this.producers = producers
    this.transactions?.truncateFrom(offset)
    this.waits.wakeReaders()
    return gone
  }

  /**
   * As `truncateTo`, where only memory and the journal have the records from `offset` on: a batch of the active segment begins there, at
   * `position`. `times` has counted the segment's timestamps before. Returns the batches that are gone; their memory is the caller's.
   */
  cutTail(offset: number, position: number, times: Segment): Batch[] {
    this.beforeRowChange()
    this.checkpoint.onCut(this.active.baseOffset)
    const gone = this.tail!.cutFrom(offset)
    this.active.cutTo(position, offset, times)
    this.endAt(offset)
    this.cleanOffset = Math.min(this.cleanOffset, offset)
    this.leaderEpochs.truncateFrom(offset)
    this.producers?.truncateFrom(offset)
    this.waits.wakeReaders()
    return gone
  }

  /**
   * Empties the log, which begins at `offset` from now on. All of it is drained. Returns its old segments, whose files are the
   * caller's.
   */
  restartAt(offset: number): Segment[] {
    const { drainedOffset, endOffset } = this
    assert(drainedOffset === endOffset, 'a log begins anew when all of it is drained', { drainedOffset, endOffset })
    this.beforeRowChange()
    this.checkpoint.onCut(0)
    const gone = this.#list.takeAll()
    this.endAt(offset)
    // The records that are missing before were committed, and deleted.
    this.partition.learnCommitted(offset)
    this.beginAt(offset)
    this.cleanOffset = Math.min(this.cleanOffset, offset)
    this.leaderEpochs.truncateFrom(0)
    this.producers = null
    // A log that had transactions goes on to say that it has: its row tells old indexes from those that count.
    if (this.transactions !== null) this.transactions = new Transactions()
    this.#beginSegment()
    this.waits.wakeReaders()
    return gone
  }

  /** The partition is deleted, or its log directory has failed: nothing is appended or read any more. */
  close(error: ErrorCode): void {
    if (this.isClosed) return
    this.beforeRowChange()
    this.closedError = error
    this.#list.close()
    this.waits.dismissProducers(error)
    this.waits.wakeReaders()
  }
}

/** The log as recovery found it on disk. */
export interface RecoveredLog {
  leaderEpoch: number
  logStartOffset: number
  endOffset: number
  segments: Segment[]
  leaderEpochs: LeaderEpochs
  producers: ProducerState | null
  transactions: Transactions | null
  /** See `PartitionLog`. */
  isSparse?: boolean
}
