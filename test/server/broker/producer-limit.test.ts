// A node with more producers than `millrace.producers.max` allows.
import { expect, onTestFinished, test } from 'vitest'
import { ErrorCode } from '../../../src/base/model/error-codes.ts'
import type { CounterName } from '../../../src/base/observe/counters.ts'
import { initProducerIdApi } from '../../../src/base/wire/generated/22-init-producer-id.ts'
import { connect } from '../../apps/node-api/package.ts'
import { batchOf } from '../../kit/batches.ts'
import { PASSWORDS, saslSettings } from '../../kit/certificates.ts'
import { Client, createTopic, produce, produceErrors } from '../../kit/client.ts'
import { logIn } from '../../kit/security.ts'
import type { NodeSettings } from '../../kit/settings.ts'
import { SmallCluster } from '../../kit/small-cluster.ts'
import { TestBroker } from '../../kit/test-broker.ts'
import { endTransaction, initProducer, readCommitted, whenComplete, write } from '../../kit/transaction-client.ts'
import { until } from '../../kit/until.ts'

const PRODUCERS_MAX = 100
const LIMITED = { 'millrace.producers.max': PRODUCERS_MAX }
const REFUSED = -ErrorCode.InvalidProducerIdMapping

async function start(settings: NodeSettings): Promise<TestBroker> {
  const broker = await TestBroker.start(settings)
  onTestFinished(() => broker.destroy())
  return broker
}

function batch(producerId: number, baseSequence = 0): Uint8Array {
  return batchOf(['x'], { producerId, producerEpoch: 0, baseSequence })
}

/** Resolves to the batch's offset, or to its error code negated. */
async function send(client: Client, partition: number, producerId: number, baseSequence = 0): Promise<number> {
  const { errorCode, baseOffset } = await produce(client, 'jobs', partition, batch(producerId, baseSequence))
  return errorCode === ErrorCode.None ? baseOffset : -errorCode
}

/** Each of 300 producers writes one record. */
async function runJobs(client: Client, partition: number, firstId: number): Promise<void> {
  const offsets = await Promise.all(Array.from({ length: 300 }, (_, i) => send(client, partition, firstId + i)))
  expect(offsets.filter((offset) => offset < 0)).toEqual([])
}

async function newId(client: Client): Promise<number> {
  const request = { transactionalId: null, transactionTimeoutMs: 0, producerId: -1, producerEpoch: -1 }
  return (await client.call(initProducerIdApi, { ...request, enable2Pc: false, keepPreparedTxn: false })).producerId
}

function total(broker: TestBroker, name: CounterName): number {
  return broker.counters.reduce((sum, ofThread) => sum + ofThread[name], 0)
}

function withinLimit(broker: TestBroker): Promise<unknown> {
  return until(() => total(broker, 'producers') <= PRODUCERS_MAX)
}

test("a user's jobs displace only that user's producers, whose retries are refused, also after restarts", async () => {
  const settings = {
    ...LIMITED,
    ...saslSettings('SASL_PLAINTEXT'),
    listeners: 'SASL_PLAINTEXT://127.0.0.1:0',
    'millrace.shards': 2,
  }
  const broker = await start(settings)
  const connectAs = async (username: 'alice' | 'bob') => {
    const client = await broker.connect()
    await logIn(client, { mechanism: 'PLAIN', username, password: PASSWORDS[username] })
    return client
  }
  const first = await connectAs('bob')
  await createTopic(first, 'jobs', 2)
  for (const partition of [0, 1]) await send(first, partition, 1)
  await broker.restart(settings)

  for (const [round, end] of [() => broker.stop(), () => broker.crash(), () => broker.stop()].entries()) {
    const alice = await connectAs('alice')
    const bob = await connectAs('bob')
    for (const partition of [0, 1]) await runJobs(alice, partition, 1000 * (round + 1))
    await withinLimit(broker)
    expect([await send(bob, 0, 1), await send(bob, 1, 1)]).toEqual([0, 0])
    for (let earlier = 0; earlier <= round; earlier++) expect(await send(alice, 0, 1000 * (earlier + 1))).toBe(REFUSED)
    expect((await produceErrors(alice, 'jobs', 1, batch(1000))).errorMessage).toContain('millrace.producers.max')
    expect(total(broker, 'forgottenProducerBatches')).toBe(round + 2)
    await end()
    await broker.start(settings)
  }
})

