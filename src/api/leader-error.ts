// Says why this node can't answer for a partition: it does not exist, another node leads it, or the client's metadata is of another
// leader epoch. The last check is the partition's: see `replication/partition.ts:checkLeaderEpoch`.
import type { PartitionImage } from '../metadata/topics.ts'
import { ErrorCode } from '../model/error-codes.ts'
import type { ShardContext } from './define-api.ts'

/** ErrorCode.None when this node leads it. `currentLeaderEpoch`: the epoch that the client knows; below zero if it does not say. */
export function leaderError(
  topic: string,
  partition: number,
  { image, nodeId }: ShardContext,
  currentLeaderEpoch = -1,
): ErrorCode {
  const found = image.topics.byName(topic)?.partitions[partition]
  return found === undefined ? ErrorCode.UnknownTopicOrPartition : leaderEpochError(found, nodeId, currentLeaderEpoch)
}

/**
 * As `leaderError`. A client that knows a newer epoch than this node waits until the metadata comes: brokers hear of a new leader at
 * different times, and clients would try again after a pause only.
 */
export async function patientLeaderRefusal(
  topic: string,
  partition: number,
  context: ShardContext,
  currentLeaderEpoch: number,
): Promise<ErrorCode> {
  const refusal = () => leaderError(topic, partition, context, currentLeaderEpoch)
  const isKnown = () => refusal() !== ErrorCode.UnknownLeaderEpoch
  if (!isKnown()) await context.awaitMetadata(isKnown)
  return refusal()
}

/** As Apache Kafka: the epoch is checked before the leader, but only by a replica. `mustLead`: no other replica will do. */
export function leaderEpochError(
  { leader, leaderEpoch, replicas }: PartitionImage,
  nodeId: number,
  currentLeaderEpoch: number,
  mustLead = true,
): ErrorCode {
  if (currentLeaderEpoch > leaderEpoch) return ErrorCode.UnknownLeaderEpoch
  if (leader === nodeId) return ErrorCode.None
  if (!replicas.includes(nodeId)) return ErrorCode.NotLeaderOrFollower
  if (currentLeaderEpoch >= 0 && currentLeaderEpoch < leaderEpoch) return ErrorCode.FencedLeaderEpoch
  return mustLead ? ErrorCode.NotLeaderOrFollower : ErrorCode.None
}
