// Assembles a shard's storage: the journal, the segment files, and the checkpoints that connect the two.
//
// Owner: the shard. `work` runs once a tick. Slower work (opening a file, a drain, a checkpoint) is a promise, which
// schedules a tick when it is done.
import {
  carryBounds,
  checkpointDeltaBytes,
  diskReserveBytes,
  drainBounds,
  journalBatchBytesMax,
  journalFileBytes,
  LIMITS,
} from '../../base/config/limits.ts'
import { forEachLimited } from '../../base/lib/limited.ts'
import { MORE_MEMORY_FILES } from '../../base/lib/memory-files.ts'
import { Pool } from '../../base/lib/pool.ts'
import { ErrorCode } from '../../base/model/error-codes.ts'
import { COUNTER } from '../../base/observe/counters.ts'
import { CheckpointWriter } from '../journal/checkpoint-writer.ts'
import type { JournalFiles } from '../journal/files.ts'
import type { Journal } from '../journal/journal.ts'
import { ensureManifest } from '../journal/manifest.ts'
import { SealTimer } from '../journal/seal-timer.ts'
import { SpareTime } from '../journal/spare-time.ts'
import { Batch } from '../log/batch.ts'
import { ENTRY_LEADER_EPOCH, ENTRY_TRUNCATE_FULLY } from '../log/entry-kinds.ts'
import type { PartitionLog } from '../log/partition-log.ts'
import { LoadedIndexes } from '../log/segment/loaded-indexes.ts'
import { storeProducerSnapshot } from '../log/segment/producer-snapshot.ts'
import { SegmentFiles } from '../log/segment/segment-files.ts'
import { Carrier } from './checkpoint/carrier.ts'
import { CheckpointPace } from './checkpoint/checkpoint-pace.ts'
import { Checkpointer } from './checkpoint/checkpointer.ts'
import type { JournalClearer } from './checkpoint/journal-clearer.ts'
import type { JournalSizing } from './checkpoint/journal-sizing.ts'
import { RowChanges } from './checkpoint/row-changes.ts'
import { DiskQueues } from './disk/disk-queues.ts'
import { DiskSpace } from './disk/disk-space.ts'
import { FileChanges } from './disk/file-changes.ts'
import { LogDirectories } from './disk/log-directories.ts'
import { assembleJournal } from './journal-assembly.ts'
import { SleepingLogs } from './recovery/sleeping-logs.ts'
import type { StorageOptions } from './storage-options.ts'
import { Commits } from './write/commits.ts'
import { DirectWrites } from './write/direct-writes.ts'
import { Drainer } from './write/drainer.ts'
import { JournalEntryWriter } from './write/journal-entry-writer.ts'
import { OnceThreshold } from './write/once-threshold.ts'
import { PageCacheUse } from './write/page-cache-use.ts'
import { SegmentSyncs } from './write/segment-syncs.ts'

const SNAPSHOTS_AT_ONCE = 16
/** The poll interval for a journal write whose completion may not ring the doorbell. */
const POLL_MS = 50

/** The checkpoint that recovery read; 0 and -1 if there was none. */
export interface LastCheckpoint {
  readonly lastGeneration: number
  readonly lastSlot: number
}

export class Storage {
  readonly directories: LogDirectories
  readonly files: SegmentFiles
  readonly drainer: Drainer
  readonly commits: Commits
  readonly directWrites: DirectWrites
  readonly batches = new Pool(() => new Batch())
  readonly entries: JournalEntryWriter
  readonly rows: RowChanges
  readonly sleeping: SleepingLogs
  readonly spareTime: SpareTime
  readonly fileChanges = new FileChanges()
  readonly indexes: LoadedIndexes
  readonly #options: StorageOptions
  readonly #queues: DiskQueues
  readonly #carrier: Carrier
  readonly #threshold: OnceThreshold
  readonly #checkpointPace = new CheckpointPace()
  /** It is null once a shutdown has begun, whose last checkpoint does what a seal would. */
  #sealTimer: SealTimer | null = new SealTimer()
  readonly #space: DiskSpace
  #journal: Journal | null = null
  #journalFiles: JournalFiles | null = null
  #clearer: JournalClearer | null = null
  #sizing: JournalSizing | null = null
  #checkpointer: Checkpointer | null = null
  #checkpointWriter: CheckpointWriter | null = null
  #nowMs = 0
  #isClosing = false
  #isLost = false

