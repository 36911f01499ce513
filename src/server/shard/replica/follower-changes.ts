// Runs the slow changes that a leader's responses require of a follower's log: truncation, full truncation, a new log
// start, an fsync.
//
// Owner: the shard. No method rejects: a disk failure is reported elsewhere, and closes the log.

import {
  BATCH_HEADER_BYTES,
  batchBaseOffset,
  batchBytes,
  batchIsControl,
  batchLastOffset,
} from '../../../base/wire/record-batch.ts'
import type { PartitionLog } from '../../../storage/log/partition-log.ts'
import type { Tier } from '../../../storage/log/tier.ts'
import type { Truncations } from '../../../storage/shard-storage/removal/truncations.ts'
import type { PartitionRoute } from '../../../storage/shard-storage/routes.ts'
import type { DirectWrites } from '../../../storage/shard-storage/write/direct-writes.ts'
import type { LogStarts } from '../../../storage/upkeep/log-starts.ts'
import type { ShardCore } from '../shard-core.ts'
import type { FollowedPartition } from './followed-partition.ts'
import type { FollowerAppends } from './follower-appends.ts'
import type { ReplicaRecords } from './replica-records.ts'

/** A follower changes the logs of its shard through these parts. */
export interface FollowedLogs {
  truncations: Pick<Truncations, 'truncate' | 'truncateFully'>
  starts: Pick<LogStarts, 'advance'>
  tier: () => Tier
  replicas: Pick<ReplicaRecords, 'read' | 'verify'>
  followerAppends: Pick<FollowerAppends, 'append'>
  directWrites: Pick<DirectWrites, 'whenWritten' | 'sync'>
  isDiskFull: () => boolean
  /** See `LogManager.mayLackLog`. */
  mayLackLog: (route: PartitionRoute) => boolean
}

export type FollowerChangesOptions = FollowedLogs & Pick<ShardCore, 'arena' | 'onFailure'>

export class FollowerChanges {
  readonly #options: FollowerChangesOptions
  readonly #inFlight = new Set<Promise<void>>()

  constructor(options: FollowerChangesOptions) {
    this.#options = options
  }

  /** Removes the records from `offset` on. */
  truncate(log: PartitionLog, offset: number): Promise<void> {
    return this.#run(() => this.#options.truncations.truncate(log, offset))
  }

  /** Removes all records, and keeps the log start offset. */
  empty(log: PartitionLog): Promise<void> {
    return this.#run(() => this.#options.truncations.truncateFully(log, log.localStartOffset))
  }

