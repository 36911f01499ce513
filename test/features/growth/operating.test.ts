// A topic grows by the command, the Node API and the console, and its groups and queues read each key in order.

import { afterEach, beforeEach, expect, test } from 'vitest'
import type { RemoteLog } from '../../../src/apps/node-api/index.ts'
import { callController } from '../../../src/client/admin/private-calls.ts'
import { RESTORE_GROWTH } from '../../../src/features/growth/model/calls.ts'
import { millrace } from '../../apps/cli/millrace.ts'
import { connect, EARLIEST, gate, QUICK_GROUPS } from '../../apps/node-api/package.ts'
import { withClient } from '../../kit/admin.ts'
import { spoiledBatch } from '../../kit/batches.ts'
import { produce } from '../../kit/client.ts'
import { bearer, send } from '../../kit/http.ts'
import { keyFor, numbered, ordersIn } from '../../kit/keyed-records.ts'
import { TestBroker } from '../../kit/test-broker.ts'
import { until } from '../../kit/until.ts'

const TOKEN = 'a-token-of-some-length'
let broker: TestBroker
let log: RemoteLog

// Some tests look at all topics and groups, so each has a broker of its own.
beforeEach(async () => {
  const http = { 'millrace.http.listener': '127.0.0.1:0', 'millrace.http.token': TOKEN }
  broker = await TestBroker.start({ ...QUICK_GROUPS, ...http, 'millrace.shards': 2 })
  log = await connect({ bootstrap: `127.0.0.1:${broker.port}`, onNotice() {} })
})
afterEach(() => log.close().finally(() => broker.destroy()))

async function run(line: string, input = ''): Promise<string> {
  return (await millrace(line, `127.0.0.1:${broker.port}`, { input: [input] })).join('\n')
}

const fill = (topic: string, from: number, to: number) => run(`produce ${topic} --key-separator :`, numbered(from, to))

/** The topic has two partitions with two records of each key, and a group that has read none of them. */
async function create(topic: string): Promise<void> {
  await run(`topic create ${topic} --partitions 2`)
  await fill(topic, 0, 2)
  await run(`group reset-offsets of-${topic} --topic ${topic} --to-earliest`)
}

async function api(path: string, body?: object) {
  const options = { headers: bearer(TOKEN), ...(body && { body: JSON.stringify(body) }) }
  const { status, text } = await send(broker.httpPort, `/console/api/${path}`, options)
  return { status, ...JSON.parse(text) }
}

test('the command grows a topic twice, and shows a group that waits until it has read', async () => {
  await create('twice')
  expect(await run('topic grow twice --times 2 --dry-run')).toMatch(
    /^exit 0\ntwice can grow from 2 to 4.*group of-twice/s,
  )
  expect(await run('topic grow twice --times 2')).toContain('grew twice from 2 to 4 partitions')
  await fill('twice', 2, 4)
  expect(await run('topic grow twice --times 2')).toContain('grew twice from 4 to 8 partitions')
  await fill('twice', 4, 6)

  const wait =
    /group of-twice does not get twice:2,6 until it has committed offset (\d+) of twice-0: it is at 0, and is \1 behind/
  expect(await run('topic grow twice --hash crc32')).toMatch(/^exit 1.*crc32 would have put/s)
  expect(await run('group describe of-twice')).toMatch(wait)
  expect(await run('topic describe twice')).toMatch(wait)
  const [, ...values] = (await run('consume twice --group of-twice --until-end')).split('\n')
  expect(ordersIn(values)).toEqual(['0,1,2,3,4,5'])
  expect(await run('topic describe twice')).not.toContain('does not get')
  expect(await run('group reset-offsets of-twice --topic twice:0,2 --to-earliest')).toMatch(
    /^exit 1.*twice:4,6 have newer/s,
  )
  expect(await run('group reset-offsets of-twice --topic twice:0,2,4,6 --to-earliest')).toMatch(/^exit 0/)
  const [, ...ofLaterGroup] = (await run('consume twice --group later --until-end')).split('\n')
  expect(ordersIn(ofLaterGroup)).toEqual(['0,1,2,3,4,5'])
})

