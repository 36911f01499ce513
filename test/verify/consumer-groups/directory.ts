// Apache Kafka stops while a classic, a consumer and a streams group run. millrace takes over its directory and its
// port, and then Kafka again. The members keep running, and must not notice more than a restart.
import { join } from 'node:path'
import { installClient } from '../../../scripts/clients/lib/client.ts'
import { Member } from '../../../scripts/clients/lib/member.ts'
import { createTopics, withClient } from '../../kit/admin.ts'
import { startBroker } from '../../kit/broker-process.ts'
import { Client } from '../../kit/client.ts'
import { startKafka } from '../../kit/kafka-process.ts'
import { isBalanced, ScriptedMember } from '../../kit/scripted-member.ts'
import { internal, subtopology } from '../../kit/streams-requests.ts'
import { retry } from '../../kit/until.ts'
import { waitFor } from '../lib/cluster-admin.ts'
import { listed } from '../lib/parts.ts'
import type { Report } from '../lib/verify.ts'

const TOPIC = 'orders'
const PARTITIONS = 12
const OUTAGE_MS_MAX = 120_000
const TOPOLOGY = {
  epoch: 0,
  subtopologies: [subtopology('0', { sourceTopics: [TOPIC], stateChangelogTopics: [internal('counts')] })],
}

export async function directoryMoves({ directory: parent, check }: Report): Promise<void> {
  const directory = join(parent, 'data')
  // Java's consumer keeps its generation while its broker is down. franz-go would join again.
  const client = await installClient('apache-kafka')
  const kafka = await startKafka({ directory })
  const { port } = kafka
  await withClient({ port }, (admin) => createTopics(admin, [{ name: TOPIC, partitions: PARTITIONS }]))
  const connect = () => retry(() => Client.connect(port), OUTAGE_MS_MAX)
  const classic: Member[] = []
  const consumers: ScriptedMember[] = []
  const streams: ScriptedMember[] = []
  const scripted = () => [...consumers, ...streams]
  // A classic leader asks for a rebalance whenever it sees its only broker come back. Had a member been forgotten, it
  // would report a loss.
  const classicStates = () =>
    classic.map(({ owned, history }) => [[...owned].sort(), history.filter(({ event }) => event === 'lost')])
  const states = () => JSON.stringify([scripted().map(({ epoch, owned }) => [epoch, owned]), classicStates()])
  const untilClassicBalanced = () =>
    waitFor('a balanced classic group', () => classic.every(({ owned }) => owned.size === PARTITIONS / classic.length))

  async function joinEach(): Promise<void> {
    const memberId = `member-${classic.length}`
    const parameters = {
      bootstrap: `127.0.0.1:${port}`,
      topic: TOPIC,
      group: 'classic',
      strategy: 'eager',
      commit: 'auto',
      sessionMs: 60_000,
    }
    classic.push(
      new Member(memberId, client.consume(client.installation, parameters), { add: () => undefined }, () => undefined),
    )
    await untilClassicBalanced()
    consumers.push(new ScriptedMember(connect, { groupId: 'consumer', memberId, subscribedTopicNames: [TOPIC] }))
    streams.push(new ScriptedMember(connect, { groupId: 'streams', memberId, topology: TOPOLOGY }))
    await waitFor('balanced groups', () => isBalanced(consumers, PARTITIONS) && isBalanced(streams, PARTITIONS))
    await untilHeard()
  }

  async function untilHeard(): Promise<void> {
    const beats = scripted().map(({ heartbeats }) => heartbeats)
    await waitFor('heartbeats', () =>
      scripted().every(({ heartbeats, failure }, i) => failure !== null || heartbeats > beats[i]! + 1),
    )
  }

  async function checkTakeover(name: string, before: string): Promise<void> {
    await untilHeard()
    await untilClassicBalanced()
    const failures = scripted().flatMap(({ failure }) => failure ?? [])
    if (states() !== before)
      failures.push(`before: ${before}`, `after: ${states()}`, ...classic.map(({ details }) => details))
    check(failures.length === 0, `${name}: no member is fenced, and each keeps its partitions${listed(failures)}`)
    await joinEach()
  }

  await joinEach()
  await joinEach()
  let before = states()
  await kafka.stop()
  const millrace = await startBroker({ directory, shards: 2, settings: { listeners: `PLAINTEXT://127.0.0.1:${port}` } })
  await checkTakeover('millrace', before)
  before = states()
  await millrace.stop()
  await kafka.restart()
  await checkTakeover('Apache Kafka again', before)
  await Promise.all(scripted().map((member) => member.end()))
}
