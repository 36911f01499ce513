import { Kafka, logLevel } from 'kafkajs'
import { Cluster } from 'millrace'
import { afterEach, beforeEach, expect, test } from 'vitest'

let cluster: Cluster
let kafka: Kafka

beforeEach(async () => {
  cluster = await Cluster.start({ nodes: 3, memory: true, topics: ['orders'] })
  kafka = new Kafka({ brokers: [...cluster.brokers], logLevel: logLevel.NOTHING, retry: { retries: 10 } })
})

afterEach(() => cluster.close())

test('a producer survives the death of its leader', async () => {
  const producer = kafka.producer()
  await producer.connect()
  await producer.send({ topic: 'orders', messages: [{ value: 'a kettle' }] })
  await cluster.kill(await cluster.leaderOf('orders'))
  const [sent] = await producer.send({ topic: 'orders', messages: [{ value: 'two cups' }] })
  expect(sent!.baseOffset).toBe('1')
  await producer.disconnect()
})

test('an error that no retry mends reaches the application', async () => {
  const producer = kafka.producer()
  await producer.connect()
  await cluster.failNext('Produce', 'TOPIC_AUTHORIZATION_FAILED')
  await expect(producer.send({ topic: 'orders', messages: [{ value: 'tea' }] })).rejects.toThrow(/Not authorized/)
  await producer.disconnect()
})
