// Sums up, for each partition, the journal entries that have no batch: log start offsets, intents, references,
// truncations and leader epochs. journal-entry-writer.ts writes them, and storage/log/entry-kinds.ts defines the kinds.
//
// This runs only at startup. Recovery makes two passes over the journals (recovery/replay.ts). The first feeds the
// collector here. The result is needed before any log is opened, because it says how far a log's segments can be
// trusted, and what to ignore in them and in the journals.
//
// A checkpoint has one row for each log, with the log's state at that time. A truncation that is older than the row is
// part of that state already, and must not be applied to the files again.
//
// Pure. The entries must arrive in the journal's order, because a truncation takes back what earlier entries have said.

import { PartitionMap, type ReadonlyPartitionMap } from '../../../base/model/partition-map.ts'
import { type Uuid, uuidFromWords } from '../../../base/model/uuid.ts'
import type { JournalEntry } from '../../journal/write-format.ts'
import {
  ENTRY_INTENT,
  ENTRY_LEADER_EPOCH,
  ENTRY_LOG_START,
  ENTRY_REFERENCE,
  ENTRY_SYNCED,
  ENTRY_TIERED,
  ENTRY_TRUNCATE_FULLY,
  isBatchEntry,
} from '../../log/entry-kinds.ts'
import { PendingTruncations } from './pending-truncations.ts'

/** The combined effect of one partition's entries. */
export interface JournalEntries {
  /** The first offset on this disk, or 0 if nothing was deleted. */
  logStartOffset: number
  /** The offset of the log's last reference, or 0. Its segments are fsynced and committed up to here. */
  syncedOffset: number
  /**
   * The offset of the log's last intent, or 0. The batches that are intact in its segments are committed up to here.
   */
  intendedOffset: number
  /**
   * The offsets to which the log was truncated, in order. A full truncation is listed as 0, since it leaves no batch.
   */
  truncations: number[]
  /** The lowest offset of the truncations that are newer than the log's row, or Infinity. */
  truncationOffset: number
  /** The leader epochs that have entries of their own, in order, each with the offset at which it began. */
  leaderEpochs: (readonly [epoch: number, startOffset: number])[]
  /** The start offset after a full truncation that is newer than the log's row, or null. That voids the log's files. */
  fullTruncationOffset: number | null
  /** The log has evicted segments that its tier has, or was about to. */
  isTiered: boolean
  /** The journal has the batch at offset 0. Recovery can then know the log's start, and notice a lost segment. */
  hasFirstBatch: boolean
}

/** The summary of a partition for which the journal has no entry. It is shared, and must not be changed. */
export const NO_ENTRIES: JournalEntries = {
  logStartOffset: 0,
  syncedOffset: 0,
  intendedOffset: 0,
  truncations: [],
  truncationOffset: Number.POSITIVE_INFINITY,
  leaderEpochs: [],
  fullTruncationOffset: null,
  isTiered: false,
  hasFirstBatch: false,
}

/** Returns whether recovery must open the log even if it has no directory. An intent or an epoch proves no file. */
export function concernsFiles({ logStartOffset, syncedOffset, truncations }: JournalEntries): boolean {
  return logStartOffset > 0 || syncedOffset > 0 || truncations.length > 0
}

export type EntriesByPartition = ReadonlyPartitionMap<JournalEntries>

export class EntryCollector {
  readonly #byPartition = new PartitionMap<JournalEntries>()

  get byPartition(): EntriesByPartition {
    return this.#byPartition
  }

  /** Returns the truncations for one reading of the batches. The map has only the logs that were truncated. */
  pendingTruncations(): ReadonlyPartitionMap<PendingTruncations> {
    const pendingTruncations = new PartitionMap<PendingTruncations>()
    this.#byPartition.forEach(({ truncations }, topicId, partition) => {
      if (truncations.length > 0) pendingTruncations.set(topicId, partition, new PendingTruncations(truncations))
    })
    return pendingTruncations
  }

  /** Takes an entry that has a batch. Only a log's very first batch matters here. */
  noteBatch({ topicIdWords, partition, baseOffset }: JournalEntry): void {
    if (baseOffset !== 0) return

    const entries = this.#entriesOf(uuidFromWords(topicIdWords), partition)
    entries.hasFirstBatch = true
  }

  /** Takes any entry, and ignores one with a batch. `isInRows` says that the checkpoint's rows are newer than it. */
  note(entry: JournalEntry, isInRows: boolean): void {
    const { kind, topicIdWords, partition, baseOffset: offset, leaderEpoch } = entry
    if (isBatchEntry(kind)) return

    const entries = this.#entriesOf(uuidFromWords(topicIdWords), partition)
    switch (kind) {
      case ENTRY_LOG_START:
        entries.logStartOffset = Math.max(entries.logStartOffset, offset)
        break
      case ENTRY_TIERED:
        entries.isTiered = true
        break
      case ENTRY_REFERENCE:
      case ENTRY_SYNCED:
        // Only journals of formats 1 to 4 have ENTRY_SYNCED. It counts as a reference here.
        entries.syncedOffset = Math.max(entries.syncedOffset, offset)
        break
      case ENTRY_INTENT:
        entries.intendedOffset = Math.max(entries.intendedOffset, offset)
        break
      case ENTRY_LEADER_EPOCH:
        // A log goes back to an earlier epoch if it has led in a later one, and has written nothing.
        entries.leaderEpochs = entries.leaderEpochs.filter(([epoch, start]) => epoch < leaderEpoch && start < offset)
        entries.leaderEpochs.push([leaderEpoch, offset])
        break
      case ENTRY_TRUNCATE_FULLY:
        noteFullTruncation(entries, offset, isInRows)
        break
      default:
        // ENTRY_TRUNCATE is the only kind that is left.
        noteTruncation(entries, offset, isInRows)
    }
  }

  #entriesOf(topicId: Uuid, partition: number): JournalEntries {
    let entries = this.#byPartition.get(topicId, partition)
    if (entries === undefined) {
      entries = { ...NO_ENTRIES, truncations: [], leaderEpochs: [] }
      this.#byPartition.set(topicId, partition, entries)
    }
    return entries
  }
}

/** The log has lost its records from `offset` on, so what earlier entries have said about those no longer holds. */
function noteTruncation(entries: JournalEntries, offset: number, isInRows: boolean): void {
  entries.leaderEpochs = entries.leaderEpochs.filter(([, startOffset]) => startOffset < offset)
  entries.syncedOffset = Math.min(entries.syncedOffset, offset)
  entries.intendedOffset = Math.min(entries.intendedOffset, offset)

  entries.truncations.push(offset)
  if (!isInRows) entries.truncationOffset = Math.min(entries.truncationOffset, offset)
}

/** The log has lost all its records, and begins empty at `startOffset`. */
function noteFullTruncation(entries: JournalEntries, startOffset: number, isInRows: boolean): void {
  entries.logStartOffset = startOffset
  entries.syncedOffset = 0
  entries.intendedOffset = 0
  entries.leaderEpochs = []

  entries.truncations.push(0)
  if (!isInRows) entries.fullTruncationOffset = startOffset
}
