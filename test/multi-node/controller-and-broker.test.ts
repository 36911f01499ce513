// A controller and a broker in separate processes: the requests that need the controller, and the restarts of both.

import { readdir } from 'node:fs/promises'
import { extname, join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { ZERO_UUID } from '../../src/base/model/uuid.ts'
import { initProducerIdApi } from '../../src/base/wire/generated/22-init-producer-id.ts'
import { findCoordinator, metadata, offsetCommit, offsetFetch } from '../../src/client/apis.ts'
import { Client } from '../../src/client/client.ts'
import { produceRecords } from '../../src/client/records.ts'
import { describeQuorum, leadersOf, valuesIn } from '../kit/admin.ts'
import type { BrokerProcess } from '../kit/broker-process.ts'
import { startNode } from '../kit/broker-process.ts'
import { removeDirectory, temporaryDirectory } from '../kit/directories.ts'
import { freePort } from '../kit/ports.ts'
import { type NodeSettings, nodeSettings } from '../kit/settings.ts'
import { until } from '../kit/until.ts'

let base: string
let controller: BrokerProcess
let broker: BrokerProcess
let client: Client
let brokerSettings: NodeSettings
let httpPort: number
/** A snapshot is taken after a few topics, and no session expires within a test. */
const CONTROLLER = {
  'process.roles': 'controller',
  'metadata.log.max.record.bytes.between.snapshots': 1000,
  'broker.session.timeout.ms': 600_000,
}

async function startBroker(): Promise<void> {
  broker = await startNode(base, brokerSettings)
  client = await Client.connect({ host: '127.0.0.1', port: broker.port })
}

beforeAll(async () => {
  base = temporaryDirectory('pair')
  const port = await freePort()
  httpPort = await freePort()
  const voters = `1@127.0.0.1:${port}`
  const listeners = `CONTROLLER://127.0.0.1:${port}`
  controller = await startNode(
    base,
    nodeSettings(base, 1, voters, { listeners, 'millrace.http.listener': `127.0.0.1:${httpPort}`, ...CONTROLLER }),
  )
  brokerSettings = nodeSettings(base, 2, voters, { 'process.roles': 'broker' })
  await startBroker()
})

afterAll(async () => {
  client?.close()
  await broker?.kill()
  await controller?.kill()
  await removeDirectory(base)
})

test('the controller auto-creates a requested topic, with the broker’s defaults', async () => {
  const request = {
    topics: [{ topicId: ZERO_UUID, name: 'requested' }],
    allowAutoTopicCreation: true,
    includeClusterAuthorizedOperations: false,
    includeTopicAuthorizedOperations: false,
  }
  await client.request(metadata, request)
  await until(async () => (await leadersOf(client, 'requested')).join() === '2,2,2,2,2,2')
  await produceRecords(client, 'requested', 0, [{ value: 'kept' }])
})

test('producers get distinct ids, and groups commit offsets', async () => {
  const request = { transactionalId: null, transactionTimeoutMs: 0, producerId: -1, producerEpoch: -1 }
  const ids = new Set<number>()
  for (let i = 0; i < 3; i++) {
    const response = await client.request(initProducerIdApi, { ...request, enable2Pc: false, keepPreparedTxn: false })
    expect(response.errorCode).toBe(0)
    ids.add(response.producerId)
  }
  expect(ids.size).toBe(3)

  await until(async () => {
    const { coordinators } = await client.request(findCoordinator, {
      key: '',
      keyType: 0,
      coordinatorKeys: ['readers'],
    })
    return coordinators[0]!.nodeId === 2
  })
  const partition = { partitionIndex: 0, committedOffset: 1, committedLeaderEpoch: -1, committedMetadata: '' }
  const commit = {
    groupId: 'readers',
    generationIdOrMemberEpoch: -1,
    memberId: '',
    groupInstanceId: null,
    retentionTimeMs: -1,
    topics: [{ name: 'requested', topicId: ZERO_UUID, partitions: [partition] }],
  }
  await until(async () => (await client.request(offsetCommit, commit)).topics[0]!.partitions[0]!.errorCode === 0)
})

test('a controller reports its health, the quorum and the brokers', async () => {
  const get = async (path: string) => (await fetch(`http://127.0.0.1:${httpPort}${path}`)).text()
  expect(await get('/healthz')).toBe('ok\n')
  const values = Object.fromEntries((await get('/metrics')).split('\n').map((line) => line.split(' ')))
  expect(values).toMatchObject({
    millrace_quorum_leader: '1',
    millrace_quorum_elections_total: '1',
    millrace_controller_active: '1',
    millrace_brokers_registered: '1',
    millrace_brokers_fenced: '0',
  })
})

test('a killed broker registers again at once, and has all its data', async () => {
  client.close()
  await broker.kill()
  await startBroker()
  await until(async () => (await leadersOf(client, 'requested')).join() === '2,2,2,2,2,2')
  expect(await valuesIn(client, 'requested', 0)).toEqual(['kept'])
  const topics = [{ name: 'requested', topicId: ZERO_UUID, partitionIndexes: [0] }]
  const groups = [{ groupId: 'readers', memberId: null, memberEpoch: -1, topics }]
  await until(async () => {
    const response = await client.request(offsetFetch, { groupId: '', topics: null, groups, requireStable: false })
    return response.groups[0]!.topics[0]?.partitions[0]?.committedOffset === 1
  })
})

test('a restarted controller has the metadata, reconnects to the broker that served meanwhile, and detects its death', async () => {
  const snapshots = async () =>
    (await readdir(join(base, 'node-1', '__cluster_metadata-0'))).map((name) => extname(name))
  await until(async () => (await snapshots()).includes('.checkpoint'))
  const committedEnd = (await describeQuorum(client)).highWatermark
  await controller.kill()
  await produceRecords(client, 'requested', 0, [{ value: 'meanwhile' }])
  const port = Number(/@127\.0\.0\.1:(\d+)/.exec(`${brokerSettings['controller.quorum.voters']}`)![1])
  const settings = { ...CONTROLLER, listeners: `CONTROLLER://127.0.0.1:${port}` }
  controller = await startNode(base, nodeSettings(base, 1, `1@127.0.0.1:${port}`, settings))
  // The controller's own registration is the second record of the new epoch.
  await until(async () => (await describeQuorum(client)).highWatermark > committedEnd + 1)
  client.close()
  await broker.kill()
  await startBroker()
  await until(async () => (await leadersOf(client, 'requested')).join() === '2,2,2,2,2,2')
  expect(await valuesIn(client, 'requested', 0)).toEqual(['kept', 'meanwhile'])
  client.close()
  // A shutdown that waited for the end of its session would be killed.
  expect(await broker.stop()).toBe(0)
})
