// Writes the batches of direct logs, which are the logs of topics with `millrace.durability=os`. ("Direct" has nothing
// to do with O_DIRECT.) Their batches go straight to the segment's page cache, and never to the journal. They are
// acknowledged when the kernel has them, as in Apache Kafka: they survive a crash of the process, and a power cut loses
// what was not fsynced. commits.ts has the other logs, which are called journaled.
//
// The append path calls `onAppended`, and storage.ts calls `run` once a tick to begin the writes. Each log has at most
// one write in flight, and whatever is appended meanwhile forms its next write. A log is "busy" from its first
// unwritten batch until it has none left, and also while it switches.
//
// A log switches between the two kinds when its topic's setting changes, and is journaled during a truncation:
//
// - It becomes direct once its durable checkpoint row tells recovery to keep whatever its segments have. Its journaled
//   batches are drained and fsynced before its first direct write.
// - It becomes journaled after its write in flight. Its segments are fsynced, a reference in the journal commits them,
//   and the batches that have gathered meanwhile go to commits.ts.
//
// Owner: the shard. The thread of the disk queue does the write, or the shard's own thread if the write is small. This
// is the path of every produce request to such a topic, so it uses pooled objects and callbacks. Only the opening of a
// file, an fsync and a switch take a promise.
//
// Invariant: a busy log is in exactly one place. It is in `#readyLogs`, or it has a write in flight, or a promise here
// works for it. That keeps a second writer away from its segment.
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

/**
 * The shard's own thread may do this many small writes in a tick, which is faster than waking another thread. It serves
 * no request meanwhile, so the disk queue's thread does the rest. The number was chosen, not measured.
 */
const OWN_THREAD_WRITES_MAX = 8

export interface DirectWritesOptions {
  writer: DiskWriter
  syncs: SegmentSyncs
  files: SegmentFiles
  holds: DescriptorHolds
  drainer: Drainer
  /** It takes over a log that becomes journaled. */
  commits: Commits
  histograms: Histograms
  tick: TickClock
  /** Sets `tick` to the present time. */
  readClock: () => void
  onWritten: (bytes: number) => void
  /** Asks for a checkpoint, because a log needs a new checkpoint row. */
  onCheckpointDue: () => void
  onFailure: (error: Error) => void
  /** Schedules a tick. */
  wake: () => void
}

export class DirectWrites {
  readonly #options: DirectWritesOptions
  /** The logs that have unwritten batches and no write in flight. */
  #readyLogs = new List<PartitionLog>()
  /** A tick swaps this empty list with `#readyLogs`, so that it can put logs back while it goes through them. */
  #spareList = new List<PartitionLog>()
  readonly #writePool: Pool<DirectWrite> = new Pool(() => new DirectWrite(this))
  /**
   * The memory ranges of the write that is being submitted. The disk queue copies this table, so all writes share it.
   */
  readonly #slices = new Int32Array(SLICES_PER_WRITE * SLICE_WORDS)
  #submitsInTick = 0
  #busyLogCount = 0
  /** The callbacks that wait until a log is no longer busy. */
  readonly #idleWaiters = new Map<PartitionLog, (() => void)[]>()
  readonly #flushes: TimedFlushes
  /** The time of the last tick. */
  #nowMs = 0

  constructor(options: DirectWritesOptions) {
    this.#options = options
    this.#flushes = new TimedFlushes(options)
  }

  /** Whether no appended batch waits for its write. */
  get isIdle(): boolean {
    return this.#busyLogCount === 0
  }

  /** Called when a batch is appended to a direct log. */
  onAppended(log: PartitionLog): void {
    // A busy log looks for new batches when its current work is done.
    if (log.writes.isBusy) return

    this.#markBusy(log)
    this.#readyLogs.push(log)
  }

  /**
   * Begins the writes of the ready logs, and the fsyncs that are due. Called once a tick, after the writer was polled.
   */
  run(nowMs: number): void {
    this.#nowMs = nowMs
    if (this.#readyLogs.count > 0) {
      this.#beginReadyWrites()
      this.#pollOwnThreadWrites()
    }
    this.#flushes.run(nowMs)
  }

  /** Returns the latest time at which `run` must be called, or Infinity. */
  nextDeadlineMs(): number {
    return this.#flushes.nextDeadlineMs()
  }

  /**
   * Begins to switch the log between journaled and direct, if it is not of the kind that it should be. A busy log
   * checks that by itself after its write. A log whose checkpoint row does not allow direct writes yet stays journaled,
   * and storage.ts calls this again when the log has a new row.
   */
  reroute(log: PartitionLog): void {
    if (log.isClosed || log.isDirect === log.wantsDirect || log.writes.isBusy) return

    if (log.isDirect) {
      this.#markBusy(log)
      this.#takeNextStep(log)
    } else if (log.checkpoint.hasWalkedRow && log.checkpoint.isRowCurrent(log.isSparse)) {
      this.#switchToDirect(log)
    }
  }

