// Describes a share group for ShareGroupDescribe, and lists its partitions for DescribeShareGroupOffsets. Pure.
import { OPERATIONS_OMITTED } from '../../../../base/model/acl.ts'
import { ErrorCode } from '../../../../base/model/error-codes.ts'
import type { DescribedGroup } from '../../../../base/wire/generated/77-share-group-describe.ts'
import type {
  DescribeShareGroupOffsetsResponsePartition,
  DescribeShareGroupOffsetsResponseTopic,
} from '../../../../base/wire/generated/90-describe-share-group-offsets.ts'
import type { GroupTopics } from '../contract.ts'
import { toNamedList } from '../modern/partitions.ts'
import { ASSIGNOR_NAME } from './assignor.ts'
import type { ShareGroup } from './group.ts'

export function describeShareGroup(group: ShareGroup, topics: GroupTopics): DescribedGroup {
  return {
    ...undescribedShare(group.id, ErrorCode.None, null),
    groupState: group.state,
    groupEpoch: group.epoch,
    assignmentEpoch: group.epochs.targetEpoch,
    assignorName: ASSIGNOR_NAME,
    members: Array.from(group.members.values(), ({ id, subscription, current }) => {
      const { rackId, clientId, clientHost, subscribedTopicNames } = subscription
      return {
        memberId: id,
        rackId,
        memberEpoch: current.epoch,
        clientId,
        clientHost,
        subscribedTopicNames,
        assignment: { topicPartitions: toNamedList(current.assigned, topics) },
      }
    }),
  }
}

export function undescribedShare(groupId: string, errorCode: number, errorMessage: string | null): DescribedGroup {
  return {
    errorCode,
    errorMessage,
    groupId,
    groupState: '',
    groupEpoch: 0,
    assignmentEpoch: 0,
    assignorName: '',
    members: [],
    authorizedOperations: OPERATIONS_OMITTED,
  }
}

/** The handler asks the share coordinators for the offsets. */
export function initializedOf(group: ShareGroup, topics: GroupTopics): DescribeShareGroupOffsetsResponseTopic[] {
  return toNamedList(group.stateTopics.initialized, topics).map((topic) => ({
    ...topic,
    partitions: topic.partitions.map(withoutOffset),
  }))
}

export function withoutOffset(partitionIndex: number): DescribeShareGroupOffsetsResponsePartition {
  return { partitionIndex, startOffset: -1, leaderEpoch: 0, lag: -1, errorCode: ErrorCode.None, errorMessage: null }
}
