// The coordinator of a live group moves between a broker of Apache Kafka and one of millrace, and a member joins after
// every second move.

import { SHORT_SESSIONS } from '../../../scripts/clients/lib/group-check.ts'
import { consumerGroupDescribeApi } from '../../../src/base/wire/generated/69-consumer-group-describe.ts'
import { streamsGroupDescribeApi } from '../../../src/base/wire/generated/89-streams-group-describe.ts'
import { Client } from '../../kit/client.ts'
import { startCluster } from '../../kit/cluster.ts'
import { isBalanced, ScriptedMember } from '../../kit/scripted-member.ts'
import { internal, subtopology } from '../../kit/streams-requests.ts'
import { coordinatorOf, createTopic, makeLeader, untilInSync, waitFor } from '../lib/cluster-admin.ts'
import { listed } from '../lib/parts.ts'
import type { Report } from '../lib/verify.ts'

const CONTROLLER = 1
const KAFKA = 2
const MILLRACE = 3
const GROUP = 'readers'
const TOPIC = 'orders'
const OFFSETS = '__consumer_offsets'
const PARTITIONS = 24

export async function moves({ directory, check }: Report, count: number, isStreams: boolean): Promise<void> {
  const cluster = await startCluster(directory, {
    isKafka: (id) => id === KAFKA,
    rolesOf: (id) => (id === CONTROLLER ? 'controller' : 'broker'),
    settings: {
      ...SHORT_SESSIONS,
      'group.streams.heartbeat.interval.ms': 500,
      'group.streams.min.heartbeat.interval.ms': 500,
      'broker.rack': 'zürich',
      'auto.leader.rebalance.enable': false,
      'offsets.topic.num.partitions': 1,
      'offsets.topic.replication.factor': 2,
    },
  })
  await createTopic(
    cluster,
    MILLRACE,
    TOPIC,
    Array.from({ length: PARTITIONS }, () => [KAFKA, MILLRACE]),
  )
  await waitFor('a coordinator', async () => (await coordinatorOf(cluster, MILLRACE, GROUP)) >= 0)
  await untilInSync(cluster, MILLRACE, [OFFSETS])
  const connect = async () => Client.connect(cluster.portOf(await coordinatorOf(cluster, MILLRACE, GROUP)))
  const members: ScriptedMember[] = []
  const join = (identity: object) =>
    members.push(new ScriptedMember(connect, { groupId: GROUP, memberId: `member-${members.length}`, ...identity }))
  const topology = {
    epoch: 0,
    subtopologies: [subtopology('0', { sourceTopics: [TOPIC], stateChangelogTopics: [internal('counts')] })],
  }
  const kinds = isStreams
    ? [{ topology }, { topology }]
    : [{ subscribedTopicNames: [TOPIC] }, { subscribedTopicRegex: 'ord.*' }]
  const stableEpoch = async (id: number) => {
    let epoch = -1
    await waitFor('a stable group', async () => {
      const request = {
        groupIds: [GROUP],
        includeAuthorizedOperations: false,
        onlyHistory: false,
        onlyForecasts: false,
        includeTopologyDescription: false,
      }
      const { groups } = await cluster.withClient(id, async (client) =>
        isStreams
          ? client.request(streamsGroupDescribeApi, request)
          : client.request(consumerGroupDescribeApi, request),
      )
      const [group] = groups
      epoch = group!.groupEpoch
      return (
        members.some(({ failure }) => failure !== null) ||
        (group!.groupState === 'Stable' && group!.members.length === members.length && isBalanced(members, PARTITIONS))
      )
    })
    return epoch
  }
  join({ ...kinds[0], instanceId: 'first' })
  join(kinds[1]!)
  let epoch = await stableEpoch(await coordinatorOf(cluster, MILLRACE, GROUP))
  let rebalances = 0
  for (let move = 0; move < count; move++) {
    const id = (await coordinatorOf(cluster, MILLRACE, GROUP)) === KAFKA ? MILLRACE : KAFKA
    await makeLeader(cluster, id, OFFSETS, 0)
    const beats = members.map(({ heartbeats }) => heartbeats)
    await waitFor('heartbeats at the new coordinator', () =>
      members.every(({ heartbeats, failure }, i) => failure !== null || heartbeats > beats[i]! + 1),
    )
    if ((await stableEpoch(id)) !== epoch) rebalances++
    if (move % 4 < 2) join(kinds[move % 2]!)
    epoch = await stableEpoch(id)
  }
  const failures = members.flatMap(({ failure }) => failure ?? [])
  check(failures.length === 0, `${count} moves have fenced none of ${members.length} members${listed(failures)}`)
  check(rebalances === 0, `${rebalances} moves have raised the group's epoch`)
  await Promise.all(members.map((member) => member.end()))
  await cluster.close()
}
