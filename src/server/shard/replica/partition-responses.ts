// Applies a leader's response for one partition: it appends the batches unchanged, truncates the log, or backs off.
//
// Owner: the leader's `ReplicaFetcher`.
//
// While the disk is full, records are dropped, and each partition is fetched once a backoff. The responses still tell
// what the leader has deleted, which frees room here.
//
// Invariant: a response is applied to a partition only if it was requested in the partition's current leader epoch.
import { ErrorCode, errorName } from '../../../base/model/error-codes.ts'
import { COUNTER, type Counters } from '../../../base/observe/counters.ts'
import type { Log } from '../../../base/observe/log.ts'
import type { PartitionData } from '../../../base/wire/generated/01-fetch.ts'
import { isStaleMetadataError, outOfRangeAction, truncationOffsetFor } from '../../../cluster/replication/follower.ts'
import type { CopyThrottle } from './copy-throttle.ts'
import type { FetchedPartitions } from './fetched-partitions.ts'
import type { FollowedPartition } from './followed-partition.ts'
import type { FollowerAppends } from './follower-appends.ts'
import type { FollowerChanges } from './follower-changes.ts'
import type { ReplicationThrottles } from './replication-throttles.ts'

/** An error from stale metadata is logged after this many consecutive retries. */
const FAILURES_BEFORE_WARNING = 10

export interface PartitionResponsesOptions {
  readonly nodeId: number
  readonly leaderId: number
  /** Whether the disk has room for the partition's records. */
  readonly hasRoom: (partition: FollowedPartition) => boolean
  /** Opens the log of a partition that is followed without one. */
  readonly openLog: (partition: FollowedPartition) => void
  readonly followerAppends: Pick<FollowerAppends, 'append'>
  readonly changes: FollowerChanges
  readonly throttles: ReplicationThrottles
  readonly copies: CopyThrottle
  readonly counters: Counters
  readonly log: Log
  /** The time of this tick. */
  readonly nowMs: () => number
  /** Schedules a tick. */
  readonly wake: () => void
}

export class PartitionResponses {
  readonly #options: PartitionResponsesOptions
  readonly #partitions: FetchedPartitions
  readonly #onOutOfRange: (partition: FollowedPartition) => void

  /** A partition that is passed to `onOutOfRange` stays suspended until `applyLeaderRange` is called for it. */
  constructor(
    options: PartitionResponsesOptions,
    partitions: FetchedPartitions,
    onOutOfRange: (partition: FollowedPartition) => void,
  ) {
    this.#options = options
    this.#partitions = partitions
    this.#onOutOfRange = onOutOfRange
  }

  /** The response, and so its records, are in `block` of the arena. */
  apply(partition: FollowedPartition, data: PartitionData, block: number): void {
    if (!this.#isCurrent(partition)) return
    if (partition.openLog === null) this.#onEmptyPartitionData(partition, data, block)
    else this.#onPartitionData(partition, data, block)
  }

  /**
   * Resumes a partition that was out of range. `startOffset` and `endOffset` are the range of the leader's log, and
   * below zero if the leader returned an error.
   */
  applyLeaderRange(partition: FollowedPartition, startOffset: number, endOffset: number): void {
    if (partition.isGone) return
    const { log, requestedEpoch } = partition
    this.#partitions.resume(partition)
    if (requestedEpoch !== log.partition.leaderEpoch || log.isClosed || log.isTruncating) return
    const isKnown = startOffset >= 0 && endOffset >= startOffset
    const action = isKnown ? outOfRangeAction(log.endOffset, { startOffset, endOffset }) : null
    if (action === null) {
      // The log end may be within the leader's range by now.
      this.#partitions.backOff(partition, ErrorCode.UnknownLeaderEpoch)
      return
    }
    if (action.kind === 'truncate') {
      this.#truncate(partition, action.offset)
      return
    }
    const fields = {
      ...nameOf(partition),
      leader: this.#options.leaderId,
      offset: action.offset,
      endOffset: log.endOffset,
    }
    this.#options.log.info(fields, 'the leader has deleted records that are missing here: truncating the log fully')
    this.#partitions.suspendDuring(partition, this.#options.changes.truncateFully(log, action.offset))
  }

  /** Whether the partition was requested from this leader, in its current epoch and at its current log end. */
  #isCurrent(partition: FollowedPartition): boolean {
    const { leaderId, isSuspended, isUnavailable, requestedEpoch, requestedOffset } = partition
    const isSame = requestedEpoch === partition.leaderEpoch && requestedOffset === partition.endOffset
    return leaderId === this.#options.leaderId && isSame && !isSuspended && !isUnavailable
  }

