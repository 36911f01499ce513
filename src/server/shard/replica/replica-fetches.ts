// The leader's side of a follower's fetch: validates that it comes from a replica, and records that replica's progress.
// A follower acknowledges everything before its fetch offset.
//
// Owner: the shard of the partition, whose metadata decides.

import { ErrorCode } from '../../../base/model/error-codes.ts'
import type { ImageView } from '../../../cluster/metadata/image.ts'
import type { PartitionImage } from '../../../cluster/metadata/topics.ts'
import type { EpochEnd } from '../../../cluster/replication/leader-epochs.ts'
import type { LogPolicy } from '../../../storage/log/log-policy.ts'
import type { PartitionLog } from '../../../storage/log/partition-log.ts'
import type { PartitionRoute } from '../../../storage/shard-storage/routes.ts'
import type { PartitionFetch } from '../cross-shard/partition-fetch.ts'
import type { IsrChanges } from './isr-changes.ts'
import type { LowWatermarkWaits } from './low-watermark-waits.ts'

/** These parts of a shard follow the progress of the followers. */
interface FetchListeners {
  readonly isrChanges: IsrChanges
  readonly lowWatermarkWaits: LowWatermarkWaits
}

/**
 * Returns the error for a broker that is not a follower of the partition. That broker may have newer metadata, so the
 * error is retriable: UNKNOWN_LEADER_EPOCH, or NOT_LEADER_OR_FOLLOWER if it sent no epoch.
 */
export function validateReplica(partition: PartitionImage, fetch: PartitionFetch): ErrorCode {
  // The leader does not follow itself.
  const isFollower = partition.leader !== fetch.replicaId && partition.replicas.includes(fetch.replicaId)
  if (isFollower) return ErrorCode.None
  return fetch.currentLeaderEpoch < 0 ? ErrorCode.NotLeaderOrFollower : ErrorCode.UnknownLeaderEpoch
}

/** Whether the metadata has a later incarnation of the follower's broker than the one that has sent the fetch. */
export function isFromEarlierBroker({ brokers }: ImageView, { replicaId, replicaEpoch }: PartitionFetch): boolean {
  return replicaEpoch >= 0 && brokers.isAlive(replicaId) && brokers.get(replicaId)!.epoch > replicaEpoch
}

const mayStartEarlier = (policy: LogPolicy<PartitionLog>) => policy.mayStartEarlier

/**
 * A policy may let a log begin anew, from an earlier offset, while a replica was away. If that replica is empty, it
 * has no leader epoch that could diverge, and would join the ISR without the records before its start. So this returns
 * a divergence at the leader's start for it, and null for any other fetch.
 */
export function missedNewCopy(route: PartitionRoute, log: PartitionLog, fetch: PartitionFetch): EpochEnd | null {
  const { replicaId, replicaLogStartOffset, fetchOffset, lastFetchedEpoch } = fetch
  if (replicaId < 0 || lastFetchedEpoch >= 0 || log.policies.length === 0) return null
  if (!log.policies.some(mayStartEarlier)) return null
  if (replicaLogStartOffset !== fetchOffset || fetchOffset <= log.logStartOffset) return null
  // A replica that can be elected has missed nothing. It has only learned of a deletion before this leader has.
  const { isr, eligibleLeaderReplicas } = route.topic.image.partitions[route.partition]!
  if (isr.includes(replicaId) || eligibleLeaderReplicas.includes(replicaId)) return null
  return { epoch: 0, endOffset: log.logStartOffset }
}

/**
 * Records the replica's offset, on a fetch's first read only: the replica may have restarted with fewer records while
 * the fetch waited. Rejects a fetch with a stale broker epoch (KIP-903).
 */
export function countReplica(
  image: ImageView,
  replication: FetchListeners | null,
  log: PartitionLog,
  fetch: PartitionFetch,
): ErrorCode {
  const { replicaId, replicaEpoch, replicaLogStartOffset, fetchOffset, isFirstRead } = fetch
  if (!isFirstRead) return ErrorCode.None
  if (isFromEarlierBroker(image, fetch) || log.partition.isr?.isStaleBrokerEpoch(replicaId, replicaEpoch))
    return ErrorCode.NotLeaderOrFollower
  log.partition.onReplicaFetched(replicaId, fetchOffset)
  replication?.isrChanges.onFetched(log, fetch)
  replication?.lowWatermarkWaits.onFetch(log, replicaId, replicaLogStartOffset)
  return ErrorCode.None
}
