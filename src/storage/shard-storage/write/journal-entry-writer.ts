// Writes the journal entries that have no batch: a new log start offset, a truncation, the start of a leader epoch, the
// first eviction of a tiered log, or an intent or a reference for batches that are written once (commits.ts).
// journal-entries.ts reads them back at startup.
//
// Such an entry describes a change to a log. The caller passes a function, `apply`, that makes the change in memory.
//
// Owner: the shard.
//
// Invariants:
// - `apply` is called synchronously at the moment when the entry is known to be durable, and not after an await. So a
//   checkpoint's row for the log was either taken earlier, and recovery replays the entry on top of it, or it has the
//   change already. No row can fall in between.
// - The journal gets the entries in the order of the calls, whether they were deferred or not.

import { List } from '../../../base/lib/list.ts'
import type { Pool } from '../../../base/lib/pool.ts'
import type { Journal } from '../../journal/journal.ts'
import type { Batch } from '../../log/batch.ts'
import type { PartitionLog } from '../../log/partition-log.ts'

export interface JournalEntryWriterOptions {
  /** It is a function because the journal is opened only after recovery. */
  journal: () => Journal
  /** The journal's queue consists of `Batch` objects, so an entry is a pooled one without bytes. */
  batches: Pool<Batch>
  /** Schedules a tick, in which the journal starts its next write. */
  wake: () => void
}

export class JournalEntryWriter {
  readonly #options: JournalEntryWriterOptions
  /** The entries that the journal has not been given yet, oldest first. */
  readonly #deferredEntries = new List<Batch>()

  constructor(options: JournalEntryWriterOptions) {
    this.#options = options
  }

  get hasDeferred(): boolean {
    return this.#deferredEntries.count > 0
  }

  /**
   * Puts an entry into the journal's next write, and resolves once it is durable and applied. `kind` is an ENTRY_
   * constant of storage/log/entry-kinds.ts.
   */
  write(log: PartitionLog, kind: number, offset: number, apply: () => void, leaderEpoch = 0): Promise<void> {
    return new Promise((resolve) => {
      const applyAndResolve = (): void => {
        apply()
        resolve()
      }
      this.defer(log, kind, offset, applyAndResolve, leaderEpoch)
      this.flush()
    })
  }

  /**
   * Keeps an entry until the next `write` or `flush`. An entry for which nobody waits can then share a journal write
   * that is needed anyway, and costs no fsync of its own.
   */
  defer(log: PartitionLog, kind: number, offset: number, apply: () => void, leaderEpoch = 0): void {
    const { batches } = this.#options
    const entry = batches.take()
    entry.log = log
    entry.kind = kind
    entry.baseOffset = offset
    entry.nextOffset = offset
    entry.length = 0
    entry.leaderEpoch = leaderEpoch
    entry.crc = 0
    entry.onDurable = () => {
      apply()
      entry.clear()
      batches.give(entry)
    }

    this.#deferredEntries.push(entry)
  }

  /** Hands the deferred entries to the journal. It does not wait for their write. */
  flush(): void {
    if (!this.hasDeferred) return

    const { journal, wake } = this.#options
    for (let i = 0; i < this.#deferredEntries.count; i++) journal().enqueue(this.#deferredEntries.at(i))
    this.#deferredEntries.clear()
    wake()
  }
}
