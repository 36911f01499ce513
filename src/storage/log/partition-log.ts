// One partition's log, like Kafka's UnifiedLog: record batches in segments, the newest of them in memory.
// log-progress.ts has its offsets, and log-gaps.ts those that it lacks. cluster/replication/partition.ts has its leader
// epoch, ISR and high watermark.
//
// Owner: the one shard that owns the partition; no other thread touches it. Other files read its fields, and change
// them by its methods only. `writes` and `waiting` are changed by shard-storage, `checkpoint` by the checkpointer.
//
// A journaled log commits its batches by a journal write: see storage/shard-storage/write/commits.ts. A direct log
// writes them to its segment only, because its topic has `millrace.durability=os`.
//
// Invariants: localStartOffset <= drainedOffset <= endOffset.

import { localProducersFrom, type TopicSettings } from '../../base/config/topic-configs.ts'
import { assert, broken } from '../../base/lib/assert.ts'
import { ErrorCode } from '../../base/model/error-codes.ts'
import { NO_OFFSET } from '../../base/model/ids.ts'
import type { LeaderEpochs } from '../../cluster/replication/leader-epochs.ts'
import type { AppendedBatch } from './appended-batch.ts'
import { type Arrivals, forgetArrivals, newArrivals, noteArrival } from './arrivals.ts'
import { ENTRY_APPEND_SPARSE } from './entry-kinds.ts'
import type { LogIdentity } from './identity.ts'
import { LogGaps } from './log-gaps.ts'
import { type LogPolicy, NO_POLICIES } from './log-policy.ts'
import { FirstBatches } from './producers/first-batches.ts'
import type { ProducerCaps } from './producers/producer-shares.ts'
import { ProducerState, type ProducerTally, SEQUENCE_OK } from './producers/producer-state.ts'
import { Transactions } from './producers/transactions.ts'
import type { RecoveredLog } from './recovered-log.ts'
import { RetentionHold } from './retention-hold.ts'
import { snapshotOf, stateOfSeed } from './segment/producer-snapshot.ts'
import { mustRoll } from './segment/rolling.ts'
import { SEGMENT_GAP_MAX, type Segment } from './segment/segment.ts'
import { type RollSource, SegmentList } from './segment/segment-list.ts'
import { Tail } from './tail.ts'
import type { Retained } from './tier-state.ts'
import { UNCOUNTED } from './topic-traffic.ts'
import { WaitingBatches } from './waiting-batches.ts'

type Batch = AppendedBatch<PartitionLog>

/** A row watcher is called before anything changes that the log's checkpoint row records. */
export interface RowWatcher {
  changing(log: PartitionLog): void
}

export class PartitionLog extends LogGaps {
  readonly identity: LogIdentity
  /** The topic id as four words, as the journal writes it. */
  readonly topicIdWords: Int32Array
  /** The segments, oldest first. There is at least one, and the last is active. */
  readonly segments: readonly Segment[]
  readonly #list: SegmentList
  readonly #rolls: RollSource
  /** The batches that are not drained to a segment yet. Null while there are none. */
  tail: Tail<Batch> | null = null
  readonly waiting = new WaitingBatches<PartitionLog>()
  readonly leaderEpochs: LeaderEpochs
  /** Null until an idempotent producer writes. */
  producers: ProducerState | null
  #tally: ProducerTally | null = null
  /** It is null unless the log was empty when it was opened. */
  readonly #firstBatches: FirstBatches | null
  /** Null until there is a transaction. */
  transactions: Transactions | null
  readonly arrivals: Arrivals
  readonly #rows: RowWatcher | null
  /** The bytes that were appended, and that consumers have read. The balancer's report resets them. */
  inBytes = 0
  outBytes = 0
  /** All logs of the topic on this shard share it. */
  traffic = UNCOUNTED
  /** The records that are kept for slow groups. Null if the topic waits for none. */
  retentionHold: RetentionHold | null = null
  /** An ordinary topic has none. */
  policies: readonly LogPolicy<PartitionLog>[] = NO_POLICIES
  /** The log has lost its end in this run, or has started with holes that were not accepted. */
  hasLostEnd: boolean
  /** The callers that wait for a truncation or a move to end. */
  #onStable: (() => void)[] | null = null

