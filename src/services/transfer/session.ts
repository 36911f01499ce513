// Defines how the files of this folder reach a cluster. They are ordinary admin clients, so the same code runs in a
// broker's thread and in the `millrace` command. The caller opens the connections, owns them, and closes them.

import { ErrorCode } from '../../base/model/error-codes.ts'
import type { Cluster } from '../../client/admin/cluster.ts'
import { type Client, RefusedError } from '../../client/client.ts'
import { retrying } from '../../client/routing/retries.ts'
import type { Report } from './report.ts'

/** The connections of an admin client to one cluster. */
export interface ClusterSession {
  /** This is the connection to the bootstrap broker. It takes the requests that any broker can serve. */
  readonly client: Client
  /** It routes a request to a certain broker, to the leader of a partition, or to the coordinator of a group. */
  readonly cluster: Cluster
}

/** Every step of a restore gets this context. Its connections lead to the cluster that is being restored into. */
export interface RestoreContext extends ClusterSession {
  readonly report: Report
  /** A dry run changes nothing in the cluster. It checks as much as it can without the topics that it would create. */
  readonly isDryRun: boolean
  /** If it is set, every restored topic gets this replication factor instead of its saved one. */
  readonly replicationFactor?: number | undefined
}

/**
 * One request names at most this many topics, groups, users, ACLs or quotas. A higher number saves round trips, and a
 * lower one keeps each response small and quick. It was chosen, not measured.
 */
export const NAMES_PER_REQUEST_MAX = 200

/**
 * Each call of `retryUntilReady` waits this long for leaders to be elected and coordinators to load. The time was
 * chosen, not measured: a longer one only delays the error for a partition that will never have a leader.
 */
const READY_TIMEOUT_MS = 60_000

/** Brokers return these errors while a new topic has no leaders yet, or while a group has no coordinator yet. */
const NOT_READY_ERRORS: readonly number[] = [
  ErrorCode.UnknownTopicOrPartition,
  ErrorCode.LeaderNotAvailable,
  ErrorCode.NotLeaderOrFollower,
  ErrorCode.OffsetNotAvailable,
  ErrorCode.CoordinatorNotAvailable,
  ErrorCode.CoordinatorLoadInProgress,
  ErrorCode.NotCoordinator,
]

/**
 * Repeats `attempt` while the cluster responds that a leader or a coordinator is not ready.
 *
 * A lost connection is not retried, although the client's usual policy would do that. Some attempts produce a batch of
 * schemas without idempotence, and that batch may have been written before the connection broke. A batch can still be
 * written twice, because a leader that is replaced after the append returns NotLeaderOrFollower.
 */
export function retryUntilReady<Result>(attempt: () => Promise<Result>): Promise<Result> {
  return retrying({ timeoutMs: READY_TIMEOUT_MS, mayRetry: isNotReady }, attempt)
}

function isNotReady(error: unknown): boolean {
  return error instanceof RefusedError && NOT_READY_ERRORS.includes(error.code)
}
