// How long a large group takes until every partition is where it belongs, with the default settings of both brokers.
import { setTimeout as sleep } from 'node:timers/promises'
import { openBroker } from '../../../scripts/clients/lib/brokers.ts'
import { Client, createTopic, offsetAt } from '../../kit/client.ts'
import { commit, findCoordinators } from '../../kit/group-client.ts'
import { isBalanced, ScriptedMember } from '../../kit/scripted-member.ts'
import { until } from '../../kit/until.ts'
import type { Report } from '../lib/verify.ts'

const TOPIC = 'orders'
const TIMEOUT_MS = 120_000
/** After this long every member is back at the usual interval. */
const CALM_MS = 12_000
const JOINS = 3

export async function settling({ directory, check }: Report, count: number): Promise<void> {
  const theirs = await measure('kafka', directory, count)
  const ours = await measure('millrace', directory, count)
  for (const [i, what] of [`${count} members that start together`, `one join (the median of ${JOINS})`].entries()) {
    check(2 * ours[i]! <= theirs[i]!, `${what}: ${ours[i]} ms, and ${theirs[i]} ms with Apache Kafka`)
  }
}

async function measure(which: string, directory: string, count: number): Promise<number[]> {
  const broker = await openBroker(which, directory)
  const admin = await Client.connect(broker.port)
  await createTopic(admin, TOPIC, 2 * count)
  for (let i = 0; i < 2 * count; i++)
    await until(async () => (await offsetAt(admin, TOPIC, i, -1)).errorCode === 0, TIMEOUT_MS)
  await until(async () => (await findCoordinators(admin, ['readers'])).coordinators[0]!.errorCode === 0)
  await until(async () => (await commit(admin, 'readers', TOPIC, { 0: 0 }))[0] === 0)
  const members: ScriptedMember[] = []
  const join = async (joining: number) => {
    const clients = await Promise.all(Array.from({ length: joining }, () => Client.connect(broker.port)))
    const startedMs = performance.now()
    for (const client of clients) {
      const identity = { groupId: 'readers', memberId: `member-${members.length}`, subscribedTopicNames: [TOPIC] }
      members.push(new ScriptedMember(async () => (client.isEnded ? Client.connect(broker.port) : client), identity))
    }
    await until(() => isBalanced(members, 2 * count), TIMEOUT_MS)
    return Math.round(performance.now() - startedMs)
  }
  const together = await join(count)
  const joins: number[] = []
  for (let i = 0; i < JOINS; i++) {
    await sleep(CALM_MS + Math.random() * 5000)
    joins.push(await join(1))
  }
  await Promise.all(members.map((member) => member.end()))
  await broker.stop()
  return [together, joins.sort((a, b) => a - b)[JOINS >> 1]!]
}
