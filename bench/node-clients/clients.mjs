// The Node clients behind one interface, each with acks=all and its batch calls.
//
//   open({ bootstrap, topic, require }) → { send(records), consume(onValue) }

const group = `bench-${process.pid}`

export const clients = {
  millrace,
  kafkajs,
  '@platformatic/kafka': platformatic,
}

async function millrace({ bootstrap, topic }) {
  const log = await (await import('millrace/client')).connect({ bootstrap })
  const opened = await log.topic(topic)
  return {
    send: (records) => Promise.all(records.map((record) => opened.send(record))),
    consume: (onValue) => log.consume({ group, topics: [topic] }, ({ value }) => onValue(value)),
  }
}

async function kafkajs({ bootstrap, topic, require }) {
  const { Kafka, Partitioners, logLevel } = require('kafkajs')
  const kafka = new Kafka({ brokers: [bootstrap], logLevel: logLevel.ERROR })
  const producer = kafka.producer({ createPartitioner: Partitioners.DefaultPartitioner })
  const consumer = kafka.consumer({ groupId: group })
  await producer.connect()
  return {
    send: (messages) => producer.send({ topic, messages }),
    async consume(onValue) {
      await consumer.connect()
      await consumer.subscribe({ topics: [topic], fromBeginning: true })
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
  return {
    send: (messages) => producer.send({ messages }),
    async consume(onValue) {
      const consumer = new Consumer({ ...options, groupId: group })
      const stream = await consumer.consume({ topics: [topic], mode: 'earliest', autocommit: 1000 })
      stream.on('data', ({ value }) => onValue(value))
    },
  }
}
