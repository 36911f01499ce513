// Three millrace nodes, each of them broker and controller.

import { afterAll, beforeAll, expect, test } from 'vitest'
import { createTopics } from '../../src/client/apis.ts'
import type { Client } from '../../src/client/client.ts'
import { produceRecords } from '../../src/client/records.ts'
import { connect, describeControllers, describeQuorum, leadersOf, valuesIn } from '../kit/admin.ts'
import { SmallCluster } from '../kit/small-cluster.ts'
import { until } from '../kit/until.ts'

const IDS = [1, 2, 3]
let cluster: SmallCluster
let clients: Client[] = []

beforeAll(async () => {
  cluster = await SmallCluster.start()
  clients = IDS.map((id) => cluster.clients.get(id)!)
})

afterAll(() => cluster.close())

test('a topic created through any node is spread over all, and each serves its partitions', async () => {
  const topic = { name: 'orders', numPartitions: 6, replicationFactor: 1, assignments: [], configs: [] }
  const response = await clients[1]!.request(createTopics, { topics: [topic], timeoutMs: 20_000, validateOnly: false })
  expect(response.topics.map(({ errorCode }) => errorCode)).toEqual([0])
  for (const client of clients) await until(async () => (await leadersOf(client, 'orders')).length === 6)
  const leaders = await leadersOf(clients[0]!, 'orders')
  expect(leaders.toSorted()).toEqual([1, 1, 2, 2, 3, 3])
  for (const [partition, leader] of leaders.entries()) {
    const client = clients[leader - 1]!
    await produceRecords(client, 'orders', partition, [{ value: `${partition}` }])
    expect(await valuesIn(client, 'orders', partition)).toEqual([`${partition}`])
  }
})

test('the node that responded to an admin request knows the change at once', async () => {
  for (let round = 0; round < 10; round++) {
    for (const [i, client] of clients.entries()) {
      const name = `at-once-${round}-${i}`
      const topic = { name, numPartitions: 1, replicationFactor: 1, assignments: [], configs: [] }
      await client.request(createTopics, { topics: [topic], timeoutMs: 20_000, validateOnly: false })
      expect(await leadersOf(client, name), name).toHaveLength(1)
    }
  }
})

test('a controller lists all controllers, and the active one', async () => {
  const client = await connect({ port: cluster.controllerPortOf(1) })
  const { leaderId } = await describeQuorum(clients[0]!)
  await until(async () => {
    const { controllerId, brokers } = await describeControllers(client)
    return controllerId === leaderId && brokers.length === IDS.length
  })
  client.close()
})

test('after the active controller is killed, the others create topics, and it can rejoin', async () => {
  const description = await describeQuorum(clients[0]!)
  expect(description.currentVoters.map(({ replicaId }) => replicaId)).toEqual(IDS)
  const active = description.leaderId - 1
  const others = [0, 1, 2].filter((i) => i !== active)
  await cluster.kill(active + 1)
  for (const i of others) {
    const topic = { name: `after-${i}`, numPartitions: 2, replicationFactor: 1, assignments: [], configs: [] }
    const request = { topics: [topic], timeoutMs: 20_000, validateOnly: false }
    await until(async () => {
      const { topics } = await clients[i]!.request(createTopics, request)
      // The dead broker gets replicas too, until its session expires.
      return topics[0]!.errorCode === 0 || topics[0]!.errorCode === 36
    })
  }
  await cluster.start(active + 1)
  clients[active] = cluster.clients.get(active + 1)!
  for (const i of [active, ...others])
    await until(async () => (await leadersOf(clients[i]!, 'orders')).toSorted().join() === '1,1,2,2,3,3')
  const [partition] = (await leadersOf(clients[active]!, 'orders')).flatMap((leader, i) =>
    leader - 1 === active ? i : [],
  )
  expect(await valuesIn(clients[active]!, 'orders', partition!)).toEqual([`${partition}`])
})

test('all nodes may stop at once', async () => {
  const nodes = IDS.map((id) => cluster.processOf(id))
  await Promise.all(IDS.map((id) => cluster.stop(id)))
  expect(await Promise.all(nodes.map(({ exited }) => exited))).toEqual([0, 0, 0])
})
