// Writes the journal entries that have no batch: a new log start offset, a truncation, the start of a leader epoch, or
// a reference to batches that were written once.
//
// Owner: the shard. `apply` is called at the moment when the entry is known to be durable. So a checkpoint row was
// either taken earlier, and the entry is replayed on top of it, or already has the change.
import type { Journal } from '../../journal/journal.ts'
import type { Pool } from '../../lib/pool.ts'
import type { Batch } from '../../log/batch.ts'
import type { PartitionLog } from '../../log/partition-log.ts'

export interface JournalEntryWriterOptions {
  journal: () => Journal
  batches: Pool<Batch>
  /** Schedules a tick, in which the journal starts its next write. */
  wake: () => void
}

export class JournalEntryWriter {
  readonly #options: JournalEntryWriterOptions

  constructor(options: JournalEntryWriterOptions) {
    this.#options = options
  }

  /** `kind` is an ENTRY_ constant of log/entry-kinds.ts. Resolves once the entry is durable and applied. */
  write(log: PartitionLog, kind: number, offset: number, apply: () => void, leaderEpoch = 0): Promise<void> {
    const { journal, batches, wake } = this.#options
    return new Promise((resolve) => {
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
        resolve()
      }
      journal().enqueue(entry)
      wake()
    })
  }
}
