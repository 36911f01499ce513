// Reads the journals at a start: appends the batches that the segments do not have, and finds the control records.
//
// Owner: the shard, at its start. There are two passes. The first finds the control records (journal-controls.ts), and logs are
// opened with what they say. The second appends batches.
//
// The journal may hold a batch twice and out of order, because the carrier copies old batches forward. A batch is appended only if it
// starts where its log ends, and skipped otherwise. A batch that was truncated later is skipped too.
//
// Damage is found at the end: a log that still ends before a batch that was skipped, or a journal that ends before a group that the
// checkpoint knew as synced.
import type { Checkpoint } from '../journal/checkpoint.ts'
import type { GroupEntry } from '../journal/group.ts'
import {
  checkHeadlessFiles,
  DamagedJournalError,
  type ReplayOptions as JournalReplayOptions,
  replayJournal,
} from '../journal/replay.ts'
import type { Disk } from '../lib/env.ts'
import type { Pool } from '../lib/pool.ts'
import type { Batch } from '../log/batch.ts'
import { ENTRY_APPEND, ENTRY_APPEND_SPARSE, ENTRY_RESTART, ENTRY_TRUNCATE, isBatchEntry } from '../log/entry-kinds.ts'
import type { PartitionLog } from '../log/partition-log.ts'
import { SEGMENT_GAP_MAX } from '../log/segment.ts'
import { countProducer } from '../log/segment-walk.ts'
import type { Arena } from '../memory/arena.ts'
import { Pieces } from '../memory/pieces.ts'
import { PartitionMap, type ReadonlyPartitionMap } from '../model/partition-map.ts'
import { type Uuid, uuidFromWords, uuidToWords, ZERO_UUID } from '../model/uuid.ts'
import {
  BATCH_CRC,
  BATCH_LAST_OFFSET_DELTA,
  BATCH_LENGTH,
  BATCH_WORDS,
  type BatchValidator,
  type Native,
  RUN_OK,
  RUN_RESULT_WORDS,
  RUN_TRUSTED,
  RUN_WORDS,
} from '../native/contract.ts'
import {
  batchBaseOffset,
  batchBytes,
  batchCrc,
  batchIsTransactional,
  batchLastOffset,
  batchLeaderEpoch,
  batchMaxTimestamp,
  batchProducerId,
  batchRecordCount,
} from '../wire/record-batch.ts'
import type { Drainer } from './drainer.ts'
import { type ControlsByPartition, ControlsFound } from './journal-controls.ts'

export interface ReplayOptions {
  shardIndex: number
  /** Shards in all, now. */
  shards: number
  disk: Disk
  directory: string
  arena: Arena
  native: Native
  batches: Pool<Batch>
  drainer: Pick<Drainer, 'onAppended'>
  /** Frees the arena blocks of replayed batches: the batches go to segments, or elsewhere in memory. */
  makeRoom: () => Promise<void>
  nowMs: number
}

export class Replay {
  readonly #options: ReplayOptions
  readonly #validator: BatchValidator
  readonly #run = new Int32Array(RUN_WORDS)
  readonly #result = new Int32Array(RUN_RESULT_WORDS)
  readonly #row = new Int32Array(BATCH_WORDS)
  readonly #controls = new ControlsFound()
  /** Logs that ended before a batch which was skipped, and where they must end at least. */
  readonly #seen = new Map<PartitionLog, number>()
  batches = 0
  bytes = 0
  /** Skipped, because the batches before them were still to come. */
  batchesAhead = 0

  constructor(options: ReplayOptions) {
    this.#options = options
    this.#validator = options.native.createBatchValidator([options.arena.bytes], 0)
  }

