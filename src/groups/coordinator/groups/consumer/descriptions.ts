// Describes a consumer group for ConsumerGroupDescribe. Pure.
import { OPERATIONS_OMITTED } from '../../../../base/model/acl.ts'
import { ErrorCode } from '../../../../base/model/error-codes.ts'
import type {
  DescribedAssignment,
  DescribedConsumerGroup,
} from '../../../../base/wire/generated/69-consumer-group-describe.ts'
import type { GroupMachineOptions } from '../contract.ts'
import { type Partitions, toNamedList, union } from '../modern/partitions.ts'
import type { ConsumerGroup } from './group.ts'
import { isClassic } from './member.ts'

const CLASSIC_MEMBER = 0
const CONSUMER_MEMBER = 1

export function describeConsumerGroup(
  group: ConsumerGroup,
  { topics, settings }: GroupMachineOptions,
): DescribedConsumerGroup {
  const described = (all: Partitions): DescribedAssignment => ({ topicPartitions: toNamedList(all, topics) })
  return {
    ...undescribed(group.id, ErrorCode.None, null),
    groupState: group.state,
    groupEpoch: group.epochs.epoch,
    assignmentEpoch: group.epochs.targetEpoch,
    assignorName: group.preferredAssignor ?? settings.consumerGroup(group.id).assignors[0]!,
    members: Array.from(group.members.values(), (member) => {
      const { instanceId, rackId, clientId, clientHost, subscribedTopicNames, subscribedTopicRegex } =
        member.subscription
      return {
        memberId: member.id,
        instanceId,
        rackId,
        clientId,
        clientHost,
        subscribedTopicNames,
        subscribedTopicRegex,
        memberEpoch: member.current.epoch,
        assignment: described(union(member.current.assigned, member.current.revoking)),
        targetAssignment: described(member.target),
        memberType: isClassic(member) ? CLASSIC_MEMBER : CONSUMER_MEMBER,
      }
    }),
  }
}

export function undescribed(groupId: string, errorCode: number, errorMessage: string | null): DescribedConsumerGroup {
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
    history: null,
    forecasts: null,
  }
}
