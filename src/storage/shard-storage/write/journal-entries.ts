// Sums up the journal entries that have no batch: log start offsets, intents, references, truncations and leader
// epochs.
//
// Recovery reads them before anything else, since they say what to ignore in files and journals.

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

/** The combined effect of one partition's entries. */
export interface JournalEntries {
  /** The log start offset; 0 if nothing was deleted. */
  logStartOffset: number
  /** The log's last reference: its segments are fsynced and committed up to here. 0 if it has none. */
  syncedOffset: number
  /** The log's last intent: intact batches of its segments are committed up to here. 0 if it has none. */
  intendedOffset: number
  /** The offsets to which the log was truncated, in order. */
  truncations: number[]
  /** The lowest truncation offset that is newer than the log's row; Infinity if there is none. */
  truncationOffset: number
  /** The leader epochs that have entries of their own, in order, and where each began. */
  leaderEpochs: (readonly [epoch: number, startOffset: number])[]
  /** The start offset after a full truncation that is newer than the log's row, which voids its files; else null. */
  fullTruncationOffset: number | null
  /** The log has evicted segments to its tier. */
  isTiered: boolean
  /** The journal has the batch at offset 0, and so all of the log. */
  hasFirstBatch: boolean
}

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

/** Whether the entries affect the log's files. A leader epoch does not. */
export function concernsFiles({ logStartOffset, syncedOffset, truncations }: JournalEntries): boolean {
  return logStartOffset > 0 || syncedOffset > 0 || truncations.length > 0
}

export type EntriesByPartition = ReadonlyPartitionMap<JournalEntries>

/** Collects the entries, in journal order. */
export class EntryCollector {
  readonly #byPartition = new PartitionMap<JournalEntries>()

  get byPartition(): EntriesByPartition {
    return this.#byPartition
  }

  /** The truncations for the second pass of replay. The map has only logs that were truncated. */
  pendingTruncations(): ReadonlyPartitionMap<PendingTruncations> {
    const pendingTruncations = new PartitionMap<PendingTruncations>()
    this.#byPartition.forEach(({ truncations }, topicId, partition) => {
      if (truncations.length > 0) pendingTruncations.set(topicId, partition, new PendingTruncations(truncations))
    })
    return pendingTruncations
  }

  noteBatch({ topicIdWords, partition, baseOffset }: JournalEntry): void {
    if (baseOffset === 0) this.#of(uuidFromWords(topicIdWords), partition).hasFirstBatch = true
  }

  /** `isInRows` says that the checkpoint's rows are newer than the entry. */
  note({ kind, topicIdWords, partition, baseOffset, leaderEpoch }: JournalEntry, isInRows: boolean): void {
    if (isBatchEntry(kind)) return
    const entries = this.#of(uuidFromWords(topicIdWords), partition)
    if (kind === ENTRY_LOG_START) entries.logStartOffset = Math.max(entries.logStartOffset, baseOffset)
    else if (kind === ENTRY_TIERED) entries.isTiered = true
    else if (kind === ENTRY_TRUNCATE_FULLY) {
      entries.logStartOffset = baseOffset
      entries.syncedOffset = 0
      entries.intendedOffset = 0
      entries.leaderEpochs = []
      entries.truncations.push(0)
      if (!isInRows) entries.fullTruncationOffset = baseOffset
    } else if (kind === ENTRY_REFERENCE || kind === ENTRY_SYNCED) {
      entries.syncedOffset = Math.max(entries.syncedOffset, baseOffset)
    } else if (kind === ENTRY_INTENT) entries.intendedOffset = Math.max(entries.intendedOffset, baseOffset)
    else if (kind === ENTRY_LEADER_EPOCH) entries.leaderEpochs.push([leaderEpoch, baseOffset])
    else {
      entries.leaderEpochs = entries.leaderEpochs.filter(([, startOffset]) => startOffset < baseOffset)
      entries.syncedOffset = Math.min(entries.syncedOffset, baseOffset)
      entries.intendedOffset = Math.min(entries.intendedOffset, baseOffset)
      entries.truncations.push(baseOffset)
      if (!isInRows) entries.truncationOffset = Math.min(entries.truncationOffset, baseOffset)
    }
  }

  #of(topicId: Uuid, partition: number): JournalEntries {
    let entries = this.#byPartition.get(topicId, partition)
    if (entries === undefined) {
      entries = { ...NO_ENTRIES, truncations: [], leaderEpochs: [] }
      this.#byPartition.set(topicId, partition, entries)
    }
    return entries
  }
}

/** The truncations of one log that the second pass has not reached yet. */
export class PendingTruncations {
  /** For each truncation, the lowest offset of it and all later ones. */
  readonly #lowest: number[]
  #passed = 0

  constructor(truncations: readonly number[]) {
    this.#lowest = [...truncations]
    for (let i = this.#lowest.length - 2; i >= 0; i--) {
      this.#lowest[i] = Math.min(this.#lowest[i]!, this.#lowest[i + 1]!)
    }
  }

  /** Called when the second pass reaches the next truncation. */
  pass(): void {
    this.#passed++
  }

  /** Whether a later truncation removes the batch at `baseOffset`. */
  isTruncated(baseOffset: number): boolean {
    return this.#passed < this.#lowest.length && baseOffset >= this.#lowest[this.#passed]!
  }
}