  /** Handles a response for a partition without a log. Only one that shows records at the leader opens the log. */
  #onEmptyPartitionData(partition: FollowedPartition, data: PartitionData, block: number): void {
    if (!showsRecords(data)) {
      if (data.errorCode !== ErrorCode.None) this.#onError(partition, data.errorCode)
      else if (partition.isRequestedWithoutRoom) this.#partitions.backOff(partition, ErrorCode.KafkaStorageError)
      return
    }

    this.#options.openLog(partition)
    if (this.#isCurrent(partition)) this.#onPartitionData(partition, data, block)
  }

  #onPartitionData(partition: FollowedPartition, data: PartitionData, block: number): void {
    const { log, requestedOffset } = partition
    const { errorCode, divergingEpoch, recordsOffset, recordsLength, highWatermark, logStartOffset } = data
    if (errorCode !== ErrorCode.None) {
      if (errorCode === ErrorCode.OffsetMovedToTieredStorage && this.#options.hasRoom(partition))
        this.#copyHistory(partition)
      else this.#onError(partition, errorCode)
      return
    }
    if (divergingEpoch.epoch >= 0) {
      this.#truncate(partition, truncationOffsetFor(log.leaderEpochs, log.endOffset, divergingEpoch))
      return
    }
    this.#options.throttles.onReceived(log.identity, recordsLength)
    this.#options.counters.add(COUNTER.replicationReceivedBytes, recordsLength)
    const hasRoom = !partition.isRequestedWithoutRoom && this.#options.hasRoom(partition)
    const isBehind = hasRoom && highWatermark > requestedOffset
    if (isBehind && log.tier !== null && partition.takeTierCheck(this.#options.nowMs())) {
      this.#skipTieredRecords(partition, highWatermark)
      return
    }
    const error =
      recordsLength > 0 && hasRoom
        ? this.#options.followerAppends.append(log, recordsOffset, recordsLength, block, partition.confirmedGap)
        : (ErrorCode.None as ErrorCode)
    this.#options.copies.onFetched(partition, recordsLength, highWatermark)
    if (highWatermark > requestedOffset) log.markLate()
    log.partition.onLeaderHighWatermark(highWatermark)
    partition.leaderStartOffset = Math.max(
      partition.leaderStartOffset,
      Math.min(logStartOffset, highWatermark, log.endOffset),
    )
    this.#advanceStart(partition)
    if (log.endOffset > requestedOffset) {
      if (!log.config.durable && this.#needsSync(partition, data)) this.#sync(partition)
      this.#partitions.onAppended(partition)
    }
    if (!hasRoom) this.#partitions.backOff(partition, ErrorCode.KafkaStorageError)
    else if (error !== ErrorCode.None) this.#onRejected(partition, error, data, block)
    else if (recordsLength > 0 && log.endOffset === requestedOffset)
      this.#onBadBatch(partition, ErrorCode.CorruptMessage)
  }

  /**
   * Lets a follower that is behind begin at the tier's end. A replica in the ISR is never behind the high watermark, so
   * no producer waits for this.
   *
   * The records that have just arrived are dropped, because the leader may have read them from the tier. A copy of an
   * incomplete run from there would leave the follower's log with gaps.
   */
  #skipTieredRecords(partition: FollowedPartition, highWatermark: number): void {
    this.#partitions.suspendDuring(partition, this.#options.changes.catchUp(partition.log, highWatermark))
  }

  /**
   * Committed transactions survive a power cut in every topic. A coordinator has the ISR fsync before it commits, and
   * forgets the transaction once its markers are acknowledged. So a follower fsyncs markers, and all that it copies
   * while it is outside the ISR.
   *
   * A replica that a reassignment adds fsyncs its copy too, because it takes the place of one that has long had those
   * records on disk.
   */
  #needsSync({ route, log }: FollowedPartition, { recordsOffset, recordsLength }: PartitionData): boolean {
    const { nodeId, changes } = this.#options
    const { isr, addingReplicas } = route.topic.image.partitions[route.partition]!
    if (log.transactions === null) return addingReplicas.includes(nodeId) && !isr.includes(nodeId)
    return !isr.includes(nodeId) || changes.hasMarker(recordsOffset, recordsLength)
  }

