// Cuts a log: removes the records at and behind an offset. A follower does that with records which its leader never had.
//
// Owner: the shard. Nothing is appended meanwhile. The steps:
//
//   1. A direct log is journaled from now on.
//   2. All records are drained, and synced up to the cut.
//   3. The journal gets a record of the cut. In the moment in which it is durable, the log ends there.
//   4. The files are cut.
//
// If no file has the records that go, the third step is enough: see tail-truncations.ts.
//
// A crash may come at any step, because recovery cuts the files too, and takes from the journal only batches behind the record. The next
// checkpoint has a row that knows of the cut, and lets the log be direct again.
//
// A log whose records all go begins anew in the same way: its record says where, and all of its files go.

import type { Crc32c } from '../../lib/crc32c.ts'
import type { Disk, DiskFile } from '../../lib/env.ts'
import { ENTRY_LOG_START, ENTRY_RESTART, ENTRY_TRUNCATE } from '../../log/entry-kinds.ts'
import type { PartitionLog } from '../../log/partition-log.ts'
import { NONE_ABORTED } from '../../log/producers/aborted-transactions.ts'
import type { ProducerState } from '../../log/producers/producer-state.ts'
import { producersAt } from '../../log/read/producers-at.ts'
import { loadAborted, reopenAborted } from '../../log/segment/aborted-index.ts'
import {
  batchHeaders,
  type FoundIndexes,
  loadTruncatedIndexes,
  storeIndexes,
  storeTruncatedIndexes,
} from '../../log/segment/index-files.ts'
import { removeLaterSnapshots } from '../../log/segment/producer-snapshot.ts'
import { Segment } from '../../log/segment/segment.ts'
import { removeAllSegments, removeSegmentFiles, type SegmentFiles } from '../../log/segment/segment-files.ts'
import type { DescriptorHolds } from '../../memory/descriptor-holds.ts'
import type { FileChanges } from '../disk/file-changes.ts'
import { rebuildTransactions } from '../transaction-recovery.ts'
import type { Drainer } from '../write/drainer.ts'
import type { JournalEntryWriter } from '../write/journal-entry-writer.ts'
import { cutTail, type TailTruncationsOptions } from './tail-truncations.ts'

export interface TruncationsOptions {
  disk: Disk
  crc32c: Crc32c
  /** Time of day. */
  wallMs: () => number
  files: SegmentFiles
  holds: DescriptorHolds
  drainer: Drainer
  fileChanges: FileChanges
  records: JournalEntryWriter
  /** Resolves when the log is journaled. */
  journaled: (log: PartitionLog) => Promise<void>
  /** The log may be direct again. */
  onRouteChanged: () => void
  /** The log directory is lost for this process. */
  onFailure: (error: Error) => void
}

interface SegmentCut {
  readonly segment: Segment
  readonly endOffset: number
  readonly indexes: FoundIndexes
}

export class Truncations {
  readonly #options: TruncationsOptions
  readonly #tailCuts: TailTruncationsOptions

  constructor(options: TruncationsOptions) {
    this.#options = options
    const { drainer, records } = options
    this.#tailCuts = { drainer, records, withFile: (segment, use) => this.#withFile(segment, use) }
  }

