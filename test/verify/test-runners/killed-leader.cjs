// A typical test with a cluster: a producer and a consumer group lose their leader and their coordinator, and an
// injected error arrives. The caller loads the packages. `library` is kafkajs, or the KafkaJS interface of Confluent's
// client, which is librdkafka.
const assert = require('node:assert')

exports.killedLeader = async ({ Cluster }, library, isConfluent) => {
  const startedAt = performance.now()
  const cluster = await Cluster.start({ nodes: 3, memory: true, topics: ['orders'] })
  process.stdout.write(`\ncluster ready: ${Math.round(performance.now() - startedAt)} ms\n`)
  const options = (given) => (isConfluent ? { kafkaJS: given } : given)
  const kafka = new library.Kafka(
    options({ brokers: [...cluster.brokers], logLevel: library.logLevel.NOTHING, retry: { retries: 10 } }),
  )
  const leader = await cluster.moveCoordinator('service', await cluster.leaderOf('orders'))
  const producer = kafka.producer()
  const consumer = kafka.consumer(
    options({
      groupId: 'service',
      sessionTimeout: 6000,
      heartbeatInterval: 500,
      ...(isConfluent && { fromBeginning: true }),
    }),
  )
  await Promise.all([producer.connect(), consumer.connect()])
  await consumer.subscribe({ topics: ['orders'], ...(!isConfluent && { fromBeginning: true }) })
  const arrivals = new Map()
  await consumer.run({ eachMessage: async ({ message }) => arrivals.get(`${message.value}`)?.() })
  const send = (value) => producer.send({ topic: 'orders', messages: [{ value }] })
  const roundTrip = (value) => Promise.all([new Promise((resolve) => arrivals.set(value, resolve)), send(value)])

  await roundTrip('a kettle')
  await cluster.kill(leader)
  await roundTrip('two cups')
  await cluster.failNext('Produce', 'TOPIC_AUTHORIZATION_FAILED')
  await assert.rejects(send('tea'), /authoriz/i)
  await Promise.all([producer.disconnect(), consumer.disconnect()])
  await cluster.close()
}