test('a directory with more producers than the limit starts, and keeps an open transaction', async () => {
  const broker = await start({ 'millrace.shards': 1, 'transaction.state.log.num.partitions': 1 })
  const before = await broker.connect()
  await createTopic(before, 'jobs', 1)
  const producer = await initProducer(before, 'open')
  await write(before, producer, 'jobs', [[0, 'once']])
  await runJobs(before, 0, 1000)

  await broker.restart({ ...LIMITED, 'millrace.shards': 1 })
  await withinLimit(broker)
  const client = await broker.connect()
  expect([await send(client, 0, 1000), await send(client, 0, 1299)]).toEqual([REFUSED, 300])
  expect(await write(client, producer, 'jobs', [[0, 'once']])).toEqual([ErrorCode.None])
  await endTransaction(client, producer, true)
  await whenComplete(client, 'open')
  expect((await readCommitted(client, 'jobs', 0)).filter((value) => value === 'once')).toEqual(['once'])
})

test("millrace's own producer takes a new id when a partition refuses its old one", async () => {
  const broker = await start({ ...LIMITED, 'millrace.shards': 1 })
  const log = await connect({ bootstrap: `127.0.0.1:${broker.port}` })
  onTestFinished(() => log.close())
  const topic = await log.topic('jobs', { partitions: 2 })
  await topic.send({ value: 'first' }, { partition: 0 })

  const client = await broker.connect()
  await send(client, 1, (await newId(client)) - 1)
  await runJobs(client, 1, 1000)
  await withinLimit(broker)
  expect(await topic.send({ value: 'second' }, { partition: 1 })).toMatchObject({ offset: 301 })
  expect(total(broker, 'forgottenProducerBatches')).toBe(1)
})

test('a follower forgets too, and refuses the retry when it has become the leader', async () => {
  const cluster = await SmallCluster.start({ ...LIMITED, 'millrace.log.level': 'warn' })
  onTestFinished(() => cluster.close())
  await cluster.create('jobs', [1, 2, 3])
  await cluster.untilReplicas('jobs', [1, 2, 3])
  const atLeader = await Client.connect(cluster.portOf(1))
  await until(async () => (await send(atLeader, 0, 1)) === 0)
  await runJobs(atLeader, 0, 1000)
  await until(() => [2, 3].every((id) => cluster.processOf(id).log.includes('idle producers are forgotten')))

  atLeader.close()
  await cluster.kill(1)
  await until(async () => (await cluster.stateOf('jobs')).leader === 2)
  const client = await Client.connect(cluster.portOf(2))
  onTestFinished(() => client.close())
  await until(async () => (await send(client, 0, 1299)) === 300)
  expect([await send(client, 0, 1), await send(client, 0, 2000)]).toEqual([REFUSED, 301])
})

test('a quiet broker gives up a block of ids that the others have left far behind', async () => {
  const cluster = await SmallCluster.start({})
  onTestFinished(() => cluster.close())
  const quiet = await Client.connect(cluster.portOf(1))
  onTestFinished(() => quiet.close())
  const busy = await Client.connect(cluster.portOf(2))
  onTestFinished(() => busy.close())
  const first = await newId(quiet)
  const others = await Promise.all(Array.from({ length: 6000 }, () => newId(busy)))
  expect(Math.min(...others)).toBeGreaterThan(first)
  await until(async () => (await newId(quiet)) > Math.max(...others))
})
