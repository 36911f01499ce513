// Validates a StreamsGroupHeartbeat request by itself, without its group. Pure.
import { ErrorCode } from '../../../../base/model/error-codes.ts'
import { LEAVING_EPOCH, STATIC_LEAVING_EPOCH } from '../../../../base/model/protocol-values.ts'
import type {
  StreamsGroupHeartbeatRequest,
  Subtopology,
  Topology,
} from '../../../../base/wire/generated/88-streams-group-heartbeat.ts'
import { repartitionSizes, sourcesOf } from './topology.ts'

/** Sizing a topology takes time by the square of this. */
const SUBTOPOLOGIES_MAX = 2000

export function validateHeartbeat(
  request: StreamsGroupHeartbeatRequest,
): { readonly code: ErrorCode; readonly message: string } | null {
  const invalid = unsupportedIn(request) ?? problemOf(request)
  if (invalid !== null) return { code: ErrorCode.InvalidRequest, message: invalid }
  const message = request.topology && topologyProblemOf(request.topology)
  return message === null ? null : { code: ErrorCode.StreamsInvalidTopology, message }
}

/** Apache Kafka 4.4 does not support this either. */
function unsupportedIn({ topology }: StreamsGroupHeartbeatRequest): string | null {
  const hasRegex = topology?.subtopologies.some(({ sourceTopicRegex }) => sourceTopicRegex.length > 0)
  return hasRegex ? 'Regular expressions for source topics are not supported.' : null
}

function problemOf(request: StreamsGroupHeartbeatRequest): string | null {
  const { groupId, memberId, memberEpoch, instanceId, rackId, topology } = request
  const lists = [request.activeTasks, request.standbyTasks, request.warmupTasks]
  if (memberId.trim() === '') return "MemberId can't be empty."
  if (groupId.trim() === '') return "GroupId can't be empty."
  if (rackId?.trim() === '') return "RackId can't be empty."
  if (instanceId?.trim() === '') return "InstanceId can't be empty."
  if (memberEpoch < (instanceId === null ? LEAVING_EPOCH : STATIC_LEAVING_EPOCH)) return 'MemberEpoch is invalid.'
  if (lists.includes(null) && lists.some((list) => list !== null))
    return 'The lists of tasks must all be null, or none.'
  if (memberEpoch !== 0) return topology === null ? null : 'Only a join may have a topology.'
  if (request.rebalanceTimeoutMs === -1) return 'A join needs RebalanceTimeoutMs.'
  if (lists.some((list) => list?.length !== 0)) return 'A join needs empty lists of tasks.'
  return topology === null ? 'A join needs a topology.' : null
}

function topologyProblemOf(topology: Topology): string | null {
  const { subtopologies } = topology
  const hasDuplicate = (names: readonly string[]) => new Set(names).size < names.length
  if (subtopologies.length > SUBTOPOLOGIES_MAX) return `A topology may have ${SUBTOPOLOGIES_MAX} subtopologies at most.`
  if (hasDuplicate(subtopologies.map(({ subtopologyId }) => subtopologyId)))
    return 'Two subtopologies have the same id.'
  // So a group has no more tasks than the cluster has partitions.
  if (hasDuplicate(subtopologies.flatMap(sourcesOf))) return 'A topic may be a source only once.'
  const problem = subtopologies.map(subtopologyProblemOf).find((each) => each !== null)
  if (problem !== undefined) return problem
  const sizes = repartitionSizes(topology, () => 1)
  const isSized = subtopologies.every((each) =>
    each.repartitionSourceTopics.every(({ name }) => (sizes.get(name) ?? 0) > 0),
  )
  return isSized ? null : 'A repartition topic has no size, because no source topic leads to it.'
}

function subtopologyProblemOf(subtopology: Subtopology): string | null {
  const { sourceTopics, repartitionSourceTopics, stateChangelogTopics, copartitionGroups } = subtopology
  if (sourcesOf(subtopology).length === 0) return 'A subtopology has no source topic.'
  if (stateChangelogTopics.some(({ partitions }) => partitions !== 0))
    return 'A changelog topic must not have a number of partitions.'
  const areKnown = copartitionGroups.every(
    (group) =>
      group.sourceTopics.every((i) => i in sourceTopics) &&
      group.repartitionSourceTopics.every((i) => i in repartitionSourceTopics),
  )
  return areKnown ? null : 'A co-partition group has an index beyond its topics.'
}
