// Defines the state from which a `PartitionLog` is opened.
import type { LeaderEpochs } from '../../cluster/replication/leader-epochs.ts'
import type { Arrivals } from './arrivals.ts'
import type { Damage } from './damage.ts'
import type { ProducerState } from './producers/producer-state.ts'
import type { Transactions } from './producers/transactions.ts'
import type { Segment } from './segment/segment.ts'
import type { StoredTier } from './tier-state.ts'

/** Recovery has found the log in this state on disk. */
export interface RecoveredLog {
  leaderEpoch: number
  /** The first offset on this disk, as in checkpoints and journal entries. */
  logStartOffset: number
  endOffset: number
  segments: Segment[]
  leaderEpochs: LeaderEpochs
  producers: ProducerState | null
  transactions: Transactions | null
  /** See `PartitionLog`. */
  isSparse?: boolean
  wasCompacted?: boolean
  /** Only a log from another shard has them. */
  arrivals?: Arrivals
  tier?: StoredTier
  /** There was no directory in which to store the tier's state anew. */
  lacksTierFile?: boolean
  damage?: Damage
}
