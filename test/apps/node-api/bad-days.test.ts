// A service must get through these faults without a restart and without a lost record.
import { tracingChannel } from 'node:diagnostics_channel'
import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { Kafka, logLevel } from 'kafkajs'
import { afterAll, expect, onTestFinished, test } from 'vitest'
import type { ConnectOptions, HandleTrace, SendTrace } from '../../../src/apps/node-api/index.ts'
import { freePort } from '../../kit/ports.ts'
import { until } from '../../kit/until.ts'
import { Cluster, connect, EARLIEST, fill, gate, QUICK_GROUPS, SESSION_MS, upTo, valuesIn } from './package.ts'

const registryAddress = `127.0.0.1:${await freePort()}`
const registry = `http://${registryAddress}`
const settings = { ...QUICK_GROUPS, 'millrace.schema.registry.listener': registryAddress }
const cluster = await Cluster.start({ memory: true, nodes: 1, settings })
afterAll(() => cluster.close())

let count = 0
async function fresh(options: Partial<ConnectOptions> = {}, partitions = 1) {
  const name = `t${++count}`
  const log = await connect({ bootstrap: cluster.bootstrap, onNotice() {}, ...options })
  onTestFinished(() => log.close().catch(() => undefined))
  return { log, name, topic: await log.topic(name, { partitions }), member: { group: name, topics: [name] } }
}

async function register(topic: string, schema: string, schemaType = 'AVRO'): Promise<void> {
  const body = JSON.stringify({ schema, schemaType })
  const request = { method: 'POST', headers: { 'content-type': 'application/json' }, body }
  expect((await fetch(`${registry}/subjects/${topic}-value/versions`, request)).status).toBe(200)
}

test.each(['Fetch', 'ListOffsets', 'ShareFetch'] as const)(
  'an unknown server error in %s ends no consumer',
  async (api) => {
    const { log, topic, member } = await fresh()
    await fill(topic, 3)
    const fault = await cluster.failNext(api, 'UNKNOWN_SERVER_ERROR')
    const consumer =
      api === 'ShareFetch' ? log.work({ ...member, config: EARLIEST }, () => {}) : log.consume(member, () => {})
    await Promise.race([consumer.closed, until(() => consumer.stats().handled === 3)])
    expect(fault.hits).toBe(1)
  },
)

test.each([
  ['Metadata', 'LEADER_NOT_AVAILABLE'],
  ['ConsumerGroupHeartbeat', 'GROUP_MAX_SIZE_REACHED'],
] as const)('a consumer starts after %s has failed with %s', async (api, error) => {
  const { log, topic, member } = await fresh()
  await fill(topic, 3)
  const fault = await cluster.failNext(api, error)
  const consumer = log.consume(member, () => {})
  await Promise.race([consumer.closed, until(() => consumer.stats().handled === 3)])
  expect(fault.hits).toBe(1)
})

test('a topic that is created again is read from its first record', async () => {
  const { log, name, topic, member } = await fresh()
  await fill(topic, 50)
  const held = gate()
  const seen: string[] = []
  const handler = ({ value }: { value: Buffer | null }) => seen.push(`${value}`) === 30 && held.opened
  const first = log.consume(member, handler)
  first.closed.catch(() => undefined)
  await until(() => seen.length === 30)
  await log.admin.deleteTopic(name)
  await log.admin.createTopic(name, { partitions: 1 })
  const other = await fresh()
  const values = upTo(60).map((i) => `new ${i}`)
  await (await other.log.topic(name)).appendMany(
    0,
    values.map((value) => ({ value })),
  )
  held.open()
  await first.close().catch(() => undefined)

  other.log.consume(member, handler)
  await until(() => seen.includes('new 59'))
  expect([...new Set(seen.filter((value) => value.startsWith('new')))]).toEqual(values)
})

test('handlers that block the thread leave time for heartbeats and commits', async () => {
  const { log, name, topic, member } = await fresh()
  await fill(topic, 200)
  const changes: string[] = []
  const word = new Int32Array(new SharedArrayBuffer(4))
  // One round of all handlers takes longer than a session.
  const consumer = log.consume({ ...member, order: 'key', concurrency: 64 }, () =>
    Atomics.wait(word, 0, 0, SESSION_MS / 50),
  )
  consumer.on('revoked', () => changes.push('revoked'))
  await until(() => consumer.stats().handled >= 100)
  expect(changes).toEqual([])
  expect((await log.admin.describeGroup(name)).offsets[0]!.offset).toBeGreaterThan(0)
})