test('the command refuses what would break the order, and says why', async () => {
  await run('topic create placed --partitions 2')
  expect(await run('topic grow placed --times 2')).toMatch(/^exit 1.*hash/s)
  await run('produce placed --partition 1 --key-separator :', numbered(0, 1))
  expect(await run('topic grow placed --times 2')).toMatch(/^exit 1.*placed: /s)
  expect(await run('topic grow placed --times 2 --hash murmur2 --force')).toMatch(/^exit 0/)

  expect(await run('topic alter placed --partitions 5')).toMatch(/^exit 1.*use `millrace topic grow`/s)
  expect(await run('config set --topic placed cleanup.policy=compact')).toMatch(/^exit 1.*has grown/s)
  expect(await run('topic grow placed --forget')).toMatch(/^exit 0/)
  expect(await run('topic alter placed --partitions 5 --force')).toMatch(/^exit 0/)

  await create('streamed')
  await run('topic create of-streamed-counts-changelog')
  expect(await run('topic grow streamed --times 2')).toMatch(/^exit 1.*Kafka Streams reads it as of-streamed/s)
})

test('a group need not read what has been deleted before a cut', async () => {
  await create('deleted')
  await run('topic grow deleted --times 2')
  await run('topic delete-records deleted:0,1 --all')
  await fill('deleted', 2, 3)
  expect(await run('topic describe deleted')).not.toContain('does not get')
  const [, ...values] = (await run('consume deleted --group of-deleted --from beginning --count 20')).split('\n')
  expect(values.filter((value) => value.endsWith(' 2'))).toHaveLength(20)
})

test('a group is asked for no offset beyond the end of a parent that has lost records before its cut', async () => {
  await run('topic create shortened --partitions 2')
  await run('produce shortened --partition 0', 'a\nb\nc\n')
  await run('group reset-offsets slow --topic shortened --to-earliest')
  const growth = { hash: 'murmur2', steps: [{ from: 1, to: 2, cuts: [10] }] } as const
  await withClient({ port: broker.port }, (client) =>
    callController(client, RESTORE_GROWTH, { topic: 'shortened', growth }),
  )
  expect(await run('topic describe shortened')).toContain(
    'committed offset 3 of shortened-0: it is at 0, and is 3 behind',
  )
})

test('a group that begins at the end skips nothing in a partition that is added without order', async () => {
  await run('topic create added --partitions 1')
  await run('group reset-offsets of-added --topic added --to-latest')
  await run('topic alter added --partitions 2 --force')
  await run('produce added --partition 1', 'the first\n')
  expect(await run('consume added --group of-added --from end --count 1')).toBe('exit 0\nthe first')
})

test('a group that begins at a time begins the children there too', async () => {
  await create('timed')
  await run('topic grow timed --times 2')
  await fill('timed', 2, 3)
  const time = Date.now() + 1
  await until(() => Date.now() > time)
  await fill('timed', 3, 4)
  const from = new Date(time).toISOString()
  const [, ...values] = (await run(`consume timed --group at-a-time --from ${from} --count 20`)).split('\n')
  expect(ordersIn(values)).toEqual(['3'])
})

test('a queue with order by key gets no record of a child while one of its parent is unsettled', async () => {
  await create('jobs')
  const first = gate()
  const done: string[] = []
  let activeCount = 0
  const config = { ...EARLIEST, 'millrace.share.ordering': 'key' }
  const worker = log.work({ group: 'workers', topics: ['jobs'], config, concurrency: 100 }, async ({ value }) => {
    activeCount++
    if (`${value}`.endsWith(' 0')) await first.opened
    done.push(`${value}`)
  })
  await until(() => activeCount === 20)
  expect((await log.admin.growTopicInOrder('jobs', { times: 3 })).heldGroups).toEqual(['workers'])
  await fill('jobs', 2, 3)

  const partitionCount = async () => (await log.admin.describeGroup('workers')).members[0]?.partitions.length
  await until(async () => (await partitionCount()) === 6)
  expect((await log.admin.describeGroup('workers')).waits).toHaveLength(2)
  first.open()
  // The cut begins a leader epoch, in which the jobs that were in flight are delivered again.
  await until(() => new Set(done).size === 60)
  expect(ordersIn([...new Set(done)])).toEqual(['0,1,2'])
  await worker.close()
})