  /**
   * Cuts the log before the batch that holds `offset`, and resolves to the log's new end. A log that begins behind `offset` is emptied:
   * see `restart`. Rejects when the disk fails, after `onFailure`.
   */
  async truncate(log: PartitionLog, offset: number): Promise<number> {
    if (offset >= log.endOffset) return log.endOffset
    const cut = () => (offset < log.logStartOffset ? this.#restart(log, offset) : this.#cut(log, offset))
    return this.#change(log, cut, () => cutTail(log, offset, this.#tailCuts))
  }

  /** Empties the log, which begins at `offset` from then on, before or behind the records that it had. Resolves as `truncate`. */
  restart(log: PartitionLog, offset: number): Promise<number> {
    return this.#change(log, () => this.#restart(log, offset))
  }

  async #cut(log: PartitionLog, offset: number): Promise<void> {
    const cut = await this.#segmentCut(log, log.segmentOf(offset), offset)
    if (cut === null) return
    // The log's start is within the batch that goes, so nothing is left.
    if (cut.endOffset < log.logStartOffset) return this.#restart(log, cut.endOffset)
    // The log begins with a gap, and the cut takes every batch behind it. The log then ends where it begins, as after a crash.
    const { segment } = cut
    const isEmptied = segment.drainedBytes === 0 && segment.baseOffset === log.segments[0]!.baseOffset
    if (isEmptied && segment.baseOffset > log.logStartOffset) return this.#restart(log, log.logStartOffset)
    const producers = await this.#producersAt(log, cut.endOffset)
    let gone: Segment[] = []
    await this.#options.records.write(log, ENTRY_TRUNCATE, cut.endOffset, () => {
      if (!log.isClosed) gone = log.truncateTo(cut.endOffset, cut.segment, producers)
    })
    if (gone.length === 0) return
    await this.#cutFiles(log, gone, cut)
    await this.#recoverTransactions(log)
  }

  async #restart(log: PartitionLog, offset: number): Promise<void> {
    const { disk, drainer, files, records } = this.#options
    let gone: Segment[] = []
    await records.write(log, ENTRY_RESTART, offset, () => {
      if (!log.isClosed) gone = log.restartAt(offset)
    })
    if (gone.length === 0) return
    for (const segment of gone) {
      await drainer.leave(segment)
      await files.forget(segment)
    }
    const { directory } = log.identity
    if (await disk.exists(directory)) await removeAllSegments(disk, directory, await disk.list(directory))
  }

  /** Keeps appends away while `change` runs, and drains the log before, unless `quickChange` could do without that. */
  async #change(log: PartitionLog, change: () => Promise<void>, quickChange = async () => false): Promise<number> {
    const { drainer, fileChanges, records, journaled, onRouteChanged, onFailure } = this.#options
    log.beginTruncation()
    const end = await fileChanges.begin(log)
    try {
      await journaled(log)
      if (log.isClosed) return log.endOffset
      await log.durable(log.endOffset)
      if (await quickChange()) return log.endOffset
      await drainer.drainTo(log, log.endOffset)
      // It follows the records of earlier deletions, so the log's start does not move any more.
      await records.write(log, ENTRY_LOG_START, log.logStartOffset, () => undefined)
      await change()
      return log.endOffset
    } catch (error) {
      onFailure(error as Error)
      throw error
    } finally {
      log.endTruncation()
      if (log.wantsDirect) onRouteChanged()
      end()
    }
  }

  /** The producers as of `offset`. A log that has none now had none before. */
  async #producersAt({ identity, producers }: PartitionLog, offset: number): Promise<ProducerState | null> {
    if (producers === null) return null
    const { disk, crc32c, wallMs } = this.#options
    return producersAt({ disk, directory: identity.directory, crc32c, nowMs: wallMs() }, offset, producers)
  }

  /**
   * Resolves to what is left of the segment, its bytes synced; null if the log is closed. Of a segment that began behind a gap nothing
   * may be left: then the log ends where the one before does, as it would after a crash.
   */
  async #segmentCut(log: PartitionLog, old: Segment, offset: number): Promise<SegmentCut | null> {
    const cut = await this.#cutWithin(log, old, offset)
    const before = log.segments[log.segments.indexOf(old) - 1]
    if (cut === null || cut.segment.drainedBytes > 0 || before === undefined || !log.isSparse) return cut
    const earlier = await this.#segmentCut(log, before, offset)
    return earlier !== null && earlier.endOffset >= log.logStartOffset ? earlier : cut
  }

  async #cutWithin(log: PartitionLog, old: Segment, offset: number): Promise<SegmentCut | null> {
    const { disk } = this.#options
    await storeIndexes(disk, old)
    return this.#withFile(old, async (file) => {
      await file.sync()
      // The old segment's file is not synced by anybody else any more.
      if (!old.isNameDurable) await disk.syncDirectory(log.identity.directory)
      const end = await endBefore(file, old.baseOffset, old.drainedBytes, offset)
      const segment = new Segment(old.identity, old.baseOffset, end.position)
      segment.isNameDurable = true
      segment.producers = old.producers
      if (end.position > 0) segment.firstTimestamp = old.firstTimestamp
      const indexes = await loadTruncatedIndexes(disk, old, segment, file, log.config.indexIntervalBytes, end.offset)
      const aborted = old.aborted ?? (await loadAborted(disk, old)) ?? NONE_ABORTED
      if (aborted !== NONE_ABORTED) segment.aborted = aborted.filter(({ lastOffset }) => lastOffset < end.offset)
      return { segment, endOffset: end.offset, indexes }
    })
  }

  /** Cuts the file of the first segment, and removes the files of the others. */
  async #cutFiles(log: PartitionLog, gone: readonly Segment[], cut: SegmentCut): Promise<void> {
    const { disk, files, drainer } = this.#options
    for (const segment of gone.toReversed()) {
      await drainer.leave(segment)
      await files.forget(segment)
      if (segment !== gone[0]) await removeSegmentFiles(disk, log.identity.directory, segment.baseOffset)
    }
    // The removed files must not come back between later segments.
    const { directory } = log.identity
    if (gone.length > 1) await disk.syncDirectory(directory)
    await removeLaterSnapshots(disk, directory, await disk.list(directory), log.endOffset)
    await storeTruncatedIndexes(disk, cut.segment, cut.indexes)
    await this.#withFile(log.active, async (file) => {
      await file.truncate(log.active.drainedBytes)
      await file.sync()
    })
  }

  /** Cuts the index of aborted transactions. If it lacks some that ended before the cut, the log is read for them. */
  async #recoverTransactions(log: PartitionLog): Promise<void> {
    const { disk } = this.#options
    const { transactions, segments, active, endOffset } = log
    if (transactions === null || log.isClosed) return
    // Most segments have no aborted transaction, and so no such file.
    const hasNone = active.aborted?.length === 0 && !(await disk.exists(active.indexPath('txnindex')))
    const isKnown =
      transactions.settledOffset <= endOffset && (hasNone || (await reopenAborted(disk, active, endOffset)))
    if (!isKnown) log.restoreTransactions(await rebuildTransactions(disk, segments, endOffset))
  }

  /** Null if the segment is gone. */
  async #withFile<Result>(segment: Segment, use: (file: DiskFile) => Promise<Result>): Promise<Result | null> {
    const { files, holds } = this.#options
    const file = await files.open(segment)
    if (file === null) return null
    const holder = files.holderOf(segment)
    holds.hold(holder)
    try {
      return await use(file)
    } finally {
      holds.release(holder)
    }
  }
}

/** Finds the end of the last batch in a segment's file whose records are all before `offset`. */
export async function endBefore(
  file: DiskFile,
  segmentBaseOffset: number,
  segmentBytes: number,
  offset: number,
): Promise<{ position: number; offset: number }> {
  const end = { position: 0, offset: segmentBaseOffset }
  for await (const { lastOffset, position, length } of batchHeaders(file, 0, segmentBytes)) {
    if (lastOffset >= offset) break
    end.position = position + length
    end.offset = lastOffset + 1
  }
  return end
}