test('a classic member shares a group with kafkajs', async () => {
  const { log, name, member } = await fresh({}, 2)
  const kafka = new Kafka({ brokers: [cluster.bootstrap], logLevel: logLevel.NOTHING })
  const theirs = kafka.consumer({ groupId: name, heartbeatInterval: 200, maxWaitTimeInMs: 100 })
  await theirs.subscribe({ topic: name })
  await theirs.run({ eachMessage: async () => {} })
  onTestFinished(() => theirs.disconnect())
  log.consume({ ...member, protocol: 'classic' }, () => {})
  await expect
    .poll(async () => (await log.admin.describeGroup(name)).members.map(({ partitions }) => partitions.length))
    .toEqual([1, 1])
})

test('an outage of the registry uses up no delivery', async () => {
  const { log, name, member } = await fresh({ registry })
  await register(name, '"string"')
  await (await log.topic(name, { schema: true })).send({ value: 'a job' })
  let failuresLeft = 3
  const flaky = createServer(async (request, response) => {
    response.setHeader('content-type', 'application/json')
    // A gateway has no route to the registry for a while.
    if (failuresLeft-- > 0) response.writeHead([200, 404, 503][failuresLeft]!).end('{}')
    else response.end(await (await fetch(registry + request.url)).text())
  })
  await once(flaky.listen(0, '127.0.0.1'), 'listening')
  onTestFinished(() => void flaky.close())

  const worker = await fresh({ registry: `http://127.0.0.1:${(flaky.address() as AddressInfo).port}` })
  const seen: unknown[] = []
  worker.log.work({ ...member, config: EARLIEST, schema: true }, (job) => seen.push([job.value, job.deliveryCount]))
  await expect.poll(() => seen).toEqual([['a job', 1]])
  expect(failuresLeft).toBeLessThan(0)
})

const AVRO = JSON.stringify({
  type: 'record',
  name: 'Reading',
  fields: [
    { name: 'level', type: ['null', 'double'] },
    { name: 'total', type: 'long' },
    { name: 'raw', type: 'bytes' },
    { name: 'tags', type: { type: 'map', values: 'int' } },
  ],
})
const PROTOBUF =
  'syntax = "proto3"; message Reading { double level = 1; int64 total = 2; bytes raw = 3; map<string, int32> tags = 4; }'

test.each([
  ['AVRO', AVRO],
  ['PROTOBUF', PROTOBUF],
])('values go through %s unchanged', async (type, schema) => {
  const { log, name, member } = await fresh({ registry })
  await register(name, schema, type)
  const topic = await log.topic<object>(name, { schema: true })
  const values = [Number.NaN, Number.POSITIVE_INFINITY, 2e16].map((level) => ({ level, total: 2n ** 60n + 1n }))
  for (const value of values)
    await topic.send({ value: { ...value, raw: Buffer.from([0, 255]), tags: new Map([['a', 1]]) } })
  const seen: unknown[] = []
  log.consume({ ...member, schema: true }, ({ value }) => seen.push(value))
  await expect.poll(() => seen).toMatchObject(values.map((value) => ({ ...value, tags: { a: 1 } })))
})

test('a log that closes in time gives no notice', async () => {
  const notices: string[] = []
  const { log, member } = await fresh({ onNotice: (notice) => notices.push(notice) })
  await log.work(member, () => {}).ready()
  await log.close()
  expect(notices).toEqual([])
})

test('close has a time limit, and says how many records are not stored', async () => {
  const { log, topic } = await fresh()
  await topic.send({ value: 'first' })
  const delay = await cluster.delayNext('Produce', 5000, { times: Number.POSITIVE_INFINITY })
  onTestFinished(() => delay.cancel())
  for (const value of ['a', 'b', 'c']) topic.append(0, { value })
  await expect(log.close({ timeoutMs: 100 })).rejects.toMatchObject({ unstoredCount: 3, mayBeWritten: true })
})

test('a subscriber of the tracing channels passes a header from a send to its handler', async () => {
  const { log, topic, member } = await fresh()
  const traced: string[] = []
  const onSend = (trace: unknown) => (trace as SendTrace).headers.push({ key: 'traceparent', value: 'parent' })
  const onHandled = (trace: unknown) => traced.push(`${(trace as HandleTrace).records[0]!.headers[0]!.value}`)
  const sends = tracingChannel('millrace:send').start
  const ends = tracingChannel('millrace:handle').asyncEnd
  sends.subscribe(onSend)
  ends.subscribe(onHandled)
  onTestFinished(() => void [sends.unsubscribe(onSend), ends.unsubscribe(onHandled)])
  await topic.send({ value: 'a' })
  log.consume(member, () => {})
  await expect.poll(() => traced).toEqual(['parent'])
})

