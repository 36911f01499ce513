// Describes a streams group: for StreamsGroupDescribe, and for the interactive queries of its members. Pure.
import { OPERATIONS_OMITTED } from '../../../../base/model/acl.ts'
import { ErrorCode } from '../../../../base/model/error-codes.ts'
import type {
  EndpointToPartitions,
  TaskIds,
  TopicInfo,
} from '../../../../base/wire/generated/88-streams-group-heartbeat.ts'
import type { DescribedStreamsGroup } from '../../../../base/wire/generated/89-streams-group-describe.ts'
import type { GroupTopics } from '../contract.ts'
import type { StreamsGroup } from './group.ts'
import { toLists } from './tasks.ts'
import { sourcesOf } from './topology.ts'

export function describeStreamsGroup(group: StreamsGroup, topics: GroupTopics): DescribedStreamsGroup {
  const { topology, epochs } = group
  const { internalTopics } = group.sized(topics, topics.hashOf(group.topicNames()))
  const sized = (list: readonly TopicInfo[]) =>
    list.map((topic) => internalTopics.get(topic.name) ?? topic).sort((a, b) => (a.name < b.name ? -1 : 1))
  const subtopologies = topology?.subtopologies.map((each) => ({
    subtopologyId: each.subtopologyId,
    sourceTopics: [...each.sourceTopics].sort(),
    repartitionSinkTopics: [...each.repartitionSinkTopics].sort(),
    stateChangelogTopics: sized(each.stateChangelogTopics),
    repartitionSourceTopics: sized(each.repartitionSourceTopics),
  }))
  return {
    ...undescribedStreams(group.id, ErrorCode.None, null),
    groupState: group.state,
    groupEpoch: epochs.epoch,
    assignmentEpoch: epochs.targetEpoch,
    assignorName: 'sticky',
    topology: topology && { epoch: topology.epoch, subtopologies: subtopologies! },
    members: Array.from(group.members.values(), ({ id, subscription, current, target }) => ({
      ...subscription,
      memberId: id,
      memberEpoch: current.epoch,
      ...group.taskOffsetsOf(id),
      assignment: toLists(current.assigned),
      targetAssignment: toLists(target),
      isClassic: false,
    })),
  }
}

export function undescribedStreams(
  groupId: string,
  errorCode: number,
  errorMessage: string | null,
): DescribedStreamsGroup {
  return {
    errorCode,
    errorMessage,
    groupId,
    groupState: '',
    groupEpoch: 0,
    assignmentEpoch: 0,
    topology: null,
    members: [],
    authorizedOperations: OPERATIONS_OMITTED,
    topologyDescription: null,
    topologyDescriptionStatus: 0,
    assignorName: null,
  }
}

/**
 * Returns the partitions of each member that has an endpoint. A task has none in a source that is smaller than the
 * others.
 */
export function endpointsOf({ topology, members }: StreamsGroup, topics: GroupTopics): EndpointToPartitions[] {
  const sources = new Map(topology!.subtopologies.map((each) => [each.subtopologyId, sourcesOf(each)]))
  const partitionsOf = ({ subtopologyId, partitions }: TaskIds) =>
    (sources.get(subtopologyId) ?? []).map((topic) => {
      const count = topics.shapeOf(topic)?.partitionCount ?? 0
      return { topic, partitions: partitions.filter((partition) => partition < count) }
    })
  return [...members.values()].flatMap(({ subscription: { userEndpoint }, current }) => {
    if (userEndpoint === null) return []
    const { activeTasks, standbyTasks } = toLists(current.assigned)
    return {
      userEndpoint,
      activePartitions: activeTasks.flatMap(partitionsOf),
      standbyPartitions: standbyTasks.flatMap(partitionsOf),
    }
  })
}
