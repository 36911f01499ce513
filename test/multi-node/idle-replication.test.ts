// Three nodes with two shards each, whose followers have nothing to fetch. An idle fetch waits for a minute here, which
// is longer than any test waits. So whatever happens in time has woken a follower, or interrupted its fetch.
import { afterAll, beforeAll, expect, test } from 'vitest'
import { LIMITS } from '../../src/base/config/limits.ts'
import { ErrorCode } from '../../src/base/model/error-codes.ts'
import { describeLogDirsApi } from '../../src/base/wire/generated/35-describe-log-dirs.ts'
import { produceRecords } from '../../src/client/records.ts'
import { createTopics, deleteTopic, partitionsOf, valuesIn } from '../kit/admin.ts'
import { Client, fetchAll } from '../kit/client.ts'
import { SmallCluster } from '../kit/small-cluster.ts'
import { until } from '../kit/until.ts'

const SESSION_SLOTS = 6

let cluster: SmallCluster

beforeAll(async () => {
  cluster = await SmallCluster.start({
    'millrace.shards': 2,
    'millrace.shards.gather.ms': -1,
    'replica.fetch.wait.max.ms': 1,
    'replica.socket.timeout.ms': 75_000,
    'replica.lag.time.max.ms': 120_000,
    'broker.session.timeout.ms': 120_000,
    'max.incremental.fetch.session.cache.slots': SESSION_SLOTS,
  })
  await createTopics(cluster.anyClient, [
    {
      name: 'first',
      assignments: [
        [1, 2, 3],
        [1, 2, 3],
      ],
    },
  ])
  await cluster.write('first', 'one')
})

afterAll(() => cluster.close())

/** Resolves to the number of requests that node 1 has had on the open connections of other brokers' shards. */
async function followerRequests(): Promise<number> {
  const { connections = [] } = await cluster.clients
    .get(1)!
    .request(describeLogDirsApi, { topics: [], onlyLoad: false, onlyConnections: true })
  const links = connections.filter(({ clientId }) => /^broker-\d+-shard-\d+$/.test(clientId ?? ''))
  expect(links.length).toBeGreaterThanOrEqual(4)
  return links.reduce((sum, { requests }) => sum + requests, 0)
}

/** A follower that polled each millisecond would send a fetch during any hundred round trips. */
async function untilSilent(): Promise<void> {
  await until(async () => {
    const before = await followerRequests()
    for (let i = 0; i < 100; i++) if ((await followerRequests()) !== before) return false
    return true
  })
}

async function untilIsrsHave(topic: string, count: number): Promise<void> {
  await until(async () => {
    const partitions = await partitionsOf(cluster.anyClient, topic)
    return (
      partitions.length > 0 && partitions.every(({ isrNodes, leaderId }) => isrNodes.length === count && leaderId > 0)
    )
  })
}

test('followers fall silent, and the next record wakes them', async () => {
  await untilSilent()
  await cluster.write('first', 'two')
  expect(await cluster.valuesIn('first', 2)).toEqual(['one', 'two'])
  await untilSilent()
})

test('a new topic is replicated over links that are silent, also under the name of a deleted one', async () => {
  for (const value of ['of the first topic', 'of its successor']) {
    await cluster.create('second', [1, 2, 3])
    await cluster.write('second', value)
    expect(await cluster.valuesIn('second', 1)).toEqual([value])
    await deleteTopic(cluster.anyClient, 'second')
    await untilSilent()
  }
})

test('a follower that freezes while its partition is empty is found slow by the first record', async () => {
  const frozen = (await cluster.activeController()) === 3 ? 2 : 3
  await cluster.create('unwritten', [1, 2, 3])
  await untilIsrsHave('unwritten', 3)
  await untilSilent()

  await cluster.processOf(frozen).suspend()
  try {
    await produceRecords(cluster.clients.get(1)!, 'unwritten', 0, [{ value: 'first' }])
    const isr = async () => (await partitionsOf(cluster.clients.get(1)!, 'unwritten'))[0]!.isrNodes
    await expect.poll(isr).not.toContain(frozen)
  } finally {
    cluster.processOf(frozen).signal('SIGCONT')
  }
  for (const topic of ['unwritten', 'first']) await untilIsrsHave(topic, 3)
})

test('consumers on any shard get all slots for sessions, and a follower gets a session beyond them', async () => {
  const consumer = await Client.connect(cluster.portOf(1))
  const follower = await Client.connect(cluster.portOf(1))
  const sessionOf = async (client: Client, replicaId = -1) =>
    (await fetchAll(client, 'first', [[1, 0]], { sessionEpoch: 0, maxWaitMs: 0, replicaId })).sessionId

  // One connection is served by one shard.
  for (let i = 0; i < SESSION_SLOTS; i++) expect(await sessionOf(consumer)).toBeGreaterThan(0)
  expect(await sessionOf(follower)).toBe(0)
  const replaced = await sessionOf(follower, 2)
  const kept = await sessionOf(follower, 2)

  const errorIn = async (sessionId: number) =>
    (await fetchAll(follower, 'first', [], { sessionId, sessionEpoch: 1, maxWaitMs: 0, replicaId: 2 })).errorCode
  expect([await errorIn(replaced), await errorIn(kept)]).toEqual([ErrorCode.FetchSessionIdNotFound, ErrorCode.None])
  consumer.close()
  follower.close()
})

test('more empty partitions than one fetch lists fail over, regain their ISRs, and keep their first records', async () => {
  const count = 2 * LIMITS.replicaFetchPartitionsMax + 100
  const written = [0, 1, count - 2, count - 1]
  const leaderOf = async (partition: number) =>
    cluster.clients.get((await partitionsOf(cluster.anyClient, 'wide'))[partition]!.leaderId)!
  await createTopics(cluster.anyClient, [{ name: 'wide', assignments: new Array(count).fill([3, 1, 2]) }])
  await cluster.kill(3)
  await untilIsrsHave('wide', 2)
  await cluster.start(3)
  await untilIsrsHave('wide', 3)
  await untilSilent()

  for (const partition of written) {
    await produceRecords(await leaderOf(partition), 'wide', partition, [{ value: `in ${partition}` }])
  }
  await cluster.kill(1)
  await untilIsrsHave('wide', 2)
  for (const partition of written) {
    await expect.poll(async () => valuesIn(await leaderOf(partition), 'wide', partition)).toEqual([`in ${partition}`])
  }
})
