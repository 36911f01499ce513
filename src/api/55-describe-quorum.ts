// DescribeQuorum (key 55), versions 0-2: who keeps the metadata log, and how far each is. Only the leader knows. Runs on the control
// thread.
//
//   v1  when each voter has fetched and caught up       v2  directory ids, nodes, messages
import { ErrorCode } from '../model/error-codes.ts'
import { METADATA_PARTITION, METADATA_TOPIC } from '../model/ids.ts'
import type { DescribedReplica, QuorumDescription } from '../raft/machine/quorum-description.ts'
import { Operation } from '../security/authorizer.ts'
import {
  type DescribeQuorumRequest,
  type DescribeQuorumResponse,
  describeQuorumCodec,
  type ReplicaState,
} from '../wire/generated/55-describe-quorum.ts'
import { defineControlApi } from './define-api.ts'
import { errorFields } from './errors.ts'

export const describeQuorum = defineControlApi(
  describeQuorumCodec,
  (request, context) => {
    const quorum = asksForMetadata(request) ? context.quorum() : null
    const described = quorum === null ? noQuorum : metadataQuorum(quorum, context.nodeId)
    return {
      ...errorFields(null),
      topics: request.topics.map(({ topicName, partitions }) => ({
        topicName,
        partitions: partitions.map(({ partitionIndex }) => ({ partitionIndex, ...described })),
      })),
      // Nobody can connect to the controller of a node that is alone, so it has no listeners.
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

/** For it alone, and once. */
function asksForMetadata({ topics }: DescribeQuorumRequest): boolean {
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
