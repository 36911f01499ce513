// Routing of admin requests. The bootstrap broker is a fake that only serves metadata and coordinator look-ups.
import { afterAll, beforeAll, expect, test } from 'vitest'
import { ErrorCode } from '../../../src/base/model/error-codes.ts'
import { LATEST } from '../../../src/base/model/offset-marks.ts'
import { Cluster } from '../../../src/client/admin/cluster.ts'
import { createTopics, findCoordinator, listGroups, metadata } from '../../../src/client/apis.ts'
import { Client } from '../../../src/client/client.ts'
import { produceRecords } from '../../../src/client/records.ts'
import { NO_TIMEOUT } from '../../../src/client/routing/brokers.ts'
import { Connections } from '../../../src/client/routing/connections.ts'

type Package = typeof import('../../../src/index.ts')
const { Broker } = (await import(new URL('../../../dist/esm/index.js', import.meta.url).href)) as Package
let broker: Awaited<ReturnType<typeof Broker.start>>

const FAKE = 1
const REAL = 2
const GONE = 3
const connections = new Connections({})

beforeAll(async () => {
  broker = await Broker.start({ memory: true })
  const client = await Client.connect({ host: '127.0.0.1', port: broker.port })
  const topic = { name: 'orders', numPartitions: 1, replicationFactor: 1, assignments: [], configs: [] }
  await client.request(createTopics, { topics: [topic], timeoutMs: 10_000, validateOnly: false })
  await produceRecords(client, 'orders', 0, [{ value: Buffer.from('a') }, { value: Buffer.from('b') }])
  client.close()
})
afterAll(() => {
  connections.close()
  return broker.close()
})

/**
 * The fake leads and coordinates nothing. The real broker does, except for partition 1, whose leader is not registered.
 */
function fakeClient(): { client: Client; requested: unknown[] } {
  const requested: unknown[] = []
  const real = { host: '127.0.0.1', port: broker.port }
  const partitions = [
    { partitionIndex: 0, leaderId: REAL },
    { partitionIndex: 1, leaderId: GONE },
  ]
  const responses = new Map<unknown, object>([
    [
      metadata,
      {
        brokers: [
          { nodeId: FAKE, host: '127.0.0.1', port: 1 },
          { nodeId: REAL, ...real },
        ],
        topics: [{ errorCode: 0, name: 'orders', partitions }],
      },
    ],
    [findCoordinator, { coordinators: [{ nodeId: REAL, ...real, errorCode: 0, errorMessage: null }] }],
  ])
  const request = async (api: unknown) => {
    requested.push(api)
    return responses.get(api)
  }
  return { client: { request } as unknown as Client, requested }
}

test('group requests go to the coordinator, over one shared connection', async () => {
  const { client, requested } = fakeClient()
  const cluster = await Cluster.around(client, connections, NO_TIMEOUT)
  const coordinator = await cluster.coordinatorOf('g')
  const { errorCode, groups } = await coordinator.request(listGroups, { statesFilter: [], typesFilter: [] })
  expect([errorCode, groups]).toEqual([ErrorCode.None, []])
  expect(await cluster.coordinatorOf('h')).toBe(coordinator)
  expect(requested).toEqual([metadata, findCoordinator, findCoordinator])
})

test('partition requests go to the leader, and each partition without one gets an error', async () => {
  const cluster = await Cluster.around(fakeClient().client, connections, NO_TIMEOUT)
  const wanted = [
    { topic: 'orders', partition: 1 },
    { topic: 'orders', partition: 0 },
    { topic: 'orders', partition: 2 },
  ]
  expect(await cluster.offsets(wanted, LATEST)).toEqual([
    { topic: 'orders', partition: 1, errorCode: ErrorCode.LeaderNotAvailable, offset: -1 },
    { topic: 'orders', partition: 0, errorCode: ErrorCode.None, offset: 2, timestamp: -1, leaderEpoch: 0 },
    { topic: 'orders', partition: 2, errorCode: ErrorCode.UnknownTopicOrPartition, offset: -1 },
  ])
})

test('a call to an unreachable broker rejects', async () => {
  const cluster = await Cluster.around(fakeClient().client, connections, NO_TIMEOUT)
  const requested = cluster.call(FAKE, async () => 'a response')
  await expect(requested).rejects.toThrow('cannot connect to 127.0.0.1:1: connection refused')
})
