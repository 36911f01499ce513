// Writes direct logs: their batches go straight to the segment, and never to the journal.
//
// A topic with `millrace.durability=os` has direct logs only. Its batches are acknowledged when the kernel has them, as
// in Apache Kafka: they survive a crash of the process, and a power cut loses what was not fsynced. A durable topic's
// log is direct if it streams (journal-bypass.ts), or if its batches may be too large for the journal. Then acks=all
// and readers wait for an fsync (stream-syncs.ts).
//
// Owner: the shard. The drain queue's thread does the write, or the shard's thread if it is small. Each log has one
// write in flight, and whatever is appended meanwhile forms the next. All of this runs by callbacks within the tick.
// Only opening and fsyncing a file take a promise. If its requests wait for the fsync anyway, a write is joined with it,
// and goes to the disk together with those of other logs (sync-rounds.ts).
//
// The log's checkpoint row says whether recovery keeps what the segments have, before it replays the journal on top. A
// log that has streamed keeps such rows, so only its first switch waits for a checkpoint:
//
//   to direct      once a durable row says so. Journaled batches are drained and fsynced before the first direct write.
//   to journaled   from the change on, every write is fsynced before it is acknowledged. Once there is a row, the
//                  next batches go to the journal. Everything before them is fsynced then, so the journal has no gap.
import { List } from '../../lib/list.ts'
import { Pool } from '../../lib/pool.ts'
import type { Batch } from '../../log/batch.ts'
import type { PartitionLog } from '../../log/partition-log.ts'
import type { Segment } from '../../log/segment/segment.ts'
import type { SegmentFiles } from '../../log/segment/segment-files.ts'
import { SLICES_PER_WRITE } from '../../log/tail.ts'
import type { DescriptorHolds } from '../../memory/descriptor-holds.ts'
import { DISK_CORKED, DISK_INLINE, DISK_SYNC, SLICE_WORDS } from '../../native/contract.ts'
import { HISTOGRAM, type Histograms, type TickClock } from '../../observe/histograms.ts'
import type { DiskTask, DiskWriter } from '../disk/disk-writer.ts'
import type { BypassChoice } from './bypass-choice.ts'
import type { Drainer } from './drainer.ts'
import type { PageCacheUse } from './page-cache-use.ts'
import type { SegmentSyncs } from './segment-syncs.ts'
import type { StreamSyncs } from './stream-syncs.ts'
import { SyncRounds } from './sync-rounds.ts'
import { TimedFlushes } from './timed-flushes.ts'

/** The shard's thread does up to this many small writes a tick, which is faster than waking another thread. */
const INLINE_WRITES_MAX = 8
/** The lane of a write that is not joined with its fsync. */
const NO_ROUND = -1

export interface DirectWritesOptions {
  writer: DiskWriter
  syncs: SegmentSyncs
  streamSyncs: StreamSyncs
  files: SegmentFiles
  holds: DescriptorHolds
  drainer: Drainer
  choice: BypassChoice
  pageCache: PageCacheUse
  histograms: Histograms
  tick: TickClock
  /** Sets `tick` to the present time. */
  readClock: () => void
  /** A checkpoint is due after this many bytes of durable logs. */
  checkpointBytes: number
  /** A checkpoint is due after this many bytes of other logs. */
  cachedCheckpointBytes: number
  /** A checkpoint is due this long after a write. */
  checkpointMs: number
  onWritten: (bytes: number) => void
  onCheckpointDue: () => void
  /** The size of the largest batch that the journal accepts. */
  journalBatchBytesMax: number
  /** Hands a batch to the journal, because its log is journaled again. */
  toJournal: (batch: Batch) => void
  onFailure: (error: Error) => void
  /** Schedules a tick. */
  wake: () => void
}

