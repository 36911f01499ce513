// The state of one partition from its assignment to its release. `Reading` creates it, and shares it with the fetcher,
// `HandlerFailures`, `GroupReading` and the Node API, all on the consumer's thread. It does no I/O.
//
// A partition goes through these states, and never back:
// 1. It waits for its origin, such as the group's committed offset. `position` is null.
// 2. It is fetched and handled.
// 3. It is *stopping*: nothing more is fetched, and no handler begins. It is also *leaving* if that is for a rebalance
//    or a close.
// 4. It is *drained*: its handlers have ended too, so its offset can be committed for the last time.
// 5. It is *lost*: the result of a handler no longer counts. Every released partition ends here, and one whose member
//    is fenced comes here at once.
//
// To move a partition, as for a seek, the consumer *restarts* it: it stops and releases this object, and creates
// another. So a late response or handler can only touch the old object, and nothing has to be reset.

import { setMaxListeners } from 'node:events'
import { NO_OFFSET } from '../../base/model/ids.ts'
import type { FinishedRange } from '../commit-metadata.ts'
import { nameOf, type TopicPartition } from '../partitions.ts'
import type { TopicLeaders } from '../routing/topic-leaders.ts'
import type { PartitionPosition } from './partition-position.ts'
import { type BatchDecoder, type DecodedRecord, type HandlerOrder, PartitionWork } from './partition-work.ts'
import type { OffsetAndEpoch } from './positions.ts'

export class AssignedPartition<Decoded extends DecodedRecord> implements TopicPartition {
  readonly leaders: TopicLeaders
  readonly topic: string
  /** This is the id at the time of the assignment. If `leaders` has another, the topic was created again. */
  readonly topicId: string
  readonly partition: number
  /** The name has the form `topic-partition`. It is the key of the consumer's maps, and appears in messages. */
  readonly name: string
  readonly work: PartitionWork<Decoded>
  readonly #lossController = new AbortController()
  /** This signal is aborted when the partition is lost. */
  readonly signal: AbortSignal = this.#lossController.signal
  position: PartitionPosition | null = null

  /** This is the group's committed offset, as this member has last read or written it. */
  committedOffset = NO_OFFSET
  /** This is what `work.finishedCount` was at the member's last commit. */
  committedCount = 0
  /** A transaction of the program has last committed this offset. */
  transactionOffset = NO_OFFSET
  /**
   * A transaction has taken on this offset, and may have failed. It is infinite once one has taken on a record after
   * its handler's end: such a program collects records, and a handler's return does not mean that they are done.
   */
  claimedOffset = NO_OFFSET
  /** This is the offset that the program has stored with its results, or null if it relies on the group's offsets. */
  stored: number | null = null
  /**
   * If this is set, the group is to resume here, however far the handlers have come. It is set only on a partition that
   * is stopping: by stage 3 of a seek (see `seeks.ts`), or to pass a record that a transactional handler has given up.
   */
  resumeOverride: OffsetAndEpoch | null = null
  /** This becomes true when a transaction of the program first takes on one of the partition's offsets. */
  isTransactional = false

  /** The program has asked for a seek whose offset is not known yet. Until then, progress means nothing. */
  isSeeking = false
  isStopping = false
  isLeaving = false
  /** Its group waits until this time for the running handlers. */
  revocationEndMs = Number.POSITIVE_INFINITY
  isLost = false
  /** A paused partition is neither fetched nor handled, but keeps the records that it has. */
  isPaused = false
  /**
   * With the order `batch`, each record before this offset gets a call of the handler to itself. That is how
   * `HandlerFailures` finds the record that makes a batch fail.
   */
  isolateUntilOffset = 0
  /** This is true while the partition is in `Reading`'s queue of partitions that may have a task to run. */
  isQueued = false
  /** This counts the running tasks, those whose dead letters are being written, and transactions that commit. */
  runningCount = 0
  /** The fetcher has added this much to the memory budget for the partition. */
  chargedBytes = 0

  constructor(
    leaders: TopicLeaders,
    partition: number,
    order: HandlerOrder,
    decoderOf: (partition: AssignedPartition<Decoded>) => BatchDecoder<Decoded>,
    freesRecords?: boolean,
  ) {
    this.leaders = leaders
    this.topic = leaders.topic
    this.topicId = leaders.topicId
    this.partition = partition
    this.name = nameOf(this)
    this.work = new PartitionWork(order, decoderOf(this), freesRecords)
    // Each handler and each backoff may listen to the signal, and Node would warn of a leak after ten listeners.
    setMaxListeners(0, this.signal)
  }

  /** This is true if no handler has to be waited for, and none will begin. */
  get isDrained(): boolean {
    return this.isLost || (this.isStopping && this.runningCount === 0)
  }

  /** This is true when a consumer that stops at the end has fetched and finished all of the partition's records. */
  get isDone(): boolean {
    return this.position?.isDone === true && this.work.heldBytes === 0
  }

  /**
   * This is where the group should resume if the partition were released now. Every record before it is finished, or is
   * passed on purpose. It is null while there is no such offset yet.
   */
  get resumePoint(): OffsetAndEpoch | null {
    if (this.isSeeking) return null
    if (this.resumeOverride !== null) return this.resumeOverride
    if (this.position === null) return null

    const { committable, lastEpoch } = this.position
    if (committable === null) return null
    return this.work.firstUnfinished ?? { offset: committable, epoch: lastEpoch }
  }

  /** This is the resume point if the member has to commit it, and otherwise null. */
  get dueCommit(): OffsetAndEpoch | null {
    const { resumePoint } = this
    const isLeftToTransactions = this.isTransactional && this.resumeOverride === null
    if (isLeftToTransactions && !this.#mayCommitAfterTransactions(resumePoint)) return null

    const isCommitted = resumePoint?.offset === this.committedOffset && this.work.finishedCount === this.committedCount
    return isCommitted ? null : resumePoint
  }

  /** These records after the resume point are finished too. After a seek they are to be handled again. */
  get finishedAhead(): FinishedRange[] {
    const { resumePoint } = this
    return resumePoint === null || this.resumeOverride !== null ? [] : this.work.finishedAhead(resumePoint.offset)
  }

  /**
   * Where transactions commit the offsets, a commit of the member could set them back. But as it leaves, none is left
   * to commit the records that handlers have finished without one.
   */
  #mayCommitAfterTransactions(resumePoint: OffsetAndEpoch | null): boolean {
    const areAllCommitted = this.isLeaving && this.isDrained && this.claimedOffset <= this.transactionOffset
    return areAllCommitted && resumePoint !== null && resumePoint.offset > this.transactionOffset
  }

  lose(reason?: unknown): void {
    this.isLost = true
    this.isStopping = true
    this.isLeaving = true
    this.#lossController.abort(reason)
  }
}
