// A share partition whose leader moves or is killed, and the faults that a test can inject.
import { expect, onTestFinished, test } from 'vitest'
import { AcknowledgeType } from '../../../src/base/model/acknowledge-type.ts'
import { ErrorCode } from '../../../src/base/model/error-codes.ts'
import { SHARE_STATE_TOPIC } from '../../../src/base/model/ids.ts'
import { createTopics, withClient } from '../../kit/admin.ts'
import { acknowledged } from '../../kit/share-client.ts'
import { until } from '../../kit/until.ts'
import { errorsOf, newQueue, rangesOf, WAIT } from './queues.ts'

type Package = typeof import('../../../src/index.ts')
const { Cluster }: Package = await import(new URL('../../../dist/esm/index.js', import.meta.url).href)
const { Accept, Release } = AcknowledgeType

test('locks end with the leader, and what was confirmed stays', { timeout: 60_000 }, async () => {
  const cluster = await Cluster.start({ memory: true })
  onTestFinished(() => cluster.close())
  const portOf = (node: number) => Number(cluster.brokers[node - 1]!.split(':')[1])
  const server = { port: portOf(1) }
  await withClient(server, (client) => createTopics(client, [{ name: SHARE_STATE_TOPIC, assignments: [[1, 2, 3]] }]))
  const { member, first, name, produce } = await newQueue(server, { partitions: -1, assignments: [[1, 2, 3]] })
  await produce(6)
  const a = await member('a')
  expect(rangesOf(await a.fetch([first], WAIT))).toEqual(['0-5'])
  expect(errorsOf(await a.acknowledge([acknowledged(first, 0, 2, Accept, Release, Accept)]))).toEqual([0])
  expect(rangesOf(await a.fetch([], WAIT))).toEqual(['1-1x2'])

  const waiting = a.fetch([], WAIT)
  await cluster.moveLeader(name, 0, 2)
  expect(await waiting).toMatchObject({
    partitions: [{ errorCode: ErrorCode.NotLeaderOrFollower, currentLeader: { leaderId: 2, leaderEpoch: 1 } }],
    nodeEndpoints: [{ nodeId: 2, port: portOf(2) }],
  })
  expect(errorsOf(await a.acknowledge([acknowledged(first, 3, 3, Accept)]))).toEqual([ErrorCode.NotLeaderOrFollower])
  const b = await member('b', portOf(2))
  expect(rangesOf(await b.fetch([first], WAIT))).toEqual(['1-1x2', '3-5'])
  expect(errorsOf(await b.acknowledge([acknowledged(first, 3, 4, Accept)]))).toEqual([0])

  await cluster.failNext('ShareAcknowledge', 'SHARE_SESSION_NOT_FOUND')
  expect((await b.acknowledge([acknowledged(first, 5, 5, Accept)])).errorCode).toBe(ErrorCode.ShareSessionNotFound)
  await cluster.failNext('ShareFetch', 'INVALID_SHARE_SESSION_EPOCH')
  expect((await b.fetch()).errorCode).toBe(ErrorCode.InvalidShareSessionEpoch)

  await cluster.moveLeader(SHARE_STATE_TOPIC, 0, 2)
  await cluster.kill(2)
  await until(async () => (await cluster.leaderOf(name)) !== 2)
  const c = await member('c', portOf(await cluster.leaderOf(name)))
  expect(rangesOf(await c.fetch([first], WAIT))).toEqual(['1-1x2', '5-5'])
})