  /** The first pass. Batches are only looked at where there is a control record to be believed. */
  async controls(checkpoints: readonly Checkpoint[]): Promise<ControlsByPartition> {
    for (const checkpoint of checkpoints) {
      let hasControls = false
      const look = (entry: GroupEntry) => {
        if (!isBatchEntry(entry.kind)) hasControls = true
      }
      await replayJournal({ ...this.#journalOf(checkpoint), isBatchIntact: () => true, onEntry: look })
      if (!hasControls) continue
      const note = (entry: GroupEntry, _offset: number, _block: number, sequence: number) => {
        // The rows have the records that were durable when they were taken.
        this.#controls.note(entry, sequence < checkpoint.unsyncedSequence)
      }
      await replayJournal({ ...this.#journalOf(checkpoint), onEntry: note })
    }
    return this.#controls.byPartition
  }

  /** The lowest offset that journals and rows have of each partition. */
  async firstOffsets(checkpoints: readonly Checkpoint[]): Promise<ReadonlyPartitionMap<number>> {
    const first = new PartitionMap<number>()
    const note = ({ kind, topicIdWords, partition, baseOffset }: GroupEntry): void => {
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
   * The second pass, for all of the checkpoints. `logOf` gives logs of this shard, opened with what `controls` said; null for
   * another shard's, or a deleted topic's.
   */
  async run(
    checkpoints: readonly Checkpoint[],
    logOf: (topicId: Uuid, partition: number) => PartitionLog | null,
  ): Promise<void> {
    const { shardIndex, shards, makeRoom } = this.#options
    const cuts = this.#controls.cuts()
    const take = (entry: GroupEntry, offset: number, block: number): void => {
      const { topicIdWords, partition, kind, baseOffset } = entry
      const topicId = uuidFromWords(topicIdWords)
      const cut = cuts.get(topicId, partition)
      if (kind === ENTRY_TRUNCATE || kind === ENTRY_RESTART) cut!.pass()
      if (!isBatchEntry(kind) || cut?.isCut(baseOffset)) return
      const log = logOf(topicId, partition)
      if (log !== null) this.#take(log, entry, offset, block)
    }
    this.#takeKept(checkpoints, take)
    await makeRoom()
    for (const checkpoint of checkpoints) {
      const journal = this.#journalOf(checkpoint)
      const next = await replayJournal({ ...journal, onEntry: take, onFileEnd: makeRoom })
      const { shard, unsyncedSequence } = checkpoint
      // One shard is enough to look at what is most often empty.
      if (shard % shards === shardIndex) await checkHeadlessFiles(journal, next)
      if (next < unsyncedSequence) {
        throw new DamagedJournalError(`journal of shard ${shard}: group ${next} was synced, and is not there`)
      }
    }
    for (const [log, end] of this.#seen) {
      if (log.endOffset >= end) continue
      const { topic, partition } = log.identity
      throw new DamagedJournalError(
        `${topic}-${partition}: ends at offset ${log.endOffset}, but the journal has batches up to ${end}`,
      )
    }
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
      isBatchIntact: (offset, entry) => this.#isIntact(offset, entry),
      onEntry: () => undefined,
      onFileEnd: async () => undefined,
    }
  }

  #isIntact(offset: number, entry: GroupEntry): boolean {
    this.#run[0] = 0
    this.#run[1] = offset
    this.#run[2] = entry.length
    this.#run[3] = 1 | RUN_TRUSTED
    this.#validator.validate(this.#run, 1, this.#result, this.#row)
    const { view } = this.#options.arena
    return (
      this.#result[0] === RUN_OK &&
      this.#row[BATCH_LENGTH] === entry.length &&
      this.#row[BATCH_CRC] === entry.crc &&
      (entry.kind === ENTRY_APPEND_SPARSE || this.#row[BATCH_LAST_OFFSET_DELTA]! + 1 === entry.offsetCount) &&
      // Outside of the CRC.
      batchBaseOffset(view, offset) === entry.baseOffset &&
      batchLeaderEpoch(view, offset) === entry.leaderEpoch
    )
  }

  /** Takes the batches that are in the checkpoint's rows, as if a journal had them. */
  #takeKept(
    checkpoints: readonly Checkpoint[],
    take: (entry: GroupEntry, offset: number, block: number) => void,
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
      // A row leaves none out: what is missing between two of them is a gap.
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

  #take(log: PartitionLog, entry: GroupEntry, offset: number, block: number): void {
    const { shardIndex, arena, batches, drainer, nowMs } = this.#options
    const { view } = arena
    const end = batchLastOffset(view, offset) + 1
    // Without a row the log seems to begin with its first segment, and that may begin behind a large gap.
    if (entry.gap > SEGMENT_GAP_MAX && log.logStartOffset === entry.baseOffset) log.beginBefore(entry.gap)
    if (entry.baseOffset < log.endOffset) {
      // In the segments, or taken before.
      if (end <= log.endOffset) return
      log.stepBackTo(entry.baseOffset)
    }
    if (entry.baseOffset - entry.gap > log.endOffset) {
      this.#seen.set(log, Math.max(this.#seen.get(log) ?? 0, end))
      this.batchesAhead++
      return
    }
    const batch = batches.take()
    arena.hold(block)
    batch.arena = shardIndex
    batch.block = block
    batch.offset = offset
    batch.length = entry.length
    batch.crc = entry.crc
    batch.maxTimestamp = batchMaxTimestamp(view, offset)
    batch.baseOffset = entry.baseOffset
    batch.nextOffset = end
    log.appendAsIs(batch, batchRecordCount(view, offset), entry.leaderEpoch)
    log.advanceDurable(batch.nextOffset)
    log.commit()
    if (batchIsTransactional(view, offset)) log.followTransaction(arena.bytes, view, offset)
    if (batchProducerId(view, offset) >= 0) countProducer(log.trackProducers(), view, offset, nowMs)
    drainer.onAppended(batch)
    this.batches++
    this.bytes += entry.length
  }
}
