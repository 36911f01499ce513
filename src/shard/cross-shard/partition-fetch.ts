// The request and the response for one partition of a fetch. They have the same shape on this shard and in a ring's message.
import type { FetchIsolation } from '../../log/read/commit-limit.ts'

/** A fetch of one partition. */
export interface PartitionFetch {
  readonly fetchOffset: number
  readonly currentLeaderEpoch: number
  readonly lastFetchedEpoch: number
  readonly takesZstd: boolean
  readonly readerKind: FetchIsolation
  /** False: a consumer that a follower may serve. */
  readonly mustLead: boolean
  /** False: the fetch has waited, and looks again. */
  readonly isFirstRead: boolean
  /** The broker that fetches; -1 for a consumer. */
  readonly replicaId: number
  /** The broker's epoch; -1 if it does not say. */
  readonly replicaEpoch: number
  readonly replicaLogStartOffset: number
}

/** The answer to it. */
export interface PartitionData {
  error: number
  highWatermark: number
  lastStableOffset: number
  logStartOffset: number
  /** See `LogWaits`. */
  changeCount: number
  divergingEpoch: number
  divergingEndOffset: number
  /** A slice table in this shard's arena, which the answer holds while `rows` > 0. */
  tableOffset: number
  rows: number
  hasAborted: boolean
  byteLength: number
  hasMore: boolean
  hasUncommitted: boolean
  /** The reader has all that there is, and is woken if there is more: until then it need not ask. */
  mayRest: boolean
  /** There is more for the follower, which it does not get now: see replication-throttles.ts. */
  isHeldBack: boolean
}
