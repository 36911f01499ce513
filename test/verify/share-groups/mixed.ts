// Share groups in clusters of both makes. Workers accept, release and reject, so that the states which change hands
// have ranges.
import { setTimeout as sleep } from 'node:timers/promises'
import { installClient } from '../../../scripts/clients/lib/client.ts'
import { Member } from '../../../scripts/clients/lib/member.ts'
import { AcknowledgeType } from '../../../src/base/model/acknowledge-type.ts'
import { Client } from '../../kit/client.ts'
import { type Cluster, startCluster } from '../../kit/cluster.ts'
import { isBalanced, ScriptedMember } from '../../kit/scripted-member.ts'
import { internal, subtopology } from '../../kit/streams-requests.ts'
import { retry } from '../../kit/until.ts'
import { coordinatorOf, makeLeader, rotations, untilInSync, waitFor } from '../lib/cluster-admin.ts'
import { listed } from '../lib/parts.ts'
import type { Report } from '../lib/verify.ts'
import type { Delivery } from './ledger.ts'
import { Queue, STATE_TOPIC, shareSettings } from './queue.ts'
import { TOPIC } from './worker.ts'

const { Accept, Reject, Release } = AcknowledgeType
const CONTROLLER = 1
const KAFKA = 2
const MILLRACE = 3
/** The leader of each topic has the role. */
const ROLES = { __consumer_offsets: 'group coordinator', [STATE_TOPIC]: 'share coordinator', [TOPIC]: 'leader' }
const TOPICS = Object.keys(ROLES)
const ROUND_MS = 2000
const OUTAGE_MS_MAX = 120_000

function decide({ offset, deliveryCount }: Delivery): number {
  if (offset % 10 === 3 && deliveryCount < 3) return Release
  return offset % 10 === 7 ? Reject : Accept
}

export async function mixed(report: Report, recordsEach: number): Promise<void> {
  const cluster = await startCluster(report.directory, {
    isKafka: (id) => id === KAFKA,
    rolesOf: (id) => (id === CONTROLLER ? 'controller' : 'broker'),
    settings: shareSettings(2),
  })
  const queue = await Queue.open(cluster, { replicas: [[MILLRACE, KAFKA]], workers: 3, workMs: 20, decide })
  await untilInSync(cluster, MILLRACE, TOPICS)
  // Each combination differs from the one before in one role, and each role moves in both directions.
  for (const combination of [0, 1, 3, 2, 6, 7, 5, 4, 0]) {
    const ids = TOPICS.map((_, at) => ((combination >> at) & 1 ? KAFKA : MILLRACE))
    const producing = queue.produce(recordsEach / 2, ROUND_MS)
    for (const [at, topic] of TOPICS.entries()) await makeLeader(cluster, ids[at]!, topic, 0)
    await producing
    // A new member needs the group coordinator.
    queue.killWorker()
    await queue.produce(recordsEach / 2)
    await queue.untilSettled()
    report.say(
      `no lag with ${Object.values(ROLES)
        .map((role, at) => `${ids[at] === KAFKA ? "Java's" : 'our'} ${role}`)
        .join(', ')}`,
    )
  }
  await queue.finish(report)
}

export async function replace(report: Report, recordsEach: number): Promise<void> {
  const kafkas = new Set([1, 2, 3])
  const cluster = await startCluster(report.directory, {
    isKafka: (id) => kafkas.has(id),
    settings: { ...shareSettings(3), 'default.replication.factor': 3, 'group.initial.rebalance.delay.ms': 0 },
  })
  const queue = await Queue.open(cluster, { replicas: rotations(cluster.ids), workers: 3, workMs: 20, decide })
  const others = await otherGroups(cluster)
  for (const id of cluster.ids) {
    await untilInSync(cluster, id, TOPICS)
    const producing = queue.produce(recordsEach / 2, ROUND_MS)
    await sleep(ROUND_MS / 4)
    await cluster.stop(id)
    kafkas.delete(id)
    await Promise.all([cluster.start(id), producing])
    await untilInSync(cluster, id, TOPICS)
    await queue.produce(recordsEach / 2)
    await queue.untilSettled()
    const problems = await others.problems(queue.producedCount)
    report.check(
      problems.length === 0,
      `node ${id} is millrace, and a classic, a consumer, a streams and a share group go on${listed(problems)}`,
    )
  }
  await others.end()
  await queue.finish(report)
}

/** The classic member is Java's consumer, which reads the topic too. */
async function otherGroups(cluster: Cluster) {
  const partitionCount = cluster.ids.length
  const connect = (group: string) => () =>
    retry(
      async () => Client.connect(cluster.portOf(await coordinatorOf(cluster, cluster.brokers[0]!, group))),
      OUTAGE_MS_MAX,
    )
  const topology = {
    epoch: 0,
    subtopologies: [subtopology('0', { sourceTopics: [TOPIC], stateChangelogTopics: [internal('counts')] })],
  }
  const groups = Object.entries({ consumer: { subscribedTopicNames: [TOPIC] }, streams: { topology } }).map(
    ([groupId, identity]) =>
      ['first', 'second'].map((memberId) => new ScriptedMember(connect(groupId), { groupId, memberId, ...identity })),
  )
  const scripted = groups.flat()
  const java = await installClient('apache-kafka')
  const bootstrap = cluster.ids.map(cluster.addressOf).join()
  const parameters = { bootstrap, topic: TOPIC, group: 'classic', strategy: 'eager', commit: 'auto', sessionMs: 60_000 }
  const values = new Set<string>()
  const ledger = { add: (line: Buffer) => void values.add(`${line}`.split(' ').at(-1)!) }
  const classic = new Member('classic', java.consume(java.installation, parameters), ledger, () => undefined)
  const areBalanced = () =>
    groups.every((members) => isBalanced(members, partitionCount)) && classic.owned.size === partitionCount
  await waitFor('balanced groups', areBalanced)
  return {
    async problems(recordCount: number): Promise<string[]> {
      const beats = scripted.map(({ heartbeats }) => heartbeats)
      await waitFor('heartbeats', () =>
        scripted.every(({ heartbeats, failure }, i) => failure !== null || heartbeats > beats[i]!),
      )
      await waitFor(
        'balanced groups, and every record in the classic one',
        () => areBalanced() && values.size === recordCount,
      )
      const hasLost = classic.history.some(({ event }) => event === 'lost')
      return [...scripted.flatMap(({ failure }) => failure ?? []), ...(hasLost ? [classic.details] : [])]
    },
    async end(): Promise<void> {
      classic.kill()
      await Promise.all(scripted.map((member) => member.end()))
    },
  }
}
