// Tells logs what the journal has written and synced of them, and those who wait for it.
//
// Owner: the shard. The journal calls it, group by group.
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
  /** The journal has synced what it had of some logs. */
  onGroupDurable: () => void
  onFileFull: () => void
  onFailure: (error: Error) => void
}

export class JournalProgress implements JournalListener {
  readonly #options: JournalProgressOptions
  /** Logs of which the group that was synced has batches. One may be there more than once. */
  readonly #touched = new List<PartitionLog>()
  #groupStartedAt = 0

  constructor(options: JournalProgressOptions) {
    this.#options = options
  }

  onGroupStarted(): void {
    this.#groupStartedAt = this.#options.tick.micros
  }

  onWritten(batch: Batch): void {
    const { waiter, log } = batch
    // A control record may name an offset that the log does not have.
    if (isBatchEntry(batch.kind)) log.advanceWritten(batch.nextOffset)
    batch.waiter = null
    waiter?.onWritten()
  }

  onDurable(batch: Batch): void {
    const { histograms, tick } = this.#options
    const { log } = batch
    histograms.observe(HISTOGRAM.append, batch.acceptedAt, this.#groupStartedAt)
    histograms.observe(HISTOGRAM.sync, this.#groupStartedAt, tick.micros)
    log.advanceDurable(batch.nextOffset)
    log.writes.addGroupBytes(batch.length)
    if (this.#touched.count === 0 || this.#touched.at(this.#touched.count - 1) !== log) this.#touched.push(log)
  }

  onGroupDurable(): void {
    const { journal, drainer, bypass, counters, histograms, tick, onGroupDurable } = this.#options
    for (let i = 0; i < this.#touched.count; i++) {
      const log = this.#touched.at(i)
      log.commit()
      drainer.onDurable(log)
      // A log that is there more than once is counted with the first.
      const { groupBytes } = log.writes
      if (groupBytes > 0 && !log.isDirect) bypass.onSynced(log, groupBytes)
      log.writes.clearGroupBytes()
    }
    this.#touched.clear()
    histograms.observe(HISTOGRAM.journalSync, this.#groupStartedAt, tick.micros)
    counters.set(COUNTER.journalGroups, journal().groupsSynced)
    counters.set(COUNTER.journalBytes, journal().bytesWritten)
    onGroupDurable()
  }

  onFileFull(): void {
    this.#options.onFileFull()
  }

  onFailure(error: Error): void {
    this.#options.onFailure(error)
  }
}
