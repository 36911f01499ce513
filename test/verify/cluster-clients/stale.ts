// Clients with stale metadata, or on a node with stale metadata, get the same errors as from Apache Kafka, refresh, and
// continue.
import { setTimeout as sleep } from 'node:timers/promises'
import type { InstalledClient } from '../../../scripts/clients/lib/client.ts'
import { Ledger } from '../../../scripts/clients/lib/ledger.ts'
import { Member } from '../../../scripts/clients/lib/member.ts'
import { deleteTopic } from '../../kit/admin.ts'
import { startCluster } from '../../kit/cluster.ts'
import { until } from '../../kit/until.ts'
import { coordinatorOf, createTopic, leadersBy, waitFor } from '../lib/cluster-admin.ts'
import { secondsSince } from '../lib/parts.ts'
import { attempt, Feed, numbered, readAll, reading, type Scenario, write } from './lines.ts'

/** This is shorter than the three seconds for which kafkajs retries. */
const ISOLATION_MS = 1000
/** This is longer than `broker.session.timeout.ms`. */
const SUSPENSION_MS = 12_000
const CONSUME_TIMEOUT_MS = 120_000
const FEED_INTERVAL_MS = 50
const LINES_AT_ONCE = 10
const LINES_MAX = 1_000_000

/**
 * kafkajs requests metadata only from nodes that it is connected to. So it continues once its node is current, as on
 * Apache Kafka.
 */
const staysOnItsNode = ({ key }: InstalledClient) => key === 'kafkajs'
/** franz-go fails the buffered records of a recreated topic, and leaves the retry to its user. */
const failsOnNewTopicId = ({ key }: InstalledClient) => key === 'franz-go'
const recreatedOf = ({ key }: InstalledClient) => `${key}-recreated`

export async function stale(scenario: Scenario): Promise<void> {
  const { directory, clients, isSmall, say } = scenario
  const cluster = await startCluster(directory, { isGated: true })
  const lines = numbered(isSmall ? 200 : 2000)
  const active = await cluster.activeController()
  const [isolated, other] = cluster.ids.filter((id) => id !== active) as [number, number]
  const untilKnown = (id: number, topic: string, partitions: number) =>
    waitFor(`node ${id} knows ${topic}`, async () => (await leadersBy(cluster, id, topic)).length >= partitions)
  const changePort = async () => {
    await cluster.stop(other)
    await cluster.changePort(other)
    await cluster.start(other)
  }
  const reconnectDuring = async (writing: Promise<unknown>) => {
    await Promise.race([sleep(ISOLATION_MS), writing])
    cluster.reconnect(isolated)
  }
  // An isolated node could not create __consumer_offsets.
  await waitFor('a coordinator', async () => (await coordinatorOf(cluster, active, 'any')) > 0)
  for (const id of cluster.ids) await untilKnown(id, '__consumer_offsets', 1)

  for (const client of clients) {
    await attempt(scenario, `${client.name} produces to a topic that its leader does not know yet`, async () => {
      const topic = `${client.key}-unknown`
      cluster.isolate(isolated)
      await createTopic(cluster, active, topic, [isolated, active])
      await untilKnown(active, topic, 2)
      const writing = write(client, cluster.addressOf(active), topic, lines)
      await reconnectDuring(writing)
      await writing
      await readAll(client, cluster.addressOf(active), topic, 2, lines)
    })
  }

  for (const client of clients) {
    await createTopic(cluster, active, recreatedOf(client), [active, other])
    await untilKnown(isolated, recreatedOf(client), 2)
  }
  // This makes the node allocate a block of producer ids while it still can.
  await write(clients[0]!, cluster.addressOf(isolated), recreatedOf(clients[0]!), numbered(1))
  cluster.isolate(isolated)
  for (const client of clients) {
    await cluster.withClient(active, (admin) => deleteTopic(admin, recreatedOf(client)))
    await createTopic(cluster, active, recreatedOf(client), [other, active, other])
  }
  await changePort()
  for (const client of clients.toSorted((a, b) => Number(staysOnItsNode(a)) - Number(staysOnItsNode(b)))) {
    await attempt(scenario, `${client.name} bootstraps from a node with an old topic id and an old port`, async () => {
      const topic = recreatedOf(client)
      const leaders = await leadersBy(cluster, isolated, topic)
      if (!staysOnItsNode(client) && `${leaders}` !== `${active},${other}`) throw new Error('the node is not stale')
      const writing = write(client, cluster.addressOf(isolated), topic, lines).catch((error) => {
        if (!failsOnNewTopicId(client) || !error.message.includes('UNKNOWN_TOPIC_ID')) throw error
        return 'it reports UNKNOWN_TOPIC_ID'
      })
      if (staysOnItsNode(client)) await reconnectDuring(writing)
      return (await writing) ?? readAll(client, cluster.addressOf(isolated), topic, 3, lines)
    })
  }
  cluster.reconnect(isolated)

  const streams: Stream[] = []
  for (const client of clients) {
    const topic = `${client.key}-stream`
    await createTopic(cluster, active, topic, [...cluster.ids, ...cluster.ids])
    for (const id of cluster.ids) await untilKnown(id, topic, 6)
    streams.push(new Stream(client, topic, cluster.addressOf(isolated), cluster.addressOf(other)))
  }
  const faults = {
    'no fault': async () => undefined,
    'a node is suspended for longer than its session': async () => {
      cluster.processOf(isolated).signal('SIGSTOP')
      await sleep(SUSPENSION_MS)
      cluster.processOf(isolated).signal('SIGCONT')
    },
    'a node changes its port': changePort,
    'the active controller is killed': () => cluster.kill(active).then(() => cluster.start(active)),
  }
  for (const [name, inject] of Object.entries(faults)) {
    await inject()
    const startedMs = performance.now()
    await Promise.all(streams.map((stream) => stream.flows()))
    say(`${name}: the clients continue after ${secondsSince(startedMs)}`)
  }
  await Promise.all(streams.map((each) => attempt(scenario, `${each.name} survives these faults`, () => each.end())))
  await cluster.close()
}