  constructor(
    identity: LogIdentity,
    topicIdWords: Int32Array,
    config: TopicSettings,
    state: RecoveredLog,
    rolls: RollSource,
    rows: RowWatcher | null = null,
  ) {
    super(config, state)
    this.identity = identity
    this.topicIdWords = topicIdWords
    this.segments = state.segments
    this.#list = new SegmentList(identity, state.segments, rolls)
    this.#rolls = rolls
    this.arrivals = state.arrivals ?? newArrivals(state.endOffset, rolls)
    this.leaderEpochs = state.leaderEpochs
    this.producers = state.producers
    this.#firstBatches = state.endOffset === 0 ? new FirstBatches() : null
    this.transactions = state.transactions
    this.#rows = rows
    this.hasLostEnd = (this.damage?.missingCount ?? 0) > 0
  }

  /** Retention counts these, the oldest first. */
  get retained(): readonly Retained[] {
    return this.afterEvicted(this.segments)
  }

  /** Returns the error for a fetch from `offset`, or ErrorCode.None. */
  checkReadable(offset: number): number {
    return offset < this.logStartOffset || offset > this.endOffset ? ErrorCode.OffsetOutOfRange : ErrorCode.None
  }

  get active(): Segment {
    return this.segments[this.segments.length - 1]!
  }

  /** The offset at which the log ends in its segment files. */
  get drainedOffset(): number {
    return this.tail === null || this.tail.count === 0 ? this.endOffset : this.tail.startOffset
  }

  /** Every transaction before this offset has ended, so read_committed consumers may read up to it. */
  get lastStableOffset(): number {
    const { transactions, damage, highWatermark, localStartOffset } = this
    if (transactions === null) return highWatermark
    const offset = transactions.lastStableOffset(highWatermark, localStartOffset)
    if (damage === null || damage.refetchOffset === NO_OFFSET) return offset
    return Math.min(offset, Math.max(damage.refetchOffset, localStartOffset))
  }

  /** The leader epoch that the last record was written in; -1 if there is none. */
  get lastRecordEpoch(): number {
    return this.leaderEpochs.at(this.endOffset - 1)
  }

  /** Switches the retention hold for slow groups on or off. */
  holdForGroups(isWanted: boolean): void {
    if (isWanted) this.retentionHold ??= new RetentionHold(this)
    else this.retentionHold = null
  }

