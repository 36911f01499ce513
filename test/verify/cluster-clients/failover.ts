// Each client produces numbered records while first a leader is killed, and then the coordinator of its group. In the
// end all records are there, in order, and once if the client is idempotent. Its group has consumed them all, and has
// lost no committed offset.
import { setTimeout as sleep } from 'node:timers/promises'
import type { InstalledClient } from '../../../scripts/clients/lib/client.ts'
import { ClientHistory } from '../../kit/client-history.ts'
import { startCluster } from '../../kit/cluster.ts'
import {
  coordinatorOf,
  createTopic,
  leadersBy,
  recordsOf,
  rotations,
  type TopicRecords,
  untilInSync,
  waitFor,
} from '../lib/cluster-admin.ts'
import { listed } from '../lib/parts.ts'
import { RecordedReader } from '../lib/recorded-reader.ts'
import { attempt, Feed, numbered, reading, type Scenario } from './lines.ts'

const SETTINGS = { 'min.insync.replicas': 2, 'offsets.topic.num.partitions': 3, 'group.initial.rebalance.delay.ms': 0 }
/** The records around each kill are fed in this many steps. */
const STEPS = 50
const STEPS_BEFORE_KILL = 15
const STEP_MS = 50

export async function failover(scenario: Scenario): Promise<void> {
  const { directory, clients, isKafka, isSmall } = scenario
  const cluster = await startCluster(directory, { settings: SETTINGS, isKafka: () => isKafka })
  const bootstrap = cluster.ids.map(cluster.addressOf).join()
  const count = isSmall ? 10_000 : 100_000
  for (const client of clients) {
    await attempt(scenario, `${client.name}, ${count} records`, () => run(client))
    for (const id of cluster.ids) if (!cluster.running.includes(id)) await cluster.start(id)
  }
  await cluster.close()

  async function run(client: InstalledClient): Promise<string> {
    const topic = client.key
    await createTopic(cluster, 1, topic, rotations(cluster.ids))
    await untilInSync(cluster, 1, [topic])
    const history = new ClientHistory()
    const parameters = { ...reading(client, bootstrap, topic, 3), strategy: client.strategies.at(-1)! }
    const reader = new RecordedReader(cluster, history, client, parameters)
    const feed = new Feed(client, { bootstrap, topic, partitions: 3, idempotent: client.isIdempotent })
    const victims = [
      async () => (await leadersBy(cluster, 1, topic))[0]!,
      () => coordinatorOf(cluster, 1, parameters.group),
    ]
    const stepRecords = count / victims.length / STEPS
    let fed = 0
    const feedSteps = async (steps: number) => {
      for (let i = 0; i < steps; i++, fed += stepRecords, await sleep(STEP_MS)) feed.write(numbered(stepRecords, fed))
    }
    try {
      await reader.assigned()
      for (const victim of victims) {
        await untilInSync(cluster, 1, [topic, '__consumer_offsets'])
        await feedSteps(STEPS_BEFORE_KILL)
        await Promise.all([victim().then((id) => bounce(id, topic)), feedSteps(STEPS - STEPS_BEFORE_KILL)])
      }
      await feed.end()
      const records = await recordsOf(cluster, 1, topic)
      const duplicates = countDuplicates(records, count)
      if (client.isIdempotent && duplicates > 0) throw new Error(`${duplicates} duplicates`)
      await reader.end(records)
      const anomalies = [...reader.lostCommits, ...history.anomalies(records)]
      if (anomalies.length > 0) throw new Error(listed(anomalies))
      return `${duplicates} duplicates, ${reader.assignments} assignments`
    } finally {
      feed.kill()
      await reader.kill()
    }
  }

  async function bounce(id: number, topic: string) {
    await cluster.kill(id)
    const isLive = (leader: number) => cluster.running.includes(leader)
    await waitFor('other leaders', async () => (await leadersBy(cluster, cluster.running[0]!, topic)).every(isLive))
    await cluster.start(id)
  }
}

/** Throws if a record is missing or reordered. */
function countDuplicates(partitions: TopicRecords, count: number): number {
  const seen = new Set<number>()
  let duplicates = 0
  for (const [name, records] of partitions) {
    let last = -1
    for (const [offset, value] of records) {
      const number = Number(value)
      if (seen.has(number)) duplicates++
      else if (number < last) throw new Error(`${name}: ${number} at ${offset} is after ${last}`)
      else last = number
      seen.add(number)
    }
  }
  if (seen.size < count) throw new Error(`${count - seen.size} records are missing`)
  return duplicates
}
