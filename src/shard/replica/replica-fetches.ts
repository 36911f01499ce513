// Says whether a fetch comes from a replica of the partition, and counts what that replica has: a follower acknowledges everything
// before the offset that it asks for.
//
// Owner: the shard of the partition, whose metadata decides.
import type { PartitionLog } from '../../log/partition-log.ts'
import type { MetadataImage } from '../../metadata/image.ts'
import { ErrorCode } from '../../model/error-codes.ts'
import type { PartitionFetch } from '../cross-shard/partition-fetch.ts'
import type { IsrChanges } from './isr-changes.ts'
import type { LowWatermarkWaits } from './low-watermark-waits.ts'

/** Those who want to know what other replicas have. */
export interface ReplicaListeners {
  readonly deletions: LowWatermarkWaits
  readonly isr: IsrChanges
}

/**
 * The error that answers a broker which is no replica here. It may know newer metadata, so it is told to try again: a newer leader
 * epoch will come, or, if it names no epoch, another leader.
 */
export function replicaRefusal(image: MetadataImage, { identity }: PartitionLog, asked: PartitionFetch): ErrorCode {
  const partition = image.topics.byId(identity.topicId)?.partitions[identity.partition]
  // The leader does not follow itself.
  const isFollower = partition?.leader !== asked.replicaId && partition?.replicas.includes(asked.replicaId)
  if (isFollower) return ErrorCode.None
  return asked.currentLeaderEpoch < 0 ? ErrorCode.NotLeaderOrFollower : ErrorCode.UnknownLeaderEpoch
}

/**
 * Counts the replica's offset, once a fetch: the replica may have started anew, with less, while an old fetch waited. Refuses a
 * fetch of an earlier life of the broker.
 */
export function countReplica(
  { brokers }: MetadataImage,
  { deletions, isr }: ReplicaListeners,
  log: PartitionLog,
  asked: PartitionFetch,
): ErrorCode {
  const { replicaId, replicaEpoch, replicaLogStartOffset, fetchOffset, isFirstRead } = asked
  if (!isFirstRead) return ErrorCode.None
  const isKnownOfPast = replicaEpoch >= 0 && brokers.isAlive(replicaId) && brokers.get(replicaId)!.epoch > replicaEpoch
  if (isKnownOfPast || log.partition.isr?.isOfPast(replicaId, replicaEpoch)) return ErrorCode.NotLeaderOrFollower
  log.partition.onReplicaFetched(replicaId, fetchOffset)
  isr.onFetched(log, asked)
  deletions.onFetch(log, replicaId, replicaLogStartOffset)
  return ErrorCode.None
}
