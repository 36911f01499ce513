// Producers with acks=1 write without a break to real nodes, while the cluster takes leaderships away by itself.
import { afterAll, expect, test } from 'vitest'
import { ErrorCode } from '../../src/base/model/error-codes.ts'
import { produce } from '../../src/client/apis.ts'
import { produceRequest } from '../../src/client/record-requests.ts'
import { batchOf } from '../../src/client/records.ts'
import { upTo } from '../apps/node-api/package.ts'
import { millraceCommand } from '../kit/broker-process.ts'
import { Cluster } from '../kit/cluster.ts'
import { removeDirectory, temporaryDirectory } from '../kit/directories.ts'
import { runToEnd } from '../kit/run.ts'
import { retry, until } from '../kit/until.ts'
import {
  createTopic,
  leadersBy,
  makeLeader,
  partitionsBy,
  recordsOf,
  untilInSync,
} from '../verify/lib/cluster-admin.ts'

const PATIENCE_MS = 60_000
const CONNECTIONS = 4

const cluster = await new Cluster(temporaryDirectory('one-ack'), {
  rolesOf: (id) => (id === 1 ? 'broker,controller' : 'broker'),
  settings: { 'broker.heartbeat.interval.ms': 500, 'broker.session.timeout.ms': 4000, 'millrace.log.level': 'info' },
  launch: () => ({ shards: 2 }),
  isGated: true,
}).startAll()
afterAll(() => cluster.close().then(() => removeDirectory(cluster.directory)))

const millrace = (words: string) => runToEnd(millraceCommand([...words.split(' '), '-b', cluster.addressOf(1)]))
const leaderOf = async (topic: string) => (await leadersBy(cluster, 1, topic))[0]

/** Like a client with stale metadata, it writes to that one broker until it is refused. */
class Writers {
  readonly acknowledged: string[] = []
  readonly ended: Promise<unknown>

  constructor(id: number, topic: string) {
    this.ended = Promise.allSettled(upTo(CONNECTIONS).map((writer) => this.#write(id, topic, writer)))
  }

  #write(id: number, topic: string, writer: number): Promise<void> {
    return cluster.withClient(id, async (client) => {
      for (let count = 0; count < 1e6; count++) {
        const value = `${writer} ${count}`
        const { responses } = await client.request(produce, produceRequest(topic, [[0, batchOf([{ value }])]], 1))
        if (responses.at(0).partitionResponses.at(0).errorCode !== ErrorCode.None) return
        this.acknowledged.push(value)
      }
    })
  }
}

async function beginWriting(topic: string, replicas: number[], configs = {}): Promise<Writers> {
  const leader = replicas[0]!
  await createTopic(cluster, 1, topic, [replicas], configs)
  await untilInSync(cluster, leader, [topic])
  const writers = new Writers(leader, topic)
  await until(() => writers.acknowledged.length > 3000, PATIENCE_MS)
  return writers
}

/** Resolves to the acknowledged records that the log lacks in the end. */
async function lostOf(topic: string, writers: Writers, since = 0): Promise<string[]> {
  await writers.ended
  await untilInSync(cluster, 1, [topic])
  const readAll = async () => new Set((await recordsOf(cluster, 1, topic)).get(`${topic}-0`)!.map(([, value]) => value))
  const stored = await retry(readAll)
  return writers.acknowledged.slice(since).filter((value) => !stored.has(value))
}

test('a drain loses none', async () => {
  const writers = await beginWriting('drained', [3, 2])
  await millrace('cluster drain 3')
  expect(await lostOf('drained', writers)).toEqual([])
  await millrace('cluster undrain 3')
})

test("an operator's preferred election loses none", async () => {
  const writers = await beginWriting('elected', [3, 2])
  await makeLeader(cluster, 2, 'elected', 0)
  expect(await lostOf('elected', writers)).toEqual([])
})

test('a controlled shutdown loses none', async () => {
  const writers = await beginWriting('stopped', [3, 2])
  await cluster.stop(3)
  await cluster.start(3)
  expect(await lostOf('stopped', writers)).toEqual([])
})

test('a controlled shutdown waits for a follower that is paused', async () => {
  const writers = await beginWriting('awaited', [3, 2])
  await cluster.processOf(2).suspend()
  const pausedAt = writers.acknowledged.length
  await until(() => writers.acknowledged.length > pausedAt + 100, PATIENCE_MS)
  const stopped = cluster.stop(3)

  // Once the follower is fenced, it cannot be elected without the records.
  const inSync = async () => (await partitionsBy(cluster, 1, 'awaited'))[0]!.isrNodes
  await until(async () => (await inSync()).length < 2, PATIENCE_MS)
  expect(await inSync()).not.toContain(2)
  await stopped
  await cluster.start(3)
  cluster.processOf(2).signal('SIGCONT')
  expect(await lostOf('awaited', writers)).toEqual([])
})

test('a leader that was paused beyond its session acknowledges none', async () => {
  const writers = await beginWriting('paused', [3, 2])
  await cluster.processOf(3).suspend()
  await until(async () => (await leaderOf('paused')) === 2, PATIENCE_MS)
  // Until the successor knows that it leads, it still copies what the former leader appends.
  const request = produceRequest('paused', [[0, batchOf([{ value: 'to the successor' }])]], 1)
  await until(async () => {
    const { responses } = await cluster.withClient(2, (client) => client.request(produce, request))
    return responses.at(0).partitionResponses.at(0).errorCode === ErrorCode.None
  }, PATIENCE_MS)

  // What it had acknowledged before is lost as in any failure with acks=1, and so is a response that it was just
  // sending.
  const before = writers.acknowledged.length
  cluster.processOf(3).signal('SIGCONT')
  await writers.ended
  expect(writers.acknowledged.length - before).toBeLessThanOrEqual(CONNECTIONS)
  expect(await lostOf('paused', writers, before + CONNECTIONS)).toEqual([])
})

test('a leader without a controller acknowledges only what its follower has, and then turns producers away', async () => {
  const writers = await beginWriting('isolated', [3, 2])
  cluster.isolate(3)
  await writers.ended
  expect(await leaderOf('isolated')).toBe(2)
  expect(await leadersBy(cluster, 3, 'isolated'), 'it knows of no successor').toEqual([3])
  cluster.reconnect(3)
  await until(async () => (await leadersBy(cluster, 3, 'isolated'))[0] === 2, PATIENCE_MS)
  expect(await lostOf('isolated', writers)).toEqual([])
})

test('a leader that has crashed warns of the records that it drops', async () => {
  const writers = await beginWriting('crashed', [3, 2])
  await cluster.processOf(2).suspend()
  const pausedAt = writers.acknowledged.length
  await until(() => writers.acknowledged.length > pausedAt + 100, PATIENCE_MS)
  await cluster.kill(3)
  cluster.processOf(2).signal('SIGCONT')
  await until(async () => (await leaderOf('crashed')) === 2, PATIENCE_MS)
  await cluster.start(3)
  const lost = await lostOf('crashed', writers)

  const warning = /"level":"warn".*"topic":"crashed".*"droppedCount":(\d+)/.exec(cluster.processOf(3).log)
  expect(Number(warning?.[1] ?? 0)).toBeGreaterThanOrEqual(lost.length)
})

test('the move of the only replica loses none', async () => {
  const writers = await beginWriting('moved', [3])
  await millrace('config set --broker 3 millrace.balance.state=leaving')
  await until(
    async () => (await partitionsBy(cluster, 1, 'moved'))[0]!.replicaNodes.every((id) => id !== 3),
    PATIENCE_MS,
  )
  expect(await lostOf('moved', writers)).toEqual([])
})
