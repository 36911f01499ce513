// kafkajs: the oldest client in pure JavaScript. It supports only eager rebalancing, and can only consume in a group.
import zlib from 'node:zlib'
import kafkajs from 'kafkajs'
import LZ4Codec from 'kafkajs-lz4'
import SnappyCodec from 'kafkajs-snappy'
import {
  accessToken,
  keyedLines,
  killsWithin,
  linesByPartition,
  parameters,
  recordsByPartition,
  say,
  sayRecords,
  tlsOptions,
  untilStopped,
  verb,
} from './protocol.mjs'

const { CompressionCodecs, CompressionTypes, Kafka, logLevel } = kafkajs
const CODECS = { none: 'None', gzip: 'GZIP', snappy: 'Snappy', lz4: 'LZ4', zstd: 'ZSTD' }
const BATCH_LINES = 2000
/** The client retries as long as others do. Its default of five retries is used up after three seconds. */
const RETRY = { initialRetryTime: 100, maxRetryTime: 1000, retries: 60 }
/** The default of ten seconds is longer than a brief SASL session, and the client would log in before every request. */
const REAUTH_MARGIN_MS = 1000

CompressionCodecs[CompressionTypes.Snappy] = SnappyCodec
CompressionCodecs[CompressionTypes.LZ4] = new LZ4Codec().codec
CompressionCodecs[CompressionTypes.ZSTD] = () => ({
  compress: async ({ buffer }) => zlib.zstdCompressSync(buffer),
  decompress: async (buffer) => zlib.zstdDecompressSync(buffer),
})

const { bootstrap, topic, codec, group, commit, sessionMs, security } = parameters
const sasl = security?.sasl && { ...security.sasl, oauthBearerProvider: async () => ({ value: await accessToken() }) }
const kafka = new Kafka({
  brokers: bootstrap.split(','),
  logLevel: logLevel.ERROR,
  retry: RETRY,
  ssl: tlsOptions(),
  sasl,
  reauthenticationThreshold: REAUTH_MARGIN_MS,
})
await { produce, consume, feed, transform }[verb]()
process.exit(0)

async function produce() {
  const producer = kafka.producer()
  await producer.connect()
  let count = 0
  for (const [partition, lines] of linesByPartition(parameters).entries()) {
    for (let at = 0; at < lines.length; at += BATCH_LINES) {
      const messages = lines.slice(at, at + BATCH_LINES).map((value) => ({ partition, value }))
      await producer.send({ topic, messages, acks: -1, compression: CompressionTypes[CODECS[codec]] })
      count += messages.length
    }
  }
  await producer.disconnect()
  say('done', { count })
}

async function feed() {
  const { idempotent = false } = parameters
  const producer = kafka.producer({ idempotent, maxInFlightRequests: 1 })
  await producer.connect()
  let count = 0
  for await (const records of keyedLines()) {
    const sent = recordsByPartition(records, parameters).map((messages) => producer.send({ topic, messages, acks: -1 }))
    await Promise.all(sent)
    count += records.length
  }
  await producer.disconnect()
  say('done', { count })
}

async function consume() {
  const consumer = kafka.consumer({
    groupId: group,
    sessionTimeout: sessionMs,
    heartbeatInterval: 500,
    rebalanceTimeout: 10_000,
    maxWaitTimeInMs: 200,
  })
  let owned = []
  const revokeAll = () => {
    if (owned.length > 0) say('revoked', { partitions: owned })
    owned = []
  }
  consumer.on(consumer.events.REBALANCING, revokeAll)
  consumer.on(consumer.events.GROUP_JOIN, ({ payload }) => {
    revokeAll()
    owned = payload.memberAssignment[topic] ?? []
    say('assigned', { partitions: owned })
  })
  consumer.on(consumer.events.CRASH, ({ payload }) => say('error', { message: `${payload.error}` }))
  await consumer.connect()
  await consumer.subscribe({ topics: [topic], fromBeginning: true })
  const isManual = commit === 'manual'
  await consumer.run({
    autoCommit: !isManual,
    autoCommitInterval: 500,
    eachBatchAutoResolve: false,
    eachBatch: async ({ batch: { partition, messages }, resolveOffset, heartbeat, commitOffsetsIfNecessary }) => {
      sayRecords(messages.map(({ offset, key, value }) => ({ partition, offset, key, value })))
      const last = messages.at(-1).offset
      resolveOffset(last)
      if (isManual) await consumer.commitOffsets([{ topic, partition, offset: `${Number(last) + 1}` }])
      else await commitOffsetsIfNecessary()
      await heartbeat()
    },
  })
  await untilStopped()
  await consumer.disconnect()
  say('left')
}

/**
 * kafkajs commits offsets without its member id, and fetches them without waiting for pending transactions (KIP-447).
 * So there is only one process, which starts where its predecessor has ended and tracks its own progress.
 */
async function transform() {
  const { transactionalId, recordsMax, abortEach } = parameters
  const producer = kafka.producer({ transactionalId, maxInFlightRequests: 1, idempotent: true })
  await producer.connect()
  // From here on the previous process's last transaction is complete.
  await (await producer.transaction()).abort()
  const consumer = kafka.consumer({
    groupId: group,
    sessionTimeout: sessionMs,
    heartbeatInterval: 500,
    maxWaitTimeInMs: 200,
  })
  await consumer.connect()
  await consumer.subscribe({ topics: [topic], fromBeginning: true })
  const done = new Map()
  const dieIfDoomed = killsWithin()
  let transactions = 0
  const eachBatch = async ({ batch: { partition, messages }, resolveOffset, heartbeat }) => {
    const fresh = messages.filter(({ offset }) => Number(offset) >= (done.get(partition) ?? 0))
    for (let at = 0; at < fresh.length; at += recordsMax) {
      const next = fresh.slice(at, at + recordsMax)
      const end = Number(next.at(-1).offset) + 1
      while (!(await transformInOne(producer, partition, next, end, ++transactions % abortEach === 0, dieIfDoomed)));
      done.set(partition, end)
      resolveOffset(`${end - 1}`)
      await heartbeat()
    }
  }
  // kafkajs does not retry EndTxn when the coordinator has just moved. The next process then takes over.
  consumer.on(consumer.events.CRASH, ({ payload }) => {
    if (!payload.restart) process.exit(1)
  })
  await consumer.run({ autoCommit: false, eachBatch })
  await untilStopped()
  await consumer.disconnect()
  await producer.disconnect()
}

/** Resolves to whether it was committed. */
async function transformInOne(producer, partition, messages, end, isAborted, dieIfDoomed) {
  const transaction = await producer.transaction()
  try {
    const squares = messages.map(({ value }) => ({ partition, key: value, value: `${Number(value) ** 2}` }))
    await transaction.send({ topic: parameters.output, messages: squares, acks: -1 })
    const topics = [{ topic, partitions: [{ partition, offset: `${end}` }] }]
    await transaction.sendOffsets({ consumerGroupId: group, topics })
    dieIfDoomed()
  } catch (error) {
    console.error(`aborts after ${error}`)
    await transaction.abort()
    return false
  }
  if (isAborted) await transaction.abort()
  else await transaction.commit()
  return !isAborted
}