  /**
   * Called for a sparse batch, which is one that lacks offsets because the leader has compacted them away. Recovery
   * would take the gap for damage, so the log accepts the batch only once its checkpoint row says that gaps may occur.
   */
  onSparse(log: PartitionLog): void {
    log.markSparse()
    this.#options.onCheckpointDue()
  }

  /** Resolves when all acknowledged records of the log survive a power cut. Those of a durable topic already do. */
  async sync(log: PartitionLog): Promise<void> {
    if (!log.config.durable) await this.#flushes.sync(log)
  }

  /** Resolves when no write or fsync of the log is in flight here. The caller must keep appends away meanwhile. */
  async whenIdle(log: PartitionLog): Promise<void> {
    await this.#flushes.whenIdle(log)
    await this.whenWritten(log)
  }

  /** Resolves when no write of the log is in flight or queued, and the log is not switching. */
  async whenWritten(log: PartitionLog): Promise<void> {
    if (!log.writes.isBusy) return

    await new Promise<void>((resolve) => {
      const earlierWaiters = this.#idleWaiters.get(log) ?? []
      this.#idleWaiters.set(log, [...earlierWaiters, resolve])
    })
  }

  // --- beginning a write --------------------------------------------------------------------------------------------

  #beginReadyWrites(): void {
    const readyLogs = this.#readyLogs
    this.#readyLogs = this.#spareList
    this.#spareList = readyLogs

