// Passes the progress of the journal's writes on to the logs, which lets their producers be acknowledged. This is the
// last step of a produce request whose batch went into the journal inline (commits.ts).
//
// The journal calls this listener for each of its writes, in this order:
//
// 1. `onWriteStarted`.
// 2. `onWritten` for each entry, when the kernel has the write. That is enough for acks=1.
// 3. `onDurable` for each batch, when the write is fsynced.
// 4. `onWriteDurable`, once. Only now do the logs tell their partitions, so that a high watermark moves once for all
//    the batches of the write. acks=all waits for that.
//
// Owner: the shard. This is the path of every batch, and must not allocate.

import { List } from '../../../base/lib/list.ts'
import { COUNTER, type Counters } from '../../../base/observe/counters.ts'
import { HISTOGRAM, type Histograms, type TickClock } from '../../../base/observe/histograms.ts'
import type { Journal, JournalListener } from '../../journal/journal.ts'
import type { Batch } from '../../log/batch.ts'
import { isBatchEntry } from '../../log/entry-kinds.ts'
import type { PartitionLog } from '../../log/partition-log.ts'
import type { Drainer } from './drainer.ts'
import type { OnceThreshold } from './once-threshold.ts'

export interface JournalProgressOptions {
  journal: () => Journal
  drainer: Drainer
  threshold: OnceThreshold
  counters: Counters
  histograms: Histograms
  tick: TickClock
  /** Called after a journal write is fsynced and its logs are updated. */
  onWriteDurable: () => void
  /** Called when the journal has filled one of its files. */
  onFileFull: () => void
  onFailure: (error: Error) => void
}

export class JournalProgress implements JournalListener {
  readonly #options: JournalProgressOptions
  /**
   * The logs with batches in the write that was just fsynced. A log's batches usually follow each other, so only
   * adjacent repeats are left out. Another repeat does no harm.
   */
  readonly #logsInWrite = new List<PartitionLog>()
  /** A reading of the tick's clock. */
  #writeStartedAtMicros = 0
  /** The bytes of the batches in the write that was just fsynced. */
  #bytesInWrite = 0

  constructor(options: JournalProgressOptions) {
    this.#options = options
  }

  onWriteStarted(): void {
    this.#writeStartedAtMicros = this.#options.tick.micros
  }

  onWritten(batch: Batch): void {
    // An entry without a batch may name an offset that the log does not have.
    if (isBatchEntry(batch.kind)) batch.log.advanceWritten(batch.nextOffset)
  }

  onDurable(batch: Batch): void {
    const { histograms, tick } = this.#options
    const { log } = batch
    histograms.observe(HISTOGRAM.append, batch.acceptedAt, this.#writeStartedAtMicros)
    histograms.observe(HISTOGRAM.sync, this.#writeStartedAtMicros, tick.micros)

    log.advanceDurable(batch.nextOffset)
    this.#bytesInWrite += batch.length

    const logs = this.#logsInWrite
    const isRepeat = logs.count > 0 && logs.at(logs.count - 1) === log
    if (!isRepeat) logs.push(log)
  }

  /** `diskMicros` is the time that the disk took for the write and its fsync. */
  onWriteDurable(diskMicros: number): void {
    const { journal, drainer, threshold, counters, histograms, tick, onWriteDurable } = this.#options
    drainer.pace.onJournalWrite(this.#bytesInWrite)
    threshold.onJournalWrite(this.#bytesInWrite, diskMicros)
    this.#bytesInWrite = 0

    for (let i = 0; i < this.#logsInWrite.count; i++) {
      const log = this.#logsInWrite.at(i)
      log.commit()
      drainer.onDurable(log)
    }
    this.#logsInWrite.clear()

    histograms.observe(HISTOGRAM.journalSync, this.#writeStartedAtMicros, tick.micros)
    counters.setTotal(COUNTER.journalGroups, journal().writesSynced)
    counters.setTotal(COUNTER.journalBytes, journal().bytesWritten)
    onWriteDurable()
  }

  onFileFull(): void {
    this.#options.onFileFull()
  }

  onFailure(error: Error): void {
    this.#options.onFailure(error)
  }
}
