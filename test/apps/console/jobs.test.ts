// The console's lists of jobs and its retry, over HTTP, beside real workers.
import { afterAll, beforeAll, expect, test } from 'vitest'
import type { JobKind, JobRow, Jobs } from '../../../src/apps/console/queues/responses.ts'
import type { RemoteLog } from '../../../src/apps/node-api/index.ts'
import { bearer, send } from '../../kit/http.ts'
import { TestBroker } from '../../kit/test-broker.ts'
import { until } from '../../kit/until.ts'
import { millrace } from '../cli/millrace.ts'
import { connect, EARLIEST, fill, gate, QUICK_GROUPS, upTo, valuesIn } from '../node-api/package.ts'

const TOKEN = 'a-token-of-some-length'
let broker: TestBroker
let log: RemoteLog

beforeAll(async () => {
  const http = { 'millrace.http.listener': '127.0.0.1:0', 'millrace.http.token': TOKEN }
  broker = await TestBroker.start({ ...QUICK_GROUPS, ...http, 'millrace.shards': 2 })
  log = await connect({ bootstrap: `127.0.0.1:${broker.port}`, onNotice() {} })
})
afterAll(() => log.close().finally(() => broker.destroy()))

async function api(path: string, body?: object) {
  const options = { headers: bearer(TOKEN), ...(body && { body: JSON.stringify(body) }) }
  const { status, text } = await send(broker.httpPort, `/console/api/${path}`, options)
  return { status, ...JSON.parse(text) }
}

/** Follows the cursor to its end. */
async function jobsOf(group: string, kind: JobKind): Promise<JobRow[]> {
  const all: JobRow[] = []
  for (let at: string | null = ''; at !== null;) {
    const page: Jobs = await api(`jobs?group=${group}&kind=${kind}&at=${at}`)
    expect(page).toMatchObject({ status: 200, problems: [] })
    all.push(...page.jobs)
    at = page.next
  }
  return all
}

const valuesOf = async (group: string, kind: JobKind) =>
  (await jobsOf(group, kind)).map(({ message }) => message.value?.text)

test('each job is in the list of its state, with its last error', async () => {
  const topic = await log.topic('states', { partitions: 1 })
  await topic.send({ value: 'later' }, { delayMs: 600_000 })
  for (const value of ['fails', 'done', 'hangs', 'waits']) await topic.send({ value })
  const hanging = gate()
  const config = { ...EARLIEST, 'millrace.share.delay.max.ms': 3_600_000, 'millrace.share.retry.backoff.ms': 200_000 }
  const worker = log.work({ group: 'states', topics: ['states'], config, backoffMs: 0 }, ({ value }) => {
    if (`${value}` === 'fails') throw new Error('<b>no such customer</b>')
    return `${value}` === 'hangs' && hanging.opened
  })
  await expect.poll(() => valuesOf('states', 'active').catch(() => [])).toEqual(['hangs'])
  await expect.poll(() => valuesOf('states', 'delayed')).toEqual(['later', 'fails'])
  const [later, failed] = await jobsOf('states', 'delayed')
  expect([later, failed]).toMatchObject([
    { deliveryCount: 0, error: null },
    { deliveryCount: 1, error: '<b>no such customer</b>' },
  ])
  expect(later!.dueMs! - later!.message.timestampMs!).toBeCloseTo(600_000, -4)
  expect(await valuesOf('states', 'waiting')).toEqual(['waits'])
  hanging.open()
  await worker.close()
})

