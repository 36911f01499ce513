// Replays the journals during recovery: appends the batches that the segments do not have.
//
// Owner: the shard, at startup. There are two passes. The first collects the entries without a batch
// (storage/shard-storage/write/journal-entries.ts), by which the logs are opened. The second appends batches.
//
// The journal may hold a batch twice and out of order, because the carrier copies old batches forward. A batch is
// appended only if it starts at its log's end, and skipped otherwise. A batch that was truncated later is skipped too.
//
// If a log still ends before a batch that was skipped, the batches between are lost. They become a hole, and another
// pass goes on after it. lost-ends.ts deals with what a damaged journal leaves unknown.

import type { Disk } from '../../../base/lib/env.ts'
import { Pieces } from '../../../base/memory/pieces.ts'
import { type OffsetRange, withRange } from '../../../base/model/damage.ts'
import { PartitionMap, type ReadonlyPartitionMap } from '../../../base/model/partition-map.ts'
import { type Uuid, uuidFromWords, uuidToWords, ZERO_UUID } from '../../../base/model/uuid.ts'
import type { Native } from '../../../base/native/contract.ts'
import {
  batchBaseOffset,
  batchBytes,
  batchCrc,
  batchIsTransactional,
  batchLastOffset,
  batchLeaderEpoch,
  batchRecordCount,
} from '../../../base/wire/record-batch.ts'
import { BatchCheck } from '../../journal/batch-check.ts'
import type { Checkpoint } from '../../journal/checkpoint.ts'
import { JournalReader, type JournalVisitor } from '../../journal/journal-reader.ts'
import type { JournalEntry } from '../../journal/write-format.ts'
import {
  ENTRY_APPEND,
  ENTRY_APPEND_SPARSE,
  ENTRY_TRUNCATE,
  ENTRY_TRUNCATE_FULLY,
  isBatchEntry,
} from '../../log/entry-kinds.ts'
import type { PartitionLog } from '../../log/partition-log.ts'
import { SEGMENT_GAP_MAX } from '../../log/segment/segment.ts'
import type { PartitionRoute } from '../routes.ts'
import { type EntriesByPartition, EntryCollector } from '../write/journal-entries.ts'
import { appendReplayed, type ReplayTarget } from './replayed-batch.ts'
import type { SleepingLogs } from './sleeping-logs.ts'

export interface ReplayOptions extends ReplayTarget {
  disk: Disk
  directory: string
  native: Native
  /** Frees the arena blocks of replayed batches: the batches go to segments, or elsewhere in memory. */
  makeRoom: () => Promise<void>
  /** Called for a journal's last write if it is there in part only. */
  onTorn: (journal: JournalReader, path: string, position: number, bytes: number) => Promise<void>
}

type LogOf = (topicId: Uuid, partition: number) => PartitionLog | null

/** Takes the batches of logs that are not opened. */
export interface Sleepers {
  readonly logs: SleepingLogs
  /** The partition's route if its log sleeps or may begin to, else null. */
  routeOf(topicId: Uuid, partition: number): PartitionRoute | null
}

export class Replay {
  readonly #options: ReplayOptions
  readonly #collector = new EntryCollector()
  readonly journals: readonly JournalReader[]
  /** The offsets of the batches that the current pass has skipped because their logs ended before them. */
  #ahead = new PartitionMap<readonly OffsetRange[]>()
  /** The end of each log's last batch that was skipped, or that is in the journal but not intact. */
  readonly #requiredEnds = new PartitionMap<number>()
  batches = 0
  bytes = 0
  /** The number of batches that were skipped because their predecessors were still to come. */
  batchesAhead = 0

  constructor(options: ReplayOptions, checkpoints: readonly Checkpoint[]) {
    const { disk, directory, arena, native } = options
    this.#options = options
    const check = new BatchCheck(native, arena)
    this.journals = checkpoints.map((checkpoint) => {
      const place = { disk, directory, shard: checkpoint.shard, checksum: native.crc32c }
      return new JournalReader(place, checkpoint, arena, check)
    })
  }

  /** The first pass. It finds all damage of the journals, before anything is changed by what they say. */
  async collectEntries(): Promise<EntriesByPartition> {
    for (const journal of this.journals) {
      await journal.open((entry) => {
        if (isBatchEntry(entry.kind)) this.#collector.noteBatch(entry)
      })
      if (!journal.hasBatchless) continue
      // The rows reflect the entries that were durable when they were taken.
      const { unsyncedSequence } = journal.checkpoint
      await journal.read({
        onEntry: (entry, _offset, _block, sequence) => this.#collector.note(entry, sequence < unsyncedSequence),
      })
    }
    return this.#collector.byPartition
  }

  /** The lowest offset of each partition in the journals and rows. It follows the first pass. */
  async firstOffsets(): Promise<ReadonlyPartitionMap<number>> {
    const first = new PartitionMap<number>()
    const onEntry = ({ kind, topicIdWords, partition, baseOffset }: JournalEntry): void => {
      if (!isBatchEntry(kind)) return
      const topicId = uuidFromWords(topicIdWords)
      first.set(topicId, partition, Math.min(baseOffset, first.get(topicId, partition) ?? baseOffset))
    }
    this.#takeKept(onEntry)
    for (const journal of this.journals) await journal.read({ onEntry })
    return first
  }

