// Writes direct logs: their batches go straight to the segment, and never to the journal.
//
// A topic with `millrace.durability=os` has direct logs only. Its producers are answered when the kernel has their batches, as in
// Apache Kafka: the records survive the process, and a power cut takes what was not synced. A durable topic has direct logs where
// they stream (journal-bypass.ts), or where its batches may be too long for the journal. There acks=all and readers wait for a sync
// (stream-syncs.ts).
//
// Owner: the shard. The drain queue's thread writes, or the shard's own thread if the write is small. Each log has one write under
// way; what is appended meanwhile is the next write. All of this happens by calls within the tick. There is a promise only where a
// file is opened or synced.
//
// A log switches between journaled and direct only at a checkpoint. So after a crash the checkpoint always says which to believe,
// the segments (direct) or the journal:
//
//   to direct      once a durable row says so. Journaled batches are drained before the first direct write.
//   to journaled   from the change on, every write is synced before it is answered. Once there is a row, the next batches go to
//                  the journal. Everything before them is synced at that moment, so the journal has no gap.
import { List } from '../../lib/list.ts'
import { Pool } from '../../lib/pool.ts'
import type { Batch } from '../../log/batch.ts'
import type { PartitionLog } from '../../log/partition-log.ts'
import type { Segment } from '../../log/segment/segment.ts'
import type { SegmentFiles } from '../../log/segment/segment-files.ts'
import { SLICES_A_WRITE } from '../../log/tail.ts'
import type { DescriptorHolds } from '../../memory/descriptor-holds.ts'
import { DISK_HERE, DISK_SYNC, SLICE_WORDS } from '../../native/contract.ts'
import { HISTOGRAM, type Histograms, type TickClock } from '../../observe/histograms.ts'
import type { DiskTask, DiskWriter } from '../disk/disk-writer.ts'
import type { Drainer } from './drainer.ts'
import type { PageCacheUse } from './page-cache-use.ts'
import type { SegmentSyncs } from './segment-syncs.ts'
import type { StreamSyncs } from './stream-syncs.ts'
import { TimedFlushes } from './timed-flushes.ts'

/** The shard's own thread does so many small writes a tick: that is faster than waking another thread. */
const HERE_MAX = 8

export interface DirectWritesOptions {
  writer: DiskWriter
  syncs: SegmentSyncs
  streamSyncs: StreamSyncs
  files: SegmentFiles
  holds: DescriptorHolds
  drainer: Drainer
  pageCache: PageCacheUse
  histograms: Histograms
  tick: TickClock
  /** Sets `tick` to the present time. */
  readClock: () => void
  /** A checkpoint is due after so many bytes of durable logs. */
  checkpointBytes: number
  /** A checkpoint is due after so many bytes of other logs. */
  cachedCheckpointBytes: number
  /** A checkpoint is due so long after a write. */
  checkpointMs: number
  onWritten: (bytes: number) => void
  onCheckpointDue: () => void
  /** The journal takes no longer batch. */
  journalBatchBytesMax: number
  /** The batch's log is journaled again. */
  toJournal: (batch: Batch) => void
  onFailure: (error: Error) => void
  /** Has a tick run soon. */
  wake: () => void
}

export class DirectWrites {
  readonly #options: DirectWritesOptions
  /** Logs with batches and no write under way; and the ones whose writes this tick begins. */
  #ready = new List<PartitionLog>()
  #beginning = new List<PartitionLog>()
  readonly #pool: Pool<DirectWrite> = new Pool(() => new DirectWrite(this))
  readonly #slices = new Int32Array(SLICES_A_WRITE * SLICE_WORDS)
  /** How many writes this tick has begun. */
  #beganCount = 0
  /** Logs whose writes are busy. */
  #writingCount = 0
  /** Callbacks that wait until a log has no write under way. */
  readonly #awaitingRest = new Map<PartitionLog, (() => void)[]>()
  readonly #flushes: TimedFlushes
  #nowMs = 0
  /** Each write adds to this its part of the bytes that a checkpoint waits for. A checkpoint is due at 1. */
  #checkpointShare = 0
  #checkpointAtMs = Number.POSITIVE_INFINITY

