// Writes control records to the journal. They say where a log begins since records were deleted, where it was cut, where a leader
// epoch began, and how far its segments are synced.
//
// Owner: the shard. `apply` is called in the moment in which the record is known to be durable. So each row of a checkpoint has either
// been taken before, and the record is replayed on top, or has the change already.
import type { Journal } from '../../journal/journal.ts'
import type { Pool } from '../../lib/pool.ts'
import type { Batch } from '../../log/batch.ts'
import type { PartitionLog } from '../../log/partition-log.ts'

export interface JournalEntryWriterOptions {
  journal: () => Journal
  batches: Pool<Batch>
  /** Has the journal look soon. */
  wake: () => void
}

export class JournalEntryWriter {
  readonly #options: JournalEntryWriterOptions

  constructor(options: JournalEntryWriterOptions) {
    this.#options = options
  }

  /** `kind` is an ENTRY_ constant of log/entry-kinds.ts. Resolves once the record is durable and applied. */
  write(log: PartitionLog, kind: number, offset: number, apply: () => void, leaderEpoch = 0): Promise<void> {
    const { journal, batches, wake } = this.#options
    return new Promise((resolve) => {
      const record = batches.take()
      record.log = log
      record.kind = kind
      record.baseOffset = offset
      record.nextOffset = offset
      record.length = 0
      record.leaderEpoch = leaderEpoch
      record.crc = 0
      record.onDurable = () => {
        apply()
        record.clear()
        batches.give(record)
        resolve()
      }
      journal().enqueue(record)
      wake()
    })
  }
}
