// Sends the same random requests to both brokers, to consumer groups and streams groups in turn. All consumers are
// static and use the range assignor, so that both compute the same targets, and epochs and assignments can be compared
// too. Two of the members compete for one instance id.

import { openBroker } from '../../../scripts/clients/lib/brokers.ts'
import { ErrorCode } from '../../../src/base/model/error-codes.ts'
import { ZERO_UUID } from '../../../src/base/model/uuid.ts'
import { offsetCommitApi } from '../../../src/base/wire/generated/08-offset-commit.ts'
import { offsetFetchApi } from '../../../src/base/wire/generated/09-offset-fetch.ts'
import {
  consumerGroupHeartbeatApi,
  type TopicPartitions,
} from '../../../src/base/wire/generated/68-consumer-group-heartbeat.ts'
import { consumerGroupDescribeApi } from '../../../src/base/wire/generated/69-consumer-group-describe.ts'
import { Client, createTopic, offsetAt } from '../../kit/client.ts'
import { commit, deleteGroups, findCoordinators } from '../../kit/group-client.ts'
import { Random } from '../../kit/random.ts'
import { UNCHANGED } from '../../kit/scripted-member.ts'
import { until } from '../../kit/until.ts'
import { outline } from '../lib/outline.ts'
import type { Report } from '../lib/verify.ts'
import { type KnownTasks, STREAMS_TOPICS, sendStreams } from './streams-requests.ts'

const TOPICS = ['orders', 'refunds']
const MEMBERS = ['a', 'b', 'c', 'd']
const STEPS_PER_GROUP = 50
const SHOWN_MAX = 2
const EARLIER_SHOWN = 12
const SETTINGS = {
  'offsets.topic.num.partitions': 1,
  'group.consumer.assignment.interval.ms': 0,
  'group.consumer.assignors': 'range',
  'group.streams.assignment.interval.ms': 0,
  'group.streams.initial.rebalance.delay.ms': 0,
}

/** A member has last heard this from one broker. */
interface Known {
  epoch: number
  assigned: TopicPartitions[]
  before: TopicPartitions[]
}

interface Side {
  readonly client: Client
  readonly names: ReadonlyMap<string, string>
  readonly known: Map<string, Known>
  readonly knownTasks: Map<string, KnownTasks>
}

export async function responses({ directory, check, say }: Report, seed: number, count: number): Promise<void> {
  say(`seed ${seed}`)
  const sides = await Promise.all(['kafka', 'millrace'].map((which) => open(which, directory)))
  const random = new Random(seed)
  const errors = new Set<unknown>()
  const earlier: string[] = []
  let group = 0
  let steps = 0
  let differing = 0
  let lenient = 0
  for (let i = 0; i < count; i++) {
    const choices = 1 + random.below(1e9)
    const [theirs, ours] = await Promise.all(
      sides.map(async (side) => {
        const id = `group-${group}`
        const own = new Random(choices)
        return outline(
          await (group % 2 === 0 ? send(side, id, own) : sendStreams(side.client, side.knownTasks, id, own)),
          side,
        )
      }),
    )
    for (const [, code] of theirs!.matchAll(/"errorCode":(\d+)/g)) errors.add(code)
    earlier.push(theirs!)
    if (isOnlyLenient(theirs!, ours!)) lenient++
    else if (theirs !== ours && ++differing <= SHOWN_MAX)
      say([`${i}: Kafka`, ...earlier.slice(-EARLIER_SHOWN), 'millrace', ours].join('\n'))
    // After a difference the two groups have nothing in common.
    if (theirs === ours && ++steps % STEPS_PER_GROUP !== 0) continue
    group++
    earlier.length = 0
    for (const { known, knownTasks } of sides) for (const each of [known, knownTasks]) each.clear()
  }
  say(
    `${lenient} differ: Kafka forgets the previous epoch of a member that waits for partitions, and fences it where millrace does not`,
  )
  check(
    differing === 0,
    `${count - differing - lenient} of ${count} responses are equal, with the error codes ${[...errors].sort().join(', ')}`,
  )
}

function isOnlyLenient(theirs: string, ours: string): boolean {
  const { request, response } = JSON.parse(theirs)
  const own = JSON.parse(ours).response
  return (
    response?.errorCode === ErrorCode.FencedMemberEpoch &&
    own.errorCode === ErrorCode.None &&
    request.memberEpoch < own.memberEpoch
  )
}

