// Finds where a fetch must stop for its isolation (Kafka's FetchIsolation), as an offset and as a position in a
// segment's file. `LogReader` returns nothing beyond it.

import {
  EARLIEST_PENDING_UPLOAD,
  LOG_END_TIMESTAMP,
  offsetToVerifyOf,
  REPLICA_SYNCED,
} from '../../../base/model/offset-marks.ts'
import type { LogWatchers } from '../log-watchers.ts'
import type { PartitionLog } from '../partition-log.ts'
import type { AbortedTransaction } from '../producers/aborted-transactions.ts'
import type { Segment } from '../segment/segment.ts'

/** Followers read up to the log's end: that is how records get committed. */
export const LOG_END = 0
/** Consumers with read_uncommitted read up to the high watermark. */
export const HIGH_WATERMARK = 1

/** Consumers with read_committed read up to the last stable offset. */
export const TXN_COMMITTED = 2

/** As LOG_END, for a follower that serves consumers (KIP-392), and so must learn a new high watermark promptly. */
export const LOG_END_PROMPT = 3

/** As LOG_END, for a tool that asks each replica for its offsets. No fetch has it. */
export const LOG_END_OF_REPLICA = 4

export type FetchIsolation = number

/** A read up to the last stable offset, or as far as one response can list the aborted transactions. */
export interface StableRead {
  readonly limit: number
  /** The aborted transactions in the order of their markers. Some may begin after the records that are read. */
  readonly found: readonly AbortedTransaction[]
}

export const isFollowerFetch = (kind: FetchIsolation) => kind === LOG_END || kind === LOG_END_PROMPT

/** Returns the offset before which the reader may read everything. */
export function limitOf(log: PartitionLog, kind: FetchIsolation | StableRead): number {
  if (typeof kind === 'object') return kind.limit
  if (isFollowerFetch(kind)) return log.endOffset
  return kind === TXN_COMMITTED ? log.lastStableOffset : log.highWatermark
}

/** Whether the log has records that only need the local fsync to be committed: no other replica must have them. */
export function awaitsSync({ highWatermark, endOffset, isClosed, partition }: PartitionLog): boolean {
  return highWatermark < endOffset && partition.isAlone && partition.isLeader && !isClosed
}

/**
 * A new leader's high watermark may lag the previous leader's until it reaches the start of the new epoch (KIP-207).
 */
export function isHighWatermarkStale({ highWatermark, leaderEpochs }: PartitionLog): boolean {
  return highWatermark < leaderEpochs.latestStartOffset
}

/**
 * Returns the watchers that wake when the reader's limit moves. A follower that waited for the high watermark would
 * wait for itself.
 */
export function watchersOf(log: PartitionLog, kind: FetchIsolation): LogWatchers {
  if (kind === LOG_END_PROMPT) return log.waits.promptFollowers
  return kind === LOG_END ? log.waits.followers : log.waits.consumers
}

/** Returns the file position at which the segment's batches before `limit` end; -1 if that needs a read of the file. */
export function fileLimitOf(log: PartitionLog, segment: Segment, limit: number): number {
  // This is the usual case: batches are drained after they are committed.
  if (limit >= log.drainedOffset) return segment.drainedBytes
  const last = log.segmentOf(limit)
  if (last !== segment) return segment.baseOffset < last.baseOffset ? segment.drainedBytes : 0
  return positionOf(log, segment, limit)
}

/** Returns the file position of the batch with this base offset, or -1 if that needs a read of the file. */
export function positionOf({ writes }: PartitionLog, segment: Segment, offset: number): number {
  const { offsetIndex, baseOffset } = segment
  if (offset === baseOffset) return 0
  if (offsetIndex === null) return -1
  const position = offsetIndex.positionOfBatch(offset - baseOffset)
  return position < 0 ? writes.positionOf(offset) : position
}

/**
 * Whether a follower serves this ListOffsets request too: to show a tool its offsets, to fsync for a coordinator, or
 * to check bytes for a reader.
 */
export function isServedByFollowers(timestamp: number, isolation: FetchIsolation): boolean {
  if (offsetToVerifyOf(timestamp) >= 0) return true
  const isForReplica = timestamp === LOG_END_TIMESTAMP || timestamp === REPLICA_SYNCED
  if (isolation === LOG_END_OF_REPLICA) return isForReplica || timestamp >= EARLIEST_PENDING_UPLOAD
  return isForReplica && isolation === LOG_END
}
