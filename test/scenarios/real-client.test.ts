// The built command serves a client that shares no code with it, on three shards and across a kill.
import { join } from 'node:path'
import { CompressionTypes, Kafka, logLevel, Partitioners } from 'kafkajs'
import { afterAll, expect, test } from 'vitest'
import { startBroker } from '../kit/broker-process.ts'
import { removeDirectory, temporaryDirectory } from '../kit/directories.ts'
import { killNodes } from '../kit/node-process.ts'

const topic = 'orders'
const base = temporaryDirectory('real-client')
const createPartitioner = Partitioners.DefaultPartitioner

afterAll(async () => {
  await killNodes()
  await removeDirectory(base)
})

async function start(): Promise<Kafka> {
  const settings = { 'group.initial.rebalance.delay.ms': 0 }
  const { port } = await startBroker({ directory: join(base, 'data'), shards: 3, settings })
  return new Kafka({
    brokers: [`127.0.0.1:${port}`],
    logLevel: logLevel.NOTHING,
    retry: { initialRetryTime: 20, retries: 12 },
  })
}

const valuesOf = (name: string) => Array.from({ length: 300 }, (_, i) => `${name} ${i}`)
const recordsOf = (name: string) => ({ topic, messages: valuesOf(name).map((value) => ({ key: value, value })) })

/** The group reads exactly the records of these names, and commits. */
async function expectInGroup(kafka: Kafka, ...names: string[]): Promise<void> {
  const expected = names.flatMap(valuesOf)
  const values = [] as string[]
  const consumer = kafka.consumer({ groupId: 'billing', maxWaitTimeInMs: 50 })
  await consumer.connect()
  await consumer.subscribe({ topic, fromBeginning: true })
  await consumer.run({ eachMessage: async ({ message }) => void values.push(`${message.value}`) })
  await expect.poll(() => values.length).toBeGreaterThanOrEqual(expected.length)
  await consumer.disconnect()
  expect(values.sort()).toEqual(expected.sort())
}

test('records, transactions and committed offsets of kafkajs survive kill -9', async () => {
  const kafka = await start()
  const producer = kafka.producer({ createPartitioner })
  await producer.connect()
  await producer.send(recordsOf('first'))
  await expectInGroup(kafka, 'first')

  const transactional = kafka.producer({ createPartitioner, transactionalId: 'shop', idempotent: true })
  await transactional.connect()
  for (const end of ['abort', 'commit'] as const) {
    const transaction = await transactional.transaction()
    await transaction.send(recordsOf(end))
    await transaction[end]()
  }
  await producer.send({ ...recordsOf('last'), compression: CompressionTypes.GZIP })
  await killNodes()
  await Promise.all([producer.disconnect(), transactional.disconnect()])

  await expectInGroup(await start(), 'commit', 'last')
})