test('a consumer of many partitions opens a new fetch session when the broker has lost its own', async () => {
  const { log, topic, member } = await fresh({}, 8)
  const consumer = log.consume(member, () => {})
  await consumer.ready()
  for (const partition of upTo(8)) await fill(topic, 1, partition)
  await until(() => consumer.stats().handled === 8)
  await cluster.restart(1)
  for (const partition of upTo(8)) await fill(topic, 1, partition)
  await until(() => consumer.stats().handled >= 16)
})

test('a worker with a pattern gets the first jobs of a later topic', async () => {
  const { log, name } = await fresh()
  const worker = log.work({ group: name, topics: [new RegExp(`^${name}($|-)`)] }, () => {})
  await worker.ready()
  await fill(await log.topic(`${name}-later`, { partitions: 1 }), 10)
  await expect.poll(() => worker.stats().handled).toBe(10)
})

test('a worker that brings a new topic into a running group gets all its jobs, or with from: end those since its call', async () => {
  const { log, name, member } = await fresh()
  await log.work(member, () => {}).ready()
  const added = await log.topic(`${name}-added`, { partitions: 1 })
  await added.send({ value: 'old', timestamp: Date.now() - 1000 })
  const seen: string[] = []
  log.work({ group: name, topics: [name, added.name], from: 'end' }, ({ value }) => seen.push(`${value}`))
  await added.send({ value: 'new' })
  await expect.poll(() => seen).toEqual(['new'])

  const third = await log.topic(`${name}-third`, { partitions: 1 })
  await third.send({ value: 'waiting', timestamp: Date.now() - 1000 })
  log.work({ group: name, topics: [third.name] }, ({ value }) => seen.push(`${value}`))
  await expect.poll(() => seen).toEqual(['new', 'waiting'])
})

test.each(['thrown', 'released'])('a job that waits after it was %s does not stop the jobs behind it', async (how) => {
  const { log, topic, member } = await fresh()
  await fill(topic, 3000)
  let count = 0
  log.work({ ...member, config: EARLIEST, prefetch: 200, backoffMs: 300_000 }, (job) => {
    if (job.offset > 0) count++
    else if (how === 'released') job.release({ delayMs: 300_000 })
    else throw Object.create(null)
  })
  await expect.poll(() => count).toBe(2999)
})

test('the time limit of close aborts a handler, says so, and uses up no delivery', async () => {
  const { log, topic, member } = await fresh()
  await fill(topic, 1)
  const options = { ...member, config: EARLIEST }
  const worker = log.work(options, (_, signal) => once(signal, 'abort'))
  await until(() => worker.stats().running === 1)
  await expect(log.close({ timeoutMs: 3000 })).rejects.toThrow('handlers were aborted: 1')

  const deliveries: number[] = []
  const next = await fresh()
  next.log.work(options, ({ deliveryCount }) => deliveries.push(deliveryCount))
  await expect.poll(() => deliveries).toEqual([1])
})

test('a record that is too large for the dead-letter topic waits until that has room for its value', async () => {
  const { log, name, topic, member } = await fresh()
  const letters = await log.topic(`${name}.dead`, { partitions: 1, config: { 'max.message.bytes': 2000 } })
  await topic.send({ value: 'x'.repeat(5000) })
  const consumer = log.consume({ ...member, maxAttempts: 1, deadLetterTopic: letters.name }, () => {
    throw new Error('it is malformed')
  })
  consumer.on('givenUp', () => Promise.reject(new Error('a listener fails too')))
  await expect.poll(() => consumer.stats().failed).toBeGreaterThan(1)
  expect(await valuesIn(letters)).toEqual([])
  await log.admin.setConfig({ topic: letters.name }, { 'max.message.bytes': 10_000 })
  await once(consumer, 'givenUp')
  expect(await valuesIn(letters)).toEqual(['x'.repeat(5000)])
})

