// One partition in a mixed cluster: an Apache Kafka broker leads, and millrace follows, takes over and is followed. The
// controller is Kafka's.

import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { createTopics } from '../../src/client/apis.ts'
import type { Client } from '../../src/client/client.ts'
import { produceRecords } from '../../src/client/records.ts'
import { connect, leadersOf, partitionsOf, reassign, valuesIn } from '../kit/admin.ts'
import type { BrokerProcess } from '../kit/broker-process.ts'
import { startNode } from '../kit/broker-process.ts'
import { removeDirectory, temporaryDirectory } from '../kit/directories.ts'
import { WITH_KAFKA } from '../kit/kafka.ts'
import { type KafkaProcess, startKafkaController, startKafkaNode } from '../kit/kafka-process.ts'
import { freePort } from '../kit/ports.ts'
import { nodeSettings } from '../kit/settings.ts'
import { until } from '../kit/until.ts'

const KAFKA = 2
const MILLRACE = 3
const TOPIC = 'orders'
const COUNT = 50
/** The log directories of the millrace broker. */
const DIRECTORIES = ['first', 'second']

let base: string
let controller: KafkaProcess
let kafka: KafkaProcess
let millrace: BrokerProcess
const clients: Client[] = []

async function clientOf({ port }: { readonly port: number }): Promise<Client> {
  const client = await connect({ port })
  clients.push(client)
  return client
}

/** Resolves to the leader and the ISR, as the broker knows them. */
async function stateOf(client: Client): Promise<[number, number[]]> {
  const [partition] = await partitionsOf(client, TOPIC)
  return partition === undefined ? [-1, []] : [partition.leaderId, partition.isrNodes.toSorted((a, b) => a - b)]
}

const valuesFrom = (first: number) => Array.from({ length: COUNT }, (_, i) => `${first + i}`)

/** Produces one batch for each value, with acks=all. */
async function write(client: Client, first: number): Promise<void> {
  for (const value of valuesFrom(first)) await produceRecords(client, TOPIC, 0, [{ value }])
}

beforeAll(async () => {
  base = temporaryDirectory('leader')
  controller = await startKafkaController(join(base, 'controller'), { 'broker.session.timeout.ms': 3000 })
  const directories = DIRECTORIES.map((name) => join(base, name)).join()
  const roles = { 'process.roles': 'broker', 'log.dirs': directories }
  const voters = `1@127.0.0.1:${controller.port}`
  const settings = nodeSettings(base, MILLRACE, voters, roles)
  const listeners = `PLAINTEXT://127.0.0.1:${await freePort()}`
  const kafkaSettings = nodeSettings(base, KAFKA, voters, { 'process.roles': 'broker', listeners })
  ;[kafka, millrace] = await Promise.all([
    startKafkaNode({ directory: join(base, 'kafka'), settings: kafkaSettings }),
    startNode(base, settings, { shards: 2 }),
  ])
})

afterAll(async () => {
  for (const client of clients) client.close()
  await millrace?.kill()
  await kafka?.kill()
  await controller?.stop()
  if (base !== undefined) await removeDirectory(base)
})

test('millrace stays in the ISR of a Kafka leader, so every record is acknowledged', WITH_KAFKA, async () => {
  const assignments = [{ partitionIndex: 0, brokerIds: [KAFKA, MILLRACE] }]
  const topic = { name: TOPIC, numPartitions: -1, replicationFactor: -1, assignments, configs: [] }
  const client = await clientOf(kafka)
  const { topics } = await client.request(createTopics, { topics: [topic], timeoutMs: 20_000, validateOnly: false })
  expect(topics[0]).toMatchObject({ errorCode: 0 })
  // Kafka names itself as the leader a moment before it serves the partition.
  await until(() => valuesIn(client, TOPIC, 0).then(Boolean, () => false))
  await write(client, 0)
  expect(await stateOf(client)).toEqual([KAFKA, [KAFKA, MILLRACE]])
  expect(await valuesIn(client, TOPIC, 0)).toEqual(valuesFrom(0))
})

test('a partition is reassigned from Kafka to millrace, and back', WITH_KAFKA, async () => {
  const topic = 'moving'
  const wanted = { name: topic, numPartitions: -1, replicationFactor: -1, configs: [] }
  const assignments = [{ partitionIndex: 0, brokerIds: [KAFKA] }]
  const there = await clientOf(kafka)
  const here = await clientOf(millrace)
  await there.request(createTopics, { topics: [{ ...wanted, assignments }], timeoutMs: 20_000, validateOnly: false })
  await until(() => valuesIn(there, topic, 0).then(Boolean, () => false))
  for (const value of ['a', 'b', 'c']) await produceRecords(there, topic, 0, [{ value }])
  expect(await reassign(there, topic, [MILLRACE])).toBe(0)
  await until(async () => (await leadersOf(here, topic))[0] === MILLRACE)
  await until(async () => (await valuesIn(here, topic, 0).catch(() => [])).length === 3)
  await produceRecords(here, topic, 0, [{ value: 'd' }])
  expect(await reassign(here, topic, [KAFKA])).toBe(0)
  await until(async () => (await leadersOf(there, topic))[0] === KAFKA)
  await until(async () => (await valuesIn(there, topic, 0).catch(() => [])).length === 4)
  expect(await valuesIn(there, topic, 0)).toEqual(['a', 'b', 'c', 'd'])
  await until(() => !DIRECTORIES.some((name) => existsSync(join(base, name, `${topic}-0`))))
})

test('when the leader is killed, millrace leads and has every acknowledged record', WITH_KAFKA, async () => {
  await kafka.kill()
  const client = await clientOf(millrace)
  await until(async () => (await stateOf(client))[0] === MILLRACE)
  await until(async () => (await valuesIn(client, TOPIC, 0)).length >= COUNT)
  expect(await valuesIn(client, TOPIC, 0)).toEqual(valuesFrom(0))
  await write(client, COUNT)
  expect(await valuesIn(client, TOPIC, 0)).toEqual([...valuesFrom(0), ...valuesFrom(COUNT)])
})

test('the Kafka broker comes back as a follower, and can lead again', WITH_KAFKA, async () => {
  kafka = await kafka.restart()
  const client = await clientOf(kafka)
  await until(async () => (await stateOf(client))[1].length === 2, 40_000)
  await write(await clientOf(millrace), 2 * COUNT)
  await millrace.kill()
  await until(async () => (await stateOf(client))[0] === KAFKA)
  const all = [0, COUNT, 2 * COUNT].flatMap(valuesFrom)
  await until(async () => (await valuesIn(client, TOPIC, 0)).length >= all.length)
  expect(await valuesIn(client, TOPIC, 0)).toEqual(all)
})