  /** Call this before changing what the log's checkpoint row records. A checkpoint in flight needs the old row. */
  beforeRowChange(): void {
    if (this.#rows !== null) this.#rows.changing(this)
  }

  // --- damage -------------------------------------------------------------------------------------------------------

  /** The batches from the log's end up to `offset` are lost, and the log goes on there. No append may be in flight. */
  skipHole(offset: number): void {
    this.hasLostEnd = true
    this.noteDamage({ type: 'records-missing', offsets: { from: this.endOffset, to: offset } })
    this.#beginSegmentAt(offset)
    this.advanceEnd(offset)
    this.advanceDurable(offset)
    this.commit()
  }

  /** Returns the first offset from `offset` on that is in no hole, and in no segment that awaits its repair. */
  readableFrom(offset: number): number {
    if (this.damage === null || offset < this.localStartOffset) return offset
    const hole = this.damage.holeFrom(offset)
    if (hole !== undefined && hole.from <= offset) return hole.to
    const { drainedOffset } = this
    if (offset >= drainedOffset) return offset
    const segment = this.segmentOf(offset)
    return this.damage.segments.has(segment.baseOffset) ? Math.min(this.endOffsetOf(segment), drainedOffset) : offset
  }

  /** A read that begins at `offset` must end before the returned offset, or it would pass a hole unnoticed. */
  readableUpTo(offset: number): number {
    return this.damage?.holeFrom(offset)?.from ?? Number.POSITIVE_INFINITY
  }

  // --- appending ----------------------------------------------------------------------------------------------------

  /** Returns what `ProducerState.check` does, or another error code that rejects the batch. */
  checkSequence(
    producerId: number,
    epoch: number,
    baseSequence: number,
    recordCount: number,
    isTransactional: boolean,
    owner?: number,
  ): number {
    if (producerId < 0) return SEQUENCE_OK
    // Clients retry after this error, the oldest batch first. A transaction's verification keeps its batches in order.
    if (baseSequence > 0 && !isTransactional && this.#awaitsFirstBatchOf(producerId))
      return ErrorCode.NotLeaderOrFollower
    if (this.producers === null) return SEQUENCE_OK
    const verdict = this.producers.check(producerId, epoch, baseSequence, recordCount, isTransactional, owner)
    // A producer with an open transaction may not write records outside it.
    if (!isTransactional && verdict === SEQUENCE_OK && this.transactions?.isOpen(producerId)) {
      return ErrorCode.InvalidTxnState
    }
    return verdict
  }

  /** Producers that have come from another cluster have sent their first batches there. */
  #awaitsFirstBatchOf(producerId: number): boolean {
    if (this.#firstBatches === null || !this.#firstBatches.areAwaited(this.#rolls.wallMs)) return false
    return this.localProducersFrom < 0 && (this.producers?.epochOf(producerId) ?? -1) < 0
  }

  /**
   * Appends as the leader: assigns offsets and a position to `batch`, whose memory, length, timestamp and CRC are set.
   * The caller has validated it, writes the offsets into its bytes, and passes it to the journal or to the direct
   * writes.
   */
  append(batch: Batch, recordCount: number, leaderEpoch: number): void {
    batch.baseOffset = this.endOffset
    batch.nextOffset = this.endOffset + recordCount
    this.#place(batch, leaderEpoch)
  }

  /**
   * As `append`, for a batch that has its offsets already, as a follower's has. It must not begin before the log end.
   * `recordCount` may be less than the number of offsets that it spans, down to 0.
   */
  appendAsIs(batch: Batch, recordCount: number, leaderEpoch: number): void {
    const { baseOffset, nextOffset } = batch
    if (baseOffset < this.endOffset || nextOffset <= baseOffset) {
      broken('a batch begins at the log end or later', { baseOffset, nextOffset, endOffset: this.endOffset })
    }
    for (let i = 0; i < this.policies.length; i++) this.policies[i]!.beforeCopy?.(this, baseOffset)
    batch.gap = baseOffset - this.endOffset
    if (batch.gap > 0 || recordCount < nextOffset - baseOffset) {
      batch.kind = ENTRY_APPEND_SPARSE
      this.markSparse()
    }
    this.leaderEpochs.endAt(this.endOffset, leaderEpoch)
    if (batch.gap > SEGMENT_GAP_MAX) this.#beginSegmentAt(baseOffset)
    this.#place(batch, leaderEpoch)
  }

  #place(batch: Batch, leaderEpoch: number): void {
    if (this.isClosed || this.isTruncating) {
      const { closedError, isTruncating } = this
      broken('nothing is appended to a log that is closed or being truncated', { closedError, isTruncating })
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
    this.inBytes += batch.length
    noteArrival(this.arrivals, batch, this.#rolls)
    this.advanceEnd(batch.nextOffset)
  }

  /** The records so far were replayed or copied late, so the time of their append is not when they were produced. */
  markLate(): void {
    forgetArrivals(this.arrivals, this.#rolls)
  }

  /** Producer ids before this offset were another cluster's. It is -1 if there is no such offset. */
  get localProducersFrom(): number {
    return localProducersFrom(this.config, this.identity.partition)
  }

  /** Begins with no producers, as after all have expired, and returns those that the log had. */
  forgetProducers(): ProducerState | null {
    const { producers } = this
    this.beforeRowChange()
    this.#setProducers(null)
    this.transactions?.forgetEnded()
    return producers
  }

  /** Returns the log's producer state, which is created for the first idempotent producer. */
  trackProducers(): ProducerState {
    if (this.producers === null) {
      this.#setProducers(new ProducerState())
      this.#firstBatches?.onProducer(this.#rolls.wallMs)
    } else if (this.producers.isOverfull(this.transactions)) this.#makeRoomForProducers()
    return this.producers!
  }

  #makeRoomForProducers(): void {
    this.producers!.makeRoom(this.transactions, () => this.beforeRowChange())
  }

  forgetIdleProducers(caps: ProducerCaps): void {
    this.producers?.forget(caps, this.transactions, () => this.beforeRowChange())
  }

  /** The log's producers count in this tally until it is closed. */
  countProducersIn(tally: ProducerTally | null): void {
    this.#tally = tally
    this.producers?.countIn(tally)
  }

  #setProducers(producers: ProducerState | null): void {
    this.producers?.countIn(null)
    this.producers = producers
    producers?.countIn(this.#tally)
  }

  /** Updates the transactions with the transactional batch that was just appended. */
  trackTransaction(bytes: Uint8Array, view: DataView, at: number): void {
    this.transactions ??= new Transactions()
    const aborted = this.transactions.add(bytes, view, at)
    if (aborted !== null) this.active.addAborted(aborted)
    this.transactions.settle(Math.min(this.highWatermark, this.drainedOffset))
  }

  /** Sets the transactions after a truncation. The caller has rebuilt them from the log's files. */
  restoreTransactions(transactions: Transactions): void {
    this.transactions = transactions
  }

  dropEmptyTail(): void {
    if (this.tail === null || this.tail.count > 0) return
    this.tail.close()
    this.tail = null
  }

  /**
   * Records that this leader's epoch begins at the log end; false if it is recorded already. Followers ask where the
   * previous epoch ended even if this one has no record (KIP-101).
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

  /** The first segment that begins after this one, which may be gone. */
  segmentAfter({ baseOffset }: Segment): Segment | undefined {
    return this.#list.after(baseOffset)
  }

  /** The base offset of the next segment, or the log end offset for the active one. */
  endOffsetOf(segment: Segment): number {
    return this.segmentAfter(segment)?.baseOffset ?? this.endOffset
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

  /** Replaces adjacent sealed segments with `segment`. The caller owns their files. */
  replaceSegments(replaced: readonly Segment[], segment: Segment): void {
    this.#list.replace(replaced, segment)
    this.writes.forgetPositions()
  }

  /** The number of calls of `replaceSegments` so far. */
  get replacements(): number {
    return this.#list.replacements
  }

  /** Whether some segments lie entirely before the log start offset. */
  get hasObsolete(): boolean {
    return this.#list.hasObsolete(this.localStartOffset)
  }

  /** Removes and returns the sealed segments before the log start offset. The caller owns their files. */
  takeObsolete(): Segment[] {
    return this.#list.takeObsolete(this.localStartOffset)
  }

  // --- deleting and truncating --------------------------------------------------------------------------------------

  /**
   * Deletes the records before `offset`, which must be drained. The caller has made the deletion durable, so that they
   * cannot come back. An `offset` at or before the log start has no effect.
   */
  advanceLocalStart(offset: number): void {
    const { localStartOffset, drainedOffset } = this
    if (offset <= localStartOffset) return
    assert(offset <= drainedOffset, 'only drained records are deleted', { offset, drainedOffset })
    this.beforeRowChange()
    this.beginAt(offset)
    this.leaderEpochs.truncateBefore(this.logStartOffset)
    if (offset === this.endOffset) this.roll()
    const { baseOffset } = this.segmentOf(offset)
    // The first segment keeps its gap, although the offsets are deleted.
    if (this.damage?.hasHoleBetween(baseOffset, offset)) this.markSparse()
    if (this.damage !== null) this.noteDamage({ type: 'deleted', offset, firstBaseOffset: baseOffset })
    this.waits.wakeReaders()
  }

  /**
   * Recovery only. Records up to `offset` were deleted, but after a power cut the files end earlier. The log continues
   * with an empty segment at `offset`, so that no offset is used twice. `advanceLocalStart` follows.
   */
  skipTo(offset: number): void {
    const { endOffset, drainedOffset } = this
    assert(offset > endOffset && drainedOffset === endOffset, 'only a drained log skips, and only forwards', {
      offset,
      endOffset,
    })
    this.advanceEnd(offset)
    this.advanceDurable(offset)
    this.partition.learnCommitted(offset)
    this.commit()
    // The active segment may have a file, even an empty one. It is removed with the obsolete segments.
    this.active.seal()
    this.#beginSegment()
  }

  /** Recovery only. The log was opened at its first segment, but starts `gap` offsets earlier. */
  beginBefore(gap: number): void {
    this.beginAt(this.localStartOffset - gap)
  }

  /**
   * Recovery only. The log had no data in files, so it was opened at its start offset. But the journal has the batch
   * that contains this offset, and that batch begins earlier, at `offset`. The log continues from there.
   */
  stepBackTo(offset: number): void {
    const { active, endOffset } = this
    const isEmpty = active.appendedBytes === 0 && active.baseOffset === endOffset
    assert(isEmpty && offset < endOffset, 'only an empty log steps back', { offset, endOffset })
    this.#list.dropEmpty()
    this.goBackTo(offset)
    this.#beginSegment()
  }

  /** Until `endTruncation`, nothing is appended and the log is journaled. */
  beginTruncation(): void {
    this.isTruncating = true
  }

  endTruncation(): void {
    // The next checkpoint must write a new row: until then the log can be neither direct nor written once.
    this.beforeRowChange()
    this.isTruncating = false
    this.#notifyStable()
  }

  beginMove(): void {
    this.isMoving = true
  }

  /** Ends a move: the log is closed by now, or belongs to this shard. */
  endMove(): void {
    this.isMoving = false
    this.#notifyStable()
  }

  #notifyStable(): void {
    for (const resolve of this.#onStable ?? []) resolve()
    this.#onStable = null
  }

  /** Resolves when the log is neither being truncated nor moving to another shard. */
  whenStable(): Promise<void> {
    if (!this.isTruncating && !this.isMoving) return Promise.resolve()
    this.#onStable ??= []
    const waiting = this.#onStable
    return new Promise((resolve) => waiting.push(resolve))
  }

  /**
   * Truncates a fully drained log to `offset`. `segment` is the remainder of the segment that holds `offset`, and
   * `producers` is the producer state there. Returns the removed segments, beginning with the one that `segment`
   * replaces. The caller owns their files.
   */
  truncateTo(offset: number, segment: Segment, producers: ProducerState | null): Segment[] {
    const { localStartOffset, drainedOffset, endOffset } = this
    assert(drainedOffset === endOffset, 'only a drained log is truncated', { drainedOffset, endOffset })
    const isWithin = offset >= localStartOffset && offset <= endOffset
    assert(isWithin, 'the truncation offset is within the log', { offset, localStartOffset, endOffset })
    this.beforeRowChange()
    this.checkpoint.onTruncated(segment.baseOffset)
    const gone = this.#list.truncateTo(segment)
    this.#truncateDamage(offset)
    this.endAt(offset)
    this.cleanOffset = Math.min(this.cleanOffset, offset)
    this.leaderEpochs.truncateFrom(offset)
    this.#setProducers(producers)
    this.#onTruncated(offset)
    this.transactions?.truncateFrom(offset)
    this.waits.wakeReaders()
    return gone
  }

  /**
   * As `truncateTo`, when only memory and the journal have the records from `offset` on. A batch begins there, at
   * `position` of the active segment. `times` has the segment's timestamps before it. Returns the removed batches; the
   * caller owns their memory.
   */
  truncateTail(offset: number, position: number, times: Segment): Batch[] {
    this.beforeRowChange()
    this.checkpoint.onTruncated(this.active.baseOffset)
    const gone = this.tail!.truncateFrom(offset)
    this.active.truncateTo(position, offset, times)
    this.#truncateDamage(offset)
    this.endAt(offset)
    this.cleanOffset = Math.min(this.cleanOffset, offset)
    this.leaderEpochs.truncateFrom(offset)
    this.producers?.truncateFrom(offset)
    this.#onTruncated(offset)
    this.waits.wakeReaders()
    return gone
  }

  /** Empties a fully drained log, and starts it at `offset`. Returns the old segments, whose files the caller owns. */
  truncateFullyAt(offset: number): Segment[] {
    const { drainedOffset, endOffset } = this
    assert(drainedOffset === endOffset, 'only a drained log is truncated fully', { drainedOffset, endOffset })
    this.beforeRowChange()
    this.checkpoint.onTruncated(0)
    const gone = this.#list.takeAll()
    this.#truncateDamage(0)
    this.endAt(offset)
    // The records before `offset` were committed, and then deleted.
    this.partition.learnCommitted(offset)
    this.beginAt(offset)
    this.cleanOffset = Math.min(this.cleanOffset, offset)
    const seed = this.seedAt(offset)
    this.leaderEpochs.truncateFrom(seed === null && this.logStartOffset < offset ? offset : 0)
    for (const [epoch, startOffset] of seed?.epochs ?? []) this.leaderEpochs.assign(epoch, startOffset)
    this.#setProducers(seed && stateOfSeed(seed, this.#rolls.wallMs))
    this.#onTruncated(0)
    // A log that had transactions keeps an empty state, so that its checkpoint row tells stale `.txnindex` files from
    // valid ones.
    if (this.transactions !== null) this.transactions = new Transactions()
    this.#beginSegment()
    this.waits.wakeReaders()
    return gone
  }

  #onTruncated(offset: number): void {
    for (const policy of this.policies) policy.onTruncated?.(this, offset)
  }

  /** A truncation within damage goes back to the last intact batch, and so may take committed records. */
  #truncateDamage(offset: number): void {
    const { damage, highWatermark } = this
    if (damage === null) return
    this.noteDamage({ type: 'truncated', offset })
    const isWanted = this.policies.some((policy) => policy.truncatesCommitted)
    if (offset < highWatermark && !isWanted) this.noteDamage({ type: 'end-in-doubt', requiredEnd: highWatermark })
  }

  /** Ends all appends and reads, because the partition has left this shard or its log directory has failed. */
  close(error: ErrorCode): void {
    if (this.isClosed) return
    this.beforeRowChange()
    this.closedError = error
    this.countProducersIn(null)
    this.#list.close()
    this.waits.dismissProducers(error)
    this.waits.wakeReaders()
  }
}
