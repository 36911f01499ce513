// The current state of a shard, for metrics and the health check. server/net/frame-loop.ts fills it in.

import type { DamageReport } from '../../../base/model/damage.ts'
import type { RejectedMarker } from '../../../groups/coordinator/transactions/contract.ts'
import type { QueueNotice } from '../../../groups/share/contract.ts'
import type { CleaningState } from '../../../storage/upkeep/cleaning.ts'
import type { HeldState } from '../../../storage/upkeep/retention-holds.ts'
import type { HeldPartition } from '../transactions/hanging-transactions.ts'

export interface ShardState {
  /** The open connections by listener number. A listener without connections has no entry. */
  connections: number[]
  requestsInFlight: number
  arenaHeldBytes: number
  groupHeldBytes: number
  /** The wall clock has jumped, and time-based retention does not trust it. */
  isRetentionHeld: boolean
  heldForGroups: HeldState
  /** Produce requests are rejected for lack of disk space. */
  isDiskFull: boolean
  hasLogs: boolean
  cleaning: CleaningState
  damage: DamageReport
  /** A long list is truncated. */
  queueNotices: readonly QueueNotice[]
  /** The transaction markers that a partition rejects. A long list is truncated. */
  rejectedMarkers: readonly RejectedMarker[]
  /** The partitions where a long or hanging transaction blocks read_committed consumers. A long list is truncated. */
  heldPartitions: readonly HeldPartition[]
}
