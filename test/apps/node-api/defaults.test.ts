// With no option set, no job or record is lost, skipped or done twice, on a connection and on the engine alike.

import { afterAll, describe, expect, onTestFinished, test } from 'vitest'
import type { Log } from '../../../src/index.ts'
import { removeDirectory, temporaryDirectory } from '../../kit/directories.ts'
import { until } from '../../kit/until.ts'
import { millrace } from '../cli/millrace.ts'
import { Broker, connect, Engine, gate, QUICK_GROUPS, upTo, valuesIn } from './package.ts'

const WEEK_MS = 604_800_000
const settings = {
  ...QUICK_GROUPS,
  'log.initial.task.delay.ms': 0,
  'log.retention.check.interval.ms': 100,
  'log.cleaner.backoff.ms': 50,
}
const broker = await Broker.start({ memory: true, settings })
const remote = await connect({ bootstrap: broker.bootstrap, onNotice() {} })
const engine = await Engine.open({ memory: true, settings, onNotice() {} })
afterAll(() => Promise.all([remote.close().finally(() => broker.close()), engine.close()]))

const command = (line: string) => millrace(line, broker.bootstrap)

describe.concurrent.each([
  ['a connection', remote],
  ['the engine', engine],
] as [string, Log][])('on %s', (_, log) => {
  const configOf = async (topic: string, name: string) => (await log.admin.describeConfig({ topic }))[name]

  /** Resolves when retention has checked every topic, after this call. */
  async function awaitRetention(name: string): Promise<void> {
    const canary = await log.topic(`${name}-canary`, { config: { 'retention.ms': 1 } })
    for (const _ of upTo(2)) {
      const { offset } = await canary.send({ value: 'expires' }, { partition: 0 })
      await until(async () => (await canary.offsets(0)).start > offset, 30_000)
    }
  }

  test('a new worker runs the jobs that wait, and neither it nor a read gets an aborted one', async ({ expect }) => {
    const topic = await log.topic('payouts', { partitions: 1 })
    await topic.send({ value: 'waiting' })
    const aborted = log.transaction('bank', (tx) =>
      tx.send(topic, { value: 'aborted' }).then(() => Promise.reject('no')),
    )
    await expect(aborted).rejects.toBe('no')
    await log.transaction('bank', (tx) => tx.send(topic, { value: 'committed' }))
    expect(await valuesIn(topic)).toEqual(['waiting', 'committed'])

    const seen: string[] = []
    await using _ = log.work({ group: 'payers', topics: ['payouts'] }, ({ value }) => seen.push(`${value}`))
    await expect.poll(() => seen).toEqual(['waiting', 'committed'])
  })

  test('a tail waits for an open transaction, and a read stops before it', async ({ expect }) => {
    const topic = await log.topic('held-back', { partitions: 1 })
    const sent = gate()
    const commit = gate()
    const ending = log.transaction('slow', (tx) =>
      tx
        .send(topic, { value: 'open' })
        .then(sent.open)
        .then(() => commit.opened),
    )
    await sent.opened
    await topic.send({ value: 'behind' })
    const next = topic.tail(0, { from: 0 }).next()
    expect(await valuesIn(topic)).toEqual([])
    commit.open()
    await ending
    expect(`${(await next).value!.value}`).toBe('open')
  })

  test('a job that keeps failing is a dead letter with its value, whatever its group is called', async ({ expect }) => {
    await (await log.topic('mails', { partitions: 1 })).send({ value: 'a mail' })
    await using worker = log.work({ group: 'mail team/ü', topics: ['mails'], backoffMs: 1 }, (job) => job.release())
    await expect.poll(() => worker.lag()).toMatchObject([{ lag: 0 }])
    const name = (await log.admin.describeConfig({ group: 'mail team/ü' }))['errors.deadletterqueue.topic.name']!
    expect(name).toMatch(/^dlq\.mail-team---[0-9a-f]{8}$/)
    expect([await valuesIn(await log.topic(name)), await configOf(name, 'retention.ms')]).toEqual([['a mail'], '-1'])
  })

  test('a bare release backs off', async ({ expect }) => {
    await (await log.topic('later', { partitions: 1 })).send({ value: 'a' })
    const timesMs: number[] = []
    await using _ = log.work(
      { group: 'later', topics: ['later'] },
      (job) => timesMs.push(performance.now()) < 2 && job.release(),
    )
    await expect.poll(() => timesMs.length).toBe(2)
    expect(timesMs[1]! - timesMs[0]!).toBeGreaterThan(990)
  })

  test('a worker leaves what an operator has set, and can do without', async ({ expect }) => {
    await (await log.topic('chosen', { partitions: 1 })).send({ value: 'skipped' })
    const chosen = { 'share.auto.offset.reset': 'latest', 'share.isolation.level': 'read_uncommitted' }
    await log.admin.setConfig({ group: 'chosen' }, chosen)
    await using worker = log.work(
      { group: 'chosen', topics: ['chosen'], deadLetterTopic: null, holdRetention: false },
      () => {},
    )
    await worker.ready()
    expect(worker.stats().handled).toBe(0)
    const none = { 'errors.deadletterqueue.topic.name': '', 'millrace.retention.hold.topics': '' }
    expect(await log.admin.describeConfig({ group: 'chosen' })).toMatchObject({ ...chosen, ...none })
    expect(await log.admin.listTopics()).not.toContain('dlq.chosen')
  })

  test('retention waits for the jobs of a worker that is away, until its group is deleted', async ({ expect }) => {
    const topic = await log.topic('brief', { partitions: 1, config: { 'retention.ms': 1, 'retention.bytes': 1 } })
    const worker = log.work({ group: 'away', topics: ['brief'] }, () => {})
    await worker.ready()
    await worker.close()
    await topic.send({ value: 'a reminder' }, { delayMs: WEEK_MS })
    await awaitRetention('brief')
    expect(await valuesIn(topic)).toEqual(['a reminder'])
    if (log === remote)
      expect((await command('status')).join('\n')).toMatch(/away.*brief-0.*holds \d+ bytes past their retention/)

    await log.admin.deleteGroup('away')
    await expect.poll(() => topic.offsets(0)).toEqual({ start: 1, end: 1 })
  })

  test('retention waits for the jobs in a partition that was added while the worker was away', async ({ expect }) => {
    const topic = await log.topic('widened', { partitions: 1, config: { 'retention.ms': 1 } })
    const options = { group: 'widened', topics: ['widened'] }
    const first = log.work(options, () => {})
    await first.ready()
    await first.close()
    await log.admin.addPartitions('widened', 2)
    await topic.send({ value: 'in the new one' }, { partition: 1 })
    await awaitRetention('widened')

    const done: string[] = []
    const second = log.work(options, ({ value }) => void done.push(`${value}`))
    await expect.poll(() => done).toEqual(['in the new one'])
    await second.close()
  })

  test('retention waits for the jobs of a topic that was created again while the worker was away', async ({
    expect,
  }) => {
    const options = { partitions: 1, config: { 'retention.ms': 1 } }
    await log.topic('anew', options)
    const worker = log.work({ group: 'anew', topics: ['anew'] }, () => {})
    await worker.ready()
    await worker.close()
    await log.admin.deleteTopic('anew')
    const topic = await log.topic('anew', options)
    await topic.send({ value: 'a job' })
    await awaitRetention('anew')
    expect(await valuesIn(topic)).toEqual(['a job'])
  })

  test("a worker's pattern takes no other group's dead letters, also from a topic that their watcher has made", async ({
    expect,
  }) => {
    const topic = await log.topic('shop.parcels', { partitions: 1 })
    const letters = await log.topic('dlq.label.parcels', { partitions: 1 })
    await topic.send({ value: 'too heavy' })
    const labeller = log.work({ group: 'label.parcels', topics: [/\.parcels$/] }, (job) => job.reject())
    await expect.poll(() => valuesIn(letters)).toEqual(['too heavy'])
    const biller = log.work({ group: 'bill.parcels', topics: [/\.parcels$/] }, () => {})
    await biller.ready()
    const config = await log.admin.describeConfig({ group: 'bill.parcels' })
    expect(config['millrace.retention.hold.topics']).toBe('shop.parcels')
    await Promise.all([labeller.close(), biller.close()])
  })

  test('of two calls at once, neither weakens the retention that the other has asked for', async ({ expect }) => {
    await log.topic('contended', { partitions: 1 })
    const ask = (ms: number) => log.topic('contended', { config: { 'retention.ms': ms } })
    const [forGood] = await Promise.allSettled([ask(-1), ask(4 * WEEK_MS)])
    expect(await configOf('contended', 'retention.ms')).toBe(forGood.status === 'fulfilled' ? '-1' : `${4 * WEEK_MS}`)
  })

  test('a worker that begins at the end gets a job that follows its call within one turn', async ({ expect }) => {
    const topic = await log.topic('prompt', { partitions: 1 })
    const done: string[] = []
    const earlier = topic.send({ value: 'before' })
    const worker = log.work(
      { group: 'prompt', topics: ['prompt'], from: 'end' },
      ({ value }) => void done.push(`${value}`),
    )
    await Promise.all([earlier, topic.send({ value: 'after' })])
    await expect.poll(() => done).toEqual(['after'])
    await worker.close()
  })

  test('compaction waits for the jobs of a key', async ({ expect }) => {
    const config = { 'cleanup.policy': 'compact', 'segment.ms': 1, 'min.cleanable.dirty.ratio': 0 }
    const [held, free] = await Promise.all(
      ['keyed', 'keyed-free'].map((name) => log.topic(name, { partitions: 1, config })),
    )
    const worker = log.work({ group: 'keyed', topics: ['keyed'] }, () => {})
    await worker.ready()
    await worker.close()
    for (const i of upTo(4))
      for (const topic of [held!, free!]) await topic.send({ key: 'k', value: `${i}`, timestamp: Date.now() + 10 * i })
    await expect.poll(() => valuesIn(free!)).toEqual(['2', '3'])
    expect(await valuesIn(held!)).toEqual(['0', '1', '2', '3'])
  })

  test('an idle worker takes the jobs of a partition that a busy one has', async ({ expect }) => {
    const topic = await log.topic('uneven', { partitions: 2 })
    const begun = gate()
    const done = gate()
    let shortCount = 0
    const handle = ({ value }: { value: Buffer | null }) => {
      if (`${value}` !== 'long') return shortCount++
      begun.open()
      return done.opened
    }
    const workers = upTo(2).map(() => log.work({ group: 'uneven', topics: ['uneven'] }, handle))
    await Promise.all(workers.map((each) => each.ready()))
    await topic.send({ value: 'long' }, { partition: 0 })
    await begun.opened
    await Promise.all(upTo(20).map((i) => topic.send({ value: 'short' }, { partition: i % 2 })))
    await expect.poll(() => shortCount).toBe(20)
    done.open()
    await Promise.all(workers.map((each) => each.close()))
  })

  test('a topic that exists gives at least what is asked, or the call rejects', async ({ expect }) => {
    const ask = (config: Record<string, string | number>) => log.topic('ledger', { config })
    await ask({ 'retention.ms': WEEK_MS })
    await expect(ask({ 'retention.ms': -1 })).rejects.toThrow(`it has retention.ms=${WEEK_MS}, not -1`)
    await expect(ask({ 'cleanup.policy': 'compact' })).rejects.toThrow('it has cleanup.policy=delete, not compact')
    await ask({ 'retention.ms': 1000, 'max.message.bytes': 2_000_000, 'cleanup.policy': 'delete' })
    const found = await Promise.all(['retention.ms', 'max.message.bytes'].map((name) => configOf('ledger', name)))
    expect(found).toEqual([`${WEEK_MS}`, '2000000'])
  })
})

