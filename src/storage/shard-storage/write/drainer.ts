// Moves batches from memory to their segments, in large sequential writes on the drain queue's thread.
//
// Owner: the shard. Only batches that the journal has fsynced are drained. A log is drained when
//
// - it has enough in memory (drain-pace.ts),
// - a journal file must be cleared, and has more of the log than can be carried forward, or
// - memory runs short: then all logs are.
//
// Until then a log with few batches costs no file and no write. In the first two cases a log that is being read keeps
// its newest batches, so that readers at its end need no file. A log that is written once (commits.ts) is drained by
// that write. direct-writes.ts writes direct logs; they are only fsynced here.
import { type DrainBounds, LIMITS } from '../../../base/config/limits.ts'
import { assert } from '../../../base/lib/assert.ts'
import type { Crc32c } from '../../../base/lib/crc32c.ts'
import type { Disk } from '../../../base/lib/env.ts'
import { forEachLimited } from '../../../base/lib/limited.ts'
import type { Pool } from '../../../base/lib/pool.ts'
import type { ArenaView } from '../../../base/memory/arena.ts'
import type { DescriptorHolds } from '../../../base/memory/descriptor-holds.ts'
import { DISK_BACKGROUND, DISK_CORKED, DISK_EVICT, DISK_SYNC, SLICE_WORDS } from '../../../base/native/contract.ts'
import type { Batch } from '../../log/batch.ts'
import type { PartitionLog } from '../../log/partition-log.ts'
import { indexTurns } from '../../log/segment/index-turns.ts'
import type { LoadedIndexes } from '../../log/segment/loaded-indexes.ts'
import { storeSegmentSnapshot } from '../../log/segment/producer-snapshot.ts'
import { SEGMENT_GAP_MAX, type Segment } from '../../log/segment/segment.ts'
import type { SegmentFiles } from '../../log/segment/segment-files.ts'
import { SLICES_PER_WRITE } from '../../log/tail.ts'
import type { DiskWriter } from '../disk/disk-writer.ts'
import { DirtyLogs } from './dirty-logs.ts'
import { DrainPace } from './drain-pace.ts'
import { IndexStores } from './index-stores.ts'
import type { PageCacheUse } from './page-cache-use.ts'
import { NO_LANE, type SegmentSyncs } from './segment-syncs.ts'

/** The number of logs drained, or segments fsynced, concurrently. Each needs an open file. */
const AT_ONCE = 64
/** When a journal file is cleared, a log keeps at most this share of its tail for its readers. */
const FOLLOWED_SHARE = 1 / 4

export interface DrainerOptions {
  disk: Disk
  crc32c: Crc32c
  writer: DiskWriter
  syncs: SegmentSyncs
  indexes: LoadedIndexes
  files: SegmentFiles
  holds: DescriptorHolds
  arenas: readonly ArenaView[]
  batches: Pool<Batch>
  bounds: DrainBounds
  pageCache: PageCacheUse
  /** Every journal write before this sequence is fsynced. */
  unsyncedSequence: () => number
  onDrained: (bytes: number) => void
  /** Called when a write fails. Takes the log directory offline. */
  onFailure: (error: Error) => void
}

export class Drainer {
  readonly pace: DrainPace
  readonly #options: DrainerOptions
  readonly #dirty: DirtyLogs
  readonly #indexStores: IndexStores
  readonly #draining = new Map<PartitionLog, Promise<void>>()
  /** Segments with bytes in the file that are not fsynced. */
  readonly #unsynced = new Set<Segment>()
  readonly #syncing = new Map<Segment, Promise<void>>()
  /** The error of the first failed write. Nothing is drained after it. */
  #failure: Error | null = null
  #isRelieving = false
  readonly #slices = new Int32Array(SLICES_PER_WRITE * SLICE_WORDS)
  bytesInMemory = 0
  /** The bytes appended since startup, as leader and as follower. */
  appendedBytes = 0

  constructor(options: DrainerOptions) {
    this.#options = options
    this.pace = new DrainPace(options.bounds.drainBytes)
    this.#dirty = new DirtyLogs(options.unsyncedSequence)
    this.#indexStores = new IndexStores(options.disk, options.bounds.unindexedBytes)
  }

  /** Segments with bytes in the file that are not fsynced. */
  get unsyncedSegments(): number {
    return this.#unsynced.size
  }

  /** The logs with undrained batches. */
  get dirty(): Iterable<PartitionLog> {
    return this.#dirty
  }