  constructor(options: DirectWritesOptions) {
    this.#options = options
    this.#flushes = new TimedFlushes(options)
  }

  /** Nothing that was appended waits for a write, or for the sync that is to follow it. */
  get isIdle(): boolean {
    return this.#writingCount === 0 && this.#options.streamSyncs.isIdle
  }

  /** The log, which is direct, has a batch more. */
  onAppended(log: PartitionLog): void {
    if (log.writes.isBusy) return
    this.#occupy(log)
    this.#ready.push(log)
  }

  /** Begins what has gathered. Once a tick, after the writer was polled. */
  run(nowMs: number): void {
    this.#nowMs = nowMs
    this.#options.streamSyncs.run(nowMs)
    if (this.#ready.count > 0) {
      this.#beginAll()
      this.#tellWritten()
    }
    this.#flushes.run(nowMs)
    if (nowMs >= this.#checkpointAtMs) this.#checkpoint()
  }

  /** When `run` must be called at the latest: Infinity for never. */
  nextDeadlineMs(): number {
    return Math.min(this.#flushes.nextDeadlineMs(), this.#checkpointAtMs, this.#options.streamSyncs.nextDeadlineMs())
  }

  /** A checkpoint that is durable has a row of the log: `isWalked` says that recovery believes its segments. */
  onRow(log: PartitionLog, isWalked: boolean): void {
    if (log.isClosed) return
    // With a row of before a cut, recovery cuts again, and takes what came after from the journal.
    const isCut = log.isTruncating || log.checkpoint.isBeforeCut
    if (log.isDirect && !log.wantsDirect) this.#leave(log)
    else if (!log.isDirect && log.wantsDirect && isWalked && !isCut && log.checkpoint.hasSparseRow === log.isSparse)
      this.#enter(log)
  }

  /** A batch came that only a direct log can take. This log is about to be one. */
  onTooLong(log: PartitionLog): void {
    log.beforeRowChange()
    this.#options.onCheckpointDue()
  }

  /** A sparse batch came. The log takes it once its row says that offsets may be missing. */
  onSparse(log: PartitionLog): void {
    log.beSparse()
    this.#options.onCheckpointDue()
  }

  /** Somebody waits for the log's last records: see `StreamSyncs`. */
  syncSoon(log: PartitionLog): void {
    this.#options.streamSyncs.syncSoon(log)
  }

  /** Resolves when all that was acknowledged of the log survives a power cut. That of a durable one does already. */
  async sync(log: PartitionLog): Promise<void> {
    if (!log.config.durable) await this.#flushes.sync(log)
  }

  /** More of the log may be written: see `StreamSyncs`. */
  onResumed(log: PartitionLog): void {
    this.#ready.push(log)
  }

  /** Resolves when no batch of the log is read here, and none of its files synced. Nothing is appended meanwhile. */
  async whenIdle(log: PartitionLog): Promise<void> {
    await this.#flushes.whenIdle(log)
    await this.#options.streamSyncs.whenIdle(log)
    await this.rested(log)
  }

  /** Resolves when no write of the log is under way, nor one about to be. */
  async rested(log: PartitionLog): Promise<void> {
    if (!log.writes.isBusy) return
    await new Promise<void>((resolve) => {
      this.#awaitingRest.set(log, [...(this.#awaitingRest.get(log) ?? []), resolve])
    })
  }

  /** The kernel has the write's bytes. */
  onWritten(write: DirectWrite): void {
    const { log, nextOffset } = write
    const { syncs } = this.#options
    if (write.isJoined) {
      syncs.endWrite(write.holder)
      this.#finish(write, true)
      return
    }
    const { durable, flushMessages } = log.config
    const mustSync = !log.wantsDirect || (!durable && nextOffset - log.durableOffset >= flushMessages)
    if (!mustSync || log.isClosed) this.#finish(write, false)
    else this.#inBackground(syncs.syncTo(log, nextOffset).then(() => this.#finish(write, true)))
  }

  onFailed(error: Error): void {
    this.#options.onFailure(error)
  }

  /** Small writes are done by now, and ring no doorbell: this finds them. */
  #tellWritten(): void {
    const { writer, readClock, wake } = this.#options
    // These wait for a full queue, which will ring.
    const refusedCount = this.#ready.count
    readClock()
    writer.poll()
    if (this.#ready.count > refusedCount) wake()
  }

  #beginAll(): void {
    const beginning = this.#ready
    this.#ready = this.#beginning
    this.#beginning = beginning
    this.#beganCount = 0
    for (let i = 0; i < beginning.count; i++) this.#begin(beginning.at(i))
    beginning.clear()
  }

  /** Writes the oldest batches of one segment, as many as fit. */
  #begin(log: PartitionLog): void {
    if (log.isClosed) {
      this.#rest(log)
      return
    }
    const { files, writer, syncs, holds, tick, streamSyncs, pageCache } = this.#options
    if (streamSyncs.isBehind(log)) return
    const tail = log.tail!
    const { segment, position } = tail.at(0)
    const file = files.fileOf(segment)
    if (file === null) {
      this.#inBackground(files.open(segment).then(() => this.#ready.push(log)))
      return
    }
    const write = this.#pool.take()
    const count = tail.gather(this.#slices, Number.POSITIVE_INFINITY)
    const last = tail.at(count - 1)
    const holder = files.holderOf(segment)
    const { durable } = log.config
    const isJoined = durable && log.wantsDirect && segment.isNameDurable && streamSyncs.canJoin(log)
    const queue = isJoined ? syncs.beginWrite(holder) : writer
    // The files of durable logs are being synced nearly always, which a write may have to wait for.
    const isHere = !durable && this.#beganCount++ < HERE_MAX
    const bytes = last.endPosition - position
    const flags = (isJoined ? DISK_SYNC : 0) | (isHere ? DISK_HERE : pageCache.flagsOf(log, bytes))
    if (!queue.submit(file.descriptor, position, this.#slices, count, flags, write)) {
      if (isJoined) syncs.endWrite(holder)
      // The next tick finds more of it.
      this.#pool.give(write)
      this.#ready.push(log)
      return
    }
    pageCache.onWrite(log, bytes, flags)
    write.log = log
    write.segment = segment
    write.count = count
    write.bytes = bytes
    write.nextOffset = last.nextOffset
    write.startedAt = tick.micros
    write.isJoined = isJoined
    write.holder = holder
    holds.hold(holder)
  }

  #finish(write: DirectWrite, isSynced: boolean): void {
    const { log, segment, bytes, nextOffset, isJoined } = write
    this.#options.holds.release(write.holder)
    if (log.isClosed) {
      this.#pool.give(write)
      this.#rest(log)
      return
    }
    log.beforeRowChange()
    const { drainedOffset } = log
    log.writes.onWritten(drainedOffset, segment.drainedBytes)
    segment.drainedBytes += bytes
    if (isSynced) segment.syncedBytes = segment.drainedBytes
    this.#options.drainer.onWritten(segment)
    this.#options.onWritten(bytes)
    this.#giveBack(write)
    log.advanceWritten(nextOffset)
    if (isSynced) {
      log.writes.allSynced()
      log.advanceDurable(nextOffset)
    }
    log.commit()
    this.#countToCheckpoint(log, bytes)
    if (isJoined) this.#options.streamSyncs.onJoined(log, segment, bytes)
    else if (!isSynced && log.config.durable) this.#options.streamSyncs.onWritten(log, segment, drainedOffset, bytes)
    else this.#flushes.schedule(log, this.#nowMs)
    this.#goOn(log)
  }

  #giveBack(write: DirectWrite): void {
    const { drainer, histograms, tick } = this.#options
    const tail = write.log.tail!
    for (let i = 0; i < write.count; i++) {
      const batch = tail.shift()
      histograms.observe(HISTOGRAM.append, batch.acceptedAt, write.startedAt)
      histograms.observe(HISTOGRAM.sync, write.startedAt, tick.micros)
      drainer.recycle(batch)
    }
    this.#pool.give(write)
  }

