// Replays the journals during recovery: appends the batches that the segments do not have.
//
// Owner: the shard, at startup. There are two passes. The first collects the entries without a batch
// (storage/write/journal-entries.ts), by which the logs are opened. The second appends batches.
//
// The journal may hold a batch twice and out of order, because the carrier copies old batches forward. A batch is
// appended only if it starts at its log's end, and skipped otherwise. A batch that was truncated later is skipped too.
//
// Corruption shows at the end of a pass: a log still ends before a batch that was skipped, or a journal ends before a
// write that its checkpoint or its manifest knew as fsynced.
import { BatchCheck } from '../../journal/batch-check.ts'
import type { Checkpoint } from '../../journal/checkpoint.ts'
import { CorruptJournalError } from '../../journal/corrupt-journal-error.ts'
import { checkManifest, isManifestUnreadable, manifestPath } from '../../journal/manifest.ts'
import { checkHeadlessFiles, type ReplayOptions as JournalReplayOptions, replayJournal } from '../../journal/replay.ts'
import type { JournalEntry } from '../../journal/write-format.ts'
import type { Disk } from '../../lib/env.ts'
import {
  ENTRY_APPEND,
  ENTRY_APPEND_SPARSE,
  ENTRY_TRUNCATE,
  ENTRY_TRUNCATE_FULLY,
  isBatchEntry,
} from '../../log/entry-kinds.ts'
import type { PartitionLog } from '../../log/partition-log.ts'
import { SEGMENT_GAP_MAX } from '../../log/segment/segment.ts'
import { Pieces } from '../../memory/pieces.ts'
import { PartitionMap, type ReadonlyPartitionMap } from '../../model/partition-map.ts'
import { type Uuid, uuidFromWords, uuidToWords, ZERO_UUID } from '../../model/uuid.ts'
import type { Native } from '../../native/contract.ts'
import {
  batchBaseOffset,
  batchBytes,
  batchCrc,
  batchIsTransactional,
  batchLastOffset,
  batchLeaderEpoch,
  batchRecordCount,
} from '../../wire/record-batch.ts'
import type { PartitionRoute } from '../routes.ts'
import { type EntriesByPartition, EntryCollector } from '../write/journal-entries.ts'
import { appendReplayed, type ReplayTarget } from './replayed-batch.ts'
import type { SleepingLogs } from './sleeping-logs.ts'

export type OnDiscarded = (path: string, position: number, bytes: number) => void

export interface ReplayOptions extends ReplayTarget {
  /** The number of shards in this run. */
  shards: number
  disk: Disk
  directory: string
  native: Native
  /** Frees the arena blocks of replayed batches: the batches go to segments, or elsewhere in memory. */
  makeRoom: () => Promise<void>
  /** Called for a journal's last write if it is there in part only. */
  onDiscarded: OnDiscarded
  /** Called for a manifest with a wrong checksum, without which a short journal file cannot be noticed. */
  onUnreadableManifest: (path: string) => void
}

/** Takes the batches of logs that are not opened. */
export interface Sleepers {
  readonly logs: SleepingLogs
  /** The partition's route if its log sleeps or may begin to, else null. */
  routeOf(topicId: Uuid, partition: number): PartitionRoute | null
}

export class Replay {
  readonly #options: ReplayOptions
  readonly #check: BatchCheck
  readonly #collector = new EntryCollector()
  /** Logs that ended before a batch which was skipped, and where they must end at least. */
  readonly #seen = new PartitionMap<number>()
  /** The seal of each shard's journal. */
  readonly #sealedSequences = new Map<number, number>()
  batches = 0
  bytes = 0
  /** The number of batches that were skipped because their predecessors were still to come. */
  batchesAhead = 0

  constructor(options: ReplayOptions) {
    this.#options = options
    this.#check = new BatchCheck(options.native, options.arena)
  }

