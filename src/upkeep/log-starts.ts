// Logs that begin later from now on: of DeleteRecords, and of retention.
//
// Owner: the shard. In order: what goes is drained, so that the journal need not have it; the new start is durable in the
// journal, and in that moment the log begins there; then segments of which nothing is left go. So recovery, which knows the
// starts, never misses a segment that it needs, and brings nothing back.

import { forEachLimited } from '../lib/limited.ts'
import { ENTRY_LOG_START } from '../log/entry-kinds.ts'
import type { PartitionLog } from '../log/partition-log.ts'
import type { LogManager } from '../storage/log-manager.ts'
import type { Drainer } from '../storage/write/drainer.ts'
import type { JournalEntryWriter } from '../storage/write/journal-entry-writer.ts'

/** Logs that are drained, or whose files are removed, at a time. */
const AT_ONCE = 8

export interface NewLogStart {
  readonly log: PartitionLog
  /** The records before it were committed, even if this replica did not know that, or never had them. */
  readonly offset: number
}

export interface LogStartsOptions {
  manager: LogManager
  drainer: Drainer
  records: JournalEntryWriter
  /** Empties a log, which begins at the offset then. */
  restart: (log: PartitionLog, offset: number) => Promise<unknown>
}

export class LogStarts {
  readonly #options: LogStartsOptions

  constructor(options: LogStartsOptions) {
    this.#options = options
  }

  /** Resolves when nothing of before is left, but for who reads it. A log that is closed meanwhile is passed over. */
  async advance(starts: readonly NewLogStart[]): Promise<void> {
    const { drainer, manager, records, restart } = this.#options
    await forEachLimited(starts, AT_ONCE, async ({ log, offset }) => {
      if (offset > log.endOffset) await restart(log, offset)
      // A direct log is synced when its topic says so, and what the kernel has of it may go.
      if (offset > log.drainedOffset) await log.durable(offset)
      await drainer.drainTo(log, offset)
    })
    const mayBegin = ({ isClosed, isTruncating, isMoving }: PartitionLog) => !isClosed && !isTruncating && !isMoving
    const later = starts.filter(({ log, offset }) => mayBegin(log) && offset > log.logStartOffset)
    // All of them in one group of the journal, or a few.
    await Promise.all(
      later.map(({ log, offset }) =>
        records.write(log, ENTRY_LOG_START, offset, () => {
          if (!log.isClosed) log.advanceLogStart(offset)
        }),
      ),
    )
    await forEachLimited(starts, AT_ONCE, async ({ log }) => {
      if (!log.isClosed) await manager.removeObsolete(log)
    })
  }
}
