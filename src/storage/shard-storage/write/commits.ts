// Takes the batches of durable topics to their commit point, which is always a journal write.
//
// A log's new batches wait here until the journal starts its next write, which takes them inline. If enough of them
// gather before that (once-threshold.ts), they are written once instead: they go to the segment, which is fsynced.
// Meanwhile the journal gets an intent, which says up to which offset. The batches are committed when both are durable.
// A reference follows in the next journal write. From then on, recovery knows that a bad batch there is not torn.
//
// Owner: the shard. A large write begins at once. The others go to the disk together (sync-rounds.ts), so that their
// fsyncs share the disk's flushes and the file system's commit, and so that more gathers for each.
//
// Invariant: the journal gets a log's batches, intents and references in the order of their offsets.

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
import { NO_LANE, type SegmentSyncs } from './segment-syncs.ts'
import { SyncRounds } from './sync-rounds.ts'

export interface CommitsOptions {
  entries: JournalEntryWriter
  drainer: Drainer
  syncs: SegmentSyncs
  threshold: OnceThreshold
  /** The size of the largest batch that fits a journal write. A larger one is always written once. */
  inlineBytesMax: number
  /** From this size on a write waits for no round. */
  largeWriteBytes: number
  /** The most logs that are being written once at a time. */
  writesMax: number
  histograms: Histograms
  tick: TickClock
  /** Called when bytes that were written once are fsynced. */
  onWrittenOnce: (bytes: number) => void
  onCheckpointDue: () => void
  checkpointsBegun: () => number
  /** Called when the batches that a closed log still had waiting are given up. */
  onAbandoned: () => void
  onFailure: (error: Error) => void
  /** Schedules a tick. */
  wake: () => void
}

