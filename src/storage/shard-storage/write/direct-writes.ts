// Writes the direct logs, which are those of topics with `millrace.durability=os`. Their batches go straight to the
// segment, and never to the journal. They are acknowledged when the kernel has them, as in Apache Kafka: they survive a
// crash of the process, and a power cut loses what was not fsynced.
//
// Owner: the shard. The drain queue's thread does the write, or the shard's thread if it is small. Each log has one
// write in flight, and whatever is appended meanwhile forms the next. All of this runs by callbacks within the tick.
// Only opening and fsyncing a file take a promise.
//
// A log switches when its topic's setting changes, and for the time of a truncation:
//
//   to direct      once its durable checkpoint row tells recovery to keep what the segments have. Journaled batches are
//                  drained and fsynced before the first direct write.
//   to journaled   after the write in flight. The segments are fsynced, a journal entry commits them, and the batches
//                  that have gathered meanwhile go to the journal.
import { List } from '../../../base/lib/list.ts'
import { Pool } from '../../../base/lib/pool.ts'
import type { DescriptorHolds } from '../../../base/memory/descriptor-holds.ts'
import { DISK_INLINE, SLICE_WORDS } from '../../../base/native/contract.ts'
import { HISTOGRAM, type Histograms, type TickClock } from '../../../base/observe/histograms.ts'
import type { PartitionLog } from '../../log/partition-log.ts'
import type { Segment } from '../../log/segment/segment.ts'
import type { SegmentFiles } from '../../log/segment/segment-files.ts'
import { SLICES_PER_WRITE } from '../../log/tail.ts'
import type { DiskTask, DiskWriter } from '../disk/disk-writer.ts'
import type { Commits } from './commits.ts'
import type { Drainer } from './drainer.ts'
import type { SegmentSyncs } from './segment-syncs.ts'
import { TimedFlushes } from './timed-flushes.ts'

/** The shard's thread does up to this many small writes a tick, which is faster than waking another thread. */
const OWN_WRITES_MAX = 8

export interface DirectWritesOptions {
  writer: DiskWriter
  syncs: SegmentSyncs
  files: SegmentFiles
  holds: DescriptorHolds
  drainer: Drainer
  /** It takes over when a log becomes journaled. */
  commits: Commits
  histograms: Histograms
  tick: TickClock
  /** Sets `tick` to the present time. */
  readClock: () => void
  onWritten: (bytes: number) => void
  onCheckpointDue: () => void
  onFailure: (error: Error) => void
  /** Schedules a tick. */
  wake: () => void
}

export class DirectWrites {
  readonly #options: DirectWritesOptions
  /** The logs with batches and no write in flight, and those whose writes this tick begins. */
  #ready = new List<PartitionLog>()
  #beginning = new List<PartitionLog>()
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

  constructor(options: DirectWritesOptions) {
    this.#options = options
    this.#flushes = new TimedFlushes(options)
  }

  /** Whether no appended batch waits for its write. */
  get isIdle(): boolean {
    return this.#writingCount === 0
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
    if (this.#ready.count > 0) {
      this.#beginAll()
      this.#pollOwnWrites()
    }
    this.#flushes.run(nowMs)
  }

  /** When `run` must be called at the latest: Infinity for never. */
  nextDeadlineMs(): number {
    return this.#flushes.nextDeadlineMs()
  }

  /** Begins to switch the log between journaled and direct, if it wants to and its checkpoint row allows it. */
  reroute(log: PartitionLog): void {
    if (log.isClosed || log.isDirect === log.wantsDirect || log.writes.isBusy) return
    if (log.isDirect) {
      this.#occupy(log)
      this.#advance(log)
    } else if (log.checkpoint.hasWalkedRow && log.checkpoint.isRowCurrent(log.isSparse)) this.#enter(log)
  }

  /** Called for a sparse batch. The log accepts it once its row says that offsets may be missing. */
  onSparse(log: PartitionLog): void {
    log.markSparse()
    this.#options.onCheckpointDue()
  }

  /** Resolves when all acknowledged records of the log survive a power cut. Those of a durable log already do. */
  async sync(log: PartitionLog): Promise<void> {
    if (!log.config.durable) await this.#flushes.sync(log)
  }

  /** Resolves when no write or fsync of the log is in flight here. Nothing may be appended meanwhile. */
  async whenIdle(log: PartitionLog): Promise<void> {
    await this.#flushes.whenIdle(log)
    await this.whenWritten(log)
  }

