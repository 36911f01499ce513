// Random requests of streams groups. A group has two members and one task, so that any sticky assignor computes the
// same targets.
import { streamsGroupHeartbeatApi, type TaskIds } from '../../../src/base/wire/generated/88-streams-group-heartbeat.ts'
import { streamsGroupDescribeApi } from '../../../src/base/wire/generated/89-streams-group-describe.ts'
import type { Client } from '../../kit/client.ts'
import { commit, deleteGroups } from '../../kit/group-client.ts'
import type { Random } from '../../kit/random.ts'
import { internal, joining, STREAMS_UNCHANGED, subtopology } from '../../kit/streams-requests.ts'

/** These topics have one partition. */
export const STREAMS_TOPICS = ['clicks', 'clicks-log']

const topologyOf = (source: string, changelog: string, epoch = 1) => ({
  epoch,
  subtopologies: [subtopology('0', { sourceTopics: [source], stateChangelogTopics: [internal(changelog)] })],
})
const USUAL = topologyOf('clicks', 'clicks-log')
/**
 * An older one, one with a missing source, one with a changelog of another size, and two with names that are not
 * allowed.
 */
const OTHERS = [
  topologyOf('clicks', 'clicks-log', 0),
  topologyOf('missing', 'clicks-log'),
  topologyOf('clicks', 'orders'),
  topologyOf('__consumer_offsets', 'clicks-log'),
  topologyOf('clicks', 'no name'),
]

export interface KnownTasks {
  readonly epoch: number
  readonly tasks: TaskIds[]
}

/** Resolves to the request's gist and the response. */
export async function sendStreams(
  client: Client,
  all: Map<string, KnownTasks>,
  groupId: string,
  random: Random,
): Promise<object> {
  const memberId = random.oneOf(['a', 'b'])
  const known = all.get(memberId) ?? { epoch: 0, tasks: [] }
  const epoch = random.chance(6) ? known.epoch + random.oneOf([-2, -1, 1]) : known.epoch
  const kind = random.below(20)
  if (kind === 0) return { deleted: await deleteGroups(client, [groupId]) }
  if (kind < 4) {
    const described = await client.call(streamsGroupDescribeApi, {
      groupIds: [groupId],
      includeAuthorizedOperations: true,
      includeTopologyDescription: true,
    })
    // Kafka shows the size of a changelog only from the group's second heartbeat on.
    for (const each of described.groups[0]!.topology?.subtopologies ?? []) each.stateChangelogTopics[0]!.partitions = 0
    return described
  }
  if (kind < 7) {
    const member = random.chance(8) ? undefined : { memberId, generationId: epoch }
    return { member, committed: await commit(client, groupId, 'clicks', { 0: 1 }, member) }
  }
  const memberEpoch = random.chance(8) ? random.oneOf([0, -1, -1, -2]) : Math.max(epoch, 0)
  const activeTasks = random.oneOf([
    known.tasks,
    known.tasks,
    known.tasks,
    [],
    null,
    [{ subtopologyId: '0', partitions: [1] }],
  ])
  // Kafka forgets a shutdown that comes with a group's first join, so no join asks for one.
  const request = {
    ...STREAMS_UNCHANGED,
    groupId,
    memberId,
    activeTasks,
    ...(activeTasks !== null && { standbyTasks: [], warmupTasks: [] }),
    ...((memberEpoch === 0) !== random.chance(25) &&
      joining(random.chance(5) ? random.oneOf(OTHERS) : USUAL, memberId)),
    memberEpoch,
    shutdownApplication: random.chance(60) && memberEpoch !== 0,
    rackId: random.chance(20) ? random.oneOf(['x', 'y', '']) : null,
  }
  const response = await client.call(streamsGroupHeartbeatApi, request)
  const { errorCode, status } = response
  if (errorCode !== 0) return { request, response: { errorCode } }
  // The broker need not repeat tasks that the member has, so what counts is the member's tasks afterwards.
  const next = {
    epoch: Math.max(response.memberEpoch, 0),
    tasks: memberEpoch < 0 ? [] : (response.activeTasks ?? known.tasks),
  }
  all.set(memberId, next)
  // The other member takes the task at once. Otherwise the assignor would have a choice if this one came back.
  const otherId = memberId === 'a' ? 'b' : 'a'
  const other = all.get(otherId)
  if (memberEpoch < 0 && other !== undefined && other.epoch > 0) {
    const taken = await client.call(streamsGroupHeartbeatApi, {
      ...STREAMS_UNCHANGED,
      groupId,
      memberId: otherId,
      memberEpoch: other.epoch,
    })
    all.set(otherId, { epoch: taken.memberEpoch, tasks: taken.activeTasks ?? other.tasks })
  }
  return {
    request,
    response: {
      errorCode,
      memberEpoch: response.memberEpoch,
      tasks: next.tasks,
      status: status?.map((each) => each.statusCode),
    },
  }
}