test('dead letters and replayed records return to the partitions that their keys have now', async () => {
  await run('topic create mails --partitions 1')
  await run('topic create dlq.mails --config errors.deadletterqueue.group.enable=true')
  await run('produce mails --key-separator :', `${keyFor(1, 2)}:first\n${keyFor(1, 2)}:second\n`)
  const config = { ...EARLIEST, 'errors.deadletterqueue.topic.name': 'dlq.mails' }
  const worker = log.work({ group: 'mailers', topics: ['mails'], config }, (job) => job.reject())
  await run('consume dlq.mails --from beginning --count 2')
  await worker.close()
  await run('topic grow mails --times 2 --hash murmur2')

  expect(await api('retry-job', { group: 'mailers', partition: 0, offset: 0 })).toMatchObject({ partition: 1 })
  expect(await run('group redrive mailers')).toMatch(/^exit 0/)
  expect(await api('replay', { topic: 'mails', records: '0:0' })).toMatchObject({ written: [{ partition: 1 }] })
  expect(await run('consume mails:1 --until-end')).toBe('exit 0\nfirst\nsecond\nfirst')
})

test('a producer takes the hash by which its topic has grown', async () => {
  await log.topic('grown', { partitions: 1 })
  await log.admin.growTopicInOrder('grown', { times: 7, hash: 'crc32' })
  const topic = await log.topic('grown', { partitions: 7 })
  expect(await topic.send({ key: '123456789', value: 'a' })).toMatchObject({ partition: 0xcbf43926 % 7 })
  await expect(log.topic('grown', { partitioner: 'murmur2' })).rejects.toThrow('has grown by the hash crc32')
})

test('the console grows a topic once for each preview, and releases a group', async () => {
  await create('clicks')
  expect(await api('growth?topic=clicks')).toMatchObject({ status: 200, hash: null })
  const growth = { topic: 'clicks', times: 2 }
  expect(await api('grow-topic', { ...growth, dryRun: 'yes' })).toMatchObject({ from: 2, to: 4 })
  expect(await api('grow-topic', { ...growth, from: 2, dryRun: 'true' })).toMatchObject({ status: 400 })
  expect(await api('grow-topic', { ...growth, from: 2 })).toMatchObject({ status: 200, to: 4 })
  expect(await api('grow-topic', { ...growth, from: 2 })).toMatchObject({ status: 400 })

  const waits = [0, 1].map((parent) => ({ group: 'of-clicks', parent, partitions: [parent + 2], offset: 0 }))
  expect(await api('growth?topic=clicks')).toMatchObject({ hash: 'murmur2', counts: [2, 4], waits })
  expect(await api('group?group=of-clicks')).toMatchObject({ waits })
  await api('release-group', { topic: 'clicks', group: 'of-clicks' })
  expect(await log.admin.describeGrowth('clicks')).toMatchObject({ waits: [], releasedGroups: ['of-clicks'] })
  await api('hold-group', { topic: 'clicks', group: 'of-clicks' })
  expect(await log.admin.describeGrowth('clicks')).toMatchObject({ waits, releasedGroups: [] })
})

test("a producer's bad batch does not hold up the copy of a compacted topic", async () => {
  await run('topic create spoiled --partitions 1 --config millrace.records.check=header')
  expect((await produce(await broker.connect(), 'spoiled', 0, spoiledBatch())).errorCode).toBe(0)
  // The check samples only the last thousand records.
  await run('produce spoiled --key-separator :', Array.from({ length: 1000 }, (_, i) => `${i}:v\n`).join(''))
  await run('config set --topic spoiled cleanup.policy=compact')
  expect(await run('topic grow spoiled --times 2 --hash murmur2')).toContain('grew spoiled from 1 to 2')
  expect(await run('status')).toMatch(/^exit 0/)
})
