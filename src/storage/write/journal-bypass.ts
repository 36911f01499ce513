// Lets durable logs bypass the journal, as the shard's `BypassChoice` says: their batches go straight to the segment, which is synced for
// them alone.
//
// Owner: the shard. A log follows the choice at its next sync.
import type { PartitionLog } from '../../log/partition-log.ts'
import { BypassChoice } from './bypass-choice.ts'

export class JournalBypass {
  readonly choice = new BypassChoice()
  readonly #onChanged: () => void

  /** `onChanged`: a log shall change between journaled and direct, which the next checkpoint lets it do. */
  constructor(onChanged: () => void) {
    this.#onChanged = onChanged
  }

  /** A sync has carried so many bytes of the log: the journal's sync, or the segment's. */
  onSynced(log: PartitionLog, bytes: number): void {
    if (!log.config.durable) return
    const { writes } = log
    const bytesASync = writes.averageSync(bytes)
    this.choice.onSynced(bytes, bytesASync, log.isDirect)
    const isStreaming = this.choice.admits(bytesASync, writes.isStreaming)
    if (isStreaming === writes.isStreaming) return
    log.beforeRowChange()
    writes.stream(isStreaming)
    this.#onChanged()
  }
}