  /** Nothing of the log is under way. */
  #goOn(log: PartitionLog): void {
    const mayLeave =
      !log.wantsDirect && log.checkpoint.hasRow && log.durableOffset === log.drainedOffset && this.#fitsJournal(log)
    if (mayLeave && !log.isClosed) this.#handOver(log)
    else if (!log.isClosed && log.tail !== null && log.tail.count > 0) this.#ready.push(log)
    else this.#rest(log)
  }

  #occupy(log: PartitionLog): void {
    log.writes.begin()
    this.#writingCount++
  }

  #rest(log: PartitionLog): void {
    log.writes.end()
    this.#writingCount--
    const awaiting = this.#awaitingRest.get(log)
    if (awaiting === undefined) return
    this.#awaitingRest.delete(log)
    for (const tell of awaiting) tell()
  }

  // --- between journaled and direct ---------------------------------------------------------------------------------

  #enter(log: PartitionLog): void {
    log.beforeRowChange()
    log.goDirect()
    this.#occupy(log)
    this.#inBackground(this.#drainJournaled(log).then(() => this.#goOn(log)))
  }

  async #drainJournaled(log: PartitionLog): Promise<void> {
    const { journaledOffset } = log
    await log.durable(journaledOffset)
    await this.#options.drainer.drainTo(log, journaledOffset)
  }

  #leave(log: PartitionLog): void {
    // The write under way is synced before it is answered, and calls `#goOn`.
    if (log.writes.isBusy) return
    this.#occupy(log)
    const { drainedOffset } = log
    this.#inBackground(
      this.#options.syncs.syncTo(log, drainedOffset).then(() => {
        log.writes.allSynced()
        log.advanceDurable(Math.max(log.durableOffset, drainedOffset))
        log.commit()
        this.#goOn(log)
      }),
    )
  }

  /** Whether the journal takes all that waits to be written. */
  #fitsJournal({ tail }: PartitionLog): boolean {
    for (let i = 0; tail !== null && i < tail.count; i++) {
      if (tail.at(i).length > this.#options.journalBatchBytesMax) return false
    }
    return true
  }

  #handOver(log: PartitionLog): void {
    log.beforeRowChange()
    log.goJournaled()
    this.#rest(log)
    this.#options.drainer.onJournaled(log)
    for (let i = 0; log.tail !== null && i < log.tail.count; i++) this.#options.toJournal(log.tail.at(i))
  }

  // --- checkpoints --------------------------------------------------------------------------------------------------

  #countToCheckpoint({ config }: PartitionLog, bytes: number): void {
    const { checkpointBytes, cachedCheckpointBytes } = this.#options
    this.#checkpointShare += bytes / (config.durable ? checkpointBytes : cachedCheckpointBytes)
    if (this.#checkpointAtMs === Number.POSITIVE_INFINITY) {
      this.#checkpointAtMs = this.#nowMs + this.#options.checkpointMs
    }
    if (this.#checkpointShare >= 1) this.#checkpoint()
  }

  #checkpoint(): void {
    this.#checkpointShare = 0
    this.#checkpointAtMs = Number.POSITIVE_INFINITY
    this.#options.onCheckpointDue()
  }

  /** Has a tick run when the work is done. */
  #inBackground(work: Promise<unknown>): Promise<void> {
    const { wake, onFailure } = this.#options
    return work.then(wake, onFailure)
  }
}

/** One write. Pooled. */
class DirectWrite implements DiskTask {
  readonly #owner: DirectWrites
  ticket = 0
  log!: PartitionLog
  segment!: Segment
  count = 0
  bytes = 0
  nextOffset = 0
  holder = 0
  /** One thread writes and syncs. */
  isJoined = false
  /** A reading of the shard's TickClock. */
  startedAt = 0

  constructor(owner: DirectWrites) {
    this.#owner = owner
  }

  onDone(): void {
    this.#owner.onWritten(this)
  }

  onFailed(error: Error): void {
    this.#owner.onFailed(error)
  }
}