  /** Truncates the log fully, and starts it at `offset`, which is beyond its end. */
  truncateFully(log: PartitionLog, offset: number): Promise<void> {
    const { tier, truncations } = this.#options
    const { leaderEpoch } = log.partition
    return this.#deleteBefore(log, offset, async () => {
      if (log.tier !== null) await tier().advanceStart(log, offset)
      if (log.partition.leaderEpoch === leaderEpoch) await truncations.truncateFully(log, offset)
    })
  }

  /** A log that is behind the tier's end is truncated fully, and starts there. */
  catchUp(log: PartitionLog, highWatermark: number): Promise<void> {
    return this.#run(() => this.#options.tier().catchUp(log, highWatermark))
  }

  /**
   * Apache Kafka serves its own tier only to consumers, so this fetches once as a consumer. Resolves to the appended
   * bytes.
   */
  async copyAsConsumer(partition: FollowedPartition): Promise<number> {
    const { arena, replicas, followerAppends } = this.#options
    const { log, leaderId, requestedEpoch, requestedOffset } = partition
    const bytes = await replicas.read(leaderId, log, requestedOffset, 'committed')
    if (bytes === null || partition.isGone || log.partition.leaderEpoch !== requestedEpoch) return 0
    const offset = arena.allocate(bytes.length)
    if (offset < 0) return 0
    const block = arena.blockOf(offset)
    arena.bytes.set(bytes, offset)
    if (this.startsWithinBatch(log, offset))
      await this.truncateFullyAndAppend(log, offset, bytes.length, block, requestedOffset)
    else followerAppends.append(log, offset, bytes.length, block)
    log.markLate()
    arena.release(block)
    return log.endOffset > requestedOffset ? bytes.length : 0
  }

  /** Has the leader check its bytes at this log's end. Resolves to true if it finds them intact. */
  async questionLeader({ log, leaderId }: FollowedPartition): Promise<boolean> {
    const { endOffset } = log
    return (await this.#options.replicas.verify(leaderId, log, endOffset)) === endOffset
  }

  /**
   * Whether the batch at `offset` in the arena was rejected only because the log is empty, and starts within that
   * batch.
   */
  startsWithinBatch(log: PartitionLog, offset: number): boolean {
    const { view } = this.#options.arena
    const { localStartOffset, endOffset } = log
    const isWithin = batchBaseOffset(view, offset) < endOffset && batchLastOffset(view, offset) >= endOffset
    return localStartOffset === endOffset && isWithin
  }

  /**
   * Truncates the log fully to the base offset of the batch in which its start lies, and appends from that batch on.
   * The log then starts where it did, because the batch's earlier records are deleted. The leader would not send the
   * batches again, so their bytes are held meanwhile. See `FollowerAppends.append` for the parameters.
   */
  truncateFullyAndAppend(
    log: PartitionLog,
    offset: number,
    length: number,
    block: number,
    highWatermark: number,
  ): Promise<void> {
    const { arena, truncations, followerAppends, starts } = this.#options
    const { logStartOffset } = log
    const baseOffset = batchBaseOffset(arena.view, offset)
    const { leaderEpoch } = log.partition
    arena.hold(block)
    return this.#run(async () => {
      await truncations.truncateFully(log, baseOffset)
      if (!log.isClosed && !log.partition.isLeader && log.partition.leaderEpoch === leaderEpoch) {
        followerAppends.append(log, offset, length, block)
        log.markLate()
        // The full truncation has reset the high watermark, and the leader does not send the same one twice.
        log.partition.onLeaderHighWatermark(highWatermark)
        if (logStartOffset > log.logStartOffset && logStartOffset <= log.endOffset)
          await starts.advance([{ log, offset: logStartOffset }])
      }
    }).finally(() => arena.release(block))
  }

  /** Deletes the records before `offset`. */
  advanceStart(log: PartitionLog, offset: number): Promise<void> {
    return this.#deleteBefore(log, offset, () => this.#options.starts.advance([{ log, offset }]))
  }

  /** Whether a transaction marker is among the valid batches that lie in the arena from `offset` on. */
  hasMarker(offset: number, length: number): boolean {
    const { view } = this.#options.arena
    for (let at = offset; at + BATCH_HEADER_BYTES <= offset + length;) {
      if (batchIsControl(view, at)) return true
      at += Math.max(BATCH_HEADER_BYTES, batchBytes(view, at))
    }
    return false
  }

  /** Fsyncs all that was appended. A log that is closed, truncated or journaled meanwhile needs that no more. */
  sync(log: PartitionLog): Promise<void> {
    const { directWrites } = this.#options
    return this.#run(async () => {
      await directWrites.whenWritten(log)
      await directWrites.sync(log).catch(() => undefined)
    })
  }

  get isIdle(): boolean {
    return this.#inFlight.size === 0
  }

  /** Resolves when no change is in flight. */
  async idle(): Promise<void> {
    while (this.#inFlight.size > 0) await Promise.all(this.#inFlight)
  }

  /**
   * `change` first drains the records before `offset`, which needs space. On a full disk the segments are deleted
   * before that, to free it.
   */
  #deleteBefore(log: PartitionLog, offset: number, change: () => Promise<unknown>): Promise<void> {
    const { isDiskFull, starts } = this.#options
    if (!isDiskFull() || offset <= log.drainedOffset) return this.#run(change)
    return this.#run(() => starts.advance([{ log, offset: log.drainedOffset }]).then(change))
  }

  #run(change: () => Promise<unknown>): Promise<void> {
    const inFlight: Promise<void> = change()
      .then(() => undefined, this.#options.onFailure)
      .finally(() => this.#inFlight.delete(inFlight))
    this.#inFlight.add(inFlight)
    return inFlight
  }
}
