// Passes the journal's progress on to the logs and to the requests that wait for them.
//
// Owner: the shard. The journal calls it for each write.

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
  onFileFull: () => void
  onFailure: (error: Error) => void
}

export class JournalProgress implements JournalListener {
  readonly #options: JournalProgressOptions
  /** The logs with batches in the write that was fsynced. A log may appear more than once. */
  readonly #touched = new List<PartitionLog>()
  #writeStartedAt = 0
  #bytes = 0

  constructor(options: JournalProgressOptions) {
    this.#options = options
  }

  onWriteStarted(): void {
    this.#writeStartedAt = this.#options.tick.micros
  }

  onWritten(batch: Batch): void {
    // An entry without a batch may name an offset that the log does not have.
    if (isBatchEntry(batch.kind)) batch.log.advanceWritten(batch.nextOffset)
  }

  onDurable(batch: Batch): void {
    const { histograms, tick } = this.#options
    const { log } = batch
    histograms.observe(HISTOGRAM.append, batch.acceptedAt, this.#writeStartedAt)
    histograms.observe(HISTOGRAM.sync, this.#writeStartedAt, tick.micros)
    log.advanceDurable(batch.nextOffset)
    this.#bytes += batch.length
    if (this.#touched.count === 0 || this.#touched.at(this.#touched.count - 1) !== log) this.#touched.push(log)
  }

  onWriteDurable(diskMicros: number): void {
    const { journal, drainer, threshold, counters, histograms, tick, onWriteDurable } = this.#options
    drainer.pace.onJournalWrite(this.#bytes)
    threshold.onJournalWrite(this.#bytes, diskMicros)
    this.#bytes = 0
    for (let i = 0; i < this.#touched.count; i++) {
      const log = this.#touched.at(i)
      log.commit()
      drainer.onDurable(log)
    }
    this.#touched.clear()
    histograms.observe(HISTOGRAM.journalSync, this.#writeStartedAt, tick.micros)
    counters.set(COUNTER.journalGroups, journal().writesSynced)
    counters.set(COUNTER.journalBytes, journal().bytesWritten)
    onWriteDurable()
  }

  onFileFull(): void {
    this.#options.onFileFull()
  }

  onFailure(error: Error): void {
    this.#options.onFailure(error)
  }
}
