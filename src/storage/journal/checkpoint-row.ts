// A partition's row in a checkpoint. checkpoint-part.ts encodes it.
import { MOVE_COUNTS } from '../log/checkpoint-marks.ts'
import type { StoredDamage } from '../log/damage.ts'
import type { StoredProducers } from '../log/producers/stored-producers.ts'
import type { StoredTransactions } from '../log/producers/transactions.ts'

/** No segment is so short, so this says that a segment has records, and that its size is unknown. */
export const UNKNOWN_SIZE = 1

export interface SealedSegment {
  readonly baseOffset: number
  readonly bytes: number
}

export interface PartitionCheckpoint {
  topicId: string
  partition: number
  /**
   * If set, the journal may lack the batches beyond `drainedOffset`, so recovery keeps the segments as far as they are
   * intact. If not set, the journal has everything beyond.
   */
  isWalked?: true
  /** Offsets may be missing between and within its batches. */
  isSparse?: true
  /** Compaction may have removed offsets from its sealed segments. */
  wasCompacted?: true
  /** Its log start may be only the local one: see storage/log/tier-state.ts. */
  isTiered?: true
  /** See `CheckpointMarks`. It is absent for 0. */
  moveCount?: number
  logStartOffset: number
  /** All records before this offset are in fsynced segments. */
  drainedOffset: number
  /** A lower bound of the high watermark, which may have advanced since. */
  highWatermark: number
  /** The base offset of the segment that contains `drainedOffset`, and that offset's position in the file. */
  segmentBaseOffset: number
  segmentBytes: number
  segmentFirstTimestamp: number
  segmentLargestTimestamp: number
  segmentLargestTimestampOffset: number
  leaderEpochs: [number, number][]
  /** The segments before the one at `segmentBaseOffset`, by which recovery notices a file that is missing or short. */
  sealedSegments?: SealedSegment[]
  /** The fingerprints of the sealed segments, and then that of the one at `segmentBaseOffset`: see `Segment`. */
  fingerprints?: (number | null)[]
  damage?: StoredDamage
  producers?: StoredProducers
  /** The release that wrote the row tracks transactions. Earlier ones did not, so their rows say nothing about them. */
  followsTransactions?: boolean
  /** The transaction state at the drained offset. Only a log that had transactions has it. */
  transactions?: { producers: StoredTransactions; abortedSegments: readonly number[] }
  /**
   * The row was taken while a truncation had left the transaction state wrong, so recovery rebuilds it from the
   * batches.
   */
  hasStaleTransactions?: true
  /** Batches after the drained offset that exist only in this row. They were recovered from the last run's journal. */
  kept?: Uint8Array
}

/** Two shards have a row of a log while it moves between them. Returns whether `row` is that of the new shard. */
export function supersedes(row: PartitionCheckpoint, other: PartitionCheckpoint): boolean {
  return (other.moveCount ?? 0) !== ((row.moveCount ?? 0) + 1) % MOVE_COUNTS
}
