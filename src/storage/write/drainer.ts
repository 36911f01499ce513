// Moves batches from memory to their segments, in large sequential writes on the drain queue's own thread.
//
// Owner: the shard. Only batches that the journal has synced are drained, so a segment never holds what recovery could not account
// for. A log is drained when
//
//   - it has `drainBytes` in memory,
//   - a journal file is to be cleared, and has more of the log than can be carried forward, or
//   - memory runs short: then all logs are.
//
// Until then a log with few batches costs no file and no write. In the first two cases a log that is being read keeps its newest batches,
// so that readers at its end need no file. Direct logs are written by storage/write/direct-writes.ts, and only synced here.
import { type DrainBounds, LIMITS } from '../../config/limits.ts'
import { assert } from '../../lib/assert.ts'
import type { Crc32c } from '../../lib/crc32c.ts'
import type { Disk } from '../../lib/env.ts'
import { forEachLimited } from '../../lib/limited.ts'
import type { Pool } from '../../lib/pool.ts'
import type { Batch } from '../../log/batch.ts'
import type { PartitionLog } from '../../log/partition-log.ts'
import { indexTurns } from '../../log/segment/index-turns.ts'
import type { LoadedIndexes } from '../../log/segment/loaded-indexes.ts'
import { storeSegmentSnapshot } from '../../log/segment/producer-snapshot.ts'
import { SEGMENT_GAP_MAX, type Segment } from '../../log/segment/segment.ts'
import type { SegmentFiles } from '../../log/segment/segment-files.ts'
import { SLICES_A_WRITE } from '../../log/tail.ts'
import type { ArenaView } from '../../memory/arena.ts'
import type { DescriptorHolds } from '../../memory/descriptor-holds.ts'
import { DISK_UNHURRIED, SLICE_WORDS } from '../../native/contract.ts'
import type { DiskWriter } from '../disk/disk-writer.ts'
import { DirtyLogs } from './dirty-logs.ts'
import { IndexStores } from './index-stores.ts'
import type { PageCacheUse } from './page-cache-use.ts'
import type { SegmentSyncs } from './segment-syncs.ts'

/** So many logs are drained, or segments synced, at once: each needs an open file. */
const AT_ONCE = 64
/** When a journal file is cleared, a log keeps at most this part of its tail for its readers. */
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
  /** Every journal group before it is synced. */
  unsyncedSequence: () => number
  onDrained: (bytes: number) => void
  /** A write failed: the log directory is lost for this process. */
  onFailure: (error: Error) => void
}

export class Drainer {
  readonly #options: DrainerOptions
  readonly #dirty: DirtyLogs
  readonly #indexStores: IndexStores
  readonly #draining = new Map<PartitionLog, Promise<void>>()
  /** Segments with bytes in the file that are not synced. */
  readonly #unsynced = new Set<Segment>()
  readonly #syncing = new Map<Segment, Promise<void>>()
  /** The first write's that failed: nothing is drained any more. */
  #failure: Error | null = null
  #isRelieving = false
  readonly #slices = new Int32Array(SLICES_A_WRITE * SLICE_WORDS)
  bytesInMemory = 0
  /** All that was appended since the start, to logs that lead and to those that follow. */
  appendedBytes = 0

  constructor(options: DrainerOptions) {
    this.#options = options
    this.#dirty = new DirtyLogs(options.unsyncedSequence)
    this.#indexStores = new IndexStores(options.disk, options.bounds.unindexedBytes)
  }

  /** Segments with bytes in the file that are not synced. */
  get unsyncedSegments(): number {
    return this.#unsynced.size
  }

  /** Logs with batches that no segment has. */
  get dirty(): Iterable<PartitionLog> {
    return this.#dirty
  }

  get dirtyCount(): number {
    return this.#dirty.size
  }

  /** No journal group before it has a batch that no segment has. */
  get oldestSequence(): number {
    return this.#dirty.oldestSequence()
  }

  /** Logs with batches in journal groups before `sequence`, oldest first. */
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

