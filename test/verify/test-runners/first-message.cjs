// A typical test of a service: an in-memory broker, a message, and a consumer group that waits for it. The caller loads
// the packages.
const FIRST_MESSAGE_MS_MAX = 500
/** A busy machine delays some attempts, but a delay in the broker would show in all. */
const ATTEMPTS = 5

/** Throws if the group's first message is late in every attempt, or is not the one that was sent. */
exports.firstMessage = async (millrace, kafkajs) => {
  let leastMs = Number.POSITIVE_INFINITY
  for (let attempt = 0; attempt < ATTEMPTS && leastMs > FIRST_MESSAGE_MS_MAX; attempt++) {
    leastMs = Math.min(leastMs, await timeOfOne(millrace, kafkajs))
  }
  if (leastMs > FIRST_MESSAGE_MS_MAX) throw new Error(`the first message came after ${leastMs} ms`)
  process.stdout.write(`\nfirst message: ${leastMs} ms\n`)
}

async function timeOfOne({ Broker }, { Kafka, logLevel }) {
  const broker = await Broker.start({ memory: true })
  const kafka = new Kafka({ brokers: [broker.bootstrap], logLevel: logLevel.ERROR })
  const producer = kafka.producer()
  await producer.connect()
  await producer.send({ topic: 'orders', messages: [{ value: 'a kettle' }] })
  await producer.disconnect()

  const startedAt = performance.now()
  const consumer = kafka.consumer({ groupId: 'service' })
  await consumer.connect()
  await consumer.subscribe({ topic: 'orders', fromBeginning: true })
  const value = await new Promise((resolve, reject) => {
    consumer.run({ eachMessage: async ({ message }) => resolve(`${message.value}`) }).catch(reject)
  })
  const tookMs = Math.round(performance.now() - startedAt)
  await consumer.disconnect()
  await broker.close()
  if (value !== 'a kettle') throw new Error(`the wrong message came: ${value}`)
  return tookMs
}
