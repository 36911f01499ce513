// Gathers what the checkpoints, the journals and Kafka's offset files say about one log, before its segments are read.
// A start, its recovery of strays, and `millrace log check` all go by this.

import type { ReadonlyPartitionMap } from '../../../base/model/partition-map.ts'
import type { PartitionCheckpoint } from '../../journal/checkpoint-row.ts'
import type { JournalReader } from '../../journal/journal-reader.ts'
import type { LogIdentity } from '../../log/identity.ts'
import { type EntriesByPartition, NO_ENTRIES } from '../write/journal-entries.ts'
import type { LostWrites } from './lost-ends.ts'

export interface Evidence {
  /** There is one for each checkpoint of the last run. Without any, the files are another broker's. */
  readonly journals: readonly JournalReader[]
  readonly rows: ReadonlyPartitionMap<PartitionCheckpoint>
  readonly journalEntries: EntriesByPartition
  readonly lostWrites: LostWrites | null
  /** The lines of Kafka's `log-start-offset-checkpoint`, by topic and partition. */
  readonly starts: ReadonlyMap<string, number>
}

/** Returns the options of `recoverLog` that follow from the evidence. */
export function knownOf(identity: LogIdentity, evidence: Evidence) {
  const { topicId, partition } = identity
  const { journals, rows, journalEntries, lostWrites } = evidence
  const { syncedOffset, intendedOffset, truncationOffset, fullTruncationOffset, isTiered, hasFirstBatch } =
    journalEntries.get(topicId, partition) ?? NO_ENTRIES
  return {
    syncedOffset,
    intendedOffset,
    truncationOffset,
    fullTruncationOffset,
    isTiered,
    hasFirstBatch,
    checkpointRow: rows.get(topicId, partition),
    logStartOffset: startOffsetOf(identity, evidence),
    isForeign: journals.length === 0,
    mayHaveGrown: !journals.every(({ isClosed }) => isClosed),
    mayLackEntries: lostWrites !== null && lostWrites.exposureOf(topicId, partition) !== 'none',
  }
}

/**
 * Returns the offset before which the log's records were deleted since its row. Kafka's file has no checksum, and one
 * flipped digit there would delete records. So it counts only where rows and journals may not know better: for a log
 * without a row, after a lost journal write, and after a release before format 5. It may also predate a full
 * truncation.
 */
export function startOffsetOf({ topic, topicId, partition }: LogIdentity, evidence: Evidence): number {
  const { journals, rows, journalEntries, starts } = evidence
  const { logStartOffset, fullTruncationOffset } = journalEntries.get(topicId, partition) ?? NO_ENTRIES
  const stored = fullTruncationOffset === null ? (starts.get(`${topic} ${partition}`) ?? 0) : 0
  const row = rows.get(topicId, partition)
  const isConfirmed =
    evidence.lostWrites !== null ||
    row === undefined ||
    stored <= row.logStartOffset ||
    !journals.some(({ hasManifest }) => hasManifest)
  return Math.max(logStartOffset, isConfirmed ? stored : 0)
}