  get dirtyCount(): number {
    return this.#dirty.size
  }

  /** No journal write before this sequence has an undrained batch. */
  get oldestSequence(): number {
    return this.#dirty.oldestSequence()
  }

  /** The logs with batches in journal writes before `sequence`, oldest first. */
  dirtyBefore(sequence: number): Iterable<PartitionLog> {
    return this.#dirty.before(sequence)
  }

  isDraining(log: PartitionLog): boolean {
    return this.#draining.has(log)
  }

  onAppended(batch: Batch): void {
    const { log, length, position } = batch
    this.bytesInMemory += length
    this.appendedBytes += length
    if (position === 0 && log.segments.length > 1) this.#onSealed(log.segments.at(-2)!)
    if (!log.isDirect && log.tail!.count === 1) this.#dirty.add(log)
  }

  /** A sealed segment's last index entries must be stored, even if its file is already written and fsynced. */
  #onSealed(segment: Segment): void {
    const { drainedBytes, appendedBytes } = segment
    if (drainedBytes === appendedBytes && appendedBytes > 0) this.onWritten(segment)
  }

  /** Whether the log's active segment or its indexes are being written. */
  isWriting(log: PartitionLog): boolean {
    return this.#draining.has(log) || this.#syncing.has(log.active)
  }

  /** Called when a direct log becomes journaled. The batches in its tail go to the journal now. */
  onJournaled(log: PartitionLog): void {
    if (log.tail !== null && log.tail.count > 0) this.#dirty.add(log)
  }

  /** Called when the journal write `sequence` has carried the log's durable batches, and is fsynced. */
  onCarried(log: PartitionLog, sequence: number): void {
    this.#dirty.addCarried(log, sequence)
  }

  onDurable(log: PartitionLog): void {
    const { tail } = log
    if (tail === null || tail.byteLength < this.pace.bytesMin) return
    const keptBytes = this.#followedBytesOf(log)
    if (!this.pace.isDue(tail.byteLength - keptBytes) || this.#draining.has(log)) return
    this.pace.onDrain()
    this.start(log, tail.startOfNewest(keptBytes, 0))
  }

  /** The segment's files have, or are about to have, bytes that are not fsynced. */
  onWritten(segment: Segment): void {
    this.#unsynced.add(segment)
  }

  /** Releases the batches that a truncation removed from the log's tail. */
  onTruncated(log: PartitionLog, gone: readonly Batch[]): void {
    for (const batch of gone) this.recycle(batch)
    if (log.tail !== null && log.tail.count > 0) return
    this.#dirty.delete(log)
    log.dropEmptyTail()
  }

  /** Releases the memory of a batch that is in its segment, or never will be. */
  recycle(batch: Batch): void {
    this.bytesInMemory -= batch.length
    this.#options.arenas[batch.arena]!.release(batch.block)
    batch.clear()
    this.#options.batches.give(batch)
  }

  /**
   * Drains the log's durable batches before `endOffset`, in the background. If a drain of the log is in flight, returns
   * that one.
   */
  start(log: PartitionLog, endOffset = log.endOffset): Promise<void> {
    let draining = this.#draining.get(log)
    if (draining === undefined) {
      draining = this.#drain(log, Math.min(endOffset, log.durableOffset))
        .catch((error: Error) => this.#fail(error))
        .finally(() => this.#draining.delete(log))
      this.#draining.set(log, draining)
    }
    return draining
  }

  /**
   * Writes the log's batches before `endOffset` to its segments, and fsyncs those. The journal must have finished with
   * them. A write in the `lane` of a round may wait for `SegmentSyncs.uncork`. Rejects if it fails.
   */
  writeAndSync(log: PartitionLog, endOffset: number, lane: number): Promise<void> {
    if (log.isClosed) return Promise.resolve()
    const earlier = this.#draining.get(log)
    // The round will have left by then.
    if (earlier !== undefined) return earlier.then(() => this.writeAndSync(log, endOffset, NO_LANE))
    if (this.#failure !== null) return Promise.reject(this.#failure)

    const writing = this.#writeAndSync(log, endOffset, lane)
    this.#draining.set(
      log,
      writing.catch((error: Error) => this.#fail(error)),
    )
    return writing
  }

  /** Drains everything durable in the background, except carried batches, which pin no block that connections need. */
  startAll(): void {
    if (this.#isRelieving) return
    this.#isRelieving = true
    const logs = [...this.#dirty].filter(({ tail }) => tail !== null && !tail.isCarried)
    forEachLimited(logs, AT_ONCE, (log) => this.start(log)).finally(() => {
      this.#isRelieving = false
    })
  }

  /** Resolves when the logs' currently durable batches are in segments, and all segments are fsynced and indexed. */
  async drainAndSync(logs: readonly PartitionLog[]): Promise<void> {
    await this.drainInTurns(logs)
    await this.syncAll()
    await this.#indexStores.storeWaiting()
  }

  /**
   * Like `drainEach`, for any number of logs. It fsyncs only when it must, before files would be closed and have to be
   * reopened.
   */
  async drainInTurns(logs: readonly PartitionLog[]): Promise<void> {
    for (let first = 0; first < logs.length; ) {
      if (this.#unsynced.size >= LIMITS.checkpointSegmentsMax) await this.syncAll()
      const end = first + Math.max(1, LIMITS.checkpointSegmentsMax - this.#unsynced.size)
      await this.drainEach(logs.slice(first, end))
      first = end
    }
  }

  /** Resolves when the logs' currently durable batches are in segments. Logs are started in the given order. */
  drainEach(logs: Iterable<PartitionLog>): Promise<void> {
    return forEachLimited(logs, AT_ONCE, (log) => this.drainTo(log, log.durableOffset))
  }

  /** Like `drainEach`, for at least the batches of the journal writes before `sequence`. */
  drainBefore(logs: Iterable<PartitionLog>, sequence: number): Promise<void> {
    return forEachLimited(logs, AT_ONCE, async (log) => {
      const { tail } = log
      if (tail === null || tail.count === 0) return
      const keptBytes = Math.min(this.#followedBytesOf(log), tail.byteLength * FOLLOWED_SHARE)
      const endOffset = Math.min(tail.startOfNewest(keptBytes, sequence), log.durableOffset)
      await this.drainTo(log, endOffset, endOffset)
    })
  }

  /** Resolves when everything that is in segments at the call is fsynced. */
  syncAll(): Promise<void> {
    const segments = new Set([...this.#syncing.keys(), ...this.#unsynced])
    return forEachLimited(segments, AT_ONCE, (segment) => this.#sync(segment))
  }

  /** Resolves when everything that is in the log's segments at the call is fsynced and indexed. */
  async syncLog(log: PartitionLog): Promise<void> {
    for (const segment of log.segments) await this.#sync(segment)
    await this.#indexStores.storeWaiting(log.segments)
  }

  /**
   * Discards a log that is closed for deletion. Releases its batches once no write reads them, and resolves when its
   * files are idle.
   */
  async discard(log: PartitionLog): Promise<void> {
    await this.#draining.get(log)
    for (const segment of log.segments) await this.leave(segment)
    while (log.tail !== null && log.tail.count > 0) this.recycle(log.tail.shift())
    this.#dirty.delete(log)
  }

  /**
   * Forgets a segment that is gone. Resolves when no task fsyncs it or writes its indexes, so that the caller owns its
   * files.
   */
  async leave(segment: Segment): Promise<void> {
    this.#unsynced.delete(segment)
    await this.#syncing.get(segment)
    this.#indexStores.forget(segment)
    await indexTurns.whenIdle(segment)
  }

  /**
   * Resolves when everything before `offset`, which must be durable, is in segments. Batches up to `endOffset` are
   * drained along with it. Rejects after a failed write.
   */
  async drainTo(log: PartitionLog, offset: number, endOffset = Number.POSITIVE_INFINITY): Promise<void> {
    while (log.drainedOffset < offset && !log.isClosed) {
      if (this.#failure !== null) throw this.#failure
      // Otherwise the loop would spin forever, and starve the event loop.
      assert(log.drainedOffset < log.durableOffset, 'only what is durable is drained')
      await this.start(log, endOffset)
    }
  }

  #fail(error: Error): void {
    this.#failure ??= error
    this.#options.onFailure(error)
  }

  /** How many of the log's newest bytes stay in memory for its readers. */
  #followedBytesOf(log: PartitionLog): number {
    const { pageCache, bounds } = this.#options
    return pageCache.hasReaders(log) ? bounds.followedBytes : 0
  }

  async #drain(log: PartitionLog, endOffset: number): Promise<void> {
    while (!log.isClosed && log.drainedOffset < Math.min(endOffset, log.durableOffset))
      await this.#drainRun(log, Math.min(endOffset, log.durableOffset), DISK_BACKGROUND)
    this.#onWritesDone(log)
  }

  async #writeAndSync(log: PartitionLog, endOffset: number, lane: number): Promise<void> {
    try {
      // Only a write that is submitted at once belongs to the caller's round.
      await this.#drainRun(log, endOffset, DISK_SYNC, lane)
      while (!log.isClosed && log.drainedOffset < endOffset) await this.#drainRun(log, endOffset, DISK_SYNC)
      // This is left to do only for a new file's name, and for an earlier segment.
      await this.#options.syncs.syncTo(log, endOffset)
      this.#onWritesDone(log)
    } finally {
      this.#draining.delete(log)
    }
  }

  #onWritesDone(log: PartitionLog): void {
    // With durable batches left, the log keeps its place among the dirty ones.
    if (log.tail === null || (!log.isClosed && log.drainedOffset < Math.min(log.durableOffset, log.journaledOffset)))
      return
    if (log.tail.count > 0 && log.drainedOffset < log.journaledOffset) this.#dirty.add(log)
    else this.#dirty.delete(log)
    log.dropEmptyTail()
  }

  /** One write: the oldest batches of one segment, as many as fit. `flags` are DISK_BACKGROUND or DISK_SYNC. */
  async #drainRun(log: PartitionLog, endOffset: number, flags: number, lane = NO_LANE): Promise<void> {
    const { files, writer, holds, syncs, pageCache } = this.#options
    const tail = log.tail!
    const { segment, position, gap } = tail.at(0)
    const isSynced = (flags & DISK_SYNC) !== 0
    let file = files.fileOf(segment)
    if (file === null || gap > SEGMENT_GAP_MAX) {
      lane = NO_LANE
      // A recovery walk trusts a segment that begins after a large gap, so nothing before the gap may be missing.
      if (gap > SEGMENT_GAP_MAX) await syncs.syncTo(log, log.drainedOffset)
      file = await files.open(segment)
    }
    // The log was closed, or its directory went offline.
    if (file === null || tail.count === 0) return

    const count = tail.gather(this.#slices, endOffset)
    const { endPosition: end, nextOffset } = tail.at(count - 1)
    const isWanted = pageCache.isWanted(log, nextOffset)
    const holder = files.holderOf(segment)
    flags |= pageCache.flagsOf(log, end - position, isSynced, isWanted)
    if (lane !== NO_LANE) flags |= DISK_CORKED
    pageCache.onWrite(end - position, flags)
    segment.isUnread = !isWanted
    const queue = isSynced ? syncs.beginWrite(holder, lane) : writer
    holds.hold(holder)
    try {
      await queue.write(file.descriptor, position, this.#slices, count, flags)
    } finally {
      holds.release(holder)
      if (isSynced) syncs.endWrite(holder)
    }

    log.beforeRowChange()
    segment.drainedBytes = end
    if (isSynced) segment.syncedBytes = end
    this.onWritten(segment)
    let inlineBytes = 0
    for (let i = 0; i < count; i++) {
      const batch = tail.shift()
      if (batch.sequence !== 0) inlineBytes += batch.length
      this.recycle(batch)
    }
    tail.timesCarried = 0
    this.#options.onDrained(inlineBytes)
  }

  /**
   * A segment has one fsync at a time. The one in flight may have begun before the last write, so it does not count.
   */
  async #sync(segment: Segment): Promise<void> {
    while (this.#syncing.has(segment)) await this.#syncing.get(segment)
    if (!this.#unsynced.delete(segment)) return
    const syncing = this.#syncFile(segment).finally(() => this.#syncing.delete(segment))
    this.#syncing.set(segment, syncing)
    await syncing
  }

  async #syncFile(segment: Segment): Promise<void> {
    if (segment.isGone) return
    await this.#indexStores.beforeSync(segment)
    await storeSegmentSnapshot(this.#options.disk, segment, this.#options.crc32c)
    // The next write of a log that fsyncs its own would wait behind the fsyncs of other logs.
    const isSynced = segment.isNameDurable && segment.syncedBytes === segment.drainedBytes
    const flags = DISK_BACKGROUND | (segment.isUnread ? DISK_EVICT : 0)
    segment.isUnread = false
    if (!isSynced) await this.#options.syncs.sync(segment, flags)
    if (segment.isComplete) this.#options.indexes.add(segment)
  }
}