async function open(which: string, directory: string): Promise<Side> {
  const client = await Client.connect((await openBroker(which, directory, SETTINGS)).port)
  const names = new Map<string, string>()
  for (const name of TOPICS) names.set((await createTopic(client, name, 3)).topicId, name)
  for (const name of TOPICS) await until(async () => (await offsetAt(client, name, 2, -1)).errorCode === 0)
  for (const name of STREAMS_TOPICS) await createTopic(client, name, 1)
  for (const name of STREAMS_TOPICS) await until(async () => (await offsetAt(client, name, 0, -1)).errorCode === 0)
  await until(async () => (await findCoordinators(client, ['first'])).coordinators[0]!.errorCode === 0)
  await until(async () => (await commit(client, 'first', TOPICS[0]!, { 0: 0 }))[0] === 0)
  return { client, names, known: new Map(), knownTasks: new Map() }
}

/** Resolves to the request's gist and the response. */
async function send(side: Side, groupId: string, random: Random): Promise<object> {
  const { client, known: all } = side
  const memberId = random.oneOf(MEMBERS)
  const known = all.get(memberId) ?? { epoch: 0, assigned: [], before: [] }
  const epoch = random.chance(5) ? known.epoch + random.oneOf([-2, -1, -1, 1]) : known.epoch
  const kind = random.below(20)
  if (kind === 0) return { deleted: await deleteGroups(client, [groupId]) }
  if (kind < 3)
    return client.call(consumerGroupDescribeApi, {
      groupIds: [groupId],
      includeAuthorizedOperations: true,
      onlyHistory: false,
      onlyForecasts: false,
    })
  if (kind < 4) {
    const groups = [
      {
        groupId,
        topics: null,
        ...(random.chance(4) ? { memberId: null, memberEpoch: -1 } : { memberId, memberEpoch: epoch }),
      },
    ]
    return {
      asked: groups,
      fetched: await client.call(offsetFetchApi, { groupId: '', topics: null, groups, requireStable: false }, 9),
    }
  }
  if (kind < 7) {
    const partitions = [
      {
        partitionIndex: random.below(3),
        committedOffset: random.below(100),
        committedLeaderEpoch: -1,
        committedMetadata: '',
      },
    ]
    const topics = [{ name: random.oneOf(TOPICS), topicId: ZERO_UUID, partitions }]
    const request = {
      groupId,
      memberId,
      generationIdOrMemberEpoch: random.chance(8) ? -1 : epoch,
      groupInstanceId: null,
      retentionTimeMs: -1,
      topics,
    }
    return { request, committed: await client.call(offsetCommitApi, request, random.oneOf([8, 9, 9, 9])) }
  }
  const memberEpoch = random.chance(8) ? random.oneOf([0, -1, -2]) : Math.max(epoch, 0)
  const isFull = (memberEpoch === 0) !== random.chance(12)
  const request = {
    ...UNCHANGED,
    groupId,
    memberId,
    memberEpoch,
    instanceId: `instance-${memberId === 'd' ? 'b' : memberId}`,
    rebalanceTimeoutMs: isFull ? 300_000 : -1,
    // Kafka may count a member that joins without topics when it divides the partitions.
    subscribedTopicNames:
      isFull || random.chance(8)
        ? random.oneOf([TOPICS, TOPICS, ['orders'], ['refunds', 'missing'], memberEpoch === 0 ? TOPICS : []])
        : null,
    serverAssignor: random.chance(40) ? 'uniform' : null,
    topicPartitions: memberEpoch === 0 ? [] : random.oneOf([known.assigned, known.assigned, known.before, null]),
  }
  const response = await client.call(consumerGroupHeartbeatApi, request)
  const sent = response.assignment?.topicPartitions
  const assigned = sent && outline(sent, side) !== outline(known.assigned, side) ? sent : undefined
  const next = {
    epoch: Math.max(response.memberEpoch, 0),
    assigned: assigned ?? known.assigned,
    before: assigned ? known.assigned : known.before,
  }
  if (response.errorCode === 0) all.set(memberId, next)
  // The broker need not repeat an assignment that the member has, so what counts is the member's assignment afterwards.
  return { request, response: { ...response, assignment: response.errorCode === 0 ? next.assigned : null } }
}
