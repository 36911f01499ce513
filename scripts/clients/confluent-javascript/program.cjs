// @confluentinc/kafka-javascript: librdkafka with the API of kafkajs. It can only consume in a group.
const { Kafka, ErrorCodes, logLevel } = require('@confluentinc/kafka-javascript').KafkaJS

const BATCH_LINES = 2000
const TOKEN_MS = 600_000

import('./protocol.mjs').then(async (protocol) => {
  const { accessToken, keyedLines, linesByPartition, parameters, say, sayRecords, untilStopped, verb } = protocol
  const { bootstrap, topic, codec, group, strategy, commit, sessionMs, security, librdkafka } = parameters
  const refresh = async () => ({
    tokenValue: await accessToken(),
    lifetime: Date.now() + TOKEN_MS,
    principal: security.sasl.username,
  })
  const kafka = new Kafka({
    ...librdkafka,
    ...(security?.sasl?.mechanism === 'OAUTHBEARER' && { oauthbearer_token_refresh_cb: refresh }),
    kafkaJS: { brokers: bootstrap.split(','), logLevel: security === undefined ? logLevel.NOTHING : logLevel.ERROR },
  })
  await { produce, feed, consume }[verb]()
  process.exit(0)

  async function produce() {
    const producer = kafka.producer({ 'bootstrap.servers': bootstrap, 'compression.codec': codec, acks: -1 })
    await producer.connect()
    let count = 0
    for (const [partition, lines] of linesByPartition(parameters).entries()) {
      for (let at = 0; at < lines.length; at += BATCH_LINES) {
        const messages = lines.slice(at, at + BATCH_LINES).map((value) => ({ partition, value }))
        await producer.send({ topic, messages })
        count += messages.length
      }
    }
    await producer.disconnect()
    say('done', { count })
  }

  async function feed() {
    const { idempotent } = parameters
    const producer = kafka.producer({ 'bootstrap.servers': bootstrap, acks: -1, 'enable.idempotence': idempotent })
    await producer.connect()
    let count = 0
    for await (const messages of keyedLines()) {
      await producer.send({ topic, messages })
      count += messages.length
    }
    await producer.disconnect()
    say('done', { count })
  }

  async function consume() {
    const classic = {
      'session.timeout.ms': sessionMs,
      'heartbeat.interval.ms': 500,
      'partition.assignment.strategy': strategy === 'cooperative' ? 'cooperative-sticky' : 'range',
    }
    const consumer = kafka.consumer({
      'group.id': group,
      ...(strategy === 'consumer' ? { 'group.protocol': 'consumer' } : classic),
      'auto.offset.reset': 'earliest',
      'enable.auto.commit': commit === 'auto',
      'auto.commit.interval.ms': 500,
      rebalance_cb: (error, assignment) => {
        const partitions = assignment.map(({ partition }) => partition)
        say(error.code === ErrorCodes.ERR__ASSIGN_PARTITIONS ? 'assigned' : 'revoked', { partitions })
      },
    })
    await consumer.connect()
    await consumer.subscribe({ topics: [topic] })
    await consumer.run({
      eachBatchAutoResolve: false,
      eachBatch: async ({ batch: { partition, messages }, resolveOffset }) => {
        sayRecords(messages.map(({ offset, key, value }) => ({ partition, offset, key, value })))
        const last = messages.at(-1).offset
        resolveOffset(last)
        if (commit !== 'manual') return
        await consumer.commitOffsets([{ topic, partition, offset: `${Number(last) + 1}` }])
        // That call does not wait for the broker, but this one does. A heartbeat behind a long queue of commits would
        // time out, and librdkafka would then reconnect and retry old commits after newer ones.
        await consumer.committed([{ topic, partition }])
      },
    })
    await untilStopped()
    await consumer.disconnect()
    say('left')
  }
})
