// Do a grown topic, a mirror and a tier outlast a rolling upgrade? Three nodes of the last release get all of them, and
// are upgraded one by one. Each feature gets records, and is read, at every stage.
//
//   npm run verify -- upgrade [--keep]     needs a clone with its history

import { mkdirSync } from 'node:fs'
import { join } from 'node:path'
import { Kafka, logLevel, Partitioners } from 'kafkajs'
import { millrace } from '../../../apps/cli/millrace.ts'
import { electPreferredLeaders } from '../../../kit/admin.ts'
import { millraceCommand, startBroker } from '../../../kit/broker-process.ts'
import { Client, offsetAt } from '../../../kit/client.ts'
import { startCluster } from '../../../kit/cluster.ts'
import { numbered, ordersIn } from '../../../kit/keyed-records.ts'
import { runToEnd } from '../../../kit/run.ts'
import { numbers, OFTEN, padded, RETAINING, TIERED } from '../../../kit/tiered-topic.ts'
import { until } from '../../../kit/until.ts'
import { Operator } from '../../../verify/grow/operator.ts'
import { installRelease, LAST_RELEASE } from '../../../verify/lib/releases.ts'
import { verify } from '../../../verify/lib/verify.ts'

/** So many records of a stage fill more than a segment of the tiered topic. */
const TIERED_COUNT = 150
const EARLIEST_LOCAL = -4
const WAIT_MS = 60_000

await verify('upgrade', {}, async (_, report) => {
  const { check, directory } = report
  const release = installRelease(LAST_RELEASE.commit)
  const source = await startBroker({ directory: join(directory, 'source'), release })
  const east = `127.0.0.1:${source.port}`
  const store = join(directory, 'store')
  mkdirSync(store)
  const upgraded = new Set<number>()
  const cluster = await startCluster(directory, {
    launch: (id) => (upgraded.has(id) ? {} : { release }),
    settings: {
      ...OFTEN,
      ...RETAINING,
      'group.initial.rebalance.delay.ms': 0,
      'offsets.topic.num.partitions': 3,
      'millrace.tier.url': `file://${store}`,
      'millrace.mirror.source.east.bootstrap.servers': east,
    },
  })
  const west = cluster.ids.map(cluster.addressOf).join()
  const operator = new Operator(west, report)
  const inRelease = (line: string, bootstrap = west, input = '') =>
    runToEnd(millraceCommand([...line.split(' '), '-b', bootstrap], {}, { release }), { input })
  const linesOf = async (line: string) => (await millrace(line, west)).slice(1)

  /** A producer without idempotence makes the leader of a child ask that of its parent, whatever its release. */
  async function produceOrders(stage: number): Promise<void> {
    const kafka = new Kafka({ brokers: west.split(','), logLevel: logLevel.NOTHING })
    const producer = kafka.producer({ createPartitioner: Partitioners.DefaultPartitioner })
    const messages = numbers(0, 20).map((key) => ({ key: `key${key}`, value: `key${key} ${stage}` }))
    await producer.connect()
    await producer.send({ topic: 'orders', messages })
    await producer.disconnect()
  }

  async function localStart(): Promise<number> {
    const clients = await Promise.all(cluster.ids.map((id) => Client.connect(cluster.portOf(id))))
    const answers = await Promise.all(
      clients.map((each) => offsetAt(each, 'events', 0, EARLIEST_LOCAL, { version: 11 })),
    )
    for (const client of clients) client.close()
    // Only the leader has an offset.
    return Math.max(...answers.map(({ offset }) => offset))
  }

  async function play(stage: number, name: string): Promise<void> {
    const from = stage * TIERED_COUNT
    const to = from + TIERED_COUNT
    await produceOrders(stage + 1)
    await inRelease('produce imports --key-separator :', east, numbered(stage, stage + 1))
    await inRelease('produce events', west, `${numbers(from, to).map(padded).join('\n')}\n`)

    const described = (await linesOf('topic describe orders')).join('\n')
    check(described.includes('group slow does not get'), `${name}: the lagging group is held`)
    const mirrored = () => linesOf('consume imports --until-end')
    await until(async () => (await mirrored()).length === 20 * (stage + 1), WAIT_MS)
    check(`${ordersIn(await mirrored())}` === `${numbers(0, stage + 1)}`, `${name}: the mirror has every record`)
    await until(async () => (await localStart()) > from, WAIT_MS)
    const events = (await linesOf('consume events --until-end')).map(Number)
    check(`${events}` === `${numbers(0, to)}`, `${name}: new segments are evicted, and all ${to} records are read`)
  }

  const tiered = Object.entries(TIERED).map(([name, value]) => `--config ${name}=${value}`)
  await inRelease(`topic create events --partitions 1 --replication-factor 3 ${tiered.join(' ')}`)
  await inRelease('topic create orders --partitions 2 --replication-factor 3')
  await produceOrders(0)
  await inRelease('group reset-offsets slow --topic orders --to-earliest')
  await inRelease('topic grow orders --times 3')
  await inRelease('topic create imports --partitions 2', east)
  await inRelease('mirror start east --topics imports --replication-factor 3')
  await play(0, 'before the upgrade')

  for (const id of cluster.ids) {
    await cluster.stop(id)
    upgraded.add(id)
    await cluster.start(id)
    await operator.healthy(`node ${id} is upgraded`, cluster.ids)
    // Otherwise the upgraded node would lead nothing.
    await cluster.withClient(id, (client) => electPreferredLeaders(client, null))
    await play(id, `with ${id} of 3 nodes upgraded`)
  }

  await operator.succeeds('the topic grows again', 'topic grow orders --times 2')
  await produceOrders(5)
  const orders = ordersIn(await linesOf('consume orders --group slow --until-end')).join(' | ')
  check(orders === `${numbers(0, 6)}`, `the lagging group reads each key in order: ${orders}`)
  await operator.succeeds('the mirror is promoted', 'mirror promote east')
  const late = await millrace('produce imports', east, { input: ['late\n'] })
  check(late.join().includes('POLICY_VIOLATION'), 'the source, which runs the last release, is fenced')
})
