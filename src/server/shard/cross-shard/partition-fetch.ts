// The request and the response for one partition of a fetch. They have the same shape on this shard and in a ring
// message.
import type { FetchIsolation } from '../../../storage/log/read/commit-limit.ts'

/** A fetch of one partition. */
export interface PartitionFetch {
  readonly fetchOffset: number
  readonly currentLeaderEpoch: number
  readonly lastFetchedEpoch: number
  readonly isolation: FetchIsolation
  /** False for a consumer that may fetch from a follower (KIP-392). */
  readonly mustLead: boolean
  /** False if the fetch has waited, and reads again. */
  readonly isFirstRead: boolean
  /** The id of the fetching broker, or -1 for a consumer. */
  readonly replicaId: number
  /** The broker epoch of the follower (KIP-903), or -1 if its request has none. */
  readonly replicaEpoch: number
  readonly replicaLogStartOffset: number
}

/** The response to a `PartitionFetch`. */
export interface PartitionData {
  error: number
  highWatermark: number
  lastStableOffset: number
  logStartOffset: number
  /** See `LogWaits`. */
  changeCount: number
  divergingEpoch: number
  divergingEndOffset: number
  /** The offset of a slice table in the responding shard's arena. The response holds the table if `rows` > 0. */
  tableOffset: number
  rows: number
  hasAborted: boolean
  byteLength: number
  hasMore: boolean
  hasUncommitted: boolean
  /** The reader is caught up, and is woken when there is more. Until then it need not read this partition. */
  mayIdle: boolean
  /** The follower has more to fetch, but is throttled: see replica/replication-throttles.ts. */
  isThrottled: boolean
}
