// The leader and replicas of each partition of a topic, as Metadata and DescribeTopicPartitions report them. Pure.

import { ErrorCode } from '../../base/model/error-codes.ts'
import { NO_BROKER } from '../../base/model/ids.ts'
import type { MetadataResponsePartition } from '../../base/wire/generated/03-metadata.ts'
import type { PartitionImage } from '../../cluster/metadata/topics.ts'
import type { ShardContext } from './define-api.ts'

/**
 * Describes `partitions`, whose indexes begin at `first`. `noListener` is the error for a leader that lacks the
 * client's listener.
 * In a large topic most partitions have the same state and share one image object, so their descriptions share its
 * arrays.
 */
export function partitionStates(
  partitions: readonly PartitionImage[],
  context: ShardContext,
  noListener: ErrorCode = ErrorCode.ListenerNotFound,
  first = 0,
): MetadataResponsePartition[] {
  const states = new Map<PartitionImage, MetadataResponsePartition>()
  return partitions.map((partition, i) => {
    let state = states.get(partition)
    if (state === undefined) {
      state = stateOf(partition, context, noListener)
      states.set(partition, state)
    }
    // The fields are copied by name, because a spread takes ten times as long.
    const { errorCode, leaderId, leaderEpoch, replicaNodes, isrNodes, offlineReplicas } = state
    return { errorCode, partitionIndex: first + i, leaderId, leaderEpoch, replicaNodes, isrNodes, offlineReplicas }
  })
}

function stateOf(
  partition: PartitionImage,
  { image, caller }: ShardContext,
  noListener: ErrorCode,
): MetadataResponsePartition {
  const { brokers } = image
  const { leader, leaderEpoch, replicas, isr, directories } = partition
  const isServed = (id: number) => brokers.serves(id, directories[replicas.indexOf(id)])
  let errorCode: ErrorCode = ErrorCode.None
  if (!isServed(leader)) errorCode = ErrorCode.LeaderNotAvailable
  else if (brokers.endPoint(leader, caller.listenerName) === undefined) errorCode = noListener
  return {
    errorCode,
    partitionIndex: 0,
    leaderId: errorCode === ErrorCode.None ? leader : NO_BROKER,
    leaderEpoch,
    replicaNodes: [...replicas],
    isrNodes: [...isr],
    offlineReplicas: replicas.filter((id) => !isServed(id)),
  }
}
