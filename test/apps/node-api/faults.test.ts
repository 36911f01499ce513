// The network client while requests and brokers fail.
import { afterAll, expect, onTestFinished, test } from 'vitest'
import type { ConnectOptions } from '../../../src/apps/node-api/index.ts'
import { run } from '../../kit/run.ts'
import { until } from '../../kit/until.ts'
import { apis, Client, Cluster, connect, Engine, fill, gate, QUICK_GROUPS, upTo, valuesIn } from './package.ts'

const cluster = await Cluster.start({ memory: true, settings: QUICK_GROUPS })
afterAll(() => cluster.close())

let count = 0
async function fresh(options: Partial<ConnectOptions> = {}, name = `t${++count}`) {
  const log = await connect({ bootstrap: cluster.bootstrap, onNotice() {}, ...options })
  onTestFinished(() => log.close())
  return {
    log,
    name,
    topic: await log.topic(name, { partitions: 1, replicas: 3 }),
    member: { group: name, topics: [name] },
  }
}

test.each(['UNKNOWN_PRODUCER_ID', 'OUT_OF_ORDER_SEQUENCE_NUMBER', 'NOT_ENOUGH_REPLICAS'])(
  'after %s the sends succeed in order',
  async (error) => {
    const { topic } = await fresh()
    await topic.send({ value: 'first' })
    const fault = await cluster.failNext('Produce', error)
    const sent = await Promise.all(upTo(8).map(() => topic.send({ value: Buffer.alloc(300_000) })))
    expect([sent.map(({ offset }) => offset - 1), fault.hits]).toEqual([upTo(8), 1])
  },
)

test('a lone send leaves without a timer, and the sends of one turn share a request', async () => {
  const { log } = await fresh()
  const topic = await log.topic('turns', { partitions: 12, replicas: 3 })
  const sendToAll = () => Promise.all(upTo(12).map((partition) => topic.send({ value: 'a' }, { partition })))
  await sendToAll()
  const requests = await cluster.delayNext('Produce', 0, { times: Number.POSITIVE_INFINITY })
  await sendToAll()
  expect(requests.hits).toBe(3)
  const sent = topic.send({ value: 'lone' })
  await new Promise(setImmediate)
  // This thread runs no timer while the node's thread takes the request.
  for (const endMs = Date.now() + 10_000; requests.hits === 3 && Date.now() < endMs;);
  expect(requests.hits).toBe(4)
  requests.cancel()
  await sent
})

test.each(['gzip', 'snappy', 'lz4', 'zstd'] as const)('%s is written and read', async (compression) => {
  const { log, topic, member } = await fresh({ compression })
  const value = 'x'.repeat(3_000_000)
  await topic.send({ value })
  const seen: boolean[] = []
  log.consume(member, (record) => seen.push(`${record.value}` === value))
  await expect.poll(() => seen).toEqual([true])
})

test('a timeout says whether the record may be written', async () => {
  const { topic } = await fresh({ sendTimeoutMs: 1500 })
  await topic.send({ value: 'a' })
  const refusals = await cluster.failNext('Produce', 'NOT_ENOUGH_REPLICAS', { times: Number.POSITIVE_INFINITY })
  await expect(topic.send({ value: 'b' })).rejects.toThrow(/gave up after 1.5 s.*NOT_ENOUGH_REPLICAS/)
  refusals.cancel()
  await topic.send({ value: 'c' })
  await cluster.delayNext('Produce', 2000)
  await expect(topic.send({ value: 'd' })).rejects.toMatchObject({ code: 'ERR_SEND_TIMEOUT', mayBeWritten: true })
  await topic.send({ value: 'e' })
  expect((await valuesIn(topic)).slice(-3)).toEqual(['c', 'd', 'e'])
})

test('with its broker down a producer stays within its memory, and close reports a lost append', async () => {
  const engine = await Engine.open({ memory: true, listeners: 'PLAINTEXT://127.0.0.1:0' })
  const log = await connect({ bootstrap: engine.bootstrap!, memoryBytes: 8 << 20, sendTimeoutMs: 500 })
  const topic = await log.topic('t')
  await engine.close()
  topic.append(0, { value: 'unawaited' })
  const errors = await Promise.all(
    upTo(1000).map(() => topic.send({ value: Buffer.alloc(10_000) }).catch((error) => error)),
  )
  expect(new Set(errors.map(({ code, mayBeWritten }) => `${code} ${mayBeWritten}`))).toEqual(
    new Set(['ERR_SEND_TIMEOUT false', 'ERR_BUFFER_FULL false']),
  )
  expect(errors.filter(({ code }) => code === 'ERR_SEND_TIMEOUT').length * 10_000).toBeLessThan(4 << 20)
  await expect(log.close()).rejects.toMatchObject({ code: 'ERR_SEND_TIMEOUT' })
})