  #sync(partition: FollowedPartition): void {
    const { changes, wake } = this.#options
    const { log } = partition
    partition.isSyncing = true
    changes.sync(log).then(() => {
      partition.isSyncing = false
      wake()
    })
  }

  // --- errors -------------------------------------------------------------------------------------------------------

  #onError(partition: FollowedPartition, error: number): void {
    if (error === ErrorCode.OffsetOutOfRange) {
      this.#partitions.suspend(partition)
      this.#onOutOfRange(partition)
      return
    }
    if (partition.failures === (isStaleMetadataError(error) ? FAILURES_BEFORE_WARNING : 0)) {
      const fields = { ...nameOf(partition), leader: this.#options.leaderId, error: errorName(error) }
      this.#options.log.warn(fields, 'fetching a partition from its leader failed: retrying')
    }
    this.#partitions.backOff(partition, error)
  }

  async #copyHistory(partition: FollowedPartition): Promise<void> {
    const { changes, throttles, wake } = this.#options
    this.#partitions.suspend(partition)
    const bytes = await changes.copyAsConsumer(partition)
    if (partition.isGone) return
    throttles.onReceived(partition.log.identity, bytes)
    this.#partitions.resume(partition)
    if (bytes > 0) this.#partitions.onAppended(partition)
    else this.#onError(partition, ErrorCode.OffsetMovedToTieredStorage)
    wake()
  }

  /** Handles batches that the log has rejected. */
  #onRejected(partition: FollowedPartition, error: ErrorCode, data: PartitionData, block: number): void {
    const { recordsOffset, recordsLength, highWatermark } = data
    const { changes } = this.#options
    if (error === ErrorCode.NotLeaderOrFollower) this.#onError(partition, error)
    else if (error === ErrorCode.OffsetNotAvailable) {
      // After other batches, the next response begins with this one, and may prove its gap.
      if (partition.log.endOffset === partition.requestedOffset) void this.#confirmGap(partition)
    } else if (error !== ErrorCode.OffsetOutOfRange) this.#onBadBatch(partition, error)
    else if (changes.startsWithinBatch(partition.log, recordsOffset)) {
      this.#partitions.suspendDuring(
        partition,
        changes.truncateFullyAndAppend(partition.log, recordsOffset, recordsLength, block, highWatermark),
      )
    } else this.#onBadBatch(partition, ErrorCode.CorruptMessage)
  }

  /** The leader sends its files unread, so it does not know of their damage. */
  #onBadBatch(partition: FollowedPartition, error: ErrorCode): void {
    void this.#options.changes.questionLeader(partition)
    this.#onError(partition, error)
  }

  async #confirmGap(partition: FollowedPartition): Promise<void> {
    const { changes, wake } = this.#options
    const { endOffset } = partition.log
    this.#partitions.suspend(partition)
    const isIntact = await changes.questionLeader(partition)
    if (partition.isGone) return
    this.#partitions.resume(partition)
    if (isIntact) partition.confirmedGap = endOffset
    else this.#onError(partition, ErrorCode.CorruptMessage)
    wake()
  }

  #truncate(partition: FollowedPartition, offset: number): void {
    const { log } = partition
    if (offset >= log.endOffset) {
      // The response is invalid, and would repeat at once without a backoff.
      this.#onError(partition, ErrorCode.UnknownServerError)
      return
    }
    // The leader's log may have begun anew, earlier than before: see `LogPolicy.mayStartEarlier`.
    partition.leaderStartOffset = Math.min(partition.leaderStartOffset, offset)
    const { endOffset, highWatermark } = log
    const { leaderId: leader, counters, log: lines } = this.#options
    // Only coordinators write to an internal topic, and always with acks=all.
    const formerEnd = partition.route.topic.isInternal ? 0 : log.partition.formerAcknowledgedEnd
    const acknowledgedEnd = Math.max(highWatermark, Math.min(endOffset, formerEnd))
    const droppedCount = Math.max(0, acknowledgedEnd - offset)
    counters.add(COUNTER.droppedRecords, droppedCount)
    const fields = { ...nameOf(partition), leader, offset, endOffset, highWatermark, droppedCount }
    if (droppedCount === 0) lines.info(fields, 'truncating records that the leader does not have')
    else if (offset < highWatermark) lines.warn(fields, 'truncating committed records that the leader does not have')
    else lines.warn(fields, 'truncating records that the leader does not have: those that had acks=1 are lost')
    this.#partitions.suspendDuring(partition, this.#options.changes.truncate(log, offset))
  }

  /** Advances the log start offset to the leader's. */
  #advanceStart(partition: FollowedPartition): void {
    const { log, leaderStartOffset } = partition
    if (partition.isStartMoving || leaderStartOffset <= log.logStartOffset) return
    partition.isStartMoving = true
    this.#options.changes.advanceStart(log, leaderStartOffset).then(() => {
      partition.isStartMoving = false
      if (partition.isGone) return
      // A DeleteRecords request may wait at the leader for the new offset.
      this.#partitions.markDirty(partition)
      if (partition.leaderStartOffset > leaderStartOffset) this.#advanceStart(partition)
      this.#options.wake()
    })
  }
}

/** Whether the leader has or had any record in the partition. */
function showsRecords({ errorCode, recordsLength, highWatermark, logStartOffset }: PartitionData): boolean {
  if (errorCode === ErrorCode.None) return recordsLength > 0 || highWatermark > 0 || logStartOffset > 0
  return errorCode === ErrorCode.OffsetOutOfRange || errorCode === ErrorCode.OffsetMovedToTieredStorage
}

function nameOf({ route }: FollowedPartition): { topic: string; partition: number } {
  return { topic: route.topic.image.name, partition: route.partition }
}