  /**
   * The first pass. It validates batches only in a journal that has entries without one, to know which of those count.
   */
  async collectEntries(checkpoints: readonly Checkpoint[]): Promise<EntriesByPartition> {
    for (const checkpoint of checkpoints) {
      const journal = this.#journalOf(checkpoint)
      this.#sealedSequences.set(checkpoint.shard, await checkManifest(journal, checkpoint.runEpoch))
      let hasBatchless = false
      const detect = (entry: JournalEntry) => {
        if (!isBatchEntry(entry.kind)) hasBatchless = true
      }
      await this.#requireEnd(
        checkpoint,
        await replayJournal({ ...journal, isBatchIntact: () => true, onEntry: detect }),
      )
      if (!hasBatchless) continue
      const note = (entry: JournalEntry, _offset: number, _block: number, sequence: number) => {
        // The rows reflect the entries that were durable when they were taken.
        this.#collector.note(entry, sequence < checkpoint.unsyncedSequence)
      }
      await this.#requireEnd(checkpoint, await replayJournal({ ...journal, onEntry: note }))
    }
    return this.#collector.byPartition
  }

  /** The lowest offset of each partition in the journals and rows. */
  async firstOffsets(checkpoints: readonly Checkpoint[]): Promise<ReadonlyPartitionMap<number>> {
    const first = new PartitionMap<number>()
    const note = ({ kind, topicIdWords, partition, baseOffset }: JournalEntry): void => {
      if (!isBatchEntry(kind)) return
      const topicId = uuidFromWords(topicIdWords)
      first.set(topicId, partition, Math.min(baseOffset, first.get(topicId, partition) ?? baseOffset))
    }
    this.#takeKept(checkpoints, note)
    for (const checkpoint of checkpoints) {
      await replayJournal({ ...this.#journalOf(checkpoint), isBatchIntact: () => true, onEntry: note })
    }
    return first
  }

  /**
   * The second pass, over all checkpoints. `logOf` returns this shard's logs, opened by the result of the first pass,
   * and null for another shard's or a deleted topic's.
   */
  async run(
    checkpoints: readonly Checkpoint[],
    logOf: (topicId: Uuid, partition: number) => PartitionLog | null,
    sleepers: Sleepers | null = null,
  ): Promise<void> {
    const { shardIndex, shards, makeRoom, onDiscarded, onUnreadableManifest } = this.#options
    const truncations = this.#collector.pendingTruncations()
    const take = (entry: JournalEntry, offset: number, block: number): void => {
      const { topicIdWords, partition, kind, baseOffset } = entry
      const topicId = uuidFromWords(topicIdWords)
      const pending = truncations.get(topicId, partition)
      if (kind === ENTRY_TRUNCATE || kind === ENTRY_TRUNCATE_FULLY) pending!.pass()
      if (!isBatchEntry(kind) || pending?.isTruncated(baseOffset)) return
      const route = sleepers?.routeOf(topicId, partition)
      if (route && this.#takeAsleep(sleepers!.logs, route, entry, offset)) return
      const log = logOf(topicId, partition)
      if (log !== null) this.#take(log, entry, offset, block)
    }
    this.#takeKept(checkpoints, take)
    await makeRoom()
    for (const checkpoint of checkpoints) {
      const journal = this.#journalOf(checkpoint)
      // Every shard reads every journal. One is enough to report on it, and to check files that are usually empty.
      const isInCharge = checkpoint.shard % shards === shardIndex
      const onTorn = isInCharge ? onDiscarded : () => undefined
      if (isInCharge && (await isManifestUnreadable(journal))) onUnreadableManifest(manifestPath(journal))
      const next = await replayJournal({ ...journal, onEntry: take, onFileEnd: makeRoom, onTorn })
      if (isInCharge) await checkHeadlessFiles(journal, next)
      await this.#requireEnd(checkpoint, next)
    }
    this.#seen.forEach((end, topicId, partition) => {
      const route = sleepers?.routeOf(topicId, partition)
      if (route && sleepers!.logs.endOffsetOf(route) >= end) return
      const { identity, endOffset } = logOf(topicId, partition)!
      if (endOffset >= end) return
      throw new CorruptJournalError(
        `${identity.topic}-${partition}: ends at offset ${endOffset}, but the journal has batches up to ${end}`,
      )
    })
  }

  /** `next` is the sequence after the last write that could be read. */
  async #requireEnd(checkpoint: Checkpoint, next: number): Promise<void> {
    const { shard, unsyncedSequence } = checkpoint
    if (next >= unsyncedSequence && next > this.#sealedSequences.get(shard)!) return
    // If a file's first write is the damaged one, this error names the file.
    await checkHeadlessFiles(this.#journalOf(checkpoint), next)
    const files = `${this.#options.directory}/millrace-shard-${shard}.journal-*`
    throw new CorruptJournalError(`${files}: write ${next} was fsynced, but is missing or damaged`)
  }

  #journalOf({ shard, runEpoch, generation, replayFromSequence }: Checkpoint): JournalReplayOptions {
    const { disk, directory, arena, native } = this.#options
    return {
      disk,
      directory,
      shard,
      runEpoch,
      generation,
      fromSequence: replayFromSequence,
      arena,
      checksum: native.crc32c,
      onWrite: (end) => this.#check.beginWrite(end),
      isBatchIntact: (offset, entry) => this.#check.isIntact(offset, entry),
      onEntry: () => undefined,
      onFileEnd: async () => undefined,
    }
  }

  /** Takes the batches that are in the checkpoint's rows, as if a journal had them. */
  #takeKept(
    checkpoints: readonly Checkpoint[],
    take: (entry: JournalEntry, offset: number, block: number) => void,
  ): void {
    const { arena } = this.#options
    const pieces = new Pieces(arena)
    let topicIdWords = uuidToWords(ZERO_UUID)
    let lastTopicId = ZERO_UUID
    for (const { topicId, partition, drainedOffset, kept } of checkpoints.flatMap(({ partitions }) => partitions)) {
      if (kept === undefined) continue
      if (topicId !== lastTopicId) topicIdWords = uuidToWords(topicId)
      lastTopicId = topicId
      const start = pieces.put(kept)
      if (start < 0) throw new Error(`no ${kept.length} bytes free in the arena to recover from the checkpoint`)
      const block = arena.blockOf(start)
      // A row omits no batch, so missing offsets between two batches are a gap in the log.
      let end = drainedOffset
      for (let offset = start; offset < start + kept.length; offset += batchBytes(arena.view, offset)) {
        const baseOffset = batchBaseOffset(arena.view, offset)
        const gap = Math.max(0, baseOffset - end)
        end = batchLastOffset(arena.view, offset) + 1
        take(
          {
            topicIdWords,
            partition,
            kind: gap > 0 ? ENTRY_APPEND_SPARSE : ENTRY_APPEND,
            baseOffset,
            length: batchBytes(arena.view, offset),
            offsetCount: end - baseOffset,
            gap,
            leaderEpoch: batchLeaderEpoch(arena.view, offset),
            crc: batchCrc(arena.view, offset),
          },
          offset,
          block,
        )
      }
      arena.release(block)
    }
    pieces.close()
  }

  #take(log: PartitionLog, entry: JournalEntry, offset: number, block: number): void {
    const end = batchLastOffset(this.#options.arena.view, offset) + 1
    // Without a row the log seems to start at its first segment, which may begin after a large gap.
    if (entry.gap > SEGMENT_GAP_MAX && log.localStartOffset === entry.baseOffset) log.beginBefore(entry.gap)
    if (entry.baseOffset < log.endOffset) {
      // The batch is in the segments, or was replayed before.
      if (end <= log.endOffset) return
      log.stepBackTo(entry.baseOffset)
    }
    if (entry.baseOffset - entry.gap > log.endOffset) this.#skipAhead(log.identity.topicId, entry.partition, end)
    else {
      appendReplayed(this.#options, log, offset, block)
      this.#count(entry)
    }
  }

  /** Like `#take`, for a sleeping log. Returns false if the batch needs an open log. */
  #takeAsleep(logs: SleepingLogs, route: PartitionRoute, entry: JournalEntry, offset: number): boolean {
    const { view, bytes } = this.#options.arena
    const { kind, baseOffset, offsetCount, length } = entry
    const end = baseOffset + offsetCount
    const isWhole = kind === ENTRY_APPEND && batchRecordCount(view, offset) === offsetCount
    if (!isWhole || batchIsTransactional(view, offset)) return false
    const endOffset = logs.endOffsetOf(route)
    if (baseOffset < endOffset) return end <= endOffset
    if (baseOffset > endOffset) this.#skipAhead(route.topic.image.topicId, route.partition, end)
    else if (logs.add(route, bytes.subarray(offset, offset + length))) this.#count(entry)
    else return false
    return true
  }

  #skipAhead(topicId: Uuid, partition: number, end: number): void {
    this.#seen.set(topicId, partition, Math.max(this.#seen.get(topicId, partition) ?? 0, end))
    this.batchesAhead++
  }

  #count({ length }: JournalEntry): void {
    this.batches++
    this.bytes += length
  }
}
