// The newest batches of a journaled log, which neither the journal nor a segment write has taken yet.
//
// Owner: the shard. storage/shard-storage/write/commits.ts fills and empties it. The batches are linked by their
// `next`.
import type { AppendedBatch } from './appended-batch.ts'

export class WaitingBatches<Log> {
  first: AppendedBatch<Log> | null = null
  last: AppendedBatch<Log> | null = null
  bytes = 0
  longestBytes = 0
  /** The log is being written once, or waits for that. None of its batches goes inline meanwhile. */
  isChosen = false
  /** The size of the log's last write if that was written once, else 0. */
  lastOnceBytes = 0

  add(batch: AppendedBatch<Log>): void {
    if (this.last === null) this.first = batch
    else this.last.next = batch
    this.last = batch
    this.bytes += batch.length
    if (batch.length > this.longestBytes) this.longestBytes = batch.length
  }

  /** Forgets the batches, because a write has taken them. */
  clear(): void {
    this.first = null
    this.last = null
    this.bytes = 0
    this.longestBytes = 0
  }
}
