// Makes the appended batches of journaled logs durable. These are the logs of durable topics, whose batches are
// committed only when a journal write for them is fsynced. ("Committed" is local here: the batch is durable on this
// broker, and the partition is told so. The high watermark may still wait for followers.)
//
// The append path calls `add` for each new batch. The batch then waits in `log.waiting`, and leaves in one of two ways:
//
// - Inline, which is the usual way. The journal's next write has a copy of the batch, and one fsync covers the batches
//   of all partitions. drainer.ts writes the batch to its segment later, so its bytes go to the disk twice.
// - Written once. If enough bytes of one log gather before the journal takes them (once-threshold.ts), the log is
//   "chosen". Its batches go straight to the segment, which is fsynced. Meanwhile the journal gets an intent: an entry
//   with the offset at which these batches end. They are committed when both are durable (once-write.ts). A later
//   journal write has a reference: an entry which says that the segment's fsync has succeeded. From then on, recovery
//   knows that a bad batch before that offset is damage, and not a write that a crash has torn.
//
// Of the logs that are written once, one with many bytes has a write of its own. The others go to the disk together
// in a sync round (sync-rounds.ts). Their fsyncs then share the disk's flushes and the file system's commit, and more
// batches gather for each log while it waits.
//
// Owner: the shard. storage.ts calls `run` once a tick, and the journal calls `supply`. `add` and `supply` are on the
// path of every produce request, and must not allocate.
//
// Invariant: the journal gets a log's batches, intents and references in the order of their offsets, because recovery
// replays them in the journal's order.

import { List } from '../../../base/lib/list.ts'
import { HISTOGRAM, type Histograms, type TickClock } from '../../../base/observe/histograms.ts'
import type { Journal } from '../../journal/journal.ts'
import type { Batch } from '../../log/batch.ts'
import { ENTRY_INTENT, ENTRY_REFERENCE } from '../../log/entry-kinds.ts'
import type { PartitionLog } from '../../log/partition-log.ts'
import type { Drainer } from './drainer.ts'
import type { JournalEntryWriter } from './journal-entry-writer.ts'
import type { OnceThreshold } from './once-threshold.ts'
import { OnceWrite } from './once-write.ts'
import { NO_ROUND, type SegmentSyncs } from './segment-syncs.ts'
import { SyncRounds } from './sync-rounds.ts'

/**
 * Half of the logs with large writes are at the disk at a time, and at least this many. The others gather batches
 * meanwhile. With six partitions and batches of 128 KB that saved a seventh of the CPU, and was no slower.
 */
const LARGE_WRITES_MIN = 2

export interface CommitsOptions {
  entries: JournalEntryWriter
  drainer: Drainer
  syncs: SegmentSyncs
  threshold: OnceThreshold
  /** The size of the largest batch that fits a journal write. A larger one is always written once. */
  inlineBytesMax: number
  /** A chosen log with at least this many bytes waiting is written by itself, and does not wait for a sync round. */
  largeWriteBytes: number
  /** At most this many logs are being written once at a time, because each write holds an open file. */
  writesMax: number
  histograms: Histograms
  tick: TickClock
  /** Called when bytes that were written once are fsynced. */
  onWrittenOnce: (bytes: number) => void
  /** Asks for a checkpoint, because a log needs a new checkpoint row. */
  onCheckpointDue: () => void
  /** Returns how many checkpoints have begun so far. */
  checkpointsBegun: () => number
  /** Called when the batches that a closed log still had waiting are given up. */
  onAbandoned: () => void
  onFailure: (error: Error) => void
  /** Schedules a tick. */
  wake: () => void
}

