// `Cluster.start` as a test uses it, with kafkajs.
import { existsSync, readdirSync } from 'node:fs'
import { connect } from 'node:net'
import { tmpdir } from 'node:os'
import { Kafka, logLevel } from 'kafkajs'
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest'
import { Client } from '../../../src/client/client.ts'
import { produceRecords } from '../../../src/client/records.ts'
import { partitionsOf, valuesIn, withClient } from '../../kit/admin.ts'
import { retry, until } from '../../kit/until.ts'

type Package = typeof import('../../../src/index.ts')
const { Broker, Cluster }: Package = await import(new URL('../../../dist/esm/index.js', import.meta.url).href)
type Started = Awaited<ReturnType<typeof Cluster.start>>

process.env.KAFKAJS_NO_PARTITIONER_WARNING = '1'
const kafkaOf = ({ brokers }: Started, more = {}) =>
  new Kafka({
    brokers: [...brokers],
    logLevel: logLevel.NOTHING,
    retry: { retries: 20, initialRetryTime: 20, maxRetryTime: 500 },
    ...more,
  })
const addressOf = ({ brokers }: Started, id: number) => ({
  host: '127.0.0.1',
  port: Number(brokers[id - 1]!.split(':')[1]),
})

async function connected<Connecting extends { connect(): Promise<void>; disconnect(): Promise<void> }>(
  client: Connecting,
) {
  await client.connect()
  onTestFinished(() => client.disconnect())
  return client
}

