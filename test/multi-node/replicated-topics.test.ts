// Topics with replication factor 3 on three nodes. Acknowledged records survive every change of leader, and clients
// continue.

import { afterAll, beforeAll, expect, test } from 'vitest'
import { ZERO_UUID } from '../../src/base/model/uuid.ts'
import { findCoordinator, offsetCommit, offsetFetch } from '../../src/client/apis.ts'
import { createTopics } from '../kit/admin.ts'
import { SmallCluster } from '../kit/small-cluster.ts'
import { until } from '../kit/until.ts'

const IDS = [1, 2, 3]
const TOPIC = 'orders'
const OFFSETS = '__consumer_offsets'

let cluster: SmallCluster
/** Every value that was acknowledged, in order. */
const written: string[] = []

beforeAll(async () => {
  cluster = await SmallCluster.start({
    'offsets.topic.replication.factor': 3,
    'offsets.topic.num.partitions': 1,
    'leader.imbalance.check.interval.seconds': 1,
  })
  const topic = { name: TOPIC, partitions: 1, replicationFactor: 3, configs: { 'min.insync.replicas': 2 } }
  await createTopics(cluster.anyClient, [topic])
})

afterAll(() => cluster.close())

async function write(value: string): Promise<void> {
  await cluster.write(TOPIC, value)
  written.push(value)
}

const readAll = () => cluster.valuesIn(TOPIC, written.length)

const offsetsOf = (committedOffset: number) => [
  {
    name: TOPIC,
    topicId: ZERO_UUID,
    partitions: [{ partitionIndex: 0, committedOffset, committedLeaderEpoch: -1, committedMetadata: '' }],
  },
]

async function commit(offset: number): Promise<void> {
  const member = {
    groupId: 'g',
    generationIdOrMemberEpoch: -1,
    memberId: '',
    groupInstanceId: null,
    retentionTimeMs: -1,
  }
  await cluster.atLeader(OFFSETS, async (client) => {
    const { topics } = await client.request(offsetCommit, { ...member, topics: offsetsOf(offset) })
    return topics[0]!.partitions[0]!.errorCode === 0
  })
}

async function committed(): Promise<number> {
  let offset = -1
  const topics = [{ name: TOPIC, topicId: ZERO_UUID, partitionIndexes: [0] }]
  await cluster.atLeader(OFFSETS, async (client) => {
    const groups = [{ groupId: 'g', memberId: null, memberEpoch: -1, topics }]
    const response = await client.request(offsetFetch, { groupId: '', topics: null, groups, requireStable: false })
    offset = response.groups[0]!.topics[0]?.partitions[0]?.committedOffset ?? -1
    return response.groups[0]!.errorCode === 0
  })
  return offset
}

test('all three replicas are in the ISR, and acknowledged records are read', async () => {
  for (const value of ['a', 'b', 'c']) await write(value)
  await until(async () => (await cluster.stateOf(TOPIC)).isr === '1,2,3')
  expect(await readAll()).toEqual(written)
})

test('a controlled shutdown moves the leadership first, and the node rejoins the ISR after its restart', async () => {
  const { leader, replicas } = await cluster.stateOf(TOPIC)
  expect(leader).toBe(Number.parseInt(replicas, 10))
  const stopping = cluster.stop(leader)
  for (const value of ['d', 'e', 'f']) await write(value)
  await stopping
  expect((await cluster.stateOf(TOPIC)).leader).not.toBe(leader)
  expect(await readAll()).toEqual(written)
  await cluster.start(leader)
  await until(async () => (await cluster.stateOf(TOPIC)).isr === '1,2,3')
  // The preferred leader gets the leadership back.
  await until(async () => (await cluster.stateOf(TOPIC)).leader === leader)
  await write('g')
  expect(await readAll()).toEqual(written)
})

test('the leader is killed, and no acknowledged record or committed offset is lost', async () => {
  await cluster.anyClient.request(findCoordinator, { key: '', keyType: 0, coordinatorKeys: ['g'] })
  await until(async () => (await cluster.stateOf(OFFSETS)).isr === '1,2,3')
  await commit(4)
  const { leader } = await cluster.stateOf(OFFSETS)
  await cluster.kill(leader)
  for (const value of ['h', 'i', 'j']) await write(value)
  expect([await committed(), await readAll()]).toEqual([4, written])
  await commit(5)
  await cluster.start(leader)
  await until(async () => (await cluster.stateOf(TOPIC)).isr === '1,2,3')
  expect([await committed(), await readAll()]).toEqual([5, written])
})

test('all nodes stop at once, and have everything when they are back', async () => {
  await Promise.all(IDS.map((id) => cluster.stop(id)))
  await Promise.all(IDS.map((id) => cluster.start(id)))
  await write('k')
  expect([await committed(), await readAll()]).toEqual([5, written])
})
