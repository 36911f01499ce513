// Knows how far one partition's log is appended, written, durable and committed, who leads it, and who waits for it.
//
// Owner: the one shard that owns the partition. `PartitionLog` is the class to use; it adds what the log consists of.
//
// Invariants: durableOffset <= writtenOffset <= endOffset. Only `leader` moves the high watermark. It is never beyond durableOffset
//             of a durable topic's log, nor beyond writtenOffset of an `os` topic's.
import type { TopicSettings } from '../config/topic-configs.ts'
import { broken } from '../lib/assert.ts'
import { ErrorCode } from '../model/error-codes.ts'
import { InSync, inSyncMinOf, type OtherReplicas } from '../replication/in-sync.ts'
import { Leader, type ReplicaEnd } from '../replication/leader.ts'
import { LogWaits } from './log-waits.ts'
import { WriteState } from './write-state.ts'

/** For a follower its leader stands for all other replicas, whichever it is. */
const LEADER = -1

export abstract class LogProgress {
  config: TopicSettings
  leaderEpoch: number
  /** False once another replica leads: then producers and consumers are sent there. */
  leads = true
  /** The epoch with which this replica lost the leadership; -1 if it has led in no epoch of this run. */
  lostEpoch = -1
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
  /** Says what is committed. */
  readonly leader: Leader
  /** The other replicas, while this one leads. Null if there are none. */
  inSync: InSync | null = null
  readonly waits = new LogWaits()
  readonly writes = new WriteState()
  #isDirect = false
  /** Where a direct log became direct. */
  #directFrom = 0

  constructor(config: TopicSettings, leaderEpoch: number, logStartOffset: number, endOffset: number) {
    this.config = config
    this.leaderEpoch = leaderEpoch
    this.#logStartOffset = logStartOffset
    this.#endOffset = endOffset
    this.#writtenOffset = endOffset
    this.#durableOffset = endOffset
    this.leader = new Leader(endOffset)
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
    return this.leader.highWatermark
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
    if (this.leader.ownEndMoved(this.promisedOffset)) this.#onCommitted()
  }

  /** The log begins at `offset`. What is deleted before it was committed, though a follower may hear of that later. */
  protected beginAt(offset: number): void {
    if (offset > this.highWatermark) this.leader.learnCommitted(offset)
    this.#logStartOffset = offset
  }

  /** The log ends at `offset` from now on, all of it in its files, and synced. */
  protected endAt(offset: number): void {
    this.goBackTo(offset)
    this.leader.cutTo(offset)
  }

  /** As `endAt`, but the records behind it are about to come again. */
  protected goBackTo(offset: number): void {
    this.#endOffset = offset
    this.#writtenOffset = offset
    this.#durableOffset = offset
    this.leader.stepBackTo(offset)
    this.writes.allSynced()
  }

  /** Before this, everything is as durable here as the topic asks for. */
  get promisedOffset(): number {
    return this.#isDirect && !this.config.durable ? this.#writtenOffset : this.#durableOffset
  }

  #onCommitted(): void {
    this.waits.onCommitted(this.highWatermark)
  }

  // --- leading and following ----------------------------------------------------------------------------------------

  /** Metadata has a new leader epoch for the partition. `lead` or `resign` follows. */
  enterEpoch(leaderEpoch: number): void {
    this.leaderEpoch = leaderEpoch
  }

  /** This replica leads, from now on or in a new epoch: for the rest see `Leader`. Fetches that wait go on, and find the epoch. */
  lead(committedBefore: number, others: OtherReplicas): void {
    this.leads = true
    this.inSync = others.all.length === 0 ? null : new InSync(others)
    this.leader.begin(committedBefore, others.inSync, this.#inSyncMin())
    this.#onCommitted()
    this.waits.wakeReaders()
  }

  /** Another replica leads. It may never have what producers wait for here, so they are told at once, and so are readers. */
  resign(): void {
    // Only a replica that leads knows who else is in sync.
    if (this.inSync !== null) this.lostEpoch = this.leaderEpoch
    this.leads = false
    this.inSync = null
    this.waits.dismissProducers(ErrorCode.NotLeaderOrFollower)
    this.waits.wakeReaders()
  }

  /**
   * Another replica leads, and says what is committed: see `leaderCommitted`. Everything before `committedBefore` is. That does not
   * change with a new leader, which may not have heard of it yet.
   */
  follow(committedBefore = this.highWatermark): void {
    this.leader.begin(committedBefore, [LEADER], 1)
    this.resign()
  }

  /** The leader says that everything before `offset` is committed. Here it is as soon as it is durable here. */
  leaderCommitted(offset: number): void {
    this.replicaFetched(LEADER, offset)
  }

  /** Another replica has everything before `offset`. */
  replicaFetched(replica: number, offset: number): void {
    if (this.leader.fetched(replica, offset)) this.#onCommitted()
  }

  /** These replicas are about to be let into the ISR: see `Leader`. */
  isrJoining(replicas: readonly ReplicaEnd[]): void {
    if (this.leader.joining(replicas)) this.#onCommitted()
  }

  /**
   * The controller has settled the other replicas of a partition that this one leads, or another number of them must be in sync. A state
   * that is known already, or older, changes nothing. Readers look again at whom they wait for.
   */
  isrCommitted(others: OtherReplicas): void {
    const isNews = this.inSync === null || this.inSync.settle(others)
    if (this.inSync === null && others.all.length > 0) this.inSync = new InSync(others)
    if (isNews) {
      this.leader.isrCommitted(others.inSync, this.#inSyncMin())
      this.waits.wakeFollowers()
    } else this.leader.requireInSync(this.#inSyncMin())
    this.#onCommitted()
  }

  #inSyncMin(): number {
    return inSyncMinOf(this.config.minInSyncReplicas, this.inSync?.others)
  }

  /**
   * Tells producers with acks=all whose time is up, if they wait for other replicas. The write here does not count, as in Apache
   * Kafka: so a client that gives no time at all is answered by a broker that is alone.
   */
  expireProducers(nowMs: number): void {
    // The topic may have become an `os` topic, which promises less.
    this.commit()
    const { hasEnoughInSync } = this.leader
    const error = hasEnoughInSync ? ErrorCode.RequestTimedOut : ErrorCode.NotEnoughReplicasAfterAppend
    this.waits.commits.expire(nowMs, this.promisedOffset, error)
  }

  /**
   * The error that answers a client whose metadata is older or newer than ours (KIP-320), or ErrorCode.None. `mustLead`: it is answered
   * by the leader only.
   */
  checkLeaderEpoch(currentLeaderEpoch: number, mustLead = true): ErrorCode {
    if (this.isClosed) return this.closedError
    if (currentLeaderEpoch > this.leaderEpoch) return ErrorCode.UnknownLeaderEpoch
    if (currentLeaderEpoch >= 0 && currentLeaderEpoch < this.leaderEpoch) return ErrorCode.FencedLeaderEpoch
    return this.leads || !mustLead ? ErrorCode.None : ErrorCode.NotLeaderOrFollower
  }

  /** The error that answers a fetch from `offset`, or ErrorCode.None. */
  checkReadable(offset: number): number {
    if (offset < this.#logStartOffset || offset > this.#endOffset) return ErrorCode.OffsetOutOfRange
    return ErrorCode.None
  }
}
