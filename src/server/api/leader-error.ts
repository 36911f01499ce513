// The errors of a broker that cannot serve a partition: it does not exist, another broker leads it, or the client has
// another leader epoch. The partition makes the final check: see `cluster/replication/partition.ts:checkLeaderEpoch`.

import { ErrorCode } from '../../base/model/error-codes.ts'
import { type PartitionImage, partitionOf } from '../../cluster/metadata/topics.ts'
import type { ShardContext } from './define-api.ts'

/**
 * Returns ErrorCode.None if this broker leads the partition. `currentLeaderEpoch` is the client's, or negative if it
 * sent none.
 */
export function leaderError(
  topic: string,
  partition: number,
  { image, nodeId }: ShardContext,
  currentLeaderEpoch = -1,
): ErrorCode {
  const found = partitionOf(image.topics.byName(topic), partition)
  return found === undefined ? ErrorCode.UnknownTopicOrPartition : leaderEpochError(found, nodeId, currentLeaderEpoch)
}

/**
 * Like `leaderError`, but a client with a newer epoch than this broker first waits for the metadata. Brokers learn of a
 * new leader at different times, and a client would retry only after a backoff.
 */
export async function validateLeader(
  topic: string,
  partition: number,
  context: ShardContext,
  currentLeaderEpoch: number,
): Promise<ErrorCode> {
  const isKnown = () => {
    const found = partitionOf(context.image.topics.byName(topic), partition)
    return found === undefined || currentLeaderEpoch <= found.leaderEpoch
  }
  if (!isKnown()) await context.awaitMetadata(isKnown)
  return leaderError(topic, partition, context, currentLeaderEpoch)
}

/**
 * As in Apache Kafka, the epoch is checked before leadership, but only on a replica. Without `mustLead` a follower may
 * serve too.
 */
export function leaderEpochError(
  { leader, leaderEpoch, replicas }: PartitionImage,
  nodeId: number,
  currentLeaderEpoch: number,
  mustLead = true,
): ErrorCode {
  if (leader !== nodeId && !replicas.includes(nodeId)) return ErrorCode.NotLeaderOrFollower
  if (currentLeaderEpoch > leaderEpoch) return ErrorCode.UnknownLeaderEpoch
  if (leader === nodeId) return ErrorCode.None
  if (currentLeaderEpoch >= 0 && currentLeaderEpoch < leaderEpoch) return ErrorCode.FencedLeaderEpoch
  return mustLead ? ErrorCode.NotLeaderOrFollower : ErrorCode.None
}
