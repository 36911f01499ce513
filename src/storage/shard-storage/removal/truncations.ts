// Truncates a log: removes the records from an offset on. A follower does that with records that its leader never had.
//
// Owner: the shard. Nothing is appended meanwhile. The steps:
//
//   1. A direct log is journaled from now on.
//   2. All records are drained, and fsynced up to the new end.
//   3. A journal entry records the truncation, which takes effect at the moment when the entry is durable.
//   4. The files are truncated.
//
// If no file has the truncated records, the third step is enough: see tail-truncations.ts.
//
// A crash at any step is safe, because recovery truncates the files too, and does not replay the truncated batches. The
// next checkpoint has a row that reflects the truncation, and lets the log be direct or written once again.
//
// A full truncation works the same way: its entry has the new start offset, and all files are removed.

import type { Crc32c } from '../../../base/lib/crc32c.ts'
import type { Disk, DiskFile } from '../../../base/lib/env.ts'
import { isUnreadable } from '../../../base/lib/unreadable.ts'
import type { DescriptorHolds } from '../../../base/memory/descriptor-holds.ts'
import { isBatchIntact } from '../../../base/wire/record-batch.ts'
import { ENTRY_LOG_START, ENTRY_TRUNCATE, ENTRY_TRUNCATE_FULLY } from '../../log/entry-kinds.ts'
import type { PartitionLog } from '../../log/partition-log.ts'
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
import { storeTier } from '../../log/tier-state.ts'
import type { FileChanges } from '../disk/file-changes.ts'
import { type DamageNotes, rebuildTransactions } from '../transaction-recovery.ts'
import type { Drainer } from '../write/drainer.ts'
import type { JournalEntryWriter } from '../write/journal-entry-writer.ts'
import { type TailTruncationsOptions, truncateTail } from './tail-truncations.ts'

export interface TruncationsOptions {
  disk: Disk
  crc32c: Crc32c
  /** The wall-clock time. */
  wallMs: () => number
  files: SegmentFiles
  holds: DescriptorHolds
  drainer: Drainer
  fileChanges: FileChanges
  entries: JournalEntryWriter
  /** Resolves when the log is journaled. */
  journaled: (log: PartitionLog) => Promise<void>
  /** Called when the log may become direct again. */
  reroute: (log: PartitionLog) => void
  /** Called when a truncation has found damage. */
  onDamaged: (log: PartitionLog) => void
  /** Takes the log directory offline. */
  onFailure: (error: Error) => void
}

interface TruncatedSegment {
  readonly segment: Segment
  readonly endOffset: number
  /** It is null for a damaged segment, whose files are removed. */
  readonly indexes: FoundIndexes | null
  /** It is set if the aborted transactions of the whole segment could not be read. */
  readonly lacksAborted?: boolean
}

export class Truncations {
  readonly #options: TruncationsOptions
  readonly #tailOptions: TailTruncationsOptions

  constructor(options: TruncationsOptions) {
    this.#options = options
    const { drainer, entries } = options
    this.#tailOptions = { drainer, entries, withFile: (segment, use) => this.#withFile(segment, use) }
  }

  /**
   * Truncates the log before the batch that contains `offset`, and resolves to the new log end. A log that starts after
   * `offset` is truncated fully. If the disk fails, it calls `onFailure` and rejects.
   */
  async truncate(log: PartitionLog, offset: number): Promise<number> {
    if (offset >= log.endOffset) return log.endOffset
    const truncated = () =>
      offset < log.localStartOffset ? this.#truncateFully(log, offset) : this.#truncate(log, offset)
    return this.#change(log, truncated, () => truncateTail(log, offset, this.#tailOptions))
  }

  /**
   * Empties the log and starts it at `offset`, which may be before or after its old records. Resolves like `truncate`.
   */
  truncateFully(log: PartitionLog, offset: number): Promise<number> {
    return this.#change(log, () => this.#truncateFully(log, offset))
  }