test('a slow handler stops the fetches', async () => {
  const { log, topic, member } = await fresh({ clientId: 'slow', memoryBytes: 8 << 20 })
  await topic.appendMany(
    0,
    upTo(150).map(() => ({ value: Buffer.alloc(100_000) })),
  )
  const counting = { clientId: 'slow', times: Number.POSITIVE_INFINITY }
  const fetches = await cluster.delayNext('Fetch', 0, counting)
  const heartbeats = await cluster.delayNext('ConsumerGroupHeartbeat', 0, counting)
  const { opened, open } = gate()
  log.consume(member, () => opened)
  await until(() => heartbeats.hits > 8 && fetches.hits > 0)
  expect(fetches.hits).toBeLessThan(5)
  open()
})

test('a second producer fences a transactional id for good', async () => {
  const { log, topic, name } = await fresh()
  const { log: successor } = await fresh({}, name)
  const zombie = log.transaction(name, async (tx) => {
    await tx.send(name, { value: 'zombie' })
    await successor.transaction(name, (other) => other.send(name, { value: 'successor' }))
  })
  await expect(zombie).rejects.toMatchObject({ code: 'ERR_FENCED', mayBeWritten: false })
  await expect(log.transaction(name, () => {})).rejects.toMatchObject({ code: 'ERR_FENCED' })
  await expect.poll(() => valuesIn(topic)).toEqual(['successor'])
})

test('a producer is not fenced by its own epoch when the response is lost with the coordinator', async () => {
  const { log, topic, name } = await fresh()
  await expect(log.transaction(name, () => JSON.parse('{'))).rejects.toThrow('JSON')
  const coordinator = await cluster.coordinatorOf({ transactionalId: name })
  const lost = await cluster.delayNext('InitProducerId', 60_000)
  const committed = log.transaction(name, (tx) => tx.send(name, { value: 'a' }))
  await until(() => lost.hits === 1)
  await cluster.restart(coordinator)
  await committed
  await expect.poll(() => valuesIn(topic)).toEqual(['a'])
})

test('a broker without the consumer protocol gets a classic member, and a fatal error rejects closed', async () => {
  const { log, topic, member } = await fresh()
  await fill(topic, 1)
  await cluster.failNext('ConsumerGroupHeartbeat', 'UNSUPPORTED_VERSION')
  const { opened, open } = gate()
  const consumer = log.consume(member, open)
  await opened
  await cluster.failNext('Heartbeat', 'GROUP_AUTHORIZATION_FAILED')
  await expect(consumer.closed).rejects.toThrow('GROUP_AUTHORIZATION_FAILED')
})

test('a conditional append wins once across a lost response and a new leader, and commits carry its epoch', async () => {
  const { log, topic, name, member } = await fresh()
  const { topic: rival } = await fresh({}, name)
  const seen = new Set<string>()
  const consumer = log.consume(member, ({ value }) => seen.add(`${value}`))
  await topic.send({ value: 'a' })
  const leader = await cluster.leaderOf(name)
  await cluster.moveCoordinator(name, leader)
  await cluster.delayNext('Produce', 60_000)
  const winner = topic.send({ value: 'b' }, { expectedOffset: 1 })
  await until(() => seen.has('b'))
  await cluster.failNext('ConsumerGroupHeartbeat', 'COORDINATOR_LOAD_IN_PROGRESS', { times: 3 })
  await cluster.kill(leader)
  await expect(rival.send({ value: 'c' }, { expectedOffset: 1 })).rejects.toMatchObject({
    endOffset: 2,
    mayBeWritten: false,
  })
  expect(await winner).toEqual({ partition: 0, offset: 1 })
  await cluster.restart(leader)
  await topic.send({ value: 'd' })
  await until(() => seen.has('d'))
  await consumer.close()
  const port = Number(cluster.brokers[(await cluster.coordinatorOf(name)) - 1]!.split(':')[1])
  const client = await Client.connect({ host: '127.0.0.1', port })
  const groups = [{ groupId: name, memberId: null, memberEpoch: -1, topics: null }]
  const response = await client.request(apis.offsetFetch, { groupId: '', topics: null, groups, requireStable: false })
  client.close()
  const { committedOffset, committedLeaderEpoch } = response.groups[0]!.topics[0]!.partitions[0]!
  expect([committedOffset, committedLeaderEpoch > 0, await valuesIn(topic)]).toEqual([3, true, ['a', 'b', 'd']])
})

test('a program prints no warning, loads no add-on of the broker, and ends by itself', async () => {
  const program = `const { connect } = await import('millrace/client')
    const log = await connect({ bootstrap: '${cluster.bootstrap}' })
    await (await log.topic('quiet')).send({ value: 'a' })
    await new Promise((resolve) => log.consume({ group: 'quiet', topics: ['quiet'] }, resolve))
    await log.close()
    console.log(process.report.getReport().sharedObjects.filter((path) => path.endsWith('millrace.node')))`
  expect(await run([process.execPath, '--input-type=module', '-e', program], { timeoutSeconds: 30 })).toEqual({
    code: 0,
    stdout: '[]\n',
    stderr: '',
  })
})