test('the engine keeps the records of a topic, whichever call has made it', async () => {
  await engine.topic('opened')
  await engine.admin.createTopic('created')
  for (const topic of ['opened', 'created'])
    expect(await engine.admin.describeConfig({ topic })).toMatchObject({ 'retention.ms': '-1' })

  await using brief = await Engine.open({ memory: true, settings: { 'log.retention.hours': 1 } })
  await brief.topic('opened')
  expect(await brief.admin.describeConfig({ topic: 'opened' })).toMatchObject({ 'retention.ms': '3600000' })
})

test('a connection and the command refuse a topic with too little, and raise a retention that nobody has set', async () => {
  await remote.topic('audit', { partitions: 1 })
  await expect(remote.topic('audit', { replicas: 3 })).rejects.toThrow('audit has 1 replicas, not 3')
  const create = async (flags: string) => (await command(`topic create audit --if-not-exists ${flags}`)).join('\n')
  expect(await create('--partitions 2')).toContain('audit has 1 partitions, not 2')
  expect(await create('--config retention.ms=-1')).toContain('has got retention.ms=-1')
  expect(await remote.admin.describeConfig({ topic: 'audit' })).toMatchObject({ 'retention.ms': '-1' })
})

test('json gives back a large number as a number, and a bigint as a bigint', async () => {
  const topic = await remote.topic('large', { partitions: 1, json: true })
  const value = { number: 2 ** 60, bigint: 2n ** 60n + 1n }
  await topic.send({ value })
  const [record] = (await Array.fromAsync(topic.read(0))).flatMap((batch) => [...batch])
  expect(await topic.decode(record!)).toEqual(value)
})