export class Commits {
  readonly #options: CommitsOptions
  /** The logs whose waiting batches go into the next journal write, unless the log is chosen before that. */
  readonly #inlineLogs = new List<PartitionLog>()
  /** The chosen logs that are not being written yet and do not wait for a sync round either, oldest first. */
  #chosenLogs = new List<PartitionLog>()
  /** `run` swaps this empty list with `#chosenLogs`, so that it can put logs back while it goes through them. */
  #spareList = new List<PartitionLog>()
  readonly #rounds = new SyncRounds<PartitionLog>({
    waitingBytesOf: (log) => log.waiting.bytes,
    begin: (log, roundQueue) => this.#tryWriteOnce(log, roundQueue),
    onBegun: () => this.#options.syncs.uncork(),
  })
  /** The number of logs that are being written once. */
  #writingCount = 0
  /** The threshold has been told of the disk's time for writing once up to this reading of the tick's clock. */
  #reportedUpToMicros = 0

  constructor(options: CommitsOptions) {
    this.#options = options
  }

  /** Whether no batch and no journal entry waits here. The journal may still have a write in flight. */
  get isIdle(): boolean {
    const logCount = this.#inlineLogs.count + this.#chosenLogs.count + this.#rounds.waitingCount + this.#writingCount
    return logCount === 0 && !this.#options.entries.hasDeferred
  }

  /** Takes a batch that was appended to a journaled log. */
  add(batch: Batch): void {
    const { log } = batch
    const { waiting } = log
    const isFirstWaiting = waiting.first === null
    waiting.add(batch)
    if (waiting.isChosen) return

    if (isFirstWaiting) this.#enqueue(log)
    else if (this.#shouldWriteOnce(log)) this.#choose(log)
  }

  /** Hands the journal the batches that it takes inline. The journal calls this when it is about to start a write. */
  supply(journal: Journal): void {
    for (let i = 0; i < this.#inlineLogs.count; i++) {
      const log = this.#inlineLogs.at(i)
      const { waiting } = log
      // A log stays in this list when it is chosen, so it may have gone the other way since it was added.
      if (waiting.isChosen || waiting.first === null) continue
      if (log.isClosed) {
        this.#abandon(log)
        continue
      }

      // A deferred reference is about earlier offsets, so it must reach the journal before these batches.
      this.#options.entries.flush()
      journal.enqueueAll(waiting.first, waiting.last!)
      waiting.clear()
      waiting.lastOnceBytes = 0
    }
    this.#inlineLogs.clear()
  }

  /** Begins large writes of chosen logs, and a sync round of the others if one is due. Called once a tick. */
  run(): void {
    const chosenLogs = this.#chosenLogs
    this.#chosenLogs = this.#spareList
    this.#spareList = chosenLogs
    const largeWritesMax = Math.max(LARGE_WRITES_MIN, Math.ceil((this.#writingCount + chosenLogs.count) / 2))
    for (let i = 0; i < chosenLogs.count; i++) {
      const log = chosenLogs.at(i)
      const isSmall = log.waiting.bytes < this.#options.largeWriteBytes
      if (isSmall && this.#canBeginWrite(log)) this.#rounds.add(log)
      else if (this.#writingCount >= largeWritesMax && !log.isClosed) this.#chosenLogs.push(log)
      else this.#tryWriteOnce(log, NO_ROUND)
    }
    chosenLogs.clear()

    this.#rounds.run()

    // While segments are being written, references wait for the next intent. That saves a journal write in each round.
    if (this.#writingCount === 0) this.#options.entries.flush()
  }

  /**
   * Writes a reference that commits the log's records before `endOffset`, which must be in fsynced segments. Resolves
   * when the reference is durable. A direct log needs this when it becomes journaled.
   */
  writeReference(log: PartitionLog, endOffset: number): Promise<void> {
    return this.#options.entries.write(log, ENTRY_REFERENCE, endOffset, () => commitUpTo(log, endOffset))
  }

  // --- inline or once -----------------------------------------------------------------------------------------------

  #enqueue(log: PartitionLog): void {
    if (this.#shouldWriteOnce(log)) this.#choose(log)
    else this.#inlineLogs.push(log)
  }

  #choose(log: PartitionLog): void {
    log.waiting.isChosen = true
    this.#chosenLogs.push(log)
  }

  #shouldWriteOnce(log: PartitionLog): boolean {
    const { threshold, inlineBytesMax } = this.#options
    const { bytes, longestBytes, lastOnceBytes } = log.waiting
    if (longestBytes > inlineBytesMax) return true

    // The size of the log's last write predicts that of the next. If only the waiting bytes counted, the first batches
    // of each burst would go inline, and the rest of the burst would have to wait for their journal write.
    const expectedBytes = Math.max(bytes, lastOnceBytes)
    return expectedBytes >= threshold.bytes && this.#checkOrRequestRow(log)
  }

  /**
   * Recovery finds batches that were written once by walking the segments, from where the log's checkpoint row ends.
   * Returns whether the durable row allows that walk. If it does not, this asks for a checkpoint with a new row.
   */
  #checkOrRequestRow(log: PartitionLog): boolean {
    if (log.checkpoint.isRowCurrent(log.isSparse)) return true

    const isNewRequest = log.checkpoint.requestRow()
    if (isNewRequest) {
      log.beforeRowChange()
      this.#options.onCheckpointDue()
    }
    return false
  }

  // --- writing once -------------------------------------------------------------------------------------------------

  /** The log must have a batch waiting, as each chosen log has until its write begins. */
  #canBeginWrite(log: PartitionLog): boolean {
    if (this.#writingCount >= this.#options.writesMax) return false

    // The write also drains the log's earlier batches and frees their memory, so the journal must be done with them.
    const firstWaiting = log.waiting.first!
    const startOffset = firstWaiting.baseOffset - firstWaiting.gap
    const areEarlierBatchesDone = Math.max(log.durableOffset, log.drainedOffset) >= startOffset
    return areEarlierBatchesDone && this.#checkOrRequestRow(log)
  }

  /** Returns whether the log's write has begun. If it cannot begin yet, the next tick tries again. */
  #tryWriteOnce(log: PartitionLog, roundQueue: number): boolean {
    if (log.isClosed) {
      this.#abandon(log)
      return false
    }
    if (!this.#canBeginWrite(log)) {
      this.#chosenLogs.push(log)
      return false
    }

    this.#writeOnce(log, roundQueue).catch(this.#options.onFailure)
    return true
  }

  async #writeOnce(log: PartitionLog, roundQueue: number): Promise<void> {
    const { entries, histograms, tick, threshold, checkpointsBegun, onWrittenOnce } = this.#options
    const { waiting } = log
    const { bytes } = waiting
    const firstBatch = waiting.first!
    const startOffset = firstBatch.baseOffset - firstBatch.gap
    const endOffset = waiting.last!.nextOffset
    const startedAtMicros = tick.micros

    const batchCount = this.#observeWaitingTimes(firstBatch, startedAtMicros)
    log.writes.onWritten(firstBatch.baseOffset, firstBatch.position)
    waiting.clear()
    waiting.lastOnceBytes = bytes

    // The intent and the segment go to the disk at the same time. `write` commits the batches when both are durable.
    const write = new OnceWrite(() => {
      commitUpTo(log, endOffset)
      for (let i = 0; i < batchCount; i++) histograms.observe(HISTOGRAM.sync, startedAtMicros, tick.micros)
    })
    const checkpointsBefore = checkpointsBegun()
    entries.write(log, ENTRY_INTENT, endOffset, () => write.onIntentDurable())
    await this.#writeAndSyncSegments(log, endOffset, roundQueue)
    if (log.isClosed) {
      this.#abandon(log, startOffset, endOffset)
      return
    }

    threshold.onSegmentWrite(bytes)
    onWrittenOnce(bytes)
    entries.defer(log, ENTRY_REFERENCE, endOffset, () => write.onReferenceDurable())

    // The batches that have arrived during the write get a decision of their own.
    waiting.isChosen = false
    if (waiting.first !== null) this.#enqueue(log)

    // A checkpoint that began during the write may lack these batches, and yet let recovery skip the journal write that
    // has the intent. In that case only the reference can commit them, so it must not wait.
    const hasCheckpointBegun = checkpointsBegun() !== checkpointsBefore
    if (hasCheckpointBegun) entries.flush()
    else write.onSegmentsSynced()
  }

  /** Records how long each batch from `firstBatch` on has waited for its write. Returns the number of batches. */
  #observeWaitingTimes(firstBatch: Batch, startedAtMicros: number): number {
    const { histograms } = this.#options
    let batchCount = 0
    for (let batch: Batch | null = firstBatch; batch !== null; batch = batch.next) {
      histograms.observe(HISTOGRAM.append, batch.acceptedAt, startedAtMicros)
      batchCount++
    }
    return batchCount
  }

  async #writeAndSyncSegments(log: PartitionLog, endOffset: number, roundQueue: number): Promise<void> {
    const { drainer, threshold, tick, wake } = this.#options
    if (this.#writingCount === 0) this.#reportedUpToMicros = tick.micros
    this.#writingCount++

    await drainer.writeAndSync(log, endOffset, roundQueue)

    this.#writingCount--
    if (roundQueue !== NO_ROUND) this.#rounds.onDone(roundQueue)

    // Writes overlap, so each reports only the time that no other has reported. The sum is the disk's busy time.
    const busyMicros = (tick.micros - this.#reportedUpToMicros) | 0
    threshold.onWrittenOnce(busyMicros)
    this.#reportedUpToMicros = tick.micros
    wake()
  }

  /**
   * Gives up the waiting batches of a closed log. If the log closed while it was being written once, the two offsets
   * are those of that write, whose batches are given up too.
   *
   * The producers of these batches have an error already. The batches are declared durable so that nothing waits for
   * them for ever. That happens only after the journal is done with the log's earlier batches, because the durable
   * offset must never move back.
   */
  #abandon(log: PartitionLog, writeStartOffset = Number.POSITIVE_INFINITY, writeEndOffset = 0): void {
    const { onAbandoned, onFailure } = this.#options
    const { first, last } = log.waiting
    const startOffset = first === null ? writeStartOffset : Math.min(writeStartOffset, first.baseOffset - first.gap)
    const endOffset = last?.nextOffset ?? writeEndOffset
    log.waiting.clear()

    log
      .durable(startOffset)
      .then(() => {
        log.advanceDurable(endOffset)
        onAbandoned()
      })
      .catch(onFailure)
  }
}

/** Marks the records before `endOffset` as durable, and lets the partition advance its high watermark. */
function commitUpTo(log: PartitionLog, endOffset: number): void {
  log.advanceDurable(Math.max(endOffset, log.durableOffset))
  log.commit()
}