  /** Resolves when no write of the log is in flight or queued, and it is not switching. */
  async whenWritten(log: PartitionLog): Promise<void> {
    if (!log.writes.isBusy) return
    await new Promise<void>((resolve) => {
      this.#awaitingWritten.set(log, [...(this.#awaitingWritten.get(log) ?? []), resolve])
    })
  }

  /** Called when the kernel has the write's bytes. */
  onWritten(write: DirectWrite): void {
    const { log, nextOffset } = write
    const mustSync = nextOffset - log.durableOffset >= log.config.flushMessages
    if (!mustSync || log.isClosed) this.#finish(write, false)
    else this.#inBackground(this.#syncAndFinish(write))
  }

  async #syncAndFinish(write: DirectWrite): Promise<void> {
    const { log, segment } = write
    const { syncs } = this.#options
    await syncs.syncTo(log, segment.baseOffset)
    await syncs.sync(segment)
    this.#finish(write, true)
  }

  onFailed(error: Error): void {
    this.#options.onFailure(error)
  }

  /** Polls for the small writes, which are done by now and ring no doorbell. */
  #pollOwnWrites(): void {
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
    for (let i = 0; i < beginning.count; i++) this.#begin(beginning.at(i))
    beginning.clear()
  }

  #begin(log: PartitionLog): void {
    if (log.isClosed || !log.wantsDirect) {
      this.#advance(log)
      return
    }
    const { files } = this.#options
    const { segment } = log.tail!.at(0)
    const file = files.fileOf(segment)
    if (file === null) this.#inBackground(files.open(segment).then(() => this.#ready.push(log)))
    else this.#submit(log, file.descriptor)
  }

  /** Writes the oldest batches of one segment, as many as fit. */
  #submit(log: PartitionLog, descriptor: number): void {
    const { files, writer, holds, tick } = this.#options
    const tail = log.tail!
    const { segment, position } = tail.at(0)
    const write = this.#pool.take()
    const count = tail.gather(this.#slices, Number.POSITIVE_INFINITY)
    const last = tail.at(count - 1)
    const flags = this.#beganCount++ < OWN_WRITES_MAX ? DISK_INLINE : 0
    if (!writer.submit(descriptor, position, this.#slices, count, flags, write)) {
      // The queue is full. The next tick retries, with whatever was appended meanwhile.
      this.#pool.give(write)
      this.#ready.push(log)
      return
    }
    write.log = log
    write.segment = segment
    write.count = count
    write.bytes = last.endPosition - position
    write.nextOffset = last.nextOffset
    write.startedAt = tick.micros
    write.holder = files.holderOf(segment)
    holds.hold(write.holder)
  }

  #finish(write: DirectWrite, isSynced: boolean): void {
    const { log, segment, bytes, nextOffset } = write
    this.#options.holds.release(write.holder)
    if (log.isClosed) {
      this.#pool.give(write)
      this.#vacate(log)
      return
    }
    log.beforeRowChange()
    log.writes.onWritten(log.tail!.at(0).baseOffset, segment.drainedBytes)
    segment.drainedBytes += bytes
    if (isSynced) segment.syncedBytes = segment.drainedBytes
    this.#options.drainer.onWritten(segment)
    this.#options.onWritten(bytes)
    this.#recycle(write)
    log.advanceWritten(nextOffset)
    if (isSynced) log.advanceDurable(nextOffset)
    log.commit()
    this.#flushes.schedule(log, this.#nowMs)
    this.#advance(log)
  }

  #recycle(write: DirectWrite): void {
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

  /** Decides what follows when the log has nothing in flight. */
  #advance(log: PartitionLog): void {
    if (log.isClosed) this.#vacate(log)
    else if (!log.wantsDirect) this.#inBackground(this.#leave(log))
    else if (log.tail !== null && log.tail.count > 0) this.#ready.push(log)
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
    // Recovery drops everything after a torn batch, so no later write may be fsynced before these are.
    await this.#options.syncs.syncTo(log, journaledOffset)
  }

  async #leave(log: PartitionLog): Promise<void> {
    const { syncs, commits, drainer } = this.#options
    const { drainedOffset } = log
    await syncs.syncTo(log, drainedOffset)
    if (!log.isClosed) await commits.refer(log, drainedOffset)
    // The setting may have changed back meanwhile.
    if (log.isClosed || log.wantsDirect) {
      this.#advance(log)
      return
    }

    log.beforeRowChange()
    log.goJournaled()
    this.#vacate(log)
    drainer.onJournaled(log)
    for (let i = 0; log.tail !== null && i < log.tail.count; i++) commits.add(log.tail.at(i))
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
