// Gathers what the checkpoints, the journals and Kafka's offset files say about one log, before its segments are read.
// A start, its recovery of strays, and `millrace log check` all go by this.

import type { TopicSettings } from '../../../base/config/topic-configs.ts'
import { PartitionMap } from '../../../base/model/partition-map.ts'
import type { Uuid } from '../../../base/model/uuid.ts'
import type { Checkpoint } from '../../journal/checkpoint.ts'
import { type PartitionCheckpoint, supersedes } from '../../journal/checkpoint-row.ts'
import type { JournalReader } from '../../journal/journal-reader.ts'
import type { LogIdentity } from '../../log/identity.ts'
import type { PartitionOffset } from '../disk/offset-checkpoint.ts'
import { type EntriesByPartition, NO_ENTRIES } from '../write/journal-entries.ts'
import { LostWrites } from './lost-ends.ts'
import type { Replay } from './replay.ts'

/** What is known of a log directory besides its checkpoints and journals. The maps are keyed by `topic partition`. */
export interface Surroundings {
  /** The lines of Kafka's `log-start-offset-checkpoint`. */
  readonly starts: ReadonlyMap<string, number>
  /** How far each log is compacted. */
  readonly cleanOffsets: ReadonlyMap<string, number>
  /** How far another broker had fsynced each log. */
  readonly recoveryPoints: ReadonlyMap<string, number>
  /** The `os` topics of a killed run, if the kernel has lost none of their writes. */
  readonly untornTopics: ReadonlySet<Uuid>
}

export function byPartition(offsets: readonly PartitionOffset[]): Map<string, number> {
  return new Map(offsets.map(({ topic, partition, offset }) => [`${topic} ${partition}`, offset]))
}

export const NO_SURROUNDINGS: Surroundings = {
  starts: new Map(),
  cleanOffsets: new Map(),
  recoveryPoints: new Map(),
  untornTopics: new Set(),
}

export interface Evidence extends Surroundings {
  /** There is one for each checkpoint of the run. Without any, the files are another broker's. */
  readonly journals: readonly JournalReader[]
  readonly rows: PartitionMap<PartitionCheckpoint>
  readonly journalEntries: EntriesByPartition
  readonly lostWrites: LostWrites | null
}

/** Reads the journals in full, and changes nothing. */
export async function gatherEvidence(replay: Replay, surroundings: Surroundings): Promise<Evidence> {
  const { journals } = replay
  const journalEntries = await replay.collectEntries()
  const rows = rowsOf(journals.map(({ checkpoint }) => checkpoint))
  return { ...surroundings, journals, rows, journalEntries, lostWrites: await LostWrites.of(journals) }
}

export function rowsOf(checkpoints: readonly Checkpoint[]): PartitionMap<PartitionCheckpoint> {
  const rows = new PartitionMap<PartitionCheckpoint>()
  for (const { partitions } of checkpoints) {
    for (const row of partitions) {
      const other = rows.get(row.topicId, row.partition)
      if (other === undefined || supersedes(row, other)) rows.set(row.topicId, row.partition, row)
    }
  }
  return rows
}

/** Whether a clean shutdown has left nothing in the journals. */
export function isDrained({ journals }: Evidence): boolean {
  return journals.every(({ isClosed }) => isClosed)
}

/** Returns the options of `recoverLog` that follow from the evidence. */
export function knownOf(identity: LogIdentity, config: TopicSettings, evidence: Evidence) {
  const { topic, topicId, partition } = identity
  const { journals, rows, journalEntries, lostWrites, cleanOffsets, recoveryPoints, untornTopics } = evidence
  const { syncedOffset, intendedOffset, truncationOffset, fullTruncationOffset, isTiered, hasFirstBatch } =
    journalEntries.get(topicId, partition) ?? NO_ENTRIES
  const isForeign = journals.length === 0
  const key = `${topic} ${partition}`
  // A log that has become durable may have drained batches, which a truncation in the journal makes void.
  const wasKilled = untornTopics.has(topicId) && !config.durable
  return {
    identity,
    config,
    syncedOffset: Math.max(syncedOffset, recoveryPoints.get(key) ?? 0),
    intendedOffset,
    truncationOffset,
    fullTruncationOffset,
    isTiered,
    hasFirstBatch,
    checkpointRow: rows.get(topicId, partition),
    logStartOffset: startOffsetOf(identity, evidence),
    isForeign,
    mayHaveGaps: isForeign && (config.cleanupPolicy.compact || (cleanOffsets.get(key) ?? 0) > 0),
    lastStop: isDrained(evidence) ? 'clean' : wasKilled ? 'kill' : 'power cut',
    hasLostWrites: lostWrites !== null && lostWrites.exposureOf(topicId, partition) !== 'none',
  } as const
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
