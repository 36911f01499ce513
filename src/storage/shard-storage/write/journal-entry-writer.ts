// Writes the journal entries that have no batch: a new log start offset, a truncation, the start of a leader epoch, or
// an intent or a reference for batches that are written once.
//
// Owner: the shard. `apply` is called at the moment when the entry is known to be durable. So a checkpoint row was
// either taken earlier, and the entry is replayed on top of it, or already has the change.

import { List } from '../../../base/lib/list.ts'
import type { Pool } from '../../../base/lib/pool.ts'
import type { Journal } from '../../journal/journal.ts'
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
  /** Entries that wait for a journal write which is needed anyway, oldest first. */
  readonly #deferred = new List<Batch>()

  constructor(options: JournalEntryWriterOptions) {
    this.#options = options
  }

  get hasDeferred(): boolean {
    return this.#deferred.count > 0
  }

  /** `kind` is an ENTRY_ constant of storage/log/entry-kinds.ts. Resolves once the entry is durable and applied. */
  write(log: PartitionLog, kind: number, offset: number, apply: () => void, leaderEpoch = 0): Promise<void> {
    return new Promise((resolve) => {
      const onDurable = (): void => {
        apply()
        resolve()
      }
      this.defer(log, kind, offset, onDurable, leaderEpoch)
      this.flush()
    })
  }

  /** Like `write`, but the entry waits until the next entry is written, or until `flush`. */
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
    this.#deferred.push(entry)
  }

  /** Hands the deferred entries to the journal. */
  flush(): void {
    if (!this.hasDeferred) return
    const { journal, wake } = this.#options
    for (let i = 0; i < this.#deferred.count; i++) journal().enqueue(this.#deferred.at(i))
    this.#deferred.clear()
    wake()
  }
}