    this.#submitsInTick = 0
    for (let i = 0; i < readyLogs.count; i++) this.#beginWrite(readyLogs.at(i))
    readyLogs.clear()
  }

  /**
   * Completes the writes that the shard's own thread has just done. The disk queue does not wake the shard for them.
   */
  #pollOwnThreadWrites(): void {
    const { writer, readClock, wake } = this.#options
    // The logs that are ready now have found the disk queue full. The queue wakes the shard when it has room again.
    const blockedCount = this.#readyLogs.count

    readClock()
    writer.poll()

    const hasNewReadyLogs = this.#readyLogs.count > blockedCount
    if (hasNewReadyLogs) wake()
  }

  #beginWrite(log: PartitionLog): void {
    if (log.isClosed || !log.wantsDirect) {
      this.#takeNextStep(log)
      return
    }

    // A ready log has a tail, because its unwritten batches are there.
    const { files } = this.#options
    const { segment } = log.tail!.at(0)
    const file = files.fileOf(segment)
    if (file === null) this.#wakeAfter(files.open(segment).then(() => this.#readyLogs.push(log)))
    else this.#submitWrite(log, file.descriptor)
  }

  /** Submits the log's oldest unwritten batches, as many of one segment as fit one write. */
  #submitWrite(log: PartitionLog, descriptor: number): void {
    const { files, writer, holds, tick } = this.#options
    const tail = log.tail!
    const { segment, position } = tail.at(0)
    const write = this.#writePool.take()
    const batchCount = tail.gather(this.#slices, Number.POSITIVE_INFINITY)
    const lastBatch = tail.at(batchCount - 1)

    // DISK_INLINE lets the queue do a small write on this thread. It has nothing to do with the journal's inline
    // batches.
    const flags = this.#submitsInTick < OWN_THREAD_WRITES_MAX ? DISK_INLINE : 0
    this.#submitsInTick++
    const isAccepted = writer.submit(descriptor, position, this.#slices, batchCount, flags, write)
    if (!isAccepted) {
      // The queue is full. The next tick tries again, and includes whatever was appended meanwhile.
      this.#writePool.give(write)
      this.#readyLogs.push(log)
      return
    }

    // The writer reports a completion only when it is polled, so the write can be filled in after its submission.
    write.log = log
    write.segment = segment
    write.batchCount = batchCount
    write.bytes = lastBatch.endPosition - position
    write.endOffset = lastBatch.nextOffset
    write.startedAtMicros = tick.micros
    write.holder = files.holderOf(segment)
    holds.hold(write.holder)
  }

  // --- finishing a write --------------------------------------------------------------------------------------------

  /** Called by a write when the kernel has its bytes. */
  onWritten(write: DirectWrite): void {
    const { log, endOffset } = write
    // As in Apache Kafka, the write that reaches `flush.messages` is acknowledged only after an fsync.
    const mustSync = endOffset - log.durableOffset >= log.config.flushMessages
    if (mustSync && !log.isClosed) this.#wakeAfter(this.#syncAndFinishWrite(write))
    else this.#finishWrite(write, false)
  }

  /** Called by a write that has failed. */
  onFailed(error: Error): void {
    this.#options.onFailure(error)
  }

  async #syncAndFinishWrite(write: DirectWrite): Promise<void> {
    const { log, segment } = write
    const { syncs } = this.#options
    // The earlier segments go first, so that no batch is durable while one before it could be lost.
    await syncs.syncTo(log, segment.baseOffset)
    await syncs.sync(segment)
    this.#finishWrite(write, true)
  }

  #finishWrite(write: DirectWrite, isSynced: boolean): void {
    const { log, segment, bytes, endOffset } = write
    this.#options.holds.release(write.holder)
    if (log.isClosed) {
      this.#writePool.give(write)
      this.#markIdle(log)
      return
    }

    // The batches move from the tail to the segment.
    log.beforeRowChange()
    log.writes.onWritten(log.tail!.at(0).baseOffset, segment.drainedBytes)
    segment.drainedBytes += bytes
    if (isSynced) segment.syncedBytes = segment.drainedBytes
    this.#options.drainer.onWritten(segment)
    this.#options.onWritten(bytes)
    this.#recycleWrite(write)

    // The log's new offsets let its producers be acknowledged.
    log.advanceWritten(endOffset)
    if (isSynced) log.advanceDurable(endOffset)
    log.commit()

    this.#flushes.schedule(log, this.#nowMs)
    this.#takeNextStep(log)
  }

  /**
   * Takes the written batches out of the tail, records their latencies, and returns them and the write to their pools.
   */
  #recycleWrite(write: DirectWrite): void {
    const { drainer, histograms, tick } = this.#options
    const tail = write.log.tail!
    for (let i = 0; i < write.batchCount; i++) {
      const batch = tail.shift()
      histograms.observe(HISTOGRAM.append, batch.acceptedAt, write.startedAtMicros)
      histograms.observe(HISTOGRAM.sync, write.startedAtMicros, tick.micros)
      drainer.recycle(batch)
    }
    this.#writePool.give(write)
  }

  /** Decides what follows for a busy log that has nothing in flight. */
  #takeNextStep(log: PartitionLog): void {
    if (log.isClosed) this.#markIdle(log)
    else if (!log.wantsDirect) this.#wakeAfter(this.#switchToJournaled(log))
    else if (log.tail !== null && log.tail.count > 0) this.#readyLogs.push(log)
    else this.#markIdle(log)
  }

  #markBusy(log: PartitionLog): void {
    log.writes.begin()
    this.#busyLogCount++
  }

  #markIdle(log: PartitionLog): void {
    log.writes.end()
    this.#busyLogCount--

    const waiters = this.#idleWaiters.get(log)
    if (waiters === undefined) return
    this.#idleWaiters.delete(log)
    for (const resolve of waiters) resolve()
  }

  /** Schedules a tick when the work is done, or reports its failure. */
  #wakeAfter(work: Promise<unknown>): void {
    const { wake, onFailure } = this.#options
    work.then(wake, onFailure)
  }

  // --- switching between journaled and direct -----------------------------------------------------------------------

  /** New batches count as direct at once. They gather in the tail until the journaled ones are in fsynced segments. */
  #switchToDirect(log: PartitionLog): void {
    log.beforeRowChange()
    log.goDirect()
    this.#markBusy(log)
    this.#wakeAfter(this.#drainJournaledBatches(log).then(() => this.#takeNextStep(log)))
  }

  async #drainJournaledBatches(log: PartitionLog): Promise<void> {
    const { journaledOffset } = log
    await log.durable(journaledOffset)
    await this.#options.drainer.drainTo(log, journaledOffset)
    // Recovery drops everything after a torn batch, so no later write may be fsynced before these batches are.
    await this.#options.syncs.syncTo(log, journaledOffset)
  }

  async #switchToJournaled(log: PartitionLog): Promise<void> {
    const { syncs, commits, drainer } = this.#options
    const { drainedOffset } = log
    await syncs.syncTo(log, drainedOffset)
    if (!log.isClosed) await commits.writeReference(log, drainedOffset)

    // The topic's setting may have changed back meanwhile.
    if (log.isClosed || log.wantsDirect) {
      this.#takeNextStep(log)
      return
    }

    log.beforeRowChange()
    log.goJournaled()
    this.#markIdle(log)

    // The tail has the batches that were appended during the switch. No write has taken them yet.
    drainer.onJournaled(log)
    for (let i = 0; log.tail !== null && i < log.tail.count; i++) commits.add(log.tail.at(i))
  }
}

/** One write of a direct log, from its submission until it is finished. These objects are pooled. */
class DirectWrite implements DiskTask {
  readonly #owner: DirectWrites
  ticket = 0
  log!: PartitionLog
  segment!: Segment
  /** The write has this many of the oldest batches in the log's tail. */
  batchCount = 0
  bytes = 0
  /** The offset after the write's last record. */
  endOffset = 0
  /** The number under which the write holds the segment's file open: see base/memory/descriptor-holds.ts. */
  holder = 0
  /** A reading of the tick's clock. */
  startedAtMicros = 0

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