  /**
   * The second pass, over all checkpoints. `logOf` returns this shard's logs, opened by the result of the first pass,
   * and null for another shard's or a deleted topic's.
   */
  async run(logOf: LogOf, sleepers: Sleepers | null = null): Promise<void> {
    const logBefore = (offset: number, topicId: Uuid, partition: number) => {
      const route = sleepers?.routeOf(topicId, partition)
      if (route && sleepers!.logs.endOffsetOf(route) >= offset) return null
      const log = logOf(topicId, partition)!
      return log.endOffset < offset ? log : null
    }
    await this.#pass(logOf, sleepers, this.#options.onTorn)
    while (this.#skipHoles(logBefore)) {
      const batchesBefore = this.batches
      await this.#pass(logOf, sleepers, async () => undefined)
      if (this.batches === batchesBefore) break
    }
    this.#requiredEnds.forEach((end, topicId, partition) => {
      logBefore(end, topicId, partition)?.noteDamage({ type: 'end-in-doubt', requiredEnd: end })
    })
  }

  async #pass(logOf: LogOf, sleepers: Sleepers | null, onTorn: ReplayOptions['onTorn']): Promise<void> {
    const { makeRoom } = this.#options
    const truncations = this.#collector.pendingTruncations()
    const onEntry = (entry: JournalEntry, offset: number, block: number): void => {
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
    const onLostBatch: JournalVisitor['onLostBatch'] = ({ topicIdWords, partition, baseOffset, offsetCount }) => {
      const topicId = uuidFromWords(topicIdWords)
      if (truncations.get(topicId, partition)?.isTruncated(baseOffset) || logOf(topicId, partition) === null) return
      this.#requireEnd(topicId, partition, baseOffset + Math.max(1, offsetCount))
    }

    this.#ahead = new PartitionMap()
    this.#takeKept(onEntry)
    await makeRoom()
    for (const journal of this.journals) {
      await journal.read({ onEntry, onLostBatch, onFileEnd: makeRoom, onTorn: (...torn) => onTorn(journal, ...torn) })
    }
  }

  /** Moves each log's end up to its next batch that was skipped. Returns false if no log has one. */
  #skipHoles(logBefore: (offset: number, topicId: Uuid, partition: number) => PartitionLog | null): boolean {
    let hasMore = false
    this.#ahead.forEach((ranges, topicId, partition) => {
      const log = logBefore(ranges.at(-1)!.to, topicId, partition)
      if (log === null) return
      hasMore = true
      const next = ranges.find(({ to }) => to > log.endOffset)!
      if (next.from <= log.endOffset) return
      log.noteDamage({ type: 'batches-missed', offsets: { from: log.endOffset, to: next.from } })
      log.skipHole(next.from)
    })
    return hasMore
  }

  /** Takes the batches that are in the checkpoint's rows, as if a journal had them. */
  #takeKept(take: (entry: JournalEntry, offset: number, block: number) => void): void {
    const { arena } = this.#options
    const pieces = new Pieces(arena)
    let topicIdWords = uuidToWords(ZERO_UUID)
    let lastTopicId = ZERO_UUID
    for (const { topicId, partition, drainedOffset, kept } of this.journals.flatMap(
      ({ checkpoint }) => checkpoint.partitions,
    )) {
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
      // Batches overlap if the truncation between them is lost. The log is copied anew then.
      if (this.#mayLackEntries && log.endOffset > log.localStartOffset) return
      log.stepBackTo(entry.baseOffset)
    }
    if (entry.baseOffset - entry.gap > log.endOffset) this.#skipAhead(log.identity.topicId, entry, end)
    else {
      appendReplayed(this.#options, log, offset, block)
      this.#count(entry)
    }
  }

  get #mayLackEntries(): boolean {
    return this.journals.some(({ lostSequence }) => lostSequence > 0)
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
    if (baseOffset > endOffset) this.#skipAhead(route.topic.image.topicId, entry, end)
    else if (logs.add(route, bytes.subarray(offset, offset + length))) this.#count(entry)
    else return false
    return true
  }

  #skipAhead(topicId: Uuid, { partition, baseOffset, gap }: JournalEntry, end: number): void {
    const ranges = this.#ahead.get(topicId, partition) ?? []
    this.#ahead.set(topicId, partition, withRange(ranges, { from: baseOffset - gap, to: end }))
    this.#requireEnd(topicId, partition, end)
    this.batchesAhead++
  }

  #requireEnd(topicId: Uuid, partition: number, end: number): void {
    this.#requiredEnds.set(topicId, partition, Math.max(this.#requiredEnds.get(topicId, partition) ?? 0, end))
  }

  #count({ length }: JournalEntry): void {
    this.batches++
    this.bytes += length
  }
}