  /** The segment's last index entries are to be stored, though its file may be written and synced already. */
  #onSealed(segment: Segment): void {
    const { drainedBytes, appendedBytes } = segment
    if (drainedBytes === appendedBytes && appendedBytes > 0) this.onWritten(segment)
  }

  /** Something is being written to the log's last segment, or to its indexes. */
  isWriting(log: PartitionLog): boolean {
    return this.#draining.has(log) || this.#syncing.has(log.active)
  }

  /** The log was direct. Batches in its tail go to the journal now. */
  onJournaled(log: PartitionLog): void {
    if (log.tail !== null && log.tail.count > 0) this.#dirty.add(log)
  }

  /** The log's durable batches lie in the journal group `sequence` now, which is synced. */
  onCarried(log: PartitionLog, sequence: number): void {
    this.#dirty.addCarried(log, sequence)
  }

  onDurable(log: PartitionLog): void {
    const { tail } = log
    const { drainBytes } = this.#options.bounds
    if (tail === null || tail.byteLength < drainBytes) return
    const keptBytes = this.#followedBytesOf(log)
    if (tail.byteLength >= drainBytes + keptBytes) this.start(log, tail.startOfNewest(keptBytes, 0))
  }

  /** The segment's files have, or are about to have, bytes that are not synced. */
  onWritten(segment: Segment): void {
    this.#unsynced.add(segment)
  }

  /** The log has ended before these batches since a cut. */
  onCut(log: PartitionLog, gone: readonly Batch[]): void {
    for (const batch of gone) this.recycle(batch)
    if (log.tail !== null && log.tail.count > 0) return
    this.#dirty.delete(log)
    log.dropEmptyTail()
  }

  /** Gives back the memory of a batch that is in its segment, or never will be. */
  recycle(batch: Batch): void {
    this.bytesInMemory -= batch.length
    this.#options.arenas[batch.arena]!.release(batch.block)
    batch.clear()
    this.#options.batches.give(batch)
  }

  /** Drains what is durable of the log before `endOffset`, in the background. Nothing more happens while a drain of it is in flight. */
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

  /** Drains everything that is durable, in the background, but for carried batches: they keep no block that connections need. */
  startAll(): void {
    if (this.#isRelieving) return
    this.#isRelieving = true
    const logs = [...this.#dirty].filter(({ tail }) => tail !== null && !tail.isCarried)
    forEachLimited(logs, AT_ONCE, (log) => this.start(log)).finally(() => {
      this.#isRelieving = false
    })
  }

  /** Resolves when the batches of the logs that are durable now are in segments, and all segments are synced and indexed. */
  async drainAndSync(logs: readonly PartitionLog[]): Promise<void> {
    await this.drainInTurns(logs)
    await this.syncAll()
    await this.#indexStores.storeWaiting()
  }

  /** As `drainEach`, for any number of logs. It syncs only where it must: a file that is closed before its sync has to be opened again. */
  async drainInTurns(logs: readonly PartitionLog[]): Promise<void> {
    for (let first = 0; first < logs.length; ) {
      if (this.#unsynced.size >= LIMITS.checkpointSegmentsMax) await this.syncAll()
      const end = first + Math.max(1, LIMITS.checkpointSegmentsMax - this.#unsynced.size)
      await this.drainEach(logs.slice(first, end))
      first = end
    }
  }

  /** Resolves when the batches of the logs that are durable now are in segments. The first logs come first. */
  drainEach(logs: Iterable<PartitionLog>): Promise<void> {
    return forEachLimited(logs, AT_ONCE, (log) => this.drainTo(log, log.durableOffset))
  }

  /** As `drainEach`, for the batches of the journal groups before `sequence` at least. */
  drainBefore(logs: Iterable<PartitionLog>, sequence: number): Promise<void> {
    return forEachLimited(logs, AT_ONCE, async (log) => {
      const { tail } = log
      if (tail === null || tail.count === 0) return
      const keptBytes = Math.min(this.#followedBytesOf(log), tail.byteLength * FOLLOWED_SHARE)
      const endOffset = Math.min(tail.startOfNewest(keptBytes, sequence), log.durableOffset)
      await this.drainTo(log, endOffset, endOffset)
    })
  }

  /** Resolves when everything that is in segments at the call is synced. */
  syncAll(): Promise<void> {
    const segments = new Set([...this.#syncing.keys(), ...this.#unsynced])
    return forEachLimited(segments, AT_ONCE, (segment) => this.#sync(segment))
  }

  /** Resolves when everything that is in the log's segments at the call is synced and indexed. */
  async syncLog(log: PartitionLog): Promise<void> {
    for (const segment of log.segments) await this.#sync(segment)
    await this.#indexStores.storeWaiting(log.segments)
  }

  /** The log is closed for deletion. Gives its batches back when no write reads them, and resolves when its files rest. */
  async discard(log: PartitionLog): Promise<void> {
    await this.#draining.get(log)
    for (const segment of log.segments) await this.leave(segment)
    while (log.tail !== null && log.tail.count > 0) this.recycle(log.tail.shift())
    this.#dirty.delete(log)
  }

  /** The segment is gone. Resolves when no task syncs it or writes its indexes any more, so that its files are the caller's. */
  async leave(segment: Segment): Promise<void> {
    this.#unsynced.delete(segment)
    await this.#syncing.get(segment)
    this.#indexStores.forget(segment)
    await indexTurns.whenIdle(segment)
  }

  /**
   * Resolves when everything before `offset`, which is durable, is in segments. What is before `endOffset` goes along. Rejects after a
   * failed write.
   */
  async drainTo(log: PartitionLog, offset: number, endOffset = Number.POSITIVE_INFINITY): Promise<void> {
    while (log.drainedOffset < offset && !log.isClosed) {
      if (this.#failure !== null) throw this.#failure
      // The loop would never end, nor let anything else run.
      assert(log.drainedOffset < log.durableOffset, 'only what is durable is drained')
      await this.start(log, endOffset)
    }
  }

  #fail(error: Error): void {
    this.#failure ??= error
    this.#options.onFailure(error)
  }

  /** How many of the log's newest bytes stay in memory for its readers. */
  #followedBytesOf({ writes }: PartitionLog): number {
    const { readerBytes, followedBytes } = this.#options.bounds
    return writes.bytesSinceRead < readerBytes ? followedBytes : 0
  }

  async #drain(log: PartitionLog, endOffset: number): Promise<void> {
    while (!log.isClosed && log.drainedOffset < Math.min(endOffset, log.durableOffset))
      await this.#drainRun(log, endOffset)
    // With durable batches left, the log keeps its place among the dirty ones.
    if (log.tail === null || (!log.isClosed && log.drainedOffset < Math.min(log.durableOffset, log.journaledOffset)))
      return
    if (log.tail.count > 0 && log.drainedOffset < log.journaledOffset) this.#dirty.add(log)
    else this.#dirty.delete(log)
    log.dropEmptyTail()
  }

  /** One write: the oldest batches of one segment, as many as fit. */
  async #drainRun(log: PartitionLog, endOffset: number): Promise<void> {
    const { files, writer, holds, syncs, pageCache } = this.#options
    const tail = log.tail!
    const { segment, position, gap } = tail.at(0)
    // A start that walks segments believes one that begins behind a large gap: so nothing before the gap may be missing.
    if (gap > SEGMENT_GAP_MAX) await syncs.syncTo(log, log.drainedOffset)
    const file = files.fileOf(segment) ?? (await files.open(segment))
    if (file === null) return
    // The log directory was lost meanwhile.
    if (tail.count === 0) return
    const count = tail.gather(this.#slices, Math.min(endOffset, log.durableOffset))
    const end = tail.at(count - 1).endPosition
    const holder = files.holderOf(segment)
    const flags = pageCache.flagsOf(log, end - position)
    pageCache.onWrite(log, end - position, flags)
    holds.hold(holder)
    try {
      await writer.write(file.descriptor, position, this.#slices, count, flags | DISK_UNHURRIED)
    } finally {
      holds.release(holder)
    }
    log.beforeRowChange()
    segment.drainedBytes = end
    this.onWritten(segment)
    for (let i = 0; i < count; i++) this.recycle(tail.shift())
    tail.timesCarried = 0
    this.#options.onDrained(end - position)
  }

  /** A segment has one sync at a time. One that is in flight may have begun before the last write. */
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
    await this.#options.syncs.sync(segment, DISK_UNHURRIED)
    if (segment.isComplete) this.#options.indexes.add(segment)
  }
}
