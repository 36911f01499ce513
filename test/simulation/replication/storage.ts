// Writes and fsyncs what a shard appends, one journal write after the other; and truncates logs.
//
// It stands for src/storage/journal and src/storage/shard-storage: `PartitionLog` and `JournalProgress` are the real
// ones.
import type { Batch } from '../../../src/storage/log/batch.ts'
import type { PartitionLog } from '../../../src/storage/log/partition-log.ts'
import { Segment } from '../../../src/storage/log/segment/segment.ts'
import {
  JournalProgress,
  type JournalProgressOptions,
} from '../../../src/storage/shard-storage/write/journal-progress.ts'
import { arena } from './memory.ts'
import { StoredBatch, StoredLog } from './stored-log.ts'

/** A log's files, by topic id and partition. */
export type Disk = Map<string, StoredLog>

export interface StorageHost {
  readonly disk: Disk
  diskMs(): number
  /** In a tick of the shard, unless its process has ended by then. */
  later(ms: number, action: () => void): void
  /** Runs the continuations of a resolved promise before anything else happens. */
  settle(): void
  onTruncated(): void
}

/** A journal entry: a batch, or an action that runs when the entry is fsynced. */
interface Entry {
  readonly log: PartitionLog
  readonly batch: Batch | null
  readonly stored: StoredBatch | null
  readonly isDirect: boolean
  readonly onSynced: (() => void) | null
}

/** After a truncation, a log becomes direct again with the next checkpoint. */
const CHECKPOINT_MS = 50

export class Storage {
  readonly #host: StorageHost
  readonly #progress: JournalProgress
  readonly #files = new Map<PartitionLog, StoredLog>()
  #queue: Entry[] = []
  #isBusy = false
  appendedBatches = 0

