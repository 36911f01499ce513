// The offsets of one partition's log: how far it is appended, written and durable. `PartitionLog` extends it with
// segments and tail.
//
// Owner: the shard of the partition. Replication state is in `partition`: the log reports its offsets there, and reads
// the high watermark from there.
//
// Invariants: durableOffset <= writtenOffset <= endOffset. The high watermark is never beyond durableOffset in a
//             durable topic, nor beyond writtenOffset in a topic with `millrace.durability=os`.

import type { TopicSettings } from '../../base/config/topic-configs.ts'
import { broken } from '../../base/lib/assert.ts'
import { ErrorCode } from '../../base/model/error-codes.ts'
import { Partition } from '../../cluster/replication/partition.ts'
import { LogWaits } from './log-waits.ts'
import type { RecoveredLog } from './recovered-log.ts'
import type { Retained } from './tier-state.ts'
import { type StoredTier, seedAt, TierState } from './tier-state.ts'
import { WriteState } from './write-state.ts'

export abstract class LogProgress {
  config: TopicSettings
  /** The error for appends and reads of a closed log; None while it is open. */
  closedError: ErrorCode = ErrorCode.None
  /** The log is being truncated. Nothing is appended meanwhile, and the log is journaled. */
  isTruncating = false
  /** The log is moving to another shard. Nothing is appended meanwhile, and its start offset stays. */
  isMoving = false
  /** It is null unless the topic is tiered, or has been. */
  tier: TierState | null
  #localStartOffset: number
  #endOffset: number
  #writtenOffset: number
  #durableOffset: number
  readonly partition: Partition
  readonly waits = new LogWaits()
  readonly writes = new WriteState()
  #isDirect = false
  /** The offset at which a direct log became direct. */
  #directFrom = 0

  constructor(config: TopicSettings, state: RecoveredLog) {
    const { leaderEpoch, endOffset } = state
    this.config = config
    this.tier = state.tier ? new TierState(state.tier, state.lacksTierFile) : null
    this.#localStartOffset = state.logStartOffset
    this.#endOffset = endOffset
    this.#writtenOffset = endOffset
    this.#durableOffset = endOffset
    this.partition = new Partition(this, leaderEpoch, endOffset)
  }

  /** The first offset that clients can read. As in Kafka, the records before `localStartOffset` are in the tier. */
  get logStartOffset(): number {
    const stored = this.tier?.stored
    return stored ? Math.min(stored.startOffset, this.#localStartOffset) : this.#localStartOffset
  }

  get localStartOffset(): number {
    return this.#localStartOffset
  }

  /** The log end offset, where the next batch goes. */
  get endOffset(): number {
    return this.#endOffset
  }

  /** Records before this offset survive a crash of the process. */
  get writtenOffset(): number {
    return this.#writtenOffset
  }

  /** Records before this offset survive a power cut. */
  get durableOffset(): number {
    return this.#durableOffset
  }

  /** Consumers may read the records before this offset. */
  get highWatermark(): number {
    return this.partition.highWatermark
  }

  /** The partition was deleted or has left this shard, or its disk has failed. */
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

  /**
   * Whether the log should be direct. It switches as soon as it can: see storage/shard-storage/write/direct-writes.ts.
   */
  get wantsDirect(): boolean {
    // A truncation is a journal entry, and the first batches after it go to the journal too.
    if (this.isTruncating) return false
    return !this.config.durable
  }

  /** Records before this offset go through the journal. */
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
    if (offset > this.#endOffset) broken('the written offset is within the log', { offset, endOffset: this.#endOffset })
    if (offset <= this.#writtenOffset) return
    this.#writtenOffset = offset
    this.waits.onWritten(offset)
  }

  /** Everything before `offset` is fsynced, in the journal or in segments. */
  advanceDurable(offset: number): void {
    if (offset < this.#durableOffset || offset > this.#endOffset) {
      const { durableOffset, endOffset } = this
      broken('the durable offset only grows, up to the log end', { offset, durableOffset, endOffset })
    }
    this.#durableOffset = offset
    this.advanceWritten(offset)
    this.waits.onDurable(offset)
  }

  /** Resolves when everything before `offset` is durable. */
  durable(offset: number): Promise<void> {
    return offset <= this.#durableOffset ? Promise.resolve() : this.waits.awaitDurable(offset)
  }

  /** Reports `promisedOffset` to the partition, which may advance the high watermark. Call it after each `advance…`. */
  commit(): void {
    if (this.partition.localEndMoved(this.promisedOffset)) this.waits.onCommitted(this.highWatermark)
  }

  /** Puts the evicted runs before those of the log's segments that still have records. */
  protected afterEvicted(segments: readonly Retained[]): readonly Retained[] {
    const { logStartOffset, localStartOffset } = this
    if (logStartOffset === localStartOffset) return segments
    return [
      ...this.tier!.evicted(logStartOffset, localStartOffset),
      ...segments.filter((_, i) => i + 1 === segments.length || segments[i + 1]!.baseOffset > localStartOffset),
    ]
  }

  /** Returns the leader epochs and producers with which the log begins when it is truncated fully to `offset`. */
  protected seedAt(offset: number): StoredTier['seed'] {
    return seedAt(this.tier?.stored, offset)
  }

  /** Sets the log start offset. Deleted records were committed, although a follower may learn that only later. */
  protected beginAt(offset: number): void {
    if (offset > this.highWatermark) this.partition.learnCommitted(offset)
    this.#localStartOffset = offset
  }

  /** Truncates the offsets to `offset`. The rest of the log is in its segments, and fsynced. */
  protected endAt(offset: number): void {
    this.goBackTo(offset)
    this.partition.truncateTo(offset)
  }

  /** As `endAt`, but the same records are about to be appended again, so they stay committed. */
  protected goBackTo(offset: number): void {
    this.#endOffset = offset
    this.#writtenOffset = offset
    this.#durableOffset = offset
    this.partition.stepBackTo(offset)
    this.writes.forgetPositions()
  }

  /** Records before this offset are as durable on this broker as the topic's `millrace.durability` promises. */
  get promisedOffset(): number {
    return this.#isDirect && !this.config.durable ? this.#writtenOffset : this.#durableOffset
  }

  /**
   * Times out producers with acks=all that wait for other replicas. As in Apache Kafka, the local write never times
   * out, so a request with a timeout of 0 succeeds on a single broker.
   */
  expireProducers(nowMs: number): void {
    // The topic may have become an `os` topic, which promises less.
    this.commit()
    const { hasEnoughInSync } = this.partition
    const error = hasEnoughInSync ? ErrorCode.RequestTimedOut : ErrorCode.NotEnoughReplicasAfterAppend
    this.waits.commits.expire(nowMs, this.promisedOffset, error)
  }
}
