// Three nodes with two shards each, and partitions with one replica: two nodes have nothing to do with each partition.
import { afterAll, beforeAll, expect, test } from 'vitest'
import { ErrorCode } from '../../src/base/model/error-codes.ts'
import { OFFSETS_TOPIC, TRANSACTIONS_TOPIC } from '../../src/base/model/ids.ts'
import { LOG_END_TIMESTAMP } from '../../src/base/model/offset-marks.ts'
import { createTopics, deleteTopic, leadersOf, partitionsOf, reassign } from '../kit/admin.ts'
import { batchOf } from '../kit/batches.ts'
import { Client, fetch, metadata, offsetAt, produce } from '../kit/client.ts'
import { commit, findCoordinators } from '../kit/group-client.ts'
import { SmallCluster } from '../kit/small-cluster.ts'
import { endTransaction, initProducer, readCommitted, whenComplete, write } from '../kit/transaction-client.ts'
import { until } from '../kit/until.ts'

const SETTINGS = {
  'millrace.shards': 2,
  'offsets.topic.num.partitions': 1,
  'transaction.state.log.num.partitions': 1,
  'transaction.state.log.replication.factor': 1,
  'transaction.state.log.min.isr': 1,
}

let cluster: SmallCluster

beforeAll(async () => {
  cluster = await SmallCluster.start(SETTINGS)
})

afterAll(() => cluster.close())

async function at<Result>(id: number, send: (client: Client) => Promise<Result>): Promise<Result> {
  const client = await Client.connect(cluster.portOf(id))
  return send(client).finally(() => client.close())
}

async function untilAllSee(topic: string, leaders: readonly number[]): Promise<void> {
  for (const client of cluster.clients.values()) {
    await until(async () => (await leadersOf(client, topic)).join() === leaders.join())
  }
}

async function create(name: string, leaders: readonly number[]): Promise<void> {
  await createTopics(cluster.anyClient, [{ name, assignments: leaders.map((id) => [id]) }])
  await untilAllSee(name, leaders)
}

/** Resolves to the node that coordinates everything in that internal topic. */
async function coordinatorOf(topic: string, keyType: number): Promise<number> {
  await until(
    async () => (await at(1, (client) => findCoordinators(client, ['any'], keyType))).coordinators[0]!.errorCode === 0,
  )
  return (await leadersOf(cluster.clients.get(1)!, topic))[0]!
}

test('a node without a replica tells a foreign partition from a missing one', async () => {
  await create('far', [2])
  const errors = (partition: number) =>
    at(1, async (client) => [
      (await produce(client, 'far', partition, batchOf(['a']))).errorCode,
      (await fetch(client, 'far', partition, 0, { currentLeaderEpoch: 0 })).errorCode,
      (await offsetAt(client, 'far', partition, LOG_END_TIMESTAMP, { replicaId: 2 })).errorCode,
    ])
  expect(await errors(0)).toEqual(Array(3).fill(ErrorCode.NotLeaderOrFollower))
  expect(await errors(1)).toEqual(Array(3).fill(ErrorCode.UnknownTopicOrPartition))
})

test('a partition moves onto a node and off it again with its records, and the node restarts without it', async () => {
  await create('moved', [2, 1, 3])
  await cluster.write('moved', 'one')
  for (const id of [1, 3]) {
    expect(await reassign(cluster.anyClient, 'moved', [id])).toBe(ErrorCode.None)
    await untilAllSee('moved', [id, 1, 3])
    await cluster.write('moved', `at ${id}`)
  }
  await cluster.kill(1)
  await cluster.start(1)
  await untilAllSee('moved', [3, 1, 3])
  expect(await cluster.valuesIn('moved', 3)).toEqual(['one', 'at 1', 'at 3'])
  expect(cluster.processOf(1).log).not.toMatch(/stray/)
})

test('coordinators serve transactions and groups on partitions that are foreign to them', async () => {
  await create('spread', [1, 2, 3])
  const transactions = await coordinatorOf(TRANSACTIONS_TOPIC, 1)
  const producer = await at(transactions, (client) => initProducer(client, 'till'))
  for (const id of cluster.ids) {
    expect(await at(id, (client) => write(client, producer, 'spread', [[id - 1, 'paid']]))).toEqual([0])
  }
  await at(transactions, (client) => endTransaction(client, producer, true))
  expect(await at(transactions, (client) => whenComplete(client, 'till'))).toBe('CompleteCommit')
  for (const id of cluster.ids)
    expect(await at(id, (client) => readCommitted(client, 'spread', id - 1))).toEqual(['paid'])

  const groups = await coordinatorOf(OFFSETS_TOPIC, 0)
  const commitAll = () => at(groups, (client) => commit(client, 'readers', 'spread', { 0: 1, 1: 1, 2: 1, 3: 1 }))
  await until(async () => (await commitAll())[0] === ErrorCode.None)
  expect(await commitAll()).toEqual([0, 0, 0, ErrorCode.UnknownTopicOrPartition])
})

test('many clients at once get a long response, of a topic that was created in slices', async () => {
  const leaders = Array.from({ length: 4500 }, (_, partition) => 1 + (partition % 3))
  await create('wide', leaders)
  const responses = await Promise.all(
    Array.from({ length: 12 }, (_, i) => at(1 + (i % 3), (client) => metadata(client, ['wide']))),
  )
  for (const { topics } of responses) expect(topics[0]!.partitions.map(({ leaderId }) => leaderId)).toEqual(leaders)
  expect((await at(3, (client) => produce(client, 'wide', 4499, batchOf(['last'])))).errorCode).toBe(ErrorCode.None)

  await deleteTopic(cluster.anyClient, 'wide')
  for (const client of cluster.clients.values())
    await until(async () => (await partitionsOf(client, 'wide')).length === 0)
})