/** A producer that is fed continuously, and a consumer that follows it. */
class Stream {
  readonly name: string
  readonly #lines: Buffer[] = []
  readonly #ledger = new Ledger(this.#lines, LINES_MAX)
  readonly #feed: Feed
  readonly #consumer: Member
  readonly #timer: NodeJS.Timeout

  constructor(client: InstalledClient, topic: string, producerBootstrap: string, consumerBootstrap: string) {
    this.name = client.name
    this.#feed = new Feed(client, { bootstrap: producerBootstrap, topic, idempotent: true })
    const program = client.consume(client.installation, reading(client, consumerBootstrap, topic, 6))
    this.#consumer = new Member('consumer', program, this.#ledger, () => undefined)
    this.#timer = setInterval(() => {
      const lines = numbered(LINES_AT_ONCE, this.#lines.length)
      this.#lines.push(...lines)
      this.#feed.write(lines)
    }, FEED_INTERVAL_MS)
  }

  /** Resolves when records that are sent from now on have been consumed. If they never are, `end` reports that. */
  async flows(): Promise<void> {
    const end = this.#lines.length + 10 * LINES_AT_ONCE
    await until(() => this.#feed.hasExited || this.#isSettled(end), CONSUME_TIMEOUT_MS).catch(() => undefined)
  }

  /** Rejects if a record is missing or reordered. */
  async end(): Promise<void> {
    clearInterval(this.#timer)
    const end = this.#lines.length
    try {
      await this.#feed.end()
      await until(() => this.#isSettled(end), CONSUME_TIMEOUT_MS).catch(() => {
        throw new Error(`${this.#ledger.missing()} of ${end} records are missing\n${this.#consumer.details}`)
      })
      if (this.#ledger.damage !== null) throw new Error(this.#ledger.damage)
    } finally {
      this.#consumer.kill()
    }
  }

  #isSettled(end: number): boolean {
    return this.#ledger.damage !== null || this.#ledger.isWhole(0, end)
  }
}
