// The leader and replicas of a partition, as Metadata and DescribeTopicPartitions report them. Pure.

import { ErrorCode } from '../../base/model/error-codes.ts'
import { NO_BROKER } from '../../base/model/ids.ts'
import type { MetadataResponsePartition } from '../../base/wire/generated/03-metadata.ts'
import type { PartitionImage } from '../../cluster/metadata/topics.ts'
import type { ShardContext } from './define-api.ts'

export type DescribedPartition = Omit<MetadataResponsePartition, 'partitionIndex'>

/** `noListener` is the error for a leader that lacks the client's listener. */
export function describePartition(
  partition: PartitionImage,
  { image, caller }: ShardContext,
  noListener: ErrorCode = ErrorCode.ListenerNotFound,
): DescribedPartition {
  const { brokers } = image
  const { leader, leaderEpoch, replicas, isr, directories } = partition
  const isServed = (id: number) => brokers.serves(id, directories[replicas.indexOf(id)])
  let errorCode: ErrorCode = ErrorCode.None
  if (!isServed(leader)) errorCode = ErrorCode.LeaderNotAvailable
  else if (brokers.endPoint(leader, caller.listenerName) === undefined) errorCode = noListener
  return {
    errorCode,
    leaderId: errorCode === ErrorCode.None ? leader : NO_BROKER,
    leaderEpoch,
    replicaNodes: [...replicas],
    isrNodes: [...isr],
    offlineReplicas: replicas.filter((id) => !isServed(id)),
  }
}
