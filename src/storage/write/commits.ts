// Takes the batches of durable topics to their commit point, which is always a journal write.
//
// A log's new batches wait here until the journal starts its next write, which takes them inline. If enough of them
// gather before that (once-threshold.ts), they are written once instead: they go to the segment, the segment is
// fsynced, and then the journal gets an entry that refers to them. So a reference never names bytes that could still be
// torn or lost, and recovery need not guess.
//
// Owner: the shard. A large write begins at once. The others go to the disk together, in one round at a time, so that
// their fsyncs share the disk's flushes and the file system's commit, and so that more gathers for each.
//
// Invariant: the journal gets a log's batches and references in the order of their offsets.
import type { Journal } from '../../journal/journal.ts'
import { List } from '../../lib/list.ts'
import type { Batch } from '../../log/batch.ts'
import { ENTRY_REFERENCE } from '../../log/entry-kinds.ts'
import type { PartitionLog } from '../../log/partition-log.ts'
import { HISTOGRAM, type Histograms, type TickClock } from '../../observe/histograms.ts'
import type { Drainer } from './drainer.ts'
import type { JournalEntryWriter } from './journal-entry-writer.ts'
import type { OnceThreshold } from './once-threshold.ts'
import type { SegmentSyncs } from './segment-syncs.ts'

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
  /** The chosen logs whose writes have not begun, oldest first. */
  #chosen = new List<PartitionLog>()
  #spare = new List<PartitionLog>()
  /** The number of logs that are being written once, and how many of them belong to the round. */
  #writingCount = 0
  #roundCount = 0
  /** The reading of the tick's clock up to which the threshold knows that the disk was busy with such writes. */
  #reportedAt = 0

  constructor(options: CommitsOptions) {
    this.#options = options
  }

  /** No batch waits here. The journal may still have some. */
  get isIdle(): boolean {
    return this.#inline.count === 0 && this.#chosen.count === 0 && this.#writingCount === 0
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
        journal.enqueueAll(waiting.first, waiting.last!)
        waiting.clear()
      }
    }
    this.#inline.clear()
  }

  /** Begins the large writes, and the next round if none is in flight. Called once a tick. */
  run(): void {
    if (this.#chosen.count === 0) return
    const isRoundOpen = this.#roundCount === 0
    const chosen = this.#chosen
    this.#chosen = this.#spare
    this.#spare = chosen
    for (let i = 0; i < chosen.count; i++) {
      const log = chosen.at(i)
      const isLarge = log.waiting.bytes >= this.#options.largeWriteBytes
      if (log.isClosed) this.#abandon(log)
      else if ((isLarge || isRoundOpen) && this.#canBegin(log))
        this.#writeOnce(log, !isLarge).catch(this.#options.onFailure)
      else this.#chosen.push(log)
    }
    chosen.clear()
    this.#options.syncs.uncork()
  }

  /**
   * Writes the journal entry that commits the log's records before `endOffset`. They must be in fsynced segments.
   * Resolves when they are durable.
   */
  refer(log: PartitionLog, endOffset: number): Promise<void> {
    return this.#options.entries.write(log, ENTRY_REFERENCE, endOffset, () => {
      log.advanceDurable(Math.max(endOffset, log.durableOffset))
      log.commit()
    })
  }

  #queue(log: PartitionLog): void {
    if (this.#deservesOnce(log)) this.#choose(log)
    else this.#inline.push(log)
  }

  /** A log without a suitable checkpoint row stays inline until it has one, unless a batch is too long for that. */
  #deservesOnce(log: PartitionLog): boolean {
    const { threshold, inlineBytesMax } = this.#options
    const { bytes, longestBytes } = log.waiting
    if (longestBytes > inlineBytesMax) return true
    return bytes >= threshold.bytes && this.#ensureRow(log)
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

  async #writeOnce(log: PartitionLog, isInRound: boolean): Promise<void> {
    const { histograms, tick, threshold, onWrittenOnce } = this.#options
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

    await this.#writeAndSync(log, endOffset, isInRound)
    if (log.isClosed) {
      this.#abandon(log, startOffset, endOffset)
      return
    }
    threshold.onSegmentWrite(bytes)
    onWrittenOnce(bytes)
    const committed = this.refer(log, endOffset)
    waiting.isChosen = false
    if (waiting.first !== null) this.#queue(log)

    await committed
    for (let i = 0; i < batchCount; i++) histograms.observe(HISTOGRAM.sync, startedAt, tick.micros)
  }

  async #writeAndSync(log: PartitionLog, endOffset: number, isInRound: boolean): Promise<void> {
    const { drainer, threshold, tick, wake } = this.#options
    if (this.#writingCount++ === 0) this.#reportedAt = tick.micros
    if (isInRound) this.#roundCount++

    await drainer.writeAndSync(log, endOffset, isInRound)

    this.#writingCount--
    if (isInRound) this.#roundCount--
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
