// The offsets of one partition's log: how far it is appended, written and durable. `PartitionLog` extends it with segments and tail.
//
// Owner: the shard of the partition. Replication state is in `partition`: the log reports its offsets there, and reads the high
// watermark from there.
//
// Invariants: durableOffset <= writtenOffset <= endOffset. The high watermark is never beyond durableOffset in a durable topic, nor
//             beyond writtenOffset in a topic with `millrace.durability=os`.
import type { TopicSettings } from '../config/topic-configs.ts'
import { broken } from '../lib/assert.ts'
import { ErrorCode } from '../model/error-codes.ts'
import { Partition } from '../replication/partition.ts'
import { LogWaits } from './log-waits.ts'
import { WriteState } from './write-state.ts'

export abstract class LogProgress {
  config: TopicSettings
  /** Why nothing is appended or read any more; None while it is. */
  closedError: ErrorCode = ErrorCode.None
  /** The log is being cut: nothing is appended, and it goes by way of the journal. */
  isTruncating = false
  /** The log goes to another shard: nothing is appended, and its start stays. */
  isMoving = false
  #logStartOffset: number
  #endOffset: number
  #writtenOffset: number
  #durableOffset: number
  readonly partition: Partition
  readonly waits = new LogWaits()
  readonly writes = new WriteState()
  #isDirect = false
  /** Where a direct log became direct. */
  #directFrom = 0

  constructor(config: TopicSettings, leaderEpoch: number, logStartOffset: number, endOffset: number) {
    this.config = config
    this.#logStartOffset = logStartOffset
    this.#endOffset = endOffset
    this.#writtenOffset = endOffset
    this.#durableOffset = endOffset
    this.partition = new Partition(this, leaderEpoch, endOffset)
  }

  get logStartOffset(): number {
    return this.#logStartOffset
  }

  /** Where the next batch goes. */
  get endOffset(): number {
    return this.#endOffset
  }

  /** Before this, everything survives the process. */
  get writtenOffset(): number {
    return this.#writtenOffset
  }

  /** Before this, everything survives a power cut. */
  get durableOffset(): number {
    return this.#durableOffset
  }

  /** Before this, consumers may read. */
  get highWatermark(): number {
    return this.partition.highWatermark
  }

  /** True from deletion on, or from when its disk has failed. */
  get isClosed(): boolean {
    return this.closedError !== ErrorCode.None
  }

  configure(config: TopicSettings): void {
    this.config = config
  }

  // --- journaled or direct ------------------------------------------------------------------------------------------

  /** Batches that are appended now go straight to the segment, not to the journal. */
  get isDirect(): boolean {
    return this.#isDirect
  }

  /** Whether the log shall be direct. It changes at the next checkpoint. */
  get wantsDirect(): boolean {
    // A cut is a record of the journal, and so is what comes after it at first.
    if (this.isTruncating) return false
    return !this.config.durable || this.writes.isStreaming || this.writes.takesLongBatches
  }

  /** Before this, everything went, or goes, through the journal. */
  get journaledOffset(): number {
    return this.#isDirect ? this.#directFrom : this.#endOffset
  }

  goDirect(): void {
    this.#isDirect = true
    this.#directFrom = this.#endOffset
  }

  goJournaled(): void {
    this.#isDirect = false
  }

  // --- appended, written, durable, committed ------------------------------------------------------------------------

  protected advanceEnd(offset: number): void {
    this.#endOffset = offset
    this.waits.onAppended()
  }

  /** The kernel has everything before `offset`, in the journal or in segments. */
  advanceWritten(offset: number): void {
    if (offset > this.#endOffset) broken('what is written was appended', { offset, endOffset: this.#endOffset })
    if (offset <= this.#writtenOffset) return
    this.#writtenOffset = offset
    this.waits.onWritten(offset)
  }

  /** Everything before `offset` is synced, in the journal or in segments. */
  advanceDurable(offset: number): void {
    if (offset < this.#durableOffset || offset > this.#endOffset) {
      const { durableOffset, endOffset } = this
      broken('durability only grows, up to the end', { offset, durableOffset, endOffset })
    }
    this.#durableOffset = offset
    this.advanceWritten(offset)
    this.waits.onDurable(offset)
  }

  /** Resolves when everything before `offset` is durable. */
  durable(offset: number): Promise<void> {
    return offset <= this.#durableOffset ? Promise.resolve() : this.waits.awaitDurable(offset)
  }

  /** Counts records that are as durable here as the topic asks for towards the high watermark. Call it after each `advance…`. */
  commit(): void {
    if (this.partition.localEndMoved(this.promisedOffset)) this.waits.onCommitted(this.highWatermark)
  }

  /** The log begins at `offset`. What is deleted before it was committed, though a follower may hear of that later. */
  protected beginAt(offset: number): void {
    if (offset > this.highWatermark) this.partition.learnCommitted(offset)
    this.#logStartOffset = offset
  }

  /** The log ends at `offset` from now on, all of it in its files, and synced. */
  protected endAt(offset: number): void {
    this.goBackTo(offset)
    this.partition.truncateTo(offset)
  }

  /** As `endAt`, but the records behind it are about to come again. */
  protected goBackTo(offset: number): void {
    this.#endOffset = offset
    this.#writtenOffset = offset
    this.#durableOffset = offset
    this.partition.stepBackTo(offset)
    this.writes.allSynced()
  }

  /** Before this, everything is as durable here as the topic asks for. */
  get promisedOffset(): number {
    return this.#isDirect && !this.config.durable ? this.#writtenOffset : this.#durableOffset
  }

  /**
   * Tells producers with acks=all whose time is up, if they wait for other replicas. The write here does not count, as in Apache
   * Kafka: so a client that gives no time at all is answered by a broker that is alone.
   */
  expireProducers(nowMs: number): void {
    // The topic may have become an `os` topic, which promises less.
    this.commit()
    const { hasEnoughInSync } = this.partition
    const error = hasEnoughInSync ? ErrorCode.RequestTimedOut : ErrorCode.NotEnoughReplicasAfterAppend
    this.waits.commits.expire(nowMs, this.promisedOffset, error)
  }

  /** The error that answers a fetch from `offset`, or ErrorCode.None. */
  checkReadable(offset: number): number {
    if (offset < this.#logStartOffset || offset > this.#endOffset) return ErrorCode.OffsetOutOfRange
    return ErrorCode.None
  }
}