describe('three nodes', () => {
  let cluster: Started
  const valuesOf = async (topic: string) =>
    withClient(addressOf(cluster, await cluster.leaderOf(topic)), (client) => valuesIn(client, topic, 0))
  const at = async <Result>(topic: string, action: (client: Client) => Promise<Result>) =>
    withClient(addressOf(cluster, await cluster.leaderOf(topic)), action)

  beforeAll(async () => {
    const topics = [
      'orders',
      'failing',
      'late',
      'moving',
      { name: 'single', partitions: 2, replicationFactor: 1, config: { 'min.insync.replicas': 1 } },
    ]
    cluster = await Cluster.start({ memory: true, topics, settings: { 'millrace.log.level': 'fatal' } })
  })
  afterAll(() => cluster.close())

  test('have their topics at once', async () => {
    const shapeOf = async (topic: string) =>
      (await withClient(addressOf(cluster, 3), (client) => partitionsOf(client, topic))).map(
        ({ isrNodes }) => isrNodes.length,
      )
    expect([await shapeOf('orders'), await shapeOf('single')]).toEqual([[3], [1, 1]])
  })

  test('a failed request has no effect, and a fault counts over all nodes', async () => {
    const fault = await cluster.failNext('Produce', 'NOT_ENOUGH_REPLICAS', { times: 2 })
    await expect(at('failing', (client) => produceRecords(client, 'failing', 0, [{ value: 'lost' }]))).rejects.toThrow(
      /NOT_ENOUGH_REPLICAS/,
    )
    await cluster.moveLeader('failing')
    await (await connected(kafkaOf(cluster).producer())).send({ topic: 'failing', messages: [{ value: 'retried' }] })
    expect([fault.hits, await valuesOf('failing')]).toEqual([2, ['retried']])
  })

  test('a fault spares followers and other clients, and can be cancelled', async () => {
    const fetches = await cluster.failNext('Fetch', 'UNKNOWN_SERVER_ERROR', { times: Number.POSITIVE_INFINITY })
    const others = await cluster.failNext('Produce', 29, { clientId: 'another' })
    await at('failing', (client) => produceRecords(client, 'failing', 0, [{ value: 'replicated' }]))
    await expect(valuesOf('failing')).rejects.toThrow(/UNKNOWN_SERVER_ERROR/)
    for (const fault of [fetches, others]) fault.cancel()
    expect([fetches.hits, others.hits, (await valuesOf('failing')).at(-1)]).toEqual([1, 0, 'replicated'])
  })

  test('a late response belongs to a request that has taken effect', async () => {
    await cluster.delayNext('Produce', 3_600_000)
    const client = await Client.connect(addressOf(cluster, await cluster.leaderOf('late')))
    const sending = produceRecords(client, 'late', 0, [{ value: 'in the log' }]).then(
      () => 'acknowledged',
      () => 'closed',
    )
    await until(async () => (await valuesOf('late')).length === 1)
    client.close()
    expect(await sending).toBe('closed')
    await cluster.delayNext('Metadata', 50)
    expect(await at('late', (each) => partitionsOf(each, 'late'))).toHaveLength(1)
  })

  test('a transactional consumer gets through one error of each API that it uses', async () => {
    const errors = {
      Metadata: 5,
      Fetch: 6,
      ListOffsets: 6,
      FindCoordinator: 15,
      JoinGroup: 27,
      SyncGroup: 27,
      OffsetFetch: 14,
      InitProducerId: 14,
      AddPartitionsToTxn: 51,
      AddOffsetsToTxn: 51,
      TxnOffsetCommit: 14,
      EndTxn: 51,
      OffsetCommit: 14,
      Heartbeat: 27,
    }
    const faults = await Promise.all(
      Object.entries(errors).map(([api, code]) => cluster.failNext(api as 'Fetch', code, { clientId: 'patient' })),
    )
    const kafka = kafkaOf(cluster, { clientId: 'patient' })
    // kafkajs leaves some retries to the application.
    await retry(async () => {
      const transaction = await (await connected(kafka.producer({ transactionalId: 'pay' }))).transaction()
      await transaction.send({ topic: 'single', messages: [{ value: 'paid' }] })
      const topics = [{ topic: 'orders', partitions: [{ partition: 0, offset: '0' }] }]
      await transaction.sendOffsets({ consumerGroupId: 'other', topics })
      await transaction.commit()
    })
    const consumer = await connected(
      kafka.consumer({ groupId: 'billing', heartbeatInterval: 100, maxWaitTimeInMs: 100 }),
    )
    await consumer.subscribe({ topic: 'single', fromBeginning: true })
    const values = new Set<string>()
    await consumer.run({ eachMessage: async ({ message }) => void values.add(`${message.value}`) })
    const missed = () => Object.keys(errors).filter((_, i) => faults[i]!.hits === 0)
    await until(() => missed().length === 0).catch(() => undefined)
    expect([missed(), [...values]]).toEqual([[], ['paid']])
  })

  test('leaders and coordinators move, also to a node without a replica', async () => {
    for (const to of [1, 2, 3]) {
      await Promise.all([
        cluster.moveLeader('moving', 0, to),
        cluster.moveLeader('single', 1, to),
        cluster.moveCoordinator('billing', to),
      ])
      expect([
        await cluster.leaderOf('moving'),
        await cluster.leaderOf('single', 1),
        await cluster.coordinatorOf('billing'),
      ]).toEqual([to, to, to])
    }
    const before = await cluster.coordinatorOf({ transactionalId: 'pay' })
    expect(await cluster.moveCoordinator({ transactionalId: 'pay' })).not.toBe(before)
  })

  test('mistakes are named', async () => {
    await expect(cluster.kill(4)).rejects.toThrow('there is no node 4: the ids are 1 to 3')
    await expect(cluster.leaderOf('nothing')).rejects.toThrow('there is no partition nothing-0')
    await expect(cluster.failNext('Produce', 'BROKEN')).rejects.toThrow(/not one of Kafka's errors/)
    await expect(cluster.failNext('ListGroups' as 'Fetch', 6)).rejects.toThrow(
      /cannot fail ListGroups: it can fail Produce/,
    )
    await expect(cluster.delayNext('Producing', 1)).rejects.toThrow(/Producing is not an API/)
    await expect(Cluster.start({ settings: { 'node.id': 7 } })).rejects.toThrow(/cannot have node.id/)
    await expect(Cluster.start({ settings: { 'num.partitions': 'many' } })).rejects.toThrow(/num.partitions/)
  })

  test('no acknowledged record is lost when the leader is killed, paused or stopped, nor when all are killed', async () => {
    const ends = ['kill', 'pause', 'stop'] as const
    for (const end of ends) {
      const leader = await cluster.leaderOf('orders')
      await cluster[end](leader)
      expect(await cluster.leaderOf('orders')).not.toBe(leader)
      await at('orders', (client) => produceRecords(client, 'orders', 0, [{ value: end }]))
      if (end === 'pause') cluster.resume(leader)
      else await cluster.restart(leader)
      await until(
        async () => (await at('orders', (client) => partitionsOf(client, 'orders')))[0]!.isrNodes.length === 3,
      )
    }
    await Promise.all(cluster.running.map((id) => cluster.kill(id)))
    await Promise.all([1, 2, 3].map((id) => cluster.restart(id)))
    expect(await valuesOf('orders')).toEqual(ends)
  })
})

test('with an authorizer the nodes work, and only the users with rights do', async () => {
  const settings = {
    listeners: 'SASL_PLAINTEXT://127.0.0.1:0',
    'sasl.enabled.mechanisms': 'SCRAM-SHA-256',
    'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    'super.users': 'User:admin',
  }
  const scram = ['admin', 'alice'].map((name) => `SCRAM-SHA-256=[name=${name},password=secret]`)
  const cluster = await Cluster.start({ memory: true, settings, scram, topics: ['orders'] })
  onTestFinished(() => cluster.close())
  const send = async (username: string) => {
    const producer = await connected(
      kafkaOf(cluster, { sasl: { mechanism: 'scram-sha-256', username, password: 'secret' } }).producer(),
    )
    return producer.send({ topic: 'orders', messages: [{ value: username }] })
  }
  await cluster.moveLeader('orders')
  await expect(send('alice')).rejects.toThrow(/Not authorized/)
  expect(await send('admin')).toMatchObject([{ baseOffset: '0' }])
})

test('a closed cluster leaves no directory, thread or descriptor, also with a paused node', async () => {
  const own = (parent: string) =>
    (existsSync(parent) ? readdirSync(parent) : []).filter((name) => name.includes(`-${process.pid}-`))
  const left = () => ({
    directories: [...own('/dev/shm'), ...own(tmpdir())],
    threads: readdirSync('/proc/self/task').length,
    descriptors: readdirSync('/proc/self/fd').length,
  })
  const before = left()
  const cluster = await Cluster.start({ nodes: 2, topics: ['orders'] })
  expect(left().directories).toHaveLength(1)
  await cluster.pause(1)
  await cluster.close()
  await until(() => left().threads <= before.threads && left().descriptors <= before.descriptors).catch(() => undefined)
  expect(left()).toEqual(before)
})

test('a single broker has its topics at once too', async () => {
  const topics = ['orders', { name: 'prices', partitions: 3, config: { 'cleanup.policy': 'compact' } }]
  const broker = await Broker.start({
    memory: true,
    shards: 2,
    topics,
    settings: { 'auto.create.topics.enable': false },
  })
  onTestFinished(() => broker.close())
  expect(await withClient(broker, (client) => partitionsOf(client, 'prices'))).toHaveLength(3)
  await expect(Broker.start({ memory: true, topics: ['not valid'] })).rejects.toThrow(/^not valid: /)
  await expect(Broker.start({ memory: true, topics: [{ name: 'a', partitons: 1 } as never] })).rejects.toThrow(
    /did you mean partitions/,
  )
})

test('a kill closes the connections that the node is just accepting', async () => {
  const cluster = await Cluster.start({ nodes: 1, memory: true })
  onTestFinished(() => cluster.close())
  for (let round = 0; round < 3; round++) {
    await cluster.pause(1)
    const sockets = Array.from({ length: 40 }, () =>
      connect(addressOf(cluster, 1))
        .on('error', () => undefined)
        .resume(),
    )
    await until(() => sockets.every(({ connecting }) => !connecting))
    cluster.resume(1)
    await cluster.kill(1)
    await expect.poll(() => sockets.filter(({ closed }) => !closed).length).toBe(0)
    await cluster.restart(1)
  }
})