  constructor(options: StorageOptions) {
    this.#options = options
    const { shardIndex, env, directory, arena, arenas, holds, counters, histograms, tick, log, wake } = options
    const onFailure = (error: Error) => this.onFailure(error)
    this.rows = new RowChanges(arenas)
    this.spareTime = new SpareTime(env.clock, tick)
    this.indexes = new LoadedIndexes(options.indexBytesMax)
    this.directories = new LogDirectories(env.disk, directory, (identity) => this.#hasSegmentBytes(identity))
    const prepare = ({ identity }: { identity: PartitionLog['identity'] }) => this.directories.ensure(identity)
    const slots = options.segmentFilesMax
    this.files = new SegmentFiles({
      disk: env.disk,
      prepare,
      holds,
      firstHolder: shardIndex * slots,
      slots,
      sleep: env.clock.sleep,
      onSyncFailed: onFailure,
    })
    env.disk.closeIdleFile = () => this.files.closeOldest()
    this.#queues = new DiskQueues(options)
    const { writer, syncers } = this.#queues
    const syncs = new SegmentSyncs(env.disk, syncers, this.files, holds)
    const pageCache = new PageCacheUse({
      bounds: drainBounds(options.journalBytes),
      isOnlyMemory: options.isOnlyMemory,
      nowMs: () => this.#nowMs,
      onUncached: (bytes) => counters.add(COUNTER.uncachedBytes, bytes),
    })
    this.drainer = new Drainer({
      disk: env.disk,
      crc32c: options.native.crc32c,
      writer,
      syncs,
      indexes: this.indexes,
      files: this.files,
      holds,
      arenas,
      batches: this.batches,
      bounds: drainBounds(options.journalBytes),
      pageCache,
      unsyncedSequence: () => this.#unsyncedSequence(),
      onFailure,
      onDrained: (bytes) => this.#onDrained(bytes),
    })
    this.#carrier = new Carrier({
      shardIndex,
      arena,
      arenas,
      drainer: this.drainer,
      writeBytesMax: carryBounds(options.journalBytes).writeBytesMax,
      onCarried: (batches, bytes) => {
        counters.add(COUNTER.carriedBatches, batches)
        counters.add(COUNTER.carriedBytes, bytes)
      },
      wake,
    })
    this.sleeping = new SleepingLogs({
      shardIndex,
      arena,
      batches: this.batches,
      drainer: this.drainer,
      nowMs: env.clock.wallMs(),
      logBytesMax: carryBounds(options.journalBytes).logBytesMax,
      bytesMax: journalFileBytes(options.journalBytes),
    })
    this.entries = new JournalEntryWriter({ journal: () => this.journal, batches: this.batches, wake })
    this.#threshold = new OnceThreshold(options.onceBytes, options.workOfOthers)
    const onCheckpointDue = () => this.#checkpointer!.startDue()
    this.commits = new Commits({
      entries: this.entries,
      drainer: this.drainer,
      syncs,
      threshold: this.#threshold,
      inlineBytesMax: journalBatchBytesMax(options.journalBytes),
      largeWriteBytes: drainBounds(options.journalBytes).largeOnceBytes,
      // Each write holds an open file, and responses may hold half of those.
      writesMax: Math.min(LIMITS.diskTicketsMax, Math.ceil(slots / 4)),
      histograms,
      tick,
      onWrittenOnce: (bytes) => {
        counters.add(COUNTER.directBytes, bytes)
        counters.add(COUNTER.streamSyncs, 1)
        this.#checkpointPace.onWritten(bytes, true, this.#nowMs)
      },
      onCheckpointDue,
      checkpointsBegun: () => this.rows.snapshotCount,
      onAbandoned: options.onWriteDurable,
      onFailure,
      wake,
    })
    this.directWrites = new DirectWrites({
      writer,
      syncs,
      files: this.files,
      holds,
      drainer: this.drainer,
      commits: this.commits,
      histograms,
      tick,
      readClock: () => tick.read(env.clock.nowMs()),
      onWritten: (bytes) => {
        counters.add(COUNTER.directBytes, bytes)
        this.#checkpointPace.onWritten(bytes, false, this.#nowMs)
      },
      onCheckpointDue,
      onFailure,
      wake,
    })
    this.#space = new DiskSpace({
      directory,
      disk: env.disk,
      queues: this.#queues,
      reserveBytes: diskReserveBytes(options.journalBytes, options.shards),
      undrainedBytesReserved: options.journalBytes,
      onChange: (isShort, freeBytes) => {
        const advice = options.isOnlyMemory ? `. It is memory: ${MORE_MEMORY_FILES}` : ''
        const { reserveBytes } = this.#space
        if (isShort)
          log.error({ directory, freeBytes, reserveBytes }, `the disk is full: no more records are accepted${advice}`)
        else log.info({ directory, freeBytes }, 'the disk has room: records are accepted again')
        options.onFull?.(isShort)
      },
      onStuck: () => {
        for (const each of options.logs()) each.waits.dismissProducers(ErrorCode.KafkaStorageError)
      },
      onFailure,
    })
  }

  /** The remaining space is reserved for acknowledged records, so producers are rejected and followers copy nothing. */
  get isFull(): boolean {
    return this.#space.isShort
  }

  /** See `DiskSpace`. */
  hasRoomFor(bytes: number): Promise<boolean> {
    return this.#space.hasRoomFor(bytes)
  }

  /** See `DiskSpace`. */
  mayDrain(): Promise<boolean> {
    return this.#space.mayDrain()
  }

  /** Tiered logs evict early then, so that producers are not rejected. */
  get isNearlyFull(): boolean {
    return !this.#space.canSpare(0)
  }

  /** The disk has failed. Clients are about to get errors, or the process is about to end. */
  get isLost(): boolean {
    return this.#isLost
  }

  get isOpen(): boolean {
    return this.#journal !== null
  }

  /** The journal exists from `open` on. */
  get journal(): Journal {
    return this.#journal!
  }

  /** No batch waits for the disk. */
  get isIdle(): boolean {
    if (this.#isLost) return true
    return this.#journal === null || (this.#journal.isIdle && this.commits.isIdle && this.directWrites.isIdle)
  }

  /** The manifest knows of every journal write that is fsynced. */
  get isSealed(): boolean {
    return (this.#journalFiles?.sealedSequence ?? 0) === this.#unsyncedSequence() - 1
  }

  /** Recovery only. Keeps a log's replayed batches in memory. Returns false if they must be drained instead. */
  keep(log: PartitionLog): boolean {
    const { logBytesMax } = carryBounds(this.#options.journalBytes)
    return log.config.durable && log.tail !== null && log.tail.byteLength <= logBytesMax && this.#carrier.keep(log)
  }

  /** The latest time at which `work` must run; Infinity for never. */
  nextDeadlineMs(): number {
    if (this.#isLost) return Number.POSITIVE_INFINITY
    const pollAtMs = this.#journal?.mustPoll ? this.#nowMs + POLL_MS : Number.POSITIVE_INFINITY
    const shrinkAtMs = this.#sizing?.nextDeadlineMs() ?? Number.POSITIVE_INFINITY
    const sealAtMs = this.#sealTimer?.dueAtMs ?? Number.POSITIVE_INFINITY
    const checkpointAtMs = this.#checkpointPace.dueAtMs
    return Math.min(
      pollAtMs,
      shrinkAtMs,
      sealAtMs,
      checkpointAtMs,
      this.directWrites.nextDeadlineMs(),
      this.#space.nextDeadlineMs(),
    )
  }

  /**
   * Writes the first checkpoint of this run. Every shard must have recovered by now, because each reads the last run's
   * checkpoints.
   */
  async checkpoint({ lastGeneration, lastSlot }: LastCheckpoint): Promise<void> {
    const { shardIndex, position, shards, runEpoch, directory, journalBytes, env, native, counters, tick } =
      this.#options
    const { logs, storeLogStarts } = this.#options
    const writer = new CheckpointWriter({
      disk: env.disk,
      directory,
      shard: shardIndex,
      position,
      shards,
      runEpoch,
      lastGeneration,
      lastSlot,
      deltaBytesMin: checkpointDeltaBytes(journalBytes),
      checksum: native.crc32c,
    })
    this.#checkpointWriter = writer
    this.#checkpointer = new Checkpointer({
      drainer: this.drainer,
      bounds: carryBounds(journalBytes),
      rows: this.rows,
      writer,
      logs,
      sleepingRows: () => this.sleeping.rows(),
      unsyncedSequence: () => this.#unsyncedSequence(),
      sequenceToFree: () => this.#journal?.files.sequenceToFree ?? 0,
      storeLogStarts,
      storeLeaderEpochs: (log) => this.directories.storeLeaderEpochs(log),
      onRow: (log) => {
        if (!this.#isClosing && this.#journal !== null) this.directWrites.reroute(log)
      },
      onCheckpoint: (sequence, segments) => {
        counters.add(COUNTER.checkpoints, 1)
        counters.setTotal(COUNTER.checkpointBases, writer.basesWritten)
        counters.setTotal(COUNTER.checkpointBytes, writer.bytesWritten)
        // This runs between ticks, so the clock is read again for a journal write that has waited for a free file.
        tick.read(env.clock.nowMs())
        this.#journal?.release(sequence)
        this.#sizing?.onCheckpoint(segments)
        this.#clearer?.start()
        // A batch that is too long for the journal may have waited for its log's row.
        if (!this.commits.isIdle) this.#options.wake()
      },
      onFailure: (error) => this.onFailure(error),
    })
    await ensureManifest({ disk: env.disk, directory, shard: shardIndex, checksum: native.crc32c })
    await this.#checkpointer.begin()
    await this.#space.open()
  }

  /**
   * Starts the journal of this run. Every shard must have its checkpoint by now: until then the last run's journal may
   * be needed.
   */
  open(): void {
    const { journal, files, clearer, sizing } = assembleJournal(this.#options, {
      queues: this.#queues,
      drainer: this.drainer,
      commits: this.commits,
      carrier: this.#carrier,
      checkpointer: this.#checkpointer!,
      checkpointWriter: this.#checkpointWriter!,
      threshold: this.#threshold,
      spareTime: this.spareTime,
      space: this.#space,
      onFailure: (error) => this.onFailure(error),
    })
    this.#journal = journal
    this.#journalFiles = files
    this.#clearer = clearer
    this.#sizing = sizing
    this.#space.setPatient(true)
    for (const log of this.#options.logs()) this.reroute(log)
  }

  /** Gives a shard that begins in a running node its first checkpoint and all its journal. It waits for no space. */
  async openEmpty(): Promise<void> {
    await this.checkpoint({ lastGeneration: 0, lastSlot: -1 })
    this.open()
    this.#space.setPatient(false)
    await this.#journalFiles!.whenOpened()
    this.#space.setPatient(true)
  }

  /** That many shards share the log directory from now on. */
  reserveFor(shards: number): void {
    this.#space.reserveBytes = diskReserveBytes(this.#options.journalBytes, shards)
  }

  /** Resolves when the checkpoint of this shard, the directory's first, has that number of shards. */
  countShards(shards: number): Promise<void> {
    this.#checkpointWriter!.countShards(shards)
    return this.checkpointAgain()
  }

  /** Takes the place of `close` for a shard that has no log, and is no longer counted. It removes the checkpoints. */
  async retire(): Promise<void> {
    this.#isClosing = true
    await this.#clearer!.stop()
    await this.#checkpointer!.whenIdle()
    await this.#closeFiles()
    await this.#checkpointWriter!.remove()
    await this.#options.env.disk.endSyncs()
  }

  /** Runs once a tick, after the tick's appends. */
  work(nowMs: number): void {
    this.#nowMs = nowMs
    if (this.#isLost) {
      // Nothing is acknowledged any more. Each file closes once no response is sending from it.
      this.files.sweep().catch(() => undefined)
      return
    }
    this.#journal?.pump()
    // The journal may have found that the directory has failed.
    if (this.#isLost) return
    if (!this.#isClosing) this.#sizing?.run(nowMs)
    this.#queues.poll()
    if (this.#journal === null) return
    this.#threshold.run(nowMs)
    this.commits.run()
    this.directWrites.run(nowMs)
    const syncedSequence = this.#journal.unsyncedSequence - 1
    if (this.#sealTimer?.takeDue(syncedSequence, nowMs)) this.#journalFiles!.seal(syncedSequence)
    if (this.#checkpointPace.takeDue(nowMs)) this.#checkpointer!.startDue()
    this.#space.run(nowMs, this.drainer.appendedBytes, this.drainer.bytesInMemory)
  }

  /** Switches the log between journaled and direct, if it wants to. Before there is a journal, `open` does that. */
  reroute(log: PartitionLog): void {
    if (this.#journal === null || this.#isLost || log.isDirect === log.wantsDirect) return
    this.directWrites.reroute(log)
    if (log.isDirect) return
    // The log becomes direct when it has a row that allows it.
    log.beforeRowChange()
    this.#checkpointer!.startDue()
  }

  /** Makes durable that this new leader's epoch begins at the log end. */
  beginEpoch(log: PartitionLog): void {
    if (log.beginEpoch()) this.noteEpoch(log)
  }

  /**
   * Journals where the log's latest epoch began. No batch says that of an epoch without records, or whose first is
   * damaged.
   */
  noteEpoch(log: PartitionLog): void {
    const { leaderEpochs } = log
    // Before there is a journal, the first checkpoint has the epoch.
    if (leaderEpochs.latestStartOffset === 0 || this.#journal === null || this.#isLost) return
    this.entries
      .write(log, ENTRY_LEADER_EPOCH, leaderEpochs.latestStartOffset, () => undefined, leaderEpochs.latest())
      .catch((error) => this.onFailure(error))
  }

  /**
   * Voids all that the disk has of a closed log whose replica was reassigned, because the replica may come back.
   * Resolves when that is durable.
   */
  forget(log: PartitionLog): Promise<void> {
    return this.entries.write(log, ENTRY_TRUNCATE_FULLY, 0, () => undefined)
  }

  /** Resolves when a log that is about to be truncated is journaled. Nothing is appended to it meanwhile. */
  async journaled(log: PartitionLog): Promise<void> {
    this.directWrites.reroute(log)
    await this.directWrites.whenIdle(log)
  }

  /**
   * Resolves when a checkpoint that began after this call is durable; never, if a shutdown is writing the last one.
   * Call it after `open`.
   */
  checkpointAgain(): Promise<void> {
    return this.#isClosing ? new Promise(() => undefined) : this.#checkpointer!.checkpoint()
  }

  /** Resolves when recovery needs none of the journal writes that are fsynced by now. */
  async passJournal(): Promise<void> {
    await this.#clearer!.clearBefore(this.journal.unsyncedSequence)
    await this.checkpointAgain()
  }

  /**
   * Makes writes fail on a full disk instead of waiting, because a shutdown cannot wait for space that may never come.
   */
  endPatience(): void {
    this.#sealTimer = null
    this.#space.setPatient(false)
  }

  /**
   * Drains everything that is acknowledged, so that the next start has nothing to replay. If more than `drainsMax` logs
   * need a drain, the small ones stay in the journal. Sleeping logs stay in the checkpoint. Resolves to the number of
   * logs that stay. Call it after `endPatience`, once the storage is idle.
   */
  async close(drainsMax: number): Promise<number> {
    if (this.#isLost) return 0
    this.#isClosing = true
    const { env, native, logs } = this.#options
    await this.#clearer?.stop()
    for (const log of logs()) for (const policy of log.policies) policy.beforeShutdown?.(log)
    const { count } = this.sleeping
    const left = count + ((await this.#checkpointer?.finish(drainsMax - count)) ?? 0)
    if (left === 0) {
      // With the seal the next start can tell that it needs nothing of the journal.
      await this.#journalFiles?.seal(this.#unsyncedSequence() - 1)
      await forEachLimited(logs(), SNAPSHOTS_AT_ONCE, (log) => storeProducerSnapshot(env.disk, log, native.crc32c))
    }
    await this.#closeFiles()
    // If the thread ended during an fsync of the log directory, the control thread would take that fsync for failed.
    await env.disk.endSyncs()
    return left
  }

  /**
   * Releases the memory and files of a failed log directory; the shard continues without it. It waits for each queue's
   * current write or fsync, which ends soon on a failed disk.
   */
  lose(): void {
    this.#isLost = true
    this.#isClosing = true
    this.#options.env.disk.fail()
    this.endPatience()
    this.#closeQueues()
    for (const log of this.#options.logs()) {
      while (log.tail !== null && log.tail.count > 0) this.drainer.recycle(log.tail.shift())
      for (const segment of log.segments) this.files.forget(segment).catch(() => undefined)
    }
    this.#journalFiles?.close().catch(() => undefined)
  }

  /** Stops without another write, after a failure that the process survives. */
  abandon(): Promise<void> {
    this.#isClosing = true
    this.#options.env.disk.fail()
    this.endPatience()
    return this.#closeFiles()
  }

  /** Handles a failed write or fsync. From then on nothing is acknowledged, and later failures are not reported. */
  onFailure(error: Error): void {
    if (this.#isLost) return
    this.#isLost = true
    this.#options.env.disk.fail()
    this.#checkpointer?.fail(error)
    this.#options.onFailure(error)
  }

  #hasSegmentBytes({ topicId, partition }: PartitionLog['identity']): boolean {
    for (const { identity, segments } of this.#options.logs()) {
      if (identity.topicId !== topicId || identity.partition !== partition) continue
      return segments.some(({ drainedBytes }) => drainedBytes > 0)
    }
    return false
  }

  /** Every journal write before this sequence is fsynced. */
  #unsyncedSequence(): number {
    return this.#journal?.unsyncedSequence ?? 1
  }

  #onDrained(bytes: number): void {
    this.#options.counters.add(COUNTER.drainedBytes, bytes)
    this.#threshold.onSegmentWrite(bytes)
    if (this.drainer.unsyncedSegments >= LIMITS.checkpointSegmentsMax) this.#checkpointer?.start()
  }

  #closeQueues(): void {
    this.#journal?.close()
    this.#queues.close()
  }

  async #closeFiles(): Promise<void> {
    // Batches that are not drained are in the journal.
    this.#isLost = true
    this.#closeQueues()
    await this.#journalFiles?.close()
    await this.files.closeAll()
  }
}
