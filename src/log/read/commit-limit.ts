// Says where a reader must stop, by what kind of reader it is: as an offset, and as a place in a segment's file. `LogReader` gives
// nothing beyond.

import { LOG_END_TIMESTAMP, REPLICA_SYNCED } from '../../model/offset-marks.ts'
import type { GrowthWatchers } from '../growth-watchers.ts'
import type { PartitionLog } from '../partition-log.ts'
import type { AbortedTransaction } from '../producers/aborted-transactions.ts'
import type { Segment } from '../segment/segment.ts'

/** Followers read up to the log's end: that is how records get committed. */
export const LOG_END = 0
/** Consumers read what is committed. */
export const HIGH_WATERMARK = 1

/** Consumers that get nothing of open and aborted transactions read up to the last stable offset. */
export const TXN_COMMITTED = 2

/** As LOG_END, for a follower that consumers read from: it wants to know soon what is committed. */
export const LOG_END_PROMPT = 3

export type FetchIsolation = number

/** A read up to the last stable offset, or to where one answer can name the aborted transactions. */
export interface StableRead {
  readonly limit: number
  /** In the order of their markers. Some may begin behind what is read. */
  readonly found: readonly AbortedTransaction[]
}

export const isFollowers = (kind: FetchIsolation) => kind === LOG_END || kind === LOG_END_PROMPT

/** Before this offset the reader may have everything. */
export function limitOf(log: PartitionLog, kind: FetchIsolation | StableRead): number {
  if (typeof kind === 'object') return kind.limit
  if (isFollowers(kind)) return log.endOffset
  return kind === TXN_COMMITTED ? log.lastStableOffset : log.highWatermark
}

/** The log has records that the sync under way commits: no other replica has to have them. */
export function awaitsSync({ highWatermark, endOffset, isClosed, partition }: PartitionLog): boolean {
  return highWatermark < endOffset && partition.isAlone && partition.isLeader && !isClosed
}

/** A new leader's high watermark may be behind what was committed before, until it has reached the start of the leader's epoch. */
export function isHighWatermarkStale({ highWatermark, leaderEpochs }: PartitionLog): boolean {
  return highWatermark < leaderEpochs.latestStartOffset
}

/** Told when the reader's limit has moved. A follower that waited for the high watermark would wait for itself. */
export function watchersOf(log: PartitionLog, kind: FetchIsolation): GrowthWatchers {
  if (kind === LOG_END_PROMPT) return log.waits.promptFollowers
  return kind === LOG_END ? log.waits.followers : log.waits.consumers
}

/** Where the batches that end before `limit` end in the segment's file; -1 if that takes a look at the file. */
export function fileLimitOf(log: PartitionLog, segment: Segment, limit: number): number {
  // Nearly always: a log is drained when it is committed.
  if (limit >= log.drainedOffset) return segment.drainedBytes
  const last = log.segmentOf(limit)
  if (last !== segment) return segment.baseOffset < last.baseOffset ? segment.drainedBytes : 0
  const { syncedEnd } = log.writes
  if (syncedEnd !== null && syncedEnd.offset === limit && syncedEnd.segment === segment) return syncedEnd.bytes
  return positionOf(log, segment, limit)
}

/** Where the batch with this base offset begins in the segment's file, or -1 if that takes a look at the file. */
export function positionOf({ writes }: PartitionLog, segment: Segment, offset: number): number {
  const { offsetIndex, baseOffset } = segment
  if (offset === baseOffset) return 0
  if (offsetIndex === null) return -1
  const position = offsetIndex.positionOfBatch(offset - baseOffset)
  return position < 0 ? writes.positionOf(offset) : position
}

/** Followers respond to these, too, if the request is a replica's: an operator sees how far each is behind, a coordinator has each fsync. */
export function isAnyReplicas(timestamp: number, readerKind: FetchIsolation): boolean {
  return (timestamp === LOG_END_TIMESTAMP || timestamp === REPLICA_SYNCED) && readerKind === LOG_END
}
