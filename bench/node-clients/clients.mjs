// The Node clients behind one interface, each with acks=all and its batch calls. `isLone` asks for the lowest latency.
//
//   open({ bootstrap, registry, json, topic, isLone, isQueue, require, before }) → { send(records), consume(onValue) }
//
// With `registry`, millrace's client encodes and decodes values by the topic's schema, and with `json` as JSON.

export const CALL_RECORDS = 1000
export const CALLS_IN_FLIGHT = 5
const group = `bench-${process.pid}`
const QUEUE = { concurrency: 64, prefetch: 500, from: 'beginning' }

export const clients = {
  millrace,
  before: (options) => millrace(options, `${options.before}/dist/esm/client.js`),
  kafkajs,
  '@platformatic/kafka': platformatic,
  '@confluentinc/kafka-javascript': confluent,
}

async function millrace({ bootstrap, registry, json, topic, isQueue }, entry = 'millrace/client') {
  const log = await (await import(entry)).connect({ bootstrap, ...(registry && { registry }) })
  const coding = registry ? { schema: true } : json ? { json } : undefined
  const opened = await log.topic(topic, coding)
  let groupCount = 0
  return {
    send: (records) => Promise.all(records.map((record) => opened.send(record))),
    consume(onValue) {
      const member = { group: `${group}-${groupCount++}`, topics: [topic], ...coding }
      const handler = ({ value }) => onValue(value)
      return isQueue ? log.work({ ...member, ...QUEUE }, handler) : log.consume(member, handler)
    },
  }
}

function kafkajs({ bootstrap, topic, require }) {
  const { Kafka, Partitioners, logLevel } = require('kafkajs')
  const kafka = new Kafka({ brokers: [bootstrap], logLevel: logLevel.ERROR })
  const producer = kafka.producer({ createPartitioner: Partitioners.DefaultPartitioner })
  return likeKafkajs(topic, producer, kafka.consumer({ groupId: group }), { fromBeginning: true })
}

function confluent({ bootstrap, topic, isLone, require }) {
  const kafka = new (require('@confluentinc/kafka-javascript').KafkaJS.Kafka)({ 'bootstrap.servers': bootstrap })
  // By default a batch has 32 records, and fetching pauses for a second when the queue is full.
  const tuned = { 'js.consumer.max.batch.size': -1, 'fetch.queue.backoff.ms': 10 }
  const consumer = kafka.consumer({ 'group.id': group, 'auto.offset.reset': 'earliest', ...tuned })
  return likeKafkajs(topic, kafka.producer({ acks: -1, ...(isLone && { 'linger.ms': 0 }) }), consumer, {})
}

async function likeKafkajs(topic, producer, consumer, subscription) {
  await producer.connect()
  return {
    send: (messages) => producer.send({ topic, messages }),
    async consume(onValue) {
      await consumer.connect()
      await consumer.subscribe({ topics: [topic], ...subscription })
      await consumer.run({
        async eachBatch({ batch }) {
          for (const { value } of batch.messages) onValue(value)
        },
      })
    },
  }
}

function platformatic({ bootstrap, topic, require }) {
  const { Consumer, Producer } = require('@platformatic/kafka')
  const options = { clientId: 'bench', bootstrapBrokers: [bootstrap] }
  const producer = new Producer({ ...options, acks: -1 })
  let groupCount = 0
  return {
    send: (messages) => producer.send({ messages }),
    async consume(onValue) {
      const consumer = new Consumer({ ...options, groupId: `${group}-${groupCount++}` })
      const stream = await consumer.consume({ topics: [topic], mode: 'earliest', autocommit: 1000 })
      stream.on('data', ({ value }) => onValue(value))
      return { close: () => consumer.close(true) }
    },
  }
}
