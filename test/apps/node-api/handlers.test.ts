// The handler's model on a broker, and the parts of it that need faults.
import { tracingChannel } from 'node:diagnostics_channel'
import { once } from 'node:events'
import { afterAll, expect, onTestFinished, test } from 'vitest'
import { freePort } from '../../kit/ports.ts'
import { TestBroker } from '../../kit/test-broker.ts'
import { until } from '../../kit/until.ts'
import { millrace } from '../cli/millrace.ts'
import { testHandlers } from './handler-suite.ts'
import { Cluster, connect, EARLIEST, fill, gate, QUICK_GROUPS, upTo, valuesIn } from './package.ts'

const cluster = await Cluster.start({ memory: true, nodes: 1, settings: QUICK_GROUPS })
const notices: string[] = []
const log = await connect({ bootstrap: cluster.bootstrap, onNotice: (notice) => notices.push(notice) })
afterAll(() => log.close().finally(() => cluster.close()))

testHandlers(() => log)

async function fresh(name: string, recordCount: number) {
  const topic = await log.topic(name, { partitions: 1 })
  await fill(topic, recordCount)
  return { topic, member: { group: name, topics: [name], onError() {} } }
}

const committedOf = async (group: string) => (await log.admin.describeGroup(group)).offsets[0]?.offset ?? 0

test('no commit passes a batch whose handler has sought back', async () => {
  const { member } = await fresh('sought', 50)
  const commits: Promise<number>[] = []
  const consumer = log.consumeBatches(member, (batch) => {
    commits.push(committedOf('sought'))
    consumer.seek(batch, batch.from)
  })
  await until(() => commits.length > 5)
  await consumer.close()
  expect(new Set([...(await Promise.all(commits)), await committedOf('sought')])).toEqual(new Set([0]))
})

test('a clean stop repeats nothing, however far the other keys are ahead of a stuck one', async () => {
  const { topic, member } = await fresh('ahead', 0)
  const isStuck = (offset: number) => (Math.imul(offset + 1, 0x9e3779b1) >>> 9) % 2 === 0 || offset === 0
  const records = upTo(9000).map((offset) => ({ key: isStuck(offset) ? 'stuck' : `${offset}`, value: '' }))
  await topic.appendMany(0, records)
  const seen: number[] = []
  const options = { ...member, order: 'key', concurrency: 16 } as const
  const first = log.consume(options, ({ offset, stopping }) =>
    offset === 0 ? once(stopping, 'abort') : seen.push(offset),
  )
  await until(() => seen.length === upTo(9000).filter((offset) => !isStuck(offset)).length)
  await first.close()

  const second = log.consume(options, ({ offset }) => seen.push(offset))
  await until(() => seen.length >= 9000)
  await second.close()
  expect(seen.sort((a, b) => a - b)).toEqual(upTo(9000))
})

test("redrive returns a consumer's dead letters, whose topic it finds in the commits", async () => {
  const { topic, member } = await fresh('returned', 300)
  const consumer = log.consume({ ...member, maxAttempts: 1, deadLetterTopic: 'returned.dead' }, () => JSON.parse('{'))
  consumer.on('givenUp', () => {})
  await until(() => consumer.stats().givenUp === 300)
  await consumer.close()
  expect(await millrace('group redrive returned', cluster.bootstrap)).toEqual([
    'exit 0',
    'returned 300 records to returned-0',
  ])
  expect(await valuesIn(topic)).toEqual([...upTo(300), ...upTo(300)].map(String))
})

test('a dead letter that cannot be written is a notice, although onError ignores it', async () => {
  const { member } = await fresh('stalled', 0)
  await (await log.topic('stalled')).send({ value: 'no key' })
  await log.topic('stalled.dead', { partitions: 1, config: { 'cleanup.policy': 'compact' } })
  const compacted = log.consume({ ...member, deadLetterTopic: 'stalled.dead' }, () => {})
  await expect(compacted.closed).rejects.toThrow('it has cleanup.policy=compact, not delete')
  await log.admin.setConfig({ topic: 'stalled.dead' }, { 'cleanup.policy': 'delete', 'max.message.bytes': 100 })
  const consumer = log.consume({ ...member, deadLetterTopic: 'stalled.dead' }, ({ reject }) => reject())
  await expect
    .poll(() => notices.filter((notice) => notice.includes('stalled.dead')))
    .toEqual([expect.stringMatching(/offset 0 waits, because its dead letter cannot be written/)])
  await consumer.close()
  expect(await committedOf('stalled')).toBe(0)
})

