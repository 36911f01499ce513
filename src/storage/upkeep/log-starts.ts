// Advances log start offsets, for DeleteRecords and retention.
//
// Owner: the shard. First the records to delete are drained, so that the journal need not keep them. Then the new start
// offset is made durable in the journal, and takes effect at that moment. Last, the segments before it are deleted. So
// recovery, which knows the start offsets, never misses a segment that it needs, and brings no deleted record back.
// A tiered log stores its start in its own file before all that: see `Tier.advanceStart`.

import { forEachLimited } from '../../base/lib/limited.ts'
import { ENTRY_LOG_START } from '../log/entry-kinds.ts'
import type { PartitionLog } from '../log/partition-log.ts'
import type { LogManager } from '../shard-storage/log-manager.ts'
import type { Drainer } from '../shard-storage/write/drainer.ts'
import type { JournalEntryWriter } from '../shard-storage/write/journal-entry-writer.ts'

/** The number of logs that are drained, or lose their files, concurrently. */
const AT_ONCE = 8

export interface NewLogStart {
  readonly log: PartitionLog
  /** The records before it were committed, even if this replica did not know that, or never had them. */
  readonly offset: number
}

export interface LogStartsOptions {
  advanceTierStart: (log: PartitionLog, offset: number) => Promise<void>
  manager: LogManager
  drainer: Drainer
  entries: JournalEntryWriter
  /** Empties a log and starts it at `offset`. */
  truncateFully: (log: PartitionLog, offset: number) => Promise<unknown>
}

export class LogStarts {
  readonly #options: LogStartsOptions

  constructor(options: LogStartsOptions) {
    this.#options = options
  }

  /**
   * Resolves when the deleted segments are gone, except for readers that hold them. Logs that close meanwhile are
   * skipped.
   */
  async advance(starts: readonly NewLogStart[]): Promise<void> {
    if (starts.some(({ log }) => log.tier !== null))
      await forEachLimited(starts, AT_ONCE, ({ log, offset }) => this.#options.advanceTierStart(log, offset))
    await this.advanceLocal(starts)
  }

  truncateFully(log: PartitionLog, offset: number): Promise<unknown> {
    return this.#options.truncateFully(log, offset)
  }

  /** Removes records from this disk only. */
  async advanceLocal(starts: readonly NewLogStart[]): Promise<void> {
    const { drainer, manager, entries, truncateFully } = this.#options
    await forEachLimited(starts, AT_ONCE, async ({ log, offset }) => {
      if (offset > log.endOffset) await truncateFully(log, offset)
      // A direct log is otherwise fsynced only as its topic's flush settings say, and could lose what is in the page
      // cache.
      if (offset > log.drainedOffset) await log.durable(offset)
      await drainer.drainTo(log, offset)
    })
    const mayBegin = ({ isClosed, isTruncating, isMoving }: PartitionLog) => !isClosed && !isTruncating && !isMoving
    const later = starts.filter(({ log, offset }) => mayBegin(log) && offset > log.localStartOffset)
    // All entries share one journal write, or a few.
    await Promise.all(
      later.map(({ log, offset }) =>
        entries.write(log, ENTRY_LOG_START, offset, () => {
          if (!log.isClosed) log.advanceLocalStart(offset)
        }),
      ),
    )
    await forEachLimited(starts, AT_ONCE, async ({ log }) => {
      if (!log.isClosed) await manager.removeObsolete(log)
    })
  }
}
