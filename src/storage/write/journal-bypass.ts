// Lets durable logs bypass the journal, as the shard's `BypassChoice` decides. Their batches go straight to the
// segment, which gets its own fsync.
//
// Owner: the shard. A log follows the choice at its next fsync.
import type { PartitionLog } from '../../log/partition-log.ts'
import { BypassChoice } from './bypass-choice.ts'

export class JournalBypass {
  readonly choice = new BypassChoice()
  readonly #onChanged: (log: PartitionLog) => void

  /** `onChanged` is called when a log should switch between journaled and direct. */
  constructor(onChanged: (log: PartitionLog) => void) {
    this.#onChanged = onChanged
  }

  /** Counts bytes of the log that one fsync has covered, be it the journal's or the segment's. */
  onSynced(log: PartitionLog, bytes: number): void {
    if (!log.config.durable) return
    const { writes } = log
    const bytesPerSync = writes.averageSync(bytes)
    this.choice.onSynced(bytes, bytesPerSync, log.isDirect)
    const isStreaming = this.choice.admits(bytesPerSync, writes.isStreaming)
    if (isStreaming === writes.isStreaming) return
    log.beforeRowChange()
    writes.stream(isStreaming)
    this.#onChanged(log)
  }
}