export class DirectWrites {
  readonly #options: DirectWritesOptions
  /** The logs with batches and no write in flight, and those whose writes this tick begins. */
  #ready = new List<PartitionLog>()
  #beginning = new List<PartitionLog>()
  readonly #rounds = new SyncRounds<PartitionLog>({
    waitingBytesOf: ({ tail }) => tail?.byteLength ?? 0,
    begin: (log, lane) => this.#begin(log, lane),
    onBegun: () => this.#options.syncs.uncork(),
  })
  readonly #pool: Pool<DirectWrite> = new Pool(() => new DirectWrite(this))
  readonly #slices = new Int32Array(SLICES_PER_WRITE * SLICE_WORDS)
  /** How many writes this tick has begun. */
  #beganCount = 0
  /** The number of logs whose writes are busy. */
  #writingCount = 0
  /** Callbacks that wait until a log has no write in flight. */
  readonly #awaitingWritten = new Map<PartitionLog, (() => void)[]>()
  readonly #flushes: TimedFlushes
  #nowMs = 0
  /** Each write adds its share of the bytes that make a checkpoint due. One is due at 1. */
  #checkpointShare = 0
  #checkpointAtMs = Number.POSITIVE_INFINITY

  constructor(options: DirectWritesOptions) {
    this.#options = options
    this.#flushes = new TimedFlushes(options)
  }

  /** Whether no appended batch waits for its write, or for the fsync after it. */
  get isIdle(): boolean {
    return this.#writingCount === 0 && this.#options.streamSyncs.isIdle
  }

  /** Called when a batch is appended to a direct log. */
  onAppended(log: PartitionLog): void {
    if (log.writes.isBusy) return
    this.#occupy(log)
    this.#ready.push(log)
  }

  /** Begins the writes that have gathered. Called once a tick, after the writer was polled. */
  run(nowMs: number): void {
    this.#nowMs = nowMs
    this.#options.streamSyncs.run(nowMs)
    if (this.#ready.count > 0) {
      this.#beginAll()
      this.#pollInline()
    }
    this.#rounds.run()
    this.#flushes.run(nowMs)
    if (nowMs >= this.#checkpointAtMs) this.#checkpoint()
  }

  /** When `run` must be called at the latest: Infinity for never. */
  nextDeadlineMs(): number {
    return Math.min(this.#flushes.nextDeadlineMs(), this.#checkpointAtMs, this.#options.streamSyncs.nextDeadlineMs())
  }

  /** Begins to switch the log between journaled and direct, if it wants to. Returns false if it needs a checkpoint first. */
  reroute(log: PartitionLog): boolean {
    if (log.isClosed || log.isDirect === log.wantsDirect) return true
    const { hasRow, hasWalkedRow, hasSparseRow } = log.checkpoint
    if (log.isDirect ? !hasRow : !hasWalkedRow || hasSparseRow !== log.isSparse) return false
    if (log.isDirect) this.#leave(log)
    else this.#enter(log)
    return true
  }

  /** Called for a batch that is too large for the journal. The next checkpoint makes the log direct. */
  onTooLong(log: PartitionLog): void {
    log.beforeRowChange()
    this.#options.onCheckpointDue()
  }

  /** Called for a sparse batch. The log accepts it once its row says that offsets may be missing. */
  onSparse(log: PartitionLog): void {
    log.markSparse()
    this.#options.onCheckpointDue()
  }

  /** Called when a request waits for the log's last records: see `StreamSyncs`. */
  syncSoon(log: PartitionLog): void {
    this.#options.streamSyncs.syncSoon(log)
  }

  /** Resolves when all acknowledged records of the log survive a power cut. Those of a durable log already do. */
  async sync(log: PartitionLog): Promise<void> {
    if (!log.config.durable) await this.#flushes.sync(log)
  }

  /** Called when the log may be written again: see `StreamSyncs`. */
  onResumed(log: PartitionLog): void {
    this.#ready.push(log)
  }

  /** Resolves when no write or fsync of the log is in flight here. Nothing may be appended meanwhile. */
  async whenIdle(log: PartitionLog): Promise<void> {
    await this.#flushes.whenIdle(log)
    await this.#options.streamSyncs.whenIdle(log)
    await this.whenWritten(log)
  }

  /** Resolves when no write of the log is in flight or queued. */
  async whenWritten(log: PartitionLog): Promise<void> {
    if (!log.writes.isBusy) return
    await new Promise<void>((resolve) => {
      this.#awaitingWritten.set(log, [...(this.#awaitingWritten.get(log) ?? []), resolve])
    })
  }

  /** Called when the kernel has the write's bytes. */
  onWritten(write: DirectWrite): void {
    const { log, nextOffset } = write
    const { syncs } = this.#options
    if (write.isJoined) {
      syncs.endWrite(write.holder)
      this.#rounds.onDone(write.lane)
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

  /** Polls for the small writes, which are done by now and ring no doorbell. */
  #pollInline(): void {
    const { writer, readClock, wake } = this.#options
    // These logs wait for a full queue, which will ring the doorbell.
    const blockedCount = this.#ready.count
    readClock()
    writer.poll()
    if (this.#ready.count > blockedCount) wake()
  }

  #beginAll(): void {
    const beginning = this.#ready
    this.#ready = this.#beginning
    this.#beginning = beginning
    this.#beganCount = 0
    for (let i = 0; i < beginning.count; i++) this.#begin(beginning.at(i), NO_ROUND)
    beginning.clear()
  }

  /** Writes the oldest batches of one segment, as many as fit. Returns whether it has submitted a joined write. */
  #begin(log: PartitionLog, lane: number): boolean {
    if (log.isClosed) {
      this.#vacate(log)
      return false
    }
    const { files, streamSyncs } = this.#options
    if (streamSyncs.isBehind(log)) return false
    const { segment } = log.tail!.at(0)
    const file = files.fileOf(segment)
    const isJoined = log.config.durable && log.wantsDirect && segment.isNameDurable && streamSyncs.canJoin(log)
    if (file === null) this.#inBackground(files.open(segment).then(() => this.#ready.push(log)))
    else if (isJoined && lane === NO_ROUND) this.#rounds.add(log)
    else {
      // A durable log's file is nearly always being fsynced, which could block a write on the shard's thread. Nothing
      // polls for an inline write after a round has begun.
      const isInline = !log.config.durable && lane === NO_ROUND && this.#beganCount++ < INLINE_WRITES_MAX
      return this.#submit(log, file.descriptor, isJoined ? lane : NO_ROUND, isInline) && isJoined
    }
    return false
  }

  #submit(log: PartitionLog, descriptor: number, lane: number, isInline: boolean): boolean {
    const isJoined = lane !== NO_ROUND
    const { files, writer, syncs, holds, tick, pageCache } = this.#options
    const tail = log.tail!
    const { segment, position } = tail.at(0)
    const write = this.#pool.take()
    const count = tail.gather(this.#slices, Number.POSITIVE_INFINITY)
    const last = tail.at(count - 1)
    const holder = files.holderOf(segment)
    const queue = isJoined ? syncs.beginWrite(holder, lane) : writer
    const bytes = last.endPosition - position
    const flags =
      (isJoined ? DISK_SYNC | DISK_CORKED : 0) | (isInline ? DISK_INLINE : pageCache.flagsOf(log, bytes, isJoined))
    if (!queue.submit(descriptor, position, this.#slices, count, flags, write)) {
      if (isJoined) syncs.endWrite(holder)
      // The queue is full. The next tick retries, with whatever was appended meanwhile.
      this.#pool.give(write)
      this.#ready.push(log)
      return false
    }
    pageCache.onWrite(bytes, flags)
    write.log = log
    write.segment = segment
    write.count = count
    write.bytes = bytes
    write.nextOffset = last.nextOffset
    write.startedAt = tick.micros
    write.lane = lane
    write.holder = holder
    holds.hold(holder)
    return true
  }

  #finish(write: DirectWrite, isSynced: boolean): void {
    const { log, segment, bytes, nextOffset, isJoined } = write
    this.#options.holds.release(write.holder)
    if (log.isClosed) {
      this.#pool.give(write)
      this.#vacate(log)
      return
    }
    log.beforeRowChange()
    const { drainedOffset } = log
    log.writes.onWritten(drainedOffset, segment.drainedBytes)
    segment.drainedBytes += bytes
    if (isSynced) segment.syncedBytes = segment.drainedBytes
    this.#options.drainer.onWritten(segment)
    this.#options.onWritten(bytes)
    this.#recycle(write)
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
    this.#advance(log)
  }

  #recycle(write: DirectWrite): void {
    const { choice, drainer, histograms, tick } = this.#options
    const tail = write.log.tail!
    for (let i = 0; i < write.count; i++) {
      const batch = tail.shift()
      histograms.observe(HISTOGRAM.append, batch.acceptedAt, write.startedAt)
      histograms.observe(HISTOGRAM.sync, write.startedAt, tick.micros)
      if (write.isJoined) choice.onWaited((tick.micros - batch.acceptedAt) | 0)
      drainer.recycle(batch)
    }
    this.#pool.give(write)
  }

  /** Decides what follows when the log has nothing in flight. */
  #advance(log: PartitionLog): void {
    const mayLeave =
      !log.wantsDirect && log.checkpoint.hasRow && log.durableOffset === log.drainedOffset && this.#fitsJournal(log)
    if (mayLeave && !log.isClosed) this.#handOver(log)
    else if (!log.isClosed && log.tail !== null && log.tail.count > 0) this.#ready.push(log)
    else this.#vacate(log)
  }

  #occupy(log: PartitionLog): void {
    log.writes.begin()
    this.#writingCount++
  }

  #vacate(log: PartitionLog): void {
    log.writes.end()
    this.#writingCount--
    const awaiting = this.#awaitingWritten.get(log)
    if (awaiting === undefined) return
    this.#awaitingWritten.delete(log)
    for (const resolve of awaiting) resolve()
  }

  // --- between journaled and direct ---------------------------------------------------------------------------------

  #enter(log: PartitionLog): void {
    log.beforeRowChange()
    log.goDirect()
    this.#occupy(log)
    this.#inBackground(this.#drainJournaled(log).then(() => this.#advance(log)))
  }

  async #drainJournaled(log: PartitionLog): Promise<void> {
    const { journaledOffset } = log
    await log.durable(journaledOffset)
    await this.#options.drainer.drainTo(log, journaledOffset)
    // A joined write fsyncs only its own segment, and recovery drops everything after a torn one.
    await this.#options.syncs.syncTo(log, journaledOffset)
  }

  #leave(log: PartitionLog): void {
    // The write in flight is fsynced before it is acknowledged, and calls `#advance`.
    if (log.writes.isBusy) return
    this.#occupy(log)
    const { drainedOffset } = log
    this.#inBackground(
      this.#options.syncs.syncTo(log, drainedOffset).then(() => {
        log.writes.allSynced()
        log.advanceDurable(Math.max(log.durableOffset, drainedOffset))
        log.commit()
        this.#advance(log)
      }),
    )
  }

  /** Whether every waiting batch is small enough for the journal. */
  #fitsJournal({ tail }: PartitionLog): boolean {
    for (let i = 0; tail !== null && i < tail.count; i++) {
      if (tail.at(i).length > this.#options.journalBatchBytesMax) return false
    }
    return true
  }

  #handOver(log: PartitionLog): void {
    log.beforeRowChange()
    log.goJournaled()
    this.#vacate(log)
    this.#options.drainer.onJournaled(log)
    for (let i = 0; log.tail !== null && i < log.tail.count; i++) this.#options.toJournal(log.tail.at(i))
    // The journal has had its turn in this tick.
    this.#options.wake()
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

  /** Schedules a tick when the work is done. */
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
  lane = NO_ROUND
  /** A reading of the shard's TickClock. */
  startedAt = 0

  constructor(owner: DirectWrites) {
    this.#owner = owner
  }

  /** Whether one thread does both the write and the fsync. */
  get isJoined(): boolean {
    return this.lane !== NO_ROUND
  }

  onDone(): void {
    this.#owner.onWritten(this)
  }

  onFailed(error: Error): void {
    this.#owner.onFailed(error)
  }
}