test('without a worker, the pages have all unsettled jobs and no other', async () => {
  const topic = await log.topic('backlog', { partitions: 2 })
  for (const partition of upTo(2)) await fill(topic, 6, partition)
  const member = { group: 'backlog', topics: ['backlog'], deadLetterTopic: null, concurrency: 12 }
  const worker = log.work(member, (job) => job.offset % 3 === 0 && job.release({ delayMs: 600_000 }))
  await until(() => worker.stats().handled === 12)
  await worker.close()
  for (const partition of upTo(2)) await fill(topic, 70, partition)

  const listed = async (kind: JobKind) =>
    (await jobsOf('backlog', kind)).map(({ message, deliveryCount }) => [
      message.partition,
      message.offset,
      deliveryCount,
    ])
  const inBoth = (offsets: number[], deliveryCount: number) =>
    upTo(2).flatMap((partition) => offsets.map((offset) => [partition, offset, deliveryCount]))
  expect(await listed('delayed')).toEqual(inBoth([0, 3], 1))
  expect(await listed('waiting')).toEqual(
    inBoth(
      upTo(70).map((i) => 6 + i),
      0,
    ),
  )
  expect((await api('jobs?group=backlog&kind=dead')).problems).toEqual([
    expect.stringContaining('no dead-letter topic'),
  ])
  expect(await api('jobs?group=backlog&at=nowhere')).toMatchObject({ status: 400 })
})

test.each([true, false])(
  'a dead job is retried once, by the console or by redrive (with a copy: %s)',
  async (copies) => {
    const name = `dead-${copies}`
    const topic = await log.topic(name, { partitions: 1 })
    await log.topic(`dlq.${name}`, { partitions: 1, config: { 'errors.deadletterqueue.group.enable': true } })
    await fill(topic, 3)
    const config = {
      ...EARLIEST,
      'errors.deadletterqueue.topic.name': `dlq.${name}`,
      'errors.deadletterqueue.copy.record.enable': copies,
    }
    const worker = log.work({ group: name, topics: [name], config }, (job) => {
      job.reject()
      throw new Error(`job ${job.value} is malformed`)
    })
    await until(async () => (await jobsOf(name, 'dead').catch(() => [])).length === 3)
    await worker.close()
    expect((await jobsOf(name, 'dead'))[1]).toMatchObject({
      origin: `${name}-0, offset 1`,
      error: 'job 1 is malformed',
    })

    const retry = () => api('retry-job', { group: name, partition: 0, offset: 1 })
    // The button is clicked twice.
    expect((await Promise.all([retry(), retry()])).sort((a, b) => a.status - b.status)).toEqual([
      { status: 200, partition: 0, offset: 3 },
      { status: 400, error: 'the job has been retried already' },
    ])
    expect((await jobsOf(name, 'dead')).map(({ message }) => message.offset)).toEqual([0, 2])

    expect(await millrace(`group redrive ${name}`, `127.0.0.1:${broker.port}`)).toContain('exit 0')
    expect(await valuesIn(topic)).toEqual(['0', '1', '2', '1', '0', '2'])
    expect(await jobsOf(name, 'dead')).toEqual([])
  },
)

test("a consumer's dead letters are listed with their cause, and one is returned", async () => {
  const topic = await log.topic('consumed', { partitions: 1 })
  await fill(topic, 2)
  const member = { group: 'consumed', topics: ['consumed'], deadLetterTopic: 'consumed.dead' }
  const consumer = log.consume(member, ({ reject }) => reject(new Error('fetch failed', { cause: 'ECONNREFUSED' })))
  await until(() => consumer.stats().givenUp === 2)
  await consumer.close()
  expect(await jobsOf('consumed', 'dead')).toMatchObject(upTo(2).map(() => ({ error: 'fetch failed: ECONNREFUSED' })))

  expect(await api('retry-job', { group: 'consumed', partition: 0, offset: 1 })).toMatchObject({ status: 200 })
  expect([await valuesOf('consumed', 'dead'), await valuesIn(topic)]).toEqual([['0'], ['0', '1', '1']])
})

test('a dead letter without a copy shows the job that it stands for', async () => {
  await fill(await log.topic('uncopied', { partitions: 1 }), 1)
  await log.topic('dlq.uncopied', { partitions: 1, config: { 'errors.deadletterqueue.group.enable': true } })
  const config = {
    'errors.deadletterqueue.topic.name': 'dlq.uncopied',
    'errors.deadletterqueue.copy.record.enable': false,
  }
  const worker = log.work({ group: 'uncopied', topics: ['uncopied'], config }, ({ reject }) => reject())
  await expect
    .poll(() => jobsOf('uncopied', 'dead').catch(() => []))
    .toMatchObject([{ original: { topic: 'uncopied', message: { key: { text: 'k0' }, value: { text: '0' } } } }])
  await worker.close()
})
