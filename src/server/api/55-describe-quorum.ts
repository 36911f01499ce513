// DescribeQuorum (key 55), versions 0-2: the voters and observers of the metadata log, and their progress, which only
// the leader knows. Runs on the control thread.
//
//   v1  last fetch and caught-up timestamps       v2  directory ids, nodes, messages

import { Operation } from '../../base/model/acl.ts'
import { ErrorCode } from '../../base/model/error-codes.ts'
import { METADATA_PARTITION, METADATA_TOPIC } from '../../base/model/ids.ts'
import {
  type DescribeQuorumRequest,
  type DescribeQuorumResponse,
  describeQuorumCodec,
  type ReplicaState,
} from '../../base/wire/generated/55-describe-quorum.ts'
import type { DescribedReplica, QuorumDescription } from '../../cluster/raft/machine/quorum-description.ts'
import { defineControlApi } from './define-api.ts'
import { errorFields } from './errors.ts'

export const describeQuorum = defineControlApi(
  describeQuorumCodec,
  async (request, context) => {
    const addressProblems = request.withAddresses ? await context.addressProblems() : []
    const quorum = isForMetadata(request) ? context.quorum() : null
    const described = quorum === null ? noQuorum : metadataQuorum(quorum, context.nodeId)
    return {
      ...errorFields(null),
      ...(addressProblems.length > 0 && { addressProblems }),
      topics: request.topics.map(({ topicName, partitions }) => ({
        topicName,
        partitions: partitions.map(({ partitionIndex }) => ({ partitionIndex, ...described })),
      })),
      // A single node's controller has no listeners.
      nodes: (quorum?.voters ?? []).map(({ id: nodeId, endpoints }) => ({
        nodeId,
        listeners: endpoints.map(({ name, host, port }) => ({ name, host, port })),
      })),
    }
  },
  {
    clusterOperation: Operation.Describe,
    errorResponse: (error) => ({ ...errorFields(error), topics: [], nodes: [] }),
  },
)

type Described = Omit<DescribeQuorumResponse['topics'][number]['partitions'][number], 'partitionIndex'>

const noQuorum: Described = {
  errorCode: ErrorCode.UnknownTopicOrPartition,
  errorMessage: 'This server does not host this topic-partition.',
  leaderId: 0,
  leaderEpoch: 0,
  highWatermark: 0,
  currentVoters: [],
  observers: [],
}

/** Whether the request names the metadata partition once, and nothing else. */
function isForMetadata({ topics }: DescribeQuorumRequest): boolean {
  const [topic, ...others] = topics
  if (topic === undefined || others.length > 0 || topic.topicName !== METADATA_TOPIC) return false
  return topic.partitions.length === 1 && topic.partitions[0]!.partitionIndex === METADATA_PARTITION
}

function metadataQuorum(
  { leaderId, epoch, highWatermark, voters, observers }: QuorumDescription,
  nodeId: number,
): Described {
  const leader = { leaderId, leaderEpoch: epoch }
  if (leaderId !== nodeId) {
    return {
      ...noQuorum,
      ...leader,
      errorCode: ErrorCode.NotLeaderOrFollower,
      errorMessage: 'This node does not lead the quorum.',
    }
  }
  const currentVoters = voters.map(replicaState)
  return { ...errorFields(null), ...leader, highWatermark, currentVoters, observers: observers.map(replicaState) }
}

function replicaState({ id, directoryId, endOffset, fetchedAtMs, caughtUpAtMs }: DescribedReplica): ReplicaState {
  return {
    replicaId: id,
    replicaDirectoryId: directoryId,
    logEndOffset: endOffset,
    lastFetchTimestamp: fetchedAtMs,
    lastCaughtUpTimestamp: caughtUpAtMs,
  }
}