test('a transaction that sends to a deleted topic ends long before its timeout', async () => {
  const topic = await remote.topic('vanished')
  await remote.admin.deleteTopic('vanished')
  const sending = remote.transaction('late', (tx) => tx.send(topic, { value: 'lost' }))
  await expect(sending).rejects.toThrow('vanished was deleted')
})

test('a group that has only a hold is deleted with it, and deleted topics make room in a full one', async () => {
  const name = 'millrace.retention.hold.topics'
  const heldBy = async (group: string) => (await remote.admin.describeConfig({ group }))[name]
  const deleted = upTo(131).map((i) => `${i}`.padEnd(249, '-'))
  await remote.admin.setConfig({ group: 'daily' }, { [name]: deleted.join() })
  const today = 'today'.padEnd(249, '-')
  await remote.topic(today)
  const worker = remote.work({ group: 'daily', topics: [today] }, () => {})
  await worker.ready()
  await worker.close()
  expect(await heldBy('daily')).toBe(today)

  await remote.admin.setConfig({ group: 'never-joined' }, { [name]: today })
  await remote.admin.deleteGroup('never-joined')
  expect(await heldBy('never-joined')).toBe('')
})

test('a forwarding holds its topic although the engine closes at once', async () => {
  const dir = temporaryDirectory('forward')
  onTestFinished(() => removeDirectory(dir))
  const first = await Engine.open({ dir, onNotice() {} })
  await first.topic('visits')
  first.forward('visits', remote, { group: 'upstream' })
  await first.close()
  await using second = await Engine.open({ dir })
  const config = await second.admin.describeConfig({ group: 'upstream' })
  expect(config['millrace.retention.hold.topics']).toBe('visits')
})
