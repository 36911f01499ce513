// Passes the journal's progress on to the logs and to the requests that wait for them.
//
// Owner: the shard. The journal calls it for each write.
import type { Journal, JournalListener } from '../../journal/journal.ts'
import { List } from '../../lib/list.ts'
import type { Batch } from '../../log/batch.ts'
import { isBatchEntry } from '../../log/entry-kinds.ts'
import type { PartitionLog } from '../../log/partition-log.ts'
import { COUNTER, type Counters } from '../../observe/counters.ts'
import { HISTOGRAM, type Histograms, type TickClock } from '../../observe/histograms.ts'
import type { Drainer } from './drainer.ts'
import type { JournalBypass } from './journal-bypass.ts'

export interface JournalProgressOptions {
  journal: () => Journal
  drainer: Drainer
  bypass: JournalBypass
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
    const { waiter, log } = batch
    // An entry without a batch may name an offset that the log does not have.
    if (isBatchEntry(batch.kind)) log.advanceWritten(batch.nextOffset)
    batch.waiter = null
    waiter?.onWritten()
  }

  onDurable(batch: Batch): void {
    const { bypass, histograms, tick } = this.#options
    const { log } = batch
    histograms.observe(HISTOGRAM.append, batch.acceptedAt, this.#writeStartedAt)
    histograms.observe(HISTOGRAM.sync, this.#writeStartedAt, tick.micros)
    bypass.choice.onWaited((tick.micros - batch.acceptedAt) | 0)
    log.advanceDurable(batch.nextOffset)
    this.#bytes += batch.length
    log.writes.addJournalBytes(batch.length)
    if (this.#touched.count === 0 || this.#touched.at(this.#touched.count - 1) !== log) this.#touched.push(log)
  }

  onWriteDurable(): void {
    const { journal, drainer, bypass, counters, histograms, tick, onWriteDurable } = this.#options
    drainer.pace.onJournalWrite(this.#bytes)
    bypass.choice.onJournalWrite(this.#bytes, (tick.micros - this.#writeStartedAt) | 0)
    this.#bytes = 0
    for (let i = 0; i < this.#touched.count; i++) {
      const log = this.#touched.at(i)
      log.commit()
      drainer.onDurable(log)
      // A log that appears more than once is counted the first time.
      const { journalBytes } = log.writes
      if (journalBytes > 0 && !log.isDirect) bypass.onSynced(log, journalBytes)
      log.writes.clearJournalBytes()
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