test('paused partitions that fill the memory do not stop another one', async () => {
  const { log, name, topic, member } = await fresh({ memoryBytes: 8 << 20 }, 9)
  const paused = upTo(8).map((partition) => ({ topic: name, partition }))
  const value = Buffer.alloc(300_000)
  for (const { partition } of paused) await topic.appendMany(partition, [{ value }, { value }, { value }])
  const seen: number[] = []
  const consumer = log.consume(member, ({ partition }) => {
    seen.push(partition)
    if (partition < 8) consumer.pausePartition({ topic: name, partition })
  })
  await until(() => seen.length === 8)
  await fill(topic, 1, 8)
  await expect.poll(() => seen.at(-1)).toBe(8)
})

test.each(['consumer', 'classic'] as const)('a seek outlasts a rebalance in the %s protocol', async (protocol) => {
  const { log, name, topic, member } = await fresh({}, 2)
  for (const partition of upTo(2)) await fill(topic, 3, partition)
  const held = gate()
  const again: number[] = []
  const sought = new Set<number>()
  const handler = async ({ partition, offset }: { partition: number; offset: number }) => {
    if (sought.has(partition)) again.push(offset)
    else if (offset === 2) {
      sought.add(partition)
      first.seek({ topic: name, partition }, 1)
      await held.opened
    }
  }
  const first = log.consume({ ...member, protocol, concurrency: 2 }, handler)
  await until(() => sought.size === 2)
  log.consume({ ...member, protocol }, handler)
  await until(async () => (await log.admin.describeGroup(name)).members.length === 2)
  held.open()
  await expect.poll(() => [...again].sort()).toEqual([1, 1, 2, 2])
})

test('a record that is given up is committed, although transactions commit the others', async () => {
  const { log, name, topic, member } = await fresh()
  await fill(topic, 3)
  const consumer = log.consume({ ...member, maxAttempts: 1 }, async (record) => {
    if (record.offset === 2) throw new Error('it is malformed')
    await log.transaction(name, (tx) => tx.consumed(record))
  })
  await once(consumer, 'givenUp')
  await consumer.close()
  expect((await log.admin.describeGroup(name)).offsets).toMatchObject([{ offset: 3 }])
})

test('ready() resolves only when the end at which a new group begins is committed', async () => {
  const { log, name, topic, member } = await fresh()
  await fill(topic, 3)
  await log.consume({ ...member, from: 'end' }, () => {}).ready()
  expect((await log.admin.describeGroup(name)).offsets).toMatchObject([{ offset: 3 }])
})

test('a batch that is given up repeats no record that a transaction has committed', async () => {
  const { log, name, topic, member } = await fresh()
  const output = await log.topic(`${name}.out`, { partitions: 1 })
  await fill(topic, 5)
  log.consumeBatches({ ...member, maxAttempts: 1 }, async ({ records }) => {
    for (const record of records) {
      await log.transaction(name, (tx) => {
        tx.consumed(record)
        if (record.offset === 2) throw new Error('it is malformed')
        tx.send(output.name, { value: record.value })
      })
    }
  })
  await expect.poll(() => valuesIn(output)).toEqual(['0', '1', '3', '4'])
})

test("a pattern's topic that has come while no worker ran begins at its first job", async () => {
  const { log, name } = await fresh()
  const member = { group: name, topics: [new RegExp(`^${name}($|-)`)] }
  const first = log.work(member, () => {})
  await first.ready()
  await first.close()
  await (await log.topic(`${name}-later`, { partitions: 1 })).send({ value: 'a job', timestamp: Date.now() - 1000 })
  const next = log.work(member, () => {})
  await expect.poll(() => next.stats().handled).toBe(1)
})

test('of workers that start together, the earliest call decides where the group begins', async () => {
  const { log, topic, member } = await fresh()
  const other = await fresh()
  const seen: string[] = []
  const handler = ({ value }: { value: Buffer | null }) => seen.push(`${value}`)
  // The worker that is called first is slower to start.
  await cluster.delayNext('DescribeConfigs', 200)
  other.log.work(member, handler)
  await topic.send({ value: 'between the calls' })
  log.work(member, handler)
  await expect.poll(() => seen).toEqual(['between the calls'])
})

test('close commits a seek that has come while the committed offset was being fetched', async () => {
  const { log, name, topic, member } = await fresh()
  await fill(topic, 5)
  const delay = await cluster.delayNext('OffsetFetch', 1000)
  const consumer = log.consume(member, () => {})
  await until(() => delay.hits === 1)
  consumer.seek({ topic: name, partition: 0 }, 3)
  await consumer.close()
  expect((await log.admin.describeGroup(name)).offsets).toMatchObject([{ partition: 0, offset: 3 }])
})