  constructor(host: StorageHost, onWriteDurable: () => void) {
    this.#host = host
    const nothing = () => undefined
    this.#progress = new JournalProgress({
      journal: () => ({ writesSynced: 0, bytesWritten: 0 }),
      drainer: { onDurable: nothing, pace: { onJournalWrite: nothing } },
      threshold: { onJournalWrite: nothing },
      counters: { setTotal: nothing },
      histograms: { observe: nothing },
      tick: { micros: 0 },
      onWriteDurable,
      onFileFull: nothing,
      onFailure: nothing,
    } as unknown as JournalProgressOptions)
  }

  fileOf(log: PartitionLog): StoredLog {
    return this.#files.get(log) ?? this.#open(log)
  }

  #open(log: PartitionLog): StoredLog {
    const { topicId, partition } = log.identity
    const key = `${topicId}-${partition}`
    const file = this.#host.disk.get(key) ?? new StoredLog()
    this.#host.disk.set(key, file)
    this.#files.set(log, file)
    return file
  }

  onAppended(batch: Batch): void {
    const { log, offset } = batch
    // Readers find it in the file.
    log.tail!.shift()
    const stored = new StoredBatch(arena, offset)
    const file = this.fileOf(log)
    if (file.batches.length === 0 && file.startOffset < stored.baseOffset) file.startOffset = log.logStartOffset
    file.batches.push(stored)
    this.appendedBatches++
    this.#queue.push({ log, batch, stored, isDirect: log.isDirect, onSynced: null })
  }

  beginEpoch(log: PartitionLog): void {
    const { endOffset } = log
    const { leaderEpoch } = log.partition
    if (!log.beginEpoch() || endOffset === 0) return
    this.#write(log, () => {
      this.fileOf(log).lastEpoch = [leaderEpoch, endOffset]
    })
  }

  /** Nothing waits for the disk. */
  get isIdle(): boolean {
    return !this.#isBusy && this.#queue.length === 0
  }

  /** Flushes the log for a clean shutdown. The storage must be idle. */
  close(log: PartitionLog): void {
    this.#flush(log)
    this.fileOf(log).highWatermark = log.highWatermark
  }

  /** Once a tick. */
  run(): void {
    if (this.#isBusy || this.#queue.length === 0) return
    this.#isBusy = true
    const group = this.#queue
    this.#queue = []
    this.#host.later(this.#host.diskMs(), () => this.#onWritten(group))
  }

  /** The system writes back what it has of direct logs, and a checkpoint remembers how far all are committed. */
  checkpoint(logs: Iterable<PartitionLog>): void {
    for (const log of logs) {
      const file = this.fileOf(log)
      if (log.isDirect && this.isIdle) this.#flush(log)
      file.highWatermark = Math.min(log.highWatermark, file.syncedEnd)
    }
  }

  // --- changes of a follower's log ------ ----------------------------------------------------------------------------

  truncate(log: PartitionLog, offset: number): Promise<number> {
    if (offset >= log.endOffset) return Promise.resolve(log.endOffset)
    return this.#change(log, () => {
      if (offset < log.logStartOffset) this.#truncateFully(log, offset)
      else this.#truncateTo(log, offset)
    })
  }

  truncateFully(log: PartitionLog, offset: number): Promise<number> {
    return this.#change(log, () => this.#truncateFully(log, offset))
  }

  advanceStart(log: PartitionLog, offset: number): Promise<void> {
    if (offset > log.endOffset) return this.truncateFully(log, offset).then(() => undefined)
    return new Promise((resolve) => {
      this.#write(log, () => {
        if (!log.isClosed && !log.isTruncating && offset > log.logStartOffset) {
          this.#flush(log)
          log.advanceLocalStart(offset)
          log.takeObsolete()
          this.fileOf(log).advanceStart(offset)
        }
        resolve()
        this.#host.settle()
      })
    })
  }

  /** Resolves when all that was appended before is written. */
  whenWritten(log: PartitionLog): Promise<void> {
    return this.#after(log, () => undefined)
  }

  sync(log: PartitionLog): Promise<void> {
    return this.#after(log, () => {
      if (!log.isClosed) this.#flush(log)
    })
  }

  #after(log: PartitionLog, action: () => void): Promise<void> {
    return new Promise((resolve) => {
      this.#write(log, () => {
        action()
        resolve()
        this.#host.settle()
      })
    })
  }

  /** Nothing is appended meanwhile. */
  #change(log: PartitionLog, change: () => void): Promise<number> {
    log.beginTruncation()
    return new Promise((resolve) => {
      this.#write(log, () => {
        if (!log.isClosed) {
          this.#flush(log)
          log.goJournaled()
          this.#host.onTruncated()
          change()
        }
        log.endTruncation()
        resolve(log.endOffset)
        this.#host.settle()
        this.#host.later(CHECKPOINT_MS, () => {
          if (!log.isClosed && !log.isDirect && log.wantsDirect) log.goDirect()
        })
      })
    })
  }

  #truncateTo(log: PartitionLog, offset: number): void {
    const file = this.fileOf(log)
    const end = file.batches[file.indexOf(offset)]!.baseOffset
    if (end < log.logStartOffset) {
      this.#truncateFully(log, end)
      return
    }
    const segment = new Segment(log.identity, log.segmentOf(end).baseOffset, 0)
    log.truncateTo(end, segment, log.producers === null ? null : file.producersAt(end))
    file.truncateTo(end)
  }

  #truncateFully(log: PartitionLog, offset: number): void {
    log.truncateFullyAt(offset)
    this.fileOf(log).restartAt(offset)
  }

  // --- journal writes -----------------------------------------------------------------------------------------------

  #write(log: PartitionLog, onSynced: () => void): void {
    this.#queue.push({ log, batch: null, stored: null, isDirect: false, onSynced })
    // It may be outside of a tick.
    this.#host.later(0, () => undefined)
  }

  #onWritten(group: readonly Entry[]): void {
    for (const { log, batch, stored, isDirect } of group) {
      if (batch === null) continue
      const file = this.fileOf(log)
      file.writtenCount = Math.max(file.writtenCount, file.batches.indexOf(stored!) + 1)
      if (!isDirect) this.#progress.onWritten(batch)
      else if (!log.isClosed) {
        log.advanceWritten(batch.nextOffset)
        log.commit()
      }
    }
    if (group.every(({ isDirect }) => isDirect)) this.#isBusy = false
    else this.#host.later(this.#host.diskMs(), () => this.#onSynced(group))
  }

  #onSynced(group: readonly Entry[]): void {
    for (const { log, batch, stored, isDirect } of group) {
      if (batch === null || isDirect) continue
      const file = this.fileOf(log)
      file.syncedCount = Math.max(file.syncedCount, file.batches.indexOf(stored!) + 1)
      this.#progress.onDurable(batch)
    }
    this.#progress.onWriteDurable(0)
    for (const { onSynced } of group) onSynced?.()
    this.#isBusy = false
  }

  /** Fsyncs everything that is written. */
  #flush(log: PartitionLog): void {
    const file = this.fileOf(log)
    file.syncedCount = file.writtenCount
    if (log.writtenOffset <= log.durableOffset) return
    log.advanceDurable(log.writtenOffset)
    log.commit()
  }
}