export class Commits {
  readonly #options: CommitsOptions
  /** The logs whose waiting batches go into the next journal write, unless they are chosen before that. */
  readonly #inline = new List<PartitionLog>()
  /** The chosen logs that neither are being written nor wait for a round, oldest first. */
  #chosen = new List<PartitionLog>()
  #spare = new List<PartitionLog>()
  readonly #rounds = new SyncRounds<PartitionLog>({
    waitingBytesOf: ({ waiting }) => waiting.bytes,
    begin: (log, lane) => this.#begin(log, lane),
    onBegun: () => this.#options.syncs.uncork(),
  })
  /** The number of logs that are being written once. */
  #writingCount = 0
  /** The reading of the tick's clock up to which the threshold knows that the disk was busy with such writes. */
  #reportedAt = 0

  constructor(options: CommitsOptions) {
    this.#options = options
  }

  /** No batch waits here. The journal may still have some. */
  get isIdle(): boolean {
    const logCount = this.#inline.count + this.#chosen.count + this.#rounds.waitingCount + this.#writingCount
    return logCount === 0 && !this.#options.entries.hasDeferred
  }

  /** Takes a batch that was appended to a journaled log. */
  add(batch: Batch): void {
    const { log } = batch
    const { waiting } = log
    const wasEmpty = waiting.first === null
    waiting.add(batch)
    if (waiting.isChosen) return
    if (wasEmpty) this.#queue(log)
    else if (this.#deservesOnce(log)) this.#choose(log)
  }

  /** Hands the journal the batches that it takes inline. The journal calls it when it is about to start a write. */
  supply(journal: Journal): void {
    for (let i = 0; i < this.#inline.count; i++) {
      const log = this.#inline.at(i)
      const { waiting } = log
      if (waiting.isChosen || waiting.first === null) continue
      if (log.isClosed) this.#abandon(log)
      else {
        this.#options.entries.flush()
        journal.enqueueAll(waiting.first, waiting.last!)
        waiting.clear()
        waiting.lastOnceBytes = 0
      }
    }
    this.#inline.clear()
  }

  /** Begins the large writes, and a round if it is time for one. Called once a tick. */
  run(): void {
    const chosen = this.#chosen
    this.#chosen = this.#spare
    this.#spare = chosen
    for (let i = 0; i < chosen.count; i++) {
      const log = chosen.at(i)
      if (log.waiting.bytes < this.#options.largeWriteBytes && this.#canBegin(log)) this.#rounds.add(log)
      else this.#begin(log, NO_LANE)
    }
    chosen.clear()
    this.#rounds.run()
    // While the disk is busy, references wait for the next intent, which saves a journal write for each round.
    if (this.#writingCount === 0) this.#options.entries.flush()
  }

  /**
   * Writes the journal entry that commits the log's records before `endOffset`. They must be in fsynced segments.
   * Resolves when they are durable.
   */
  refer(log: PartitionLog, endOffset: number): Promise<void> {
    return this.#options.entries.write(log, ENTRY_REFERENCE, endOffset, () => commit(log, endOffset))
  }

  #queue(log: PartitionLog): void {
    if (this.#deservesOnce(log)) this.#choose(log)
    else this.#inline.push(log)
  }

  /**
   * The size of the log's last write counts too. Otherwise the first batches of each burst would go inline, and the
   * rest would wait for them. A log without a suitable checkpoint row stays inline, unless a batch is too long for
   * that.
   */
  #deservesOnce(log: PartitionLog): boolean {
    const { threshold, inlineBytesMax } = this.#options
    const { bytes, longestBytes, lastOnceBytes } = log.waiting
    if (longestBytes > inlineBytesMax) return true
    return Math.max(bytes, lastOnceBytes) >= threshold.bytes && this.#ensureRow(log)
  }

  /**
   * Recovery finds referenced batches by walking the segments from the log's checkpoint row on. Returns whether the
   * durable row is fit for that, and asks for a new one if it is not.
   */
  #ensureRow(log: PartitionLog): boolean {
    if (log.checkpoint.isRowCurrent(log.isSparse)) return true
    if (log.checkpoint.requestRow()) {
      log.beforeRowChange()
      this.#options.onCheckpointDue()
    }
    return false
  }

  #choose(log: PartitionLog): void {
    log.waiting.isChosen = true
    this.#chosen.push(log)
  }

  /** The write also drains and releases the log's earlier batches, so the journal must have finished with them. */
  #canBegin(log: PartitionLog): boolean {
    if (this.#writingCount >= this.#options.writesMax) return false
    const { baseOffset, gap } = log.waiting.first!
    const isEarlierDone = Math.max(log.durableOffset, log.drainedOffset) >= baseOffset - gap
    return isEarlierDone && this.#ensureRow(log)
  }

  /** Returns whether the log's write has begun. If it cannot yet, the next tick tries again. */
  #begin(log: PartitionLog, lane: number): boolean {
    if (log.isClosed) {
      this.#abandon(log)
      return false
    }
    if (!this.#canBegin(log)) {
      this.#chosen.push(log)
      return false
    }
    this.#writeOnce(log, lane).catch(this.#options.onFailure)
    return true
  }

  async #writeOnce(log: PartitionLog, lane: number): Promise<void> {
    const { entries, histograms, tick, threshold, checkpointsBegun, onWrittenOnce } = this.#options
    const { waiting } = log
    const { first, last, bytes } = waiting
    const startOffset = first!.baseOffset - first!.gap
    const endOffset = last!.nextOffset
    const startedAt = tick.micros
    let batchCount = 0
    for (let batch = first; batch !== null; batch = batch.next) {
      histograms.observe(HISTOGRAM.append, batch.acceptedAt, startedAt)
      batchCount++
    }
    log.writes.onWritten(first!.baseOffset, first!.position)
    waiting.clear()
    waiting.lastOnceBytes = bytes

    const write = new OnceWrite(() => {
      commit(log, endOffset)
      for (let i = 0; i < batchCount; i++) histograms.observe(HISTOGRAM.sync, startedAt, tick.micros)
    })
    const checkpointsBefore = checkpointsBegun()
    void entries.write(log, ENTRY_INTENT, endOffset, () => write.onIntentDurable())
    await this.#writeAndSync(log, endOffset, lane)
    if (log.isClosed) {
      this.#abandon(log, startOffset, endOffset)
      return
    }

    threshold.onSegmentWrite(bytes)
    onWrittenOnce(bytes)
    entries.defer(log, ENTRY_REFERENCE, endOffset, () => write.onReferenceDurable())
    waiting.isChosen = false
    if (waiting.first !== null) this.#queue(log)
    // A checkpoint that began meanwhile may lack these batches, and yet let recovery skip the intent.
    if (checkpointsBegun() === checkpointsBefore) write.onSegmentsSynced()
    else entries.flush()
  }

  async #writeAndSync(log: PartitionLog, endOffset: number, lane: number): Promise<void> {
    const { drainer, threshold, tick, wake } = this.#options
    if (this.#writingCount++ === 0) this.#reportedAt = tick.micros

    await drainer.writeAndSync(log, endOffset, lane)

    this.#writingCount--
    if (lane !== NO_LANE) this.#rounds.onDone(lane)
    threshold.onWrittenOnce((tick.micros - this.#reportedAt) | 0)
    this.#reportedAt = tick.micros
    wake()
  }

  /**
   * Gives up a closed log's waiting batches, and those from `startOffset` to `endOffset` that a write has left. Their
   * producers have an error already. They count as durable, so that nothing waits for them, but only after the journal
   * has finished with the earlier ones.
   */
  #abandon(log: PartitionLog, startOffset = Number.POSITIVE_INFINITY, endOffset = 0): void {
    const { onAbandoned, onFailure } = this.#options
    const { first, last } = log.waiting
    const from = first === null ? startOffset : Math.min(startOffset, first.baseOffset - first.gap)
    const to = last?.nextOffset ?? endOffset
    log.waiting.clear()
    log
      .durable(from)
      .then(() => {
        log.advanceDurable(to)
        onAbandoned()
      })
      .catch(onFailure)
  }
}

function commit(log: PartitionLog, endOffset: number): void {
  log.advanceDurable(Math.max(endOffset, log.durableOffset))
  log.commit()
}
