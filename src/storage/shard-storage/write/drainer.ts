// Drains logs: it writes the batches of a log's tail, which are in memory, to their segment files, and frees the
// memory.
//
// A journaled log's batches are durable once the journal has fsynced them, so no producer waits for a drain. Drains can
// therefore be put off until they make a large sequential write, and a log with few batches costs neither a file nor a
// write for a long time. A log is drained when
//
// - it has enough bytes in memory (`onDurable`, drain-pace.ts),
// - a journal file must be cleared for reuse, and has more of the log than is worth copying to the journal's head
//   (`drainBefore`, called from the checkpoint folder),
// - the shard runs short of memory (`startAll`), or
// - other code needs the records in their files, as deletion, compaction and uploads do (`drainTo`).
//
// In the first two cases a log that is being read keeps its newest batches, so that readers at its end need no file.
//
// A drain does not fsync. unsynced-segments.ts does that later, mostly for a checkpoint. The exception is
// `writeAndSync`, by which commits.ts writes a log once. direct-writes.ts writes direct logs by itself, and uses the
// drainer only for their memory and their later fsyncs.
//
// Owner: the shard. The writes run on the threads of the disk queues. `onAppended`, `onDurable` and `recycle` are on
// the path of every batch.
//
// Invariants:
// - A log has at most one drain or `writeAndSync` in flight, because each write begins where the last one has ended.
// - A drain takes only batches that are durable, because the journal reads a batch's memory until then.
import { type DrainBounds, LIMITS } from '../../../base/config/limits.ts'
import { assert } from '../../../base/lib/assert.ts'
import { forEachLimited } from '../../../base/lib/limited.ts'
import type { Pool } from '../../../base/lib/pool.ts'
import type { ArenaView } from '../../../base/memory/arena.ts'
import type { DescriptorHolds } from '../../../base/memory/descriptor-holds.ts'
import { DISK_BACKGROUND, DISK_CORKED, DISK_SYNC, SLICE_WORDS } from '../../../base/native/contract.ts'
import type { Batch } from '../../log/batch.ts'
import type { PartitionLog } from '../../log/partition-log.ts'
import { SEGMENT_GAP_MAX, type Segment } from '../../log/segment/segment.ts'
import type { SegmentFiles } from '../../log/segment/segment-files.ts'
import { SLICES_PER_WRITE, type Tail } from '../../log/tail.ts'
import type { DiskWriter } from '../disk/disk-writer.ts'
import { DirtyLogs } from './dirty-logs.ts'
import { DrainPace } from './drain-pace.ts'
import type { PageCacheUse } from './page-cache-use.ts'
import { NO_ROUND } from './segment-syncs.ts'
import { UnsyncedSegments, type UnsyncedSegmentsOptions } from './unsynced-segments.ts'

/**
 * A call that drains many logs works on this many at a time. Each holds an open file, and a shard may have more
 * partitions than it may open files. The number was chosen, not measured.
 */
const CONCURRENT_DRAINS_MAX = 64
/**
 * When a journal file is cleared, a log keeps at most this share of its tail for its readers. The more it keeps, the
 * less the drain frees, and the sooner the log needs another. The share was chosen, not measured.
 */
const KEPT_TAIL_SHARE_MAX = 1 / 4

export interface DrainerOptions extends UnsyncedSegmentsOptions {
  /** The disk queue for drains. No fsync runs on it, so no drain waits behind one. */
  writer: DiskWriter
  files: SegmentFiles
  holds: DescriptorHolds
  arenas: readonly ArenaView[]
  batches: Pool<Batch>
  bounds: DrainBounds
  pageCache: PageCacheUse
  /** Returns the sequence before which every journal write is fsynced. */
  unsyncedSequence: () => number
  /** Called after each write to a segment, with the bytes of its batches. Those that were written once do not count. */
  onDrained: (bytes: number) => void
}

