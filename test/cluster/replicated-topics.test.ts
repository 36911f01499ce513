// Topics with three replicas on three nodes: whoever leads, what was acknowledged is there, and producers and groups go on.
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import type { BrokerProcess } from '../../scripts/verify/lib/broker.mjs'
import { createTopics, findCoordinator, metadata, offsetCommit, offsetFetch } from '../../src/client/apis.ts'
import { Client } from '../../src/client/client.ts'
import { fetchRecords, produceRecords } from '../../src/client/records.ts'
import { ZERO_UUID } from '../../src/model/uuid.ts'
import { freePort } from '../kit/ports.ts'
import { until } from '../kit/until.ts'
import { type NodeSettings, nodeSettings, startNode } from './nodes.ts'

const IDS = [1, 2, 3]
const TOPIC = 'orders'
const OFFSETS = '__consumer_offsets'

let base: string
let settings: Map<number, NodeSettings>
const nodes = new Map<number, BrokerProcess>()
const clients = new Map<number, Client>()
/** Every value that was acknowledged, in order. */
const written: string[] = []

beforeAll(async () => {
  base = await mkdtemp(join(tmpdir(), 'millrace-replicated-'))
  const ports = await Promise.all(IDS.map(() => freePort()))
  const voters = IDS.map((id, i) => `${id}@127.0.0.1:${ports[i]}`).join()
  settings = new Map(
    IDS.map((id, i) => {
      const listeners = `PLAINTEXT://127.0.0.1:0,CONTROLLER://127.0.0.1:${ports[i]}`
      const replicated = {
        'offsets.topic.replication.factor': 3,
        'offsets.topic.num.partitions': 1,
        'leader.imbalance.check.interval.seconds': 1,
      }
      return [id, nodeSettings(base, id, voters, { 'process.roles': 'broker,controller', listeners, ...replicated })]
    }),
  )
  await Promise.all(IDS.map(start))
  const configs = [{ name: 'min.insync.replicas', value: '2' }]
  const topic = { name: TOPIC, numPartitions: 1, replicationFactor: 3, assignments: [], configs }
  const answer = await clients
    .get(1)!
    .request(createTopics, { topics: [topic], timeoutMs: 20_000, validateOnly: false })
  expect(answer.topics[0]).toMatchObject({ errorCode: 0 })
})

afterAll(async () => {
  for (const client of clients.values()) client.close()
  await Promise.all([...nodes.values()].map((node) => node.kill()))
  await rm(base, { recursive: true, force: true })
})

async function start(id: number): Promise<void> {
  const node = await startNode(base, settings.get(id)!)
  nodes.set(id, node)
  clients.set(id, await Client.connect({ host: '127.0.0.1', port: node.port }))
}

function letGo(id: number): BrokerProcess {
  const node = nodes.get(id)!
  nodes.delete(id)
  clients.get(id)!.close()
  clients.delete(id)
  return node
}

/** Leader, and replicas in sync by rising id, as a node that runs knows them. */
async function stateOf(topic: string): Promise<{ leader: number; inSync: string; replicas: number[] }> {
  const [client] = clients.values()
  const { topics } = await client!.request(metadata, {
    topics: [{ topicId: ZERO_UUID, name: topic }],
    allowAutoTopicCreation: false,
    includeClusterAuthorizedOperations: false,
    includeTopicAuthorizedOperations: false,
  })
  const { leaderId, isrNodes, replicaNodes } = topics[0]!.partitions[0] ?? {
    leaderId: -1,
    isrNodes: [],
    replicaNodes: [],
  }
  return { leader: leaderId, inSync: isrNodes.toSorted().join(), replicas: replicaNodes }
}

/** As a client does: it asks who leads, and tries again. */
async function atLeader(topic: string, ask: (client: Client) => Promise<boolean>): Promise<void> {
  await until(async () => {
    const client = clients.get((await stateOf(topic)).leader)
    return client !== undefined && ask(client).catch(() => false)
  })
}

async function write(value: string): Promise<void> {
  await atLeader(TOPIC, async (client) => {
    await produceRecords(client, TOPIC, 0, [{ value }])
    return true
  })
  written.push(value)
}

/** A new leader shows the last records when it knows that they are committed. One that was sent twice may be there twice. */
async function readAll(): Promise<string[]> {
  const values = new Set<string>()
  let offset = 0
  await atLeader(TOPIC, async (client) => {
    // One answer brings what is in files, the next what is in memory.
    for (const record of await fetchRecords(client, TOPIC, 0, offset)) {
      values.add(Buffer.from(record.value!).toString())
      offset = record.offset + 1
    }
    return values.size >= written.length
  })
  return [...values]
}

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
  await atLeader(OFFSETS, async (client) => {
    const { topics } = await client.request(offsetCommit, { ...member, topics: offsetsOf(offset) })
    return topics[0]!.partitions[0]!.errorCode === 0
  })
}

async function committed(): Promise<number> {
  let offset = -1
  const topics = [{ name: TOPIC, topicId: ZERO_UUID, partitionIndexes: [0] }]
  await atLeader(OFFSETS, async (client) => {
    const groups = [{ groupId: 'g', memberId: null, memberEpoch: -1, topics }]
    const answer = await client.request(offsetFetch, { groupId: '', topics: null, groups, requireStable: false })
    offset = answer.groups[0]!.topics[0]?.partitions[0]?.committedOffset ?? -1
    return answer.groups[0]!.errorCode === 0
  })
  return offset
}

test('all three are in sync, and a record that was acknowledged is read', async () => {
  for (const value of ['a', 'b', 'c']) await write(value)
  await until(async () => (await stateOf(TOPIC)).inSync === '1,2,3')
  expect(await readAll()).toEqual(written)
})

test('the leader is shut down: another leads before it ends, and it is in sync again when it is back', async () => {
  const { leader, replicas } = await stateOf(TOPIC)
  expect(leader).toBe(replicas[0])
  const stopping = letGo(leader).stop()
  for (const value of ['d', 'e', 'f']) await write(value)
  await stopping
  expect((await stateOf(TOPIC)).leader).not.toBe(leader)
  expect(await readAll()).toEqual(written)
  await start(leader)
  await until(async () => (await stateOf(TOPIC)).inSync === '1,2,3')
  // The first replica gets the leadership back.
  await until(async () => (await stateOf(TOPIC)).leader === leader)
  await write('g')
  expect(await readAll()).toEqual(written)
})

test('the leader is killed: nothing that was acknowledged is lost, of groups neither', async () => {
  const [client] = clients.values()
  await client!.request(findCoordinator, { key: '', keyType: 0, coordinatorKeys: ['g'] })
  await until(async () => (await stateOf(OFFSETS)).inSync === '1,2,3')
  await commit(4)
  const { leader } = await stateOf(OFFSETS)
  await letGo(leader).kill()
  for (const value of ['h', 'i', 'j']) await write(value)
  expect([await committed(), await readAll()]).toEqual([4, written])
  await commit(5)
  await start(leader)
  await until(async () => (await stateOf(TOPIC)).inSync === '1,2,3')
  expect([await committed(), await readAll()]).toEqual([5, written])
})

test('all nodes stop at once, and have everything when they are back', async () => {
  await Promise.all(IDS.map((id) => letGo(id).stop()))
  await Promise.all(IDS.map(start))
  await write('k')
  expect([await committed(), await readAll()]).toEqual([5, written])
})