test("a worker's pattern does not take its group's dead letters", async () => {
  await fresh('loop', 1)
  await log.topic('dlq.loop', { partitions: 1, config: { 'errors.deadletterqueue.group.enable': true } })
  await log.admin.setConfig({ group: 'loop' }, { ...EARLIEST, 'errors.deadletterqueue.topic.name': 'dlq.loop' })
  const worker = log.work({ group: 'loop', topics: [/loop$/] }, ({ reject }) => reject())
  await worker.ready()
  expect((await worker.lag()).map(({ topic }) => topic)).toEqual(['loop'])
  await worker.close()
})

test('a worker keeps a delay that its group ignores', async () => {
  const { topic, member } = await fresh('held', 0)
  const sentMs = Date.now()
  await topic.send({ value: 'late' }, { delayMs: 3_600_000 })
  await topic.send({ value: 'soon' }, { delayMs: 3000 })
  const seen: unknown[] = []
  const config = { ...EARLIEST, 'millrace.share.delay.max.ms': 0 }
  const worker = log.work({ ...member, config }, ({ value }) => seen.push(`${value}`, Date.now() >= sentMs + 2000))
  await expect.poll(() => seen).toEqual(['soon', true])
  await worker.close()
})

test('a close that aborts a handler after the default time says so', async () => {
  const { member } = await fresh('aborted', 1)
  const consumer = log.consume({ ...member, closeTimeoutMs: 1 }, () => gate().opened)
  await until(() => consumer.stats().running === 1)
  await expect(consumer.close()).rejects.toThrow('handlers were aborted: 1')
  await consumer.closed
  expect(notices).toContainEqual(expect.stringContaining('group aborted: close has aborted handlers'))
})

test('with tracing on, a bad record fails as it does without', async () => {
  const { topic } = await fresh('traced', 0)
  const bad = [
    { valeu: 'a' },
    'text',
    Buffer.from('a'),
    null,
    { value: 'a', headers: [null] },
    { value: 'a', partition: 0 },
  ]
  const errorsOf = () => Promise.all(bad.map((record) => topic.send(record as never).then(String, String)))
  const plain = await errorsOf()
  const { start } = tracingChannel('millrace:send')
  const listener = () => {}
  start.subscribe(listener)
  onTestFinished(() => void start.unsubscribe(listener))
  expect([await errorsOf(), await valuesIn(topic)]).toEqual([plain, []])
})

test('the trace of a handler that hangs ends at its time limit', async () => {
  const { member } = await fresh('spanned', 1)
  const errors: unknown[] = []
  const { asyncStart } = tracingChannel('millrace:handle')
  const listener = (trace: unknown) => errors.push((trace as { error?: Error }).error?.name)
  asyncStart.subscribe(listener)
  onTestFinished(() => void asyncStart.unsubscribe(listener))
  const consumer = log.consume(
    { ...member, handlerTimeoutMs: 500 },
    ({ deliveryCount }) => deliveryCount === 1 && gate().opened,
  )
  await expect.poll(() => errors).toEqual(['HandlerTimeoutError', undefined])
  await consumer.close()
})

test('a worker can share the dead-letter topic that a consumer has created', async () => {
  const { member } = await fresh('shared', 1)
  const consumer = log.consume({ ...member, deadLetterTopic: 'dlq.shared' }, ({ reject }) => reject())
  await consumer.ready()
  const queue = { ...member, group: 'shared-jobs', config: EARLIEST, deadLetterTopic: 'dlq.shared' }
  const worker = log.work(queue, ({ reject }) => reject())
  await worker.ready()
  await expect.poll(async () => valuesIn(await log.topic('dlq.shared'))).toEqual(['0', '0'])
  await Promise.all([consumer.close(), worker.close()])
})

test('connect waits for its broker, and then tells when that goes and returns', async () => {
  const bootstrap = `127.0.0.1:${await freePort()}`
  await expect(connect({ bootstrap, connectTimeoutMs: 200 })).rejects.toMatchObject({ name: 'ConnectionError' })
  const connecting = connect({ bootstrap, connectTimeoutMs: 120_000, onNotice() {} })
  const settings = { listeners: `PLAINTEXT://${bootstrap}` }
  const broker = await TestBroker.start(settings)
  const own = await connecting
  onTestFinished(() => own.close().finally(() => broker.destroy()))

  const events: string[] = []
  for (const name of ['brokerDown', 'disconnected', 'brokerUp', 'connected'] as const)
    own.on(name, () => events.push(name))
  await own.topic('watched', { partitions: 1 })
  await broker.stop()
  await until(() => !own.isConnected)
  await broker.start(settings)
  await expect.poll(() => events).toEqual(['brokerDown', 'disconnected', 'brokerUp', 'connected'])
})