export class Drainer {
  readonly pace: DrainPace
  readonly #options: DrainerOptions
  readonly #dirtyLogs: DirtyLogs
  readonly #unsyncedSegments: UnsyncedSegments
  /** The drain or `writeAndSync` that each log has in flight. A failure goes to `#fail`, and does not reject these. */
  readonly #drainsInFlight = new Map<PartitionLog, Promise<void>>()
  /** The error of the first failed write. `drainTo` and `writeAndSync` reject with it from then on. */
  #failure: Error | null = null
  #isDrainingAll = false
  /**
   * The memory ranges of the write that is being submitted. The disk queue copies this table, so all writes share it.
   */
  readonly #slices = new Int32Array(SLICES_PER_WRITE * SLICE_WORDS)
  /** The bytes of the batches in the tails of all logs. */
  bytesInMemory = 0
  /** The bytes appended since startup, as leader and as follower. */
  appendedBytes = 0

  constructor(options: DrainerOptions) {
    this.#options = options
    this.pace = new DrainPace(options.bounds.drainBytes)
    this.#dirtyLogs = new DirtyLogs(options.unsyncedSequence)
    this.#unsyncedSegments = new UnsyncedSegments(options, options.bounds.unindexedBytes)
  }

  /** The number of segments that were written since their last fsync for a checkpoint. */
  get unsyncedSegments(): number {
    return this.#unsyncedSegments.count
  }

  /** The journaled logs that have undrained batches. */
  get dirty(): Iterable<PartitionLog> {
    return this.#dirtyLogs
  }

  get dirtyCount(): number {
    return this.#dirtyLogs.size
  }

  /** No journal write before this sequence has an undrained batch. */
  get oldestSequence(): number {
    return this.#dirtyLogs.oldestSequence()
  }

  /** Returns the logs that have undrained batches in journal writes before `sequence`, oldest first. */
  dirtyBefore(sequence: number): Iterable<PartitionLog> {
    return this.#dirtyLogs.before(sequence)
  }

  isDraining(log: PartitionLog): boolean {
    return this.#drainsInFlight.has(log)
  }

  /** Returns whether the log's active segment or its indexes are being written. */
  isWriting(log: PartitionLog): boolean {
    return this.#drainsInFlight.has(log) || this.#unsyncedSegments.isSyncing(log.active)
  }

  // --- what happens to a log's batches ------------------------------------------------------------------------------

  /** Called for each batch, after it was added to its log's tail. */
  onAppended(batch: Batch): void {
    const { log, length, position } = batch
    this.bytesInMemory += length
    this.appendedBytes += length

    const followsSealedSegment = position === 0 && log.segments.length > 1
    if (followsSealedSegment) this.#onSealed(log.segments.at(-2)!)

    const hasBecomeDirty = !log.isDirect && log.tail!.count === 1
    if (hasBecomeDirty) this.#dirtyLogs.add(log)
  }

