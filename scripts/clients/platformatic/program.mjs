// @platformatic/kafka: the newest client in pure JavaScript. It can only consume in a group.
import { setTimeout as sleep } from 'node:timers/promises'
import { Consumer, Producer } from '@platformatic/kafka'
import {
  accessToken,
  keyedLines,
  linesByPartition,
  parameters,
  recordsByPartition,
  say,
  sayRecords,
  tlsOptions,
  untilStopped,
  verb,
} from './protocol.mjs'

const BATCH_LINES = 2000
/** The client retries as long as others do. Its default of three retries is used up after three seconds. */
const PATIENT = { retries: 60, retryDelay: 500 }
/**
 * If the client retries a fetch until a killed node is back, its stream returns to the fetch's old position. So the
 * consumer gives up soon, and `drain` begins again.
 */
const BRIEF = { retries: 2, retryDelay: 250 }
const { bootstrap, topic, codec, group, strategy, commit, sessionMs, security } = parameters
const { mechanism, username, password } = security?.sasl ?? {}
const BROKERS = {
  bootstrapBrokers: bootstrap.split(','),
  ...(security && { tls: tlsOptions() }),
  ...(mechanism && {
    sasl: mechanism === 'OAUTHBEARER' ? { mechanism, token: accessToken } : { mechanism, username, password },
  }),
}

await { produce, feed, consume }[verb]()
process.exit(0)

async function produce() {
  const producer = new Producer({ clientId: 'producer', ...BROKERS })
  let count = 0
  for (const [partition, lines] of linesByPartition(parameters).entries()) {
    for (let at = 0; at < lines.length; at += BATCH_LINES) {
      const messages = lines.slice(at, at + BATCH_LINES).map((value) => ({ topic, partition, value }))
      await producer.send({ messages, acks: -1, compression: codec })
      count += messages.length
    }
  }
  await producer.close()
  say('done', { count })
}

async function feed() {
  const { idempotent } = parameters
  const producer = new Producer({
    clientId: 'producer',
    ...BROKERS,
    idempotent,
    // The client retries a rejected login too, and reports it only at the end.
    ...(security === undefined ? PATIENT : BRIEF),
  })
  let count = 0
  for await (const records of keyedLines()) {
    const sent = recordsByPartition(records, parameters).map((ofPartition) => {
      const bytes = ({ key, value }) => ({ key: Buffer.from(key), value: Buffer.from(value) })
      const messages = ofPartition.map((record) => ({ topic, partition: record.partition, ...bytes(record) }))
      return producer.send({ messages, acks: -1 })
    })
    await Promise.all(sent)
    count += records.length
  }
  await producer.close()
  say('done', { count })
}

async function consume() {
  const classic = {
    sessionTimeout: sessionMs,
    rebalanceTimeout: 10_000,
    heartbeatInterval: 500,
    protocols: [{ name: strategy === 'cooperative' ? 'cooperative-sticky' : 'roundrobin', version: 1 }],
  }
  const consumer = new Consumer({
    clientId: 'consumer',
    groupId: group,
    ...BROKERS,
    ...(strategy === 'consumer' ? { groupProtocol: 'consumer' } : classic),
    maxWaitTime: 200,
    ...BRIEF,
    autocommit: commit === 'auto' ? 500 : false,
  })
  let owned = []
  // With the consumer protocol, no event carries the assignment.
  consumer.on(strategy === 'consumer' ? 'consumer:heartbeat:end' : 'consumer:group:join', (event) => {
    const assignments = strategy === 'consumer' ? consumer.assignments : event.assignments
    const now = assignments?.find((each) => each.topic === topic)?.partitions ?? []
    const isKept = strategy !== 'eager' ? (partition) => now.includes(partition) : () => false
    const revoked = owned.filter((partition) => !isKept(partition))
    const added = now.filter((partition) => !owned.includes(partition) || !isKept(partition))
    owned = [...now]
    if (revoked.length > 0) say('revoked', { partitions: revoked })
    if (strategy !== 'consumer' || added.length > 0) say('assigned', { partitions: added })
  })
  const pending = new Map()
  let stream
  let isStopping = false
  const drained = drain()

  /** A stream ends when a partition gets another leader. The next one resumes from the committed offsets. */
  async function drain() {
    while (!isStopping) {
      try {
        stream = await consumer.consume({ topics: [topic], mode: 'committed', fallbackMode: 'earliest' })
        await readStream()
      } catch (error) {
        say('error', { message: error.message })
        pending.clear()
        await sleep(PATIENT.retryDelay)
        say('assigned', { partitions: owned })
      }
    }
  }

  async function readStream() {
    for await (const { partition, offset, key, value } of stream) {
      sayRecords([{ partition, offset, key, value }])
      pending.set(partition, offset)
      // A commit for each message would be slow, so the program commits whenever the stream is drained.
      if (commit === 'manual' && stream.readableLength === 0) await commitPending()
    }
  }

  async function commitPending() {
    const offsets = [...pending].map(([partition, offset]) => ({
      topic,
      partition,
      offset: offset + 1n,
      leaderEpoch: 0,
    }))
    pending.clear()
    await consumer.commit({ offsets }).catch((error) => say('error', { message: error.message }))
  }

  await untilStopped()
  isStopping = true
  await stream?.close().catch((error) => say('error', { message: error.message }))
  await drained
  await consumer.close(true)
  say('left')
}
