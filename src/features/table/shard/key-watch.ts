// The policy of one log that tables write to: it notes each appended key and id, whoever has sent it, and whether it
// is committed or not.
//
// Owner: the shard.
// Invariant: what it knows counts only while it has seen every append of the leader's epoch since its own start.
import type { LogPolicy, OfferedBatch } from '../../../storage/log/log-policy.ts'
import type { PartitionLog } from '../../../storage/log/partition-log.ts'
import { type Condition, hasBit } from '../model/condition.ts'
import { RecentWrites } from './recent-writes.ts'
import { NO_HASH, type RecordHashes } from './record-hashes.ts'

/** The watches of a shard share these. */
export interface WatchTools {
  readonly hashes: RecordHashes
  /** A watch remembers at least this many keys and ids. */
  readonly keptCount: number
}

export class KeyWatch implements LogPolicy<PartitionLog> {
  /** The time of the last condition. */
  usedMs = 0
  readonly #tools: WatchTools
  #writes = new RecentWrites(0)
  #endOffset = -1
  #leaderEpoch = -1

  constructor(tools: WatchTools) {
    this.#tools = tools
  }

  /** Returns false if a record from the condition's offset on has a key or an id of the batch, or may have. */
  allows(log: PartitionLog, batch: OfferedBatch, { fromOffset, checkedKeys }: Condition): boolean {
    this.#continueAt(log, log.endOffset)
    if (fromOffset === log.endOffset) return true

    const { hashes } = this.#tools
    try {
      hashes.reset(batch.bytes())
      for (let index = 0; hashes.next(); index++) {
        // A record with the same id has the same key too.
        const hash = hasBit(checkedKeys, index) ? hashes.keyHash : hashes.idHash
        if (hash !== NO_HASH && this.#writes.mayBeWritten(hash, fromOffset)) return false
      }
      return true
    } catch {
      return false
    }
  }

  onAppended(log: PartitionLog, batch: OfferedBatch): void {
    const baseOffset = log.endOffset - batch.recordCount
    this.#continueAt(log, baseOffset)
    this.#endOffset = log.endOffset
    if (batch.isMarker) return

    const { hashes, keptCount } = this.#tools
    try {
      hashes.reset(batch.bytes())
      for (let offset = baseOffset; hashes.next(); offset++) {
        if (hashes.keyHash !== NO_HASH) this.#writes.add(hashes.keyHash, offset, keptCount)
        if (hashes.idHash !== NO_HASH) this.#writes.add(hashes.idHash, offset, keptCount)
      }
    } catch {
      // A batch that cannot be read here may have any key.
      this.#writes = new RecentWrites(log.endOffset)
    }
  }

  /** Forgets everything, unless the last batch that it has seen ends at `offset`, in this leadership. */
  #continueAt({ partition }: PartitionLog, offset: number): void {
    if (offset === this.#endOffset && partition.leaderEpoch === this.#leaderEpoch) return
    this.#writes = new RecentWrites(offset)
    this.#endOffset = offset
    this.#leaderEpoch = partition.leaderEpoch
  }
}
