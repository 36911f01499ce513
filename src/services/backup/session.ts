// The connection to a cluster whose state is read or restored.

import { ErrorCode } from '../../base/model/error-codes.ts'
import type { Cluster } from '../../client/admin/cluster.ts'
import { type Client, RefusedError } from '../../client/client.ts'
import { retrying } from '../../client/routing/retries.ts'
import type { Report } from './state.ts'

export interface Session {
  /** The bootstrap broker of `cluster`. */
  readonly client: Client
  readonly cluster: Cluster
}

export interface Restoring extends Session {
  readonly report: Report
  readonly isDryRun: boolean
  /** It replaces each stored one. */
  readonly replicationFactor?: number | undefined
}

/** A request names at most this many topics, groups, users or ACLs. */
export const PER_REQUEST = 200
const PATIENCE_MS = 60_000
const PASSING: readonly number[] = [
  ErrorCode.UnknownTopicOrPartition,
  ErrorCode.LeaderNotAvailable,
  ErrorCode.NotLeaderOrFollower,
  ErrorCode.OffsetNotAvailable,
  ErrorCode.CoordinatorNotAvailable,
  ErrorCode.CoordinatorLoadInProgress,
  ErrorCode.NotCoordinator,
]

/** Tries again while a topic that was just created lacks its leaders or coordinators. */
export function whenReady<Result>(attempt: () => Promise<Result>): Promise<Result> {
  // A lost connection is not retried, because its batch of schemas may have been written.
  const mayRetry = (error: unknown) => error instanceof RefusedError && PASSING.includes(error.code)
  return retrying({ timeoutMs: PATIENCE_MS, mayRetry }, attempt)
}
