// Three nodes, each broker and controller, without a stranger among them.
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import type { BrokerProcess } from '../../scripts/verify/lib/broker.mjs'
import { createTopics } from '../../src/client/apis.ts'
import { Client } from '../../src/client/client.ts'
import { produceRecords } from '../../src/client/records.ts'
import { freePort } from '../kit/ports.ts'
import { until } from '../kit/until.ts'
import {
  describeControllers,
  describeQuorum,
  leadersOf,
  type NodeSettings,
  nodeSettings,
  startNode,
  valuesIn,
} from './nodes.ts'

const IDS = [1, 2, 3]
let base: string
let settings: NodeSettings[]
let nodes: BrokerProcess[] = []
let clients: Client[] = []

beforeAll(async () => {
  base = await mkdtemp(join(tmpdir(), 'millrace-three-'))
  const ports = await Promise.all(IDS.map(() => freePort()))
  const voters = IDS.map((id, i) => `${id}@127.0.0.1:${ports[i]}`).join()
  settings = IDS.map((id, i) => {
    const listeners = `PLAINTEXT://127.0.0.1:0,CONTROLLER://127.0.0.1:${ports[i]}`
    return nodeSettings(base, id, voters, { 'process.roles': 'broker,controller', listeners })
  })
  nodes = await Promise.all(settings.map((each) => startNode(base, each)))
  clients = await Promise.all(nodes.map(({ port }) => Client.connect({ host: '127.0.0.1', port })))
})

afterAll(async () => {
  for (const client of clients) client.close()
  await Promise.all(nodes.map((node) => node.kill()))
  await rm(base, { recursive: true, force: true })
})

test('a topic made through any node is spread over all, and each serves its partitions', async () => {
  const topic = { name: 'orders', numPartitions: 6, replicationFactor: 1, assignments: [], configs: [] }
  const answer = await clients[1]!.request(createTopics, { topics: [topic], timeoutMs: 20_000, validateOnly: false })
  expect(answer.topics.map(({ errorCode }) => errorCode)).toEqual([0])
  for (const client of clients) await until(async () => (await leadersOf(client, 'orders')).length === 6)
  const leaders = await leadersOf(clients[0]!, 'orders')
  expect(leaders.toSorted()).toEqual([1, 1, 2, 2, 3, 3])
  for (const [partition, leader] of leaders.entries()) {
    const client = clients[leader - 1]!
    await produceRecords(client, 'orders', partition, [{ value: `${partition}` }])
    expect(await valuesIn(client, 'orders', partition)).toEqual([`${partition}`])
  }
})

test('the node that has answered an admin request knows the change at once', async () => {
  for (let round = 0; round < 10; round++) {
    for (const [i, client] of clients.entries()) {
      const name = `at-once-${round}-${i}`
      const topic = { name, numPartitions: 1, replicationFactor: 1, assignments: [], configs: [] }
      await client.request(createTopics, { topics: [topic], timeoutMs: 20_000, validateOnly: false })
      expect(await leadersOf(client, name), name).toHaveLength(1)
    }
  }
})

test('a controller names the others, and the active one', async () => {
  const port = Number(/CONTROLLER:\/\/127\.0\.0\.1:(\d+)/.exec(`${settings[0]!.listeners}`)![1])
  const client = await Client.connect({ host: '127.0.0.1', port })
  const { leaderId } = await describeQuorum(clients[0]!)
  await until(async () => {
    const { controllerId, brokers } = await describeControllers(client)
    return controllerId === leaderId && brokers.length === IDS.length
  })
  client.close()
})

test('the node of the active controller is killed: the others go on, make topics, and let it in again', async () => {
  const description = await describeQuorum(clients[0]!)
  expect(description.currentVoters.map(({ replicaId }) => replicaId)).toEqual(IDS)
  const active = description.leaderId - 1
  const others = [0, 1, 2].filter((i) => i !== active)
  clients[active]!.close()
  await nodes[active]!.kill()
  for (const i of others) {
    const topic = { name: `after-${i}`, numPartitions: 2, replicationFactor: 1, assignments: [], configs: [] }
    const request = { topics: [topic], timeoutMs: 20_000, validateOnly: false }
    await until(async () => {
      const { topics } = await clients[i]!.request(createTopics, request)
      // Until its session ends the dead broker gets replicas, too.
      return topics[0]!.errorCode === 0 || topics[0]!.errorCode === 36
    })
  }
  nodes[active] = await startNode(base, settings[active]!)
  clients[active] = await Client.connect({ host: '127.0.0.1', port: nodes[active]!.port })
  await until(async () => (await leadersOf(clients[others[0]!]!, 'orders')).toSorted().join() === '1,1,2,2,3,3')
  const [partition] = (await leadersOf(clients[active]!, 'orders')).flatMap((leader, i) =>
    leader - 1 === active ? i : [],
  )
  expect(await valuesIn(clients[active]!, 'orders', partition!)).toEqual([`${partition}`])
})

test('all nodes may stop at once', async () => {
  for (const client of clients) client.close()
  const startedMs = performance.now()
  await Promise.all(nodes.map((node) => node.stop()))
  expect(performance.now() - startedMs).toBeLessThan(15_000)
})
