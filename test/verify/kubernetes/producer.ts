// A program that writes to every partition with kafkajs and acks=all until it is killed, and prints what it sends and
// what is acknowledged.
//
//   producer.ts NAME PARTITIONS KAFKAJS_OPTIONS_AS_JSON
import { setTimeout as sleep } from 'node:timers/promises'
import kafkajs from 'kafkajs'

const ROUNDS_MAX = 20_000
const PAUSE_MS = 100

const [name, partitionCount, options] = process.argv.slice(2)
const retry = { retries: 2, initialRetryTime: 100, maxRetryTime: 500 }
const kafka = new kafkajs.Kafka({
  ...JSON.parse(options!),
  requestTimeout: 5000,
  retry,
  logLevel: kafkajs.logLevel.NOTHING,
})
const newProducer = () => kafka.producer({ allowAutoTopicCreation: false, metadataMaxAge: 2000, retry })
let producer = newProducer()
const partitions = Array.from({ length: Number(partitionCount) }, (_, partition) => partition)

for (let round = 0; round < ROUNDS_MAX; round++) {
  const value = `${name}-${round}`
  console.log(`sending ${value}`)
  try {
    await producer.connect()
    const messages = partitions.map((partition) => ({ partition, value }))
    for (const { partition, baseOffset } of await producer.send({ topic: 'orders', acks: -1, messages }))
      console.log(`acknowledged ${value} ${partition} ${baseOffset}`)
  } catch (error) {
    console.error(`${value}: ${(error as Error).message}`)
    // kafkajs keeps using a connection whose peer has vanished.
    producer.disconnect().catch(() => undefined)
    producer = newProducer()
  }
  await sleep(PAUSE_MS)
}
await producer.disconnect()