  /**
   * A sealed segment's last index entries must be stored, which happens with its next fsync. If the segment has no
   * batch left to drain, no write would ask for that fsync.
   */
  #onSealed(segment: Segment): void {
    const { drainedBytes, appendedBytes } = segment
    if (drainedBytes === appendedBytes && appendedBytes > 0) this.onWritten(segment)
  }

  /** Called when a direct log becomes journaled. The batches in its tail go to the journal now. */
  onJournaled(log: PartitionLog): void {
    if (log.tail !== null && log.tail.count > 0) this.#dirtyLogs.add(log)
  }

  /** Called when the journal write `sequence` has a new copy of all the log's durable batches, and is fsynced. */
  onCarried(log: PartitionLog, sequence: number): void {
    this.#dirtyLogs.addCarried(log, sequence)
  }

  /** Called when the journal has fsynced new batches of the log. Starts a drain if the log has gathered enough. */
  onDurable(log: PartitionLog): void {
    const { tail } = log
    if (tail === null || tail.byteLength < this.pace.bytesMin) return

    const keptBytes = this.#bytesKeptForReaders(log)
    const isDue = this.pace.isDue(tail.byteLength - keptBytes)
    if (!isDue || this.#drainsInFlight.has(log)) return

    this.pace.onDrain()
    this.start(log, tail.startOfNewest(keptBytes, 0))
  }

  /** Notes that the segment's files have, or are about to have, bytes that are not fsynced. */
  onWritten(segment: Segment): void {
    this.#unsyncedSegments.add(segment)
  }

  /** Frees the batches that a truncation has removed from the log's tail. */
  onTruncated(log: PartitionLog, removedBatches: readonly Batch[]): void {
    for (const batch of removedBatches) this.recycle(batch)
    if (log.tail !== null && log.tail.count > 0) return

    this.#dirtyLogs.delete(log)
    log.dropEmptyTail()
  }

  /** Frees the memory of a batch that is in its segment, or never will be. */
  recycle(batch: Batch): void {
    this.bytesInMemory -= batch.length
    this.#options.arenas[batch.arena]!.release(batch.block)
    batch.clear()
    this.#options.batches.give(batch)
  }

  // --- draining one log ---------------------------------------------------------------------------------------------

  /**
   * Drains the log's durable batches before `endOffset` in the background. If the log has a drain in flight, this
   * returns that one, which may end at an earlier offset. A failed write is reported through `onFailure`.
   */
  start(log: PartitionLog, endOffset = log.endOffset): Promise<void> {
    const drainInFlight = this.#drainsInFlight.get(log)
    if (drainInFlight !== undefined) return drainInFlight

    const drain = this.#drain(log, Math.min(endOffset, log.durableOffset))
      .catch((error: Error) => this.#fail(error))
      .finally(() => this.#drainsInFlight.delete(log))
    this.#drainsInFlight.set(log, drain)
    return drain
  }

  /**
   * Resolves when everything before `offset`, which must be durable, is in segments. Durable batches up to `endOffset`
   * are drained along with it. Rejects after a failed write.
   */
  async drainTo(log: PartitionLog, offset: number, endOffset = Number.POSITIVE_INFINITY): Promise<void> {
    while (log.drainedOffset < offset && !log.isClosed) {
      if (this.#failure !== null) throw this.#failure
      // A drain with nothing to write resolves at once, so this loop would spin for ever and starve the event loop.
      assert(log.drainedOffset < log.durableOffset, 'only what is durable is drained')
      await this.start(log, endOffset)
    }
  }

  /**
   * Writes the log's batches before `endOffset` to its segments, and fsyncs those. This is how a log is written once,
   * so the batches need not be durable. But no journal write in flight may have one of them. Rejects if it fails.
   *
   * `roundQueue` is the queue of the caller's sync round, or NO_ROUND. A write of a round may not start before the
   * caller has called `SegmentSyncs.uncork`.
   */
  writeAndSync(log: PartitionLog, endOffset: number, roundQueue: number): Promise<void> {
    if (log.isClosed) return Promise.resolve()

    const drainInFlight = this.#drainsInFlight.get(log)
    if (drainInFlight !== undefined) {
      // The caller's round will have started without this log by the time that drain ends.
      return drainInFlight.then(() => this.writeAndSync(log, endOffset, NO_ROUND))
    }
    if (this.#failure !== null) return Promise.reject(this.#failure)

    const write = this.#drainWithSync(log, endOffset, roundQueue)
    const settledWrite = write.catch((error: Error) => this.#fail(error))
    this.#drainsInFlight.set(log, settledWrite)
    return write
  }

  // --- draining many logs -------------------------------------------------------------------------------------------

  /**
   * Drains all durable batches in the background, to free memory. It skips logs whose batches were all carried to the
   * journal's head, because those lie in blocks of their own, which connections do not need.
   */
  startAll(): void {
    if (this.#isDrainingAll) return
    this.#isDrainingAll = true

    const logs = [...this.#dirtyLogs].filter(({ tail }) => tail !== null && !tail.isCarried)
    forEachLimited(logs, CONCURRENT_DRAINS_MAX, (log) => this.start(log)).finally(() => {
      this.#isDrainingAll = false
    })
  }

  /** Resolves when the logs' durable batches are in segments, and all segments of the shard are fsynced and indexed. */
  async drainAndSync(logs: readonly PartitionLog[]): Promise<void> {
    await this.drainInTurns(logs)
    await this.syncAll()
    await this.#unsyncedSegments.storeDeferredIndexes()
  }

  /**
   * Resolves when the logs' durable batches are in segments, however many logs there are. It stops to fsync only when
   * so many segments are unsynced that their files would be closed, and would have to be opened again for the fsync.
   */
  async drainInTurns(logs: readonly PartitionLog[]): Promise<void> {
    let startIndex = 0
    while (startIndex < logs.length) {
      if (this.#unsyncedSegments.count >= LIMITS.checkpointSegmentsMax) await this.syncAll()

      const logCount = Math.max(1, LIMITS.checkpointSegmentsMax - this.#unsyncedSegments.count)
      await this.#drainDurableBatches(logs.slice(startIndex, startIndex + logCount))
      startIndex += logCount
    }
  }

  /**
   * Resolves when the logs' batches of the journal writes before `sequence` are in segments, so that those writes are
   * no longer needed. Later durable batches are drained along with them, except for the ones kept for readers.
   */
  drainBefore(logs: Iterable<PartitionLog>, sequence: number): Promise<void> {
    return forEachLimited(logs, CONCURRENT_DRAINS_MAX, async (log) => {
      const { tail } = log
      if (tail === null || tail.count === 0) return

      const keptBytes = Math.min(this.#bytesKeptForReaders(log), tail.byteLength * KEPT_TAIL_SHARE_MAX)
      const endOffset = Math.min(tail.startOfNewest(keptBytes, sequence), log.durableOffset)
      await this.drainTo(log, endOffset, endOffset)
    })
  }

  /** The drains begin in the order of `logs`. */
  #drainDurableBatches(logs: Iterable<PartitionLog>): Promise<void> {
    return forEachLimited(logs, CONCURRENT_DRAINS_MAX, (log) => this.drainTo(log, log.durableOffset))
  }

  // --- fsyncing and forgetting segments -----------------------------------------------------------------------------

  /** Resolves when everything that is in segments at the call is fsynced. */
  syncAll(): Promise<void> {
    return this.#unsyncedSegments.syncAll()
  }

  /** Resolves when everything that is in the log's segments at the call is fsynced and indexed. */
  syncLog(log: PartitionLog): Promise<void> {
    return this.#unsyncedSegments.syncLog(log)
  }

  /**
   * Forgets a segment that is marked as gone. Resolves when no task fsyncs it or writes its indexes, so that the caller
   * may remove or replace its files.
   */
  forgetSegment(segment: Segment): Promise<void> {
    return this.#unsyncedSegments.forget(segment)
  }

  /**
   * Forgets a log that is closed for deletion. It frees the log's batches once no write reads them, and resolves when
   * the log's files are idle.
   */
  async discard(log: PartitionLog): Promise<void> {
    await this.#drainsInFlight.get(log)
    for (const segment of log.segments) await this.forgetSegment(segment)

    while (log.tail !== null && log.tail.count > 0) this.recycle(log.tail.shift())
    this.#dirtyLogs.delete(log)
  }

  // --- the writes ---------------------------------------------------------------------------------------------------

  async #drain(log: PartitionLog, endOffset: number): Promise<void> {
    while (!log.isClosed && log.drainedOffset < Math.min(endOffset, log.durableOffset)) {
      await this.#writeOldestBatches(log, Math.min(endOffset, log.durableOffset), DISK_BACKGROUND, NO_ROUND)
    }
    this.#updateDirtyLogs(log)
  }

  async #drainWithSync(log: PartitionLog, endOffset: number, roundQueue: number): Promise<void> {
    try {
      // Only the first write is submitted before the caller's round starts, so only that one belongs to the round.
      await this.#writeOldestBatches(log, endOffset, DISK_SYNC, roundQueue)
      while (!log.isClosed && log.drainedOffset < endOffset) {
        await this.#writeOldestBatches(log, endOffset, DISK_SYNC, NO_ROUND)
      }

      // Each write has fsynced its own file. That leaves the name of a new file, and segments that were drained before.
      await this.#options.syncs.syncTo(log, endOffset)
      this.#updateDirtyLogs(log)
    } finally {
      this.#drainsInFlight.delete(log)
    }
  }

  /**
   * Does one write: the oldest batches of the log's tail before `endOffset`, as many of one segment as fit. `mode` is
   * DISK_BACKGROUND for a drain, or DISK_SYNC for a write that includes its fsync.
   */
  async #writeOldestBatches(log: PartitionLog, endOffset: number, mode: number, roundQueue: number): Promise<void> {
    const { files, writer, holds, syncs, pageCache } = this.#options
    // The callers have seen undrained batches, so the log has a tail.
    const tail = log.tail!
    const { segment, position, gap } = tail.at(0)
    const includesSync = (mode & DISK_SYNC) !== 0

    let file = files.fileOf(segment)
    const followsLargeGap = gap > SEGMENT_GAP_MAX
    const mustWait = file === null || followsLargeGap
    if (mustWait) {
      // Recovery trusts a segment that begins after a large gap in the offsets, so nothing before the gap may be lost.
      if (followsLargeGap) await syncs.syncTo(log, log.drainedOffset)
      file = await files.open(segment)
    }
    // The log was closed meanwhile, or its directory went offline.
    if (file === null || tail.count === 0) return
    // A write that had to wait has missed its round, and nobody would uncork it.
    const joinedRoundQueue = mustWait ? NO_ROUND : roundQueue

    const batchCount = tail.gather(this.#slices, endOffset)
    const { endPosition, nextOffset } = tail.at(batchCount - 1)
    const bytes = endPosition - position
    const willBeRead = pageCache.isWanted(log, nextOffset)
    const holder = files.holderOf(segment)
    let flags = mode | pageCache.flagsOf(log, bytes, includesSync, willBeRead)
    if (joinedRoundQueue !== NO_ROUND) flags |= DISK_CORKED
    pageCache.onWrite(bytes, flags)
    segment.isUnread = !willBeRead

    const queue = includesSync ? syncs.beginWrite(holder, joinedRoundQueue) : writer
    holds.hold(holder)
    try {
      await queue.write(file.descriptor, position, this.#slices, batchCount, flags)
    } finally {
      holds.release(holder)
      if (includesSync) syncs.endWrite(holder)
    }

    log.beforeRowChange()
    segment.drainedBytes = endPosition
    if (includesSync) segment.syncedBytes = endPosition
    this.onWritten(segment)
    this.#recycleWrittenBatches(tail, batchCount)
  }

  #recycleWrittenBatches(tail: Tail<Batch>, batchCount: number): void {
    let drainedBytes = 0
    for (let i = 0; i < batchCount; i++) {
      const batch = tail.shift()
      // commits.ts counts the batches that are written once, which never get the sequence of a journal write.
      if (batch.sequence !== 0) drainedBytes += batch.length
      this.recycle(batch)
    }
    tail.timesCarried = 0
    this.#options.onDrained(drainedBytes)
  }

  /** Gives a log whose writes have ended its place among the dirty logs, or takes it out. */
  #updateDirtyLogs(log: PartitionLog): void {
    if (log.tail === null) return

    // Durable batches are in old journal writes. Moving the log to the back would let the journal reuse those.
    const durableInJournalOffset = Math.min(log.durableOffset, log.journaledOffset)
    const hasDurableBatchesLeft = !log.isClosed && log.drainedOffset < durableInJournalOffset
    if (hasDurableBatchesLeft) return

    const hasJournaledBatchesLeft = log.tail.count > 0 && log.drainedOffset < log.journaledOffset
    if (hasJournaledBatchesLeft) this.#dirtyLogs.add(log)
    else this.#dirtyLogs.delete(log)
    log.dropEmptyTail()
  }

  /** Returns how many of the log's newest bytes stay in memory for its readers. */
  #bytesKeptForReaders(log: PartitionLog): number {
    const { pageCache, bounds } = this.#options
    return pageCache.hasReaders(log) ? bounds.followedBytes : 0
  }

  #fail(error: Error): void {
    this.#failure ??= error
    this.#options.onFailure(error)
  }
}