  async #truncate(log: PartitionLog, offset: number): Promise<void> {
    const segment = log.segmentOf(offset)
    const truncated = await this.#truncateSegment(log, segment, offset)
    if (truncated === null) return
    // The log start is within the truncated batch, so nothing is left.
    if (truncated.endOffset < log.localStartOffset) return this.#truncateFully(log, truncated.endOffset)
    // The log begins with a gap, and every batch after it is truncated. The log then ends at its start, as after a
    // crash.
    const rest = truncated.segment
    const isEmptied = rest.drainedBytes === 0 && rest.baseOffset === log.segments[0]!.baseOffset
    if (isEmptied && rest.baseOffset > log.localStartOffset) return this.#truncateFully(log, log.localStartOffset)
    const producers = await this.#producersAt(log, truncated.endOffset)
    let gone: Segment[] = []
    await this.#options.entries.write(log, ENTRY_TRUNCATE, truncated.endOffset, () => {
      if (!log.isClosed) gone = log.truncateTo(truncated.endOffset, truncated.segment, producers)
    })
    if (gone.length === 0) return
    await this.#truncateFiles(log, gone, truncated)
    await this.#recoverTransactions(log, truncated)
  }

  async #truncateFully(log: PartitionLog, offset: number): Promise<void> {
    const { disk, drainer, files, entries } = this.#options
    const { tier } = log
    // The offsets from here on are used again, so the old start must not hide them after an eviction.
    if (tier?.stored && tier.stored.startOffset > offset && !log.isClosed) {
      const stored = { ...tier.stored, startOffset: offset }
      await storeTier(disk, log.identity.directory, stored)
      tier.stored = stored
    }
    let gone: Segment[] = []
    await entries.write(log, ENTRY_TRUNCATE_FULLY, offset, () => {
      if (!log.isClosed) gone = log.truncateFullyAt(offset)
    })
    if (gone.length === 0) return
    for (const segment of gone) {
      await drainer.forgetSegment(segment)
      await files.forget(segment)
    }
    const { directory } = log.identity
    if (await disk.exists(directory)) await removeAllSegments(disk, directory, await disk.list(directory))
  }

  /** Blocks appends while `change` runs. Drains the log first, unless `quickChange` succeeds. */
  async #change(log: PartitionLog, change: () => Promise<void>, quickChange = async () => false): Promise<number> {
    const { drainer, fileChanges, entries, journaled, reroute, onFailure } = this.#options
    log.beginTruncation()
    const end = await fileChanges.begin(log)
    try {
      await journaled(log)
      if (log.isClosed) return log.endOffset
      await log.durable(log.endOffset)
      if (await quickChange()) return log.endOffset
      await drainer.drainTo(log, log.endOffset)
      // This entry follows those of earlier deletions, so the log start offset no longer moves after it.
      await entries.write(log, ENTRY_LOG_START, log.localStartOffset, () => undefined)
      await change()
      return log.endOffset
    } catch (error) {
      onFailure(error as Error)
      throw error
    } finally {
      log.endTruncation()
      reroute(log)
      end()
    }
  }

  /** The producers as of `offset`. A log that has none now had none before. */
  async #producersAt(
    { identity, producers, localProducersFrom }: PartitionLog,
    offset: number,
  ): Promise<ProducerState | null> {
    if (producers === null) return null
    const { disk, crc32c, wallMs } = this.#options
    return producersAt(
      { disk, directory: identity.directory, crc32c, nowMs: wallMs(), localProducersFrom },
      offset,
      producers,
    )
  }

  /**
   * Resolves to what is left of the segment, fsynced; null if the log is closed. If nothing is left of a segment that
   * began after a gap, the log ends where the previous segment does, as it would after a crash.
   */
  async #truncateSegment(log: PartitionLog, old: Segment, offset: number): Promise<TruncatedSegment | null> {
    const truncated = await this.#truncateWithin(log, old, offset)
    const before = log.segments[log.segments.indexOf(old) - 1]
    if (truncated === null || truncated.segment.drainedBytes > 0 || before === undefined || !log.isSparse)
      return truncated
    const earlier = await this.#truncateSegment(log, before, offset)
    const endsEarlier = earlier !== null && earlier.endOffset >= log.localStartOffset
    return endsEarlier ? earlier : truncated
  }

  /** The headers of a damaged segment cannot tell where to cut it, so all of it goes. */
  async #truncateWithin(log: PartitionLog, old: Segment, offset: number): Promise<TruncatedSegment | null> {
    const { baseOffset } = old
    if (!log.damage?.segments.has(baseOffset)) {
      const truncated = await this.#cut(log, old, offset).catch((error) => {
        if (!isUnreadable(error)) throw error
        return `the file cannot be truncated: ${error.code}`
      })
      if (typeof truncated !== 'string') return truncated
      log.noteDamage({ type: 'segment-corrupt', baseOffset, fault: truncated })
      this.#options.onDamaged(log)
    }
    if (old.isGone) return null
    const segment = new Segment(old.identity, baseOffset, 0)
    segment.producers = old.producers
    return { segment, endOffset: baseOffset, indexes: null }
  }

  /** Resolves to a fault if the cut comes before `offset`, and a damaged header may be the reason. */
  async #cut(log: PartitionLog, old: Segment, offset: number): Promise<TruncatedSegment | string | null> {
    const { disk } = this.#options
    if (old.drainedBytes > 0) await disk.requireWritable(old.path)
    await storeIndexes(disk, old)
    return this.#withFile(old, async (file) => {
      if (!old.isReadOnly) await file.sync()
      // Nothing else will fsync the old segment any more.
      if (!old.isNameDurable) await disk.syncDirectory(log.identity.directory)
      const end = await endBefore(file, old.baseOffset, old.drainedBytes, offset)
      if (end.offset < offset && !(await this.#isCutIntact(log, old, file, end))) {
        return `the batch at offset ${end.offset} is corrupt`
      }

      const segment = new Segment(old.identity, old.baseOffset, end.position)
      segment.isNameDurable = true
      segment.producers = old.producers
      if (end.position > 0) {
        segment.firstTimestamp = old.firstTimestamp
        segment.fingerprint = old.fingerprint
      }
      const indexes = await loadTruncatedIndexes(disk, old, segment, file, log.config.indexIntervalBytes, end.offset)
      const aborted = old.aborted ?? (await loadAborted(disk, old))
      if (aborted?.length) segment.aborted = aborted.filter(({ lastOffset }) => lastOffset < end.offset)
      return { segment, endOffset: end.offset, indexes, lacksAborted: aborted === null }
    })
  }

  /** Whether the batches on both sides of a cut are intact, and follow each other. */
  async #isCutIntact({ hasGaps }: PartitionLog, { drainedBytes }: Segment, file: DiskFile, cut: Cut): Promise<boolean> {
    let end = cut.lastPosition
    for await (const { position, length, baseOffset } of batchHeaders(file, cut.lastPosition, drainedBytes)) {
      const batch = new Uint8Array(length)
      const isIntact = (await file.read(batch, position)) === length && isBatchIntact(batch, this.#options.crc32c)
      if (!isIntact) return false
      if (position === cut.position) return hasGaps || baseOffset === cut.offset
      end = position + length
    }
    return end === drainedBytes
  }

  /** Truncates the file of the first segment, and removes the files of the others. */
  async #truncateFiles(log: PartitionLog, gone: readonly Segment[], truncated: TruncatedSegment): Promise<void> {
    const { disk, files, drainer } = this.#options
    const { indexes } = truncated
    const removed = indexes === null ? gone : gone.slice(1)
    for (const segment of gone.toReversed()) {
      await drainer.forgetSegment(segment)
      await files.forget(segment)
      if (removed.includes(segment)) await removeSegmentFiles(disk, log.identity.directory, segment.baseOffset)
    }
    const { directory } = log.identity
    if (indexes === null && !(await disk.exists(directory))) return
    // A power cut must not bring the removed files back among later segments.
    if (removed.length > 0) await disk.syncDirectory(directory)
    await removeLaterSnapshots(disk, directory, await disk.list(directory), log.endOffset)
    if (indexes !== null) await storeTruncatedIndexes(disk, truncated.segment, indexes)
    await this.#withFile(log.active, async (file) => {
      await file.truncate(log.active.drainedBytes)
      await file.sync()
    })
  }

  /**
   * Truncates the index of aborted transactions. If that cannot restore the transaction state, it is rebuilt from the
   * log.
   */
  async #recoverTransactions(log: PartitionLog, { lacksAborted }: TruncatedSegment): Promise<void> {
    const { disk } = this.#options
    const { transactions, active, endOffset } = log
    if (transactions === null || log.isClosed) return
    // Most segments have no aborted transaction, and so no such file.
    const hasNone = !lacksAborted && active.aborted?.length === 0 && !(await disk.exists(active.indexPath('txnindex')))
    const isKnown =
      transactions.settledOffset <= endOffset && (hasNone || (await reopenAborted(disk, active, endOffset)))
    if (isKnown) return

    const { segments, localProducersFrom } = log
    let isIncomplete = false
    const damage: DamageNotes = {
      apply: (event) => {
        isIncomplete = true
        log.noteDamage(event)
      },
      get firstOffset() {
        return log.damage?.firstOffset ?? Number.POSITIVE_INFINITY
      },
      segments: log.damage?.segments ?? new Map(),
    }
    const options = { segments, endOffset, localProducersFrom, crc32c: this.#options.crc32c, damage }
    log.restoreTransactions(await rebuildTransactions(disk, options))
    if (isIncomplete) this.#options.onDamaged(log)
  }

  /** Resolves to null if the segment is gone. */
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

interface Cut {
  position: number
  offset: number
  /** The position of the last batch before the cut; 0 if there is none. */
  lastPosition: number
}

/** Finds the end of the last batch in a segment's file whose records are all before `offset`. */
export async function endBefore(
  file: DiskFile,
  segmentBaseOffset: number,
  segmentBytes: number,
  offset: number,
): Promise<Cut> {
  const end = { position: 0, offset: segmentBaseOffset, lastPosition: 0 }
  for await (const { lastOffset, position, length } of batchHeaders(file, 0, segmentBytes)) {
    if (lastOffset >= offset) break
    end.lastPosition = position
    end.position = position + length
    end.offset = lastOffset + 1
  }
  return end
}
