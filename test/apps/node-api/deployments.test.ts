// What outlasts a worker or its broker, what a worker's options do, and what a stop leaves.
import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { afterAll, describe, expect, onTestFinished, test } from 'vitest'
import type { Job } from '../../../src/index.ts'
import { freePort } from '../../kit/ports.ts'
import { TestBroker } from '../../kit/test-broker.ts'
import { until } from '../../kit/until.ts'
import { millrace } from '../cli/millrace.ts'
import { Broker, connect, DependencyError, Engine, fill, gate, QUICK_GROUPS, upTo, valuesIn } from './package.ts'

const HOUR_MS = 3_600_000
const broker = await Broker.start({ memory: true, settings: QUICK_GROUPS })
const notices: string[] = []
const open = (more = {}) => connect({ bootstrap: broker.bootstrap, onNotice: (text) => notices.push(text), ...more })
const log = await open()
afterAll(() => log.close().finally(() => broker.close()))

async function fresh(name: string, jobCount: number, config = {}) {
  const topic = await log.topic(name, { partitions: 1, config })
  await fill(topic, jobCount)
  return { topic, member: { group: name, topics: [name], from: 'beginning' as const, onError() {} } }
}

const noticesOf = (group: string) => notices.filter((text) => text.startsWith(`group ${group}:`))
const described = async (group: string) => (await millrace(`group describe ${group}`, broker.bootstrap)).join('\n')

describe("a job's wait", () => {
  test('outlasts its workers, shows as waiting, and ends when the clock is advanced', async () => {
    const { topic, member } = await fresh('waits', 3)
    const runs: string[] = []
    function handler({ offset, deliveryCount, release }: Job) {
      if (runs.push(`${offset} at ${deliveryCount}`) > 3) return
      if (offset === 0) throw new Error('the provider is down')
      release(offset === 1 ? {} : { delayMs: HOUR_MS, usesAttempt: false })
    }
    let worker = log.work({ ...member, backoffMs: HOUR_MS }, handler)
    await until(() => runs.length === 3)
    for (const _ of upTo(3)) {
      await worker.close()
      worker = log.work(member, handler)
      await worker.ready()
    }
    expect(await described('waits')).toMatch(/waits +0 +0 +3 +0 +3 /)

    await topic.send({ value: 'delayed before' }, { delayMs: HOUR_MS })
    await broker.advanceClock(HOUR_MS)
    await topic.send({ value: 'delayed after' }, { delayMs: HOUR_MS })
    await topic.send({ value: 'last' })
    await until(() => runs.includes('5 at 1'))
    await worker.close()
    expect([runs.slice(3), noticesOf('waits')]).toEqual([['0 at 2', '1 at 2', '2 at 1', '3 at 1', '5 at 1'], []])
  })

  test('outlasts a restart of the broker, which costs a running job no attempt', async () => {
    const settings = { ...QUICK_GROUPS, listeners: `PLAINTEXT://127.0.0.1:${await freePort()}` }
    const node = await TestBroker.start(settings)
    const own = await open({ bootstrap: settings.listeners.slice('PLAINTEXT://'.length) })
    onTestFinished(() => own.close().finally(() => node.destroy()))
    const topic = await own.topic('restarted', { partitions: 1 })
    await fill(topic, 3)
    const runs: string[] = []
    own.work({ group: 'restarted', topics: ['restarted'], from: 'beginning' }, (job, signal) => {
      runs.push(`${job.offset} at ${job.deliveryCount}`)
      if (job.offset < 2) return job.release({ delayMs: HOUR_MS, usesAttempt: job.offset === 0 })
      return runs.length === 3 && once(signal, 'abort')
    })
    await until(() => runs.length === 3)
    await node.stop()
    await node.start(settings)
    await topic.send({ value: 'last' })
    await until(() => runs.includes('3 at 1'))
    expect(runs).toEqual(['0 at 1', '1 at 1', '2 at 1', '2 at 1', '3 at 1'])
  })

  test('is skipped on an engine in memory too', async () => {
    await using engine = await Engine.open({ memory: true })
    await (await engine.topic('jobs')).send({ value: 'a' }, { delayMs: HOUR_MS })
    await engine.advanceClock(HOUR_MS)
    const worker = engine.work({ group: 'jobs', topics: ['jobs'], from: 'beginning' }, () => {})
    await expect.poll(() => worker.stats().handled).toBe(1)
    await expect(engine.advanceClock(-1)).rejects.toThrow(RangeError)
  })
})

describe.concurrent("a worker's options", () => {
  test('allow more than ten attempts, and fewer again', async ({ expect }) => {
    const { topic, member } = await fresh('patient', 0)
    for (const maxAttempts of [40, 3]) {
      await topic.send({ value: 'a' })
      const worker = log.work({ ...member, maxAttempts, backoffMs: 0 }, ({ release }) => release())
      const [{ attempts }] = await once(worker, 'givenUp')
      await worker.close()
      expect(attempts).toBe(maxAttempts)
    }
    expect(await log.admin.describeConfig({ group: 'patient' })).toMatchObject({ 'millrace.share.attempts.max': '0' })
  })

  test('say where it begins, which by default is the first job', async ({ expect }) => {
    const { topic, member } = await fresh('begun', 0)
    await topic.appendMany(
      0,
      upTo(4).map((i) => ({ value: `${i}`, timestamp: Date.now() - (4 - i) * HOUR_MS })),
    )
    const froms = [undefined, 'end', 'beginning', { time: Date.now() - 2.5 * HOUR_MS }] as const
    const seen = froms.map((): number[] => [])
    const workers = froms.map((from, i) =>
      log.work({ ...member, group: `begun${i}`, from }, ({ offset }) => seen[i]!.push(offset)),
    )
    await Promise.all(workers.map((worker) => worker.ready()))
    await topic.send({ value: 'last' })
    await expect.poll(() => seen).toEqual([upTo(5), [4], upTo(5), [2, 3, 4]])
    await Promise.all(workers.map((worker) => worker.close()))
    expect(notices.filter((text) => text.includes('begun'))).toEqual([])
    const later = { ...member, group: 'begun-later', from: { time: Date.now() + HOUR_MS } }
    await expect(log.work(later, () => {}).closed).rejects.toThrow('cannot begin at a time in the future')
    const overruled = { ...member, from: 'end', config: { 'share.auto.offset.reset': 'earliest' } } as const
    await expect(log.work(overruled, () => {}).closed).rejects.toThrow('would overrule from')
  })

  test('keep the order of a key, and leave out an aborted job', async ({ expect }) => {
    const { topic, member } = await fresh('ordered', 0)
    const aborted = log.transaction('ordered', async (tx) => {
      await tx.send(topic, { value: 'aborted' })
      throw new Error('never mind')
    })
    await expect(aborted).rejects.toThrow('never mind')
    await topic.appendMany(
      0,
      ['a1', 'a2', 'b1'].map((value) => ({ key: value[0], value })),
    )
    const seen: string[] = []
    const options = { ...member, order: 'key', isolation: 'read_committed', concurrency: 3 } as const
    const worker = log.work(options, async ({ value }) => {
      if (`${value}` === 'a1') await until(() => seen.includes('b1'))
      seen.push(`${value}`)
    })
    await expect.poll(() => seen).toEqual(['b1', 'a1', 'a2'])
    await worker.close()
  })

  test('are refused if they would change those of another queue of the group', async ({ expect }) => {
    const { member } = await fresh('refunds', 0)
    await fresh('mails', 0)
    const refunds = log.work({ ...member, maxAttempts: 8 }, () => {})
    const mails = { ...member, topics: ['mails'], maxAttempts: 2 }
    expect(() => log.work(mails, () => {})).toThrow('its own group')
    await refunds.ready()
    const other = await open()
    await expect(other.work(mails, () => {}).closed).rejects.toThrow('from 8 to 2 for its workers of refunds')
    await other.work({ ...mails, maxAttempts: 8 }, () => {}).ready()
    await other.work({ ...member, maxAttempts: 8 }, () => {}).ready()
    const successor = await open()
    await expect(successor.work(mails, () => {}).closed).rejects.toThrow('from 8 to 2 for its workers of refunds')
    await Promise.all([other.close(), successor.close(), refunds.close()])
  })

  test('with long waits let a healthy job pass many that fail', async ({ expect }) => {
    const { topic, member } = await fresh('webhooks', 300)
    await topic.send({ value: 'healthy' })
    const seen: string[] = []
    const options = { ...member, backoffMs: () => HOUR_MS, onError() {} }
    const worker = log.work(options, ({ value, offset, release }) => {
      if (offset === 0) return release({ delayMs: 1000 * HOUR_MS })
      if (`${value}` !== 'healthy') throw new Error('the webhook is gone')
      seen.push(`${value}`)
    })
    await expect.poll(() => seen).toEqual(['healthy'])
    await worker.close()
  })
})

describe.concurrent('a dead letter', () => {
  test.for(['consume', 'work'] as const)(
    'of %s keeps a large value, as long as its source',
    async (call, { expect }) => {
      const name = `large-${call}`
      const { topic, member } = await fresh(name, 0, { 'retention.ms': -1, 'max.message.bytes': 3 << 20 })
      await topic.send({ value: Buffer.alloc(2 << 20, 'a') })
      const consumer = log[call as 'work']({ ...member, deadLetterTopic: `dlq.${name}` }, ({ reject }) =>
        reject('too large'),
      )
      await consumer.ready()
      const letters = await log.topic(`dlq.${name}`)
      await expect.poll(async () => (await valuesIn(letters)).map(({ length }) => length)).toEqual([2 << 20])
      await consumer.close()
      expect(await log.admin.describeConfig({ topic: letters.name })).toMatchObject({ 'retention.ms': '-1' })
      expect(noticesOf(name)).toEqual([])
    },
  )

  test('that does not fit waits with a notice, and a short retention that is set stays', async ({ expect }) => {
    const { topic, member } = await fresh('cramped', 0)
    const config = { 'errors.deadletterqueue.group.enable': true, 'max.message.bytes': 5000, 'retention.ms': HOUR_MS }
    await log.topic('dlq.cramped', { config })
    await topic.send({ value: Buffer.alloc(6000) })
    const worker = log.work({ ...member, deadLetterTopic: 'dlq.cramped' }, ({ reject }) => reject())
    await expect.poll(() => described('cramped')).toMatch(/offset 0 exceeds the topic's max.message.bytes/)
    expect(await worker.lag()).toMatchObject([{ lag: 1 }])
    await log.admin.setConfig({ topic: 'dlq.cramped' }, { 'max.message.bytes': 10_000 })
    await expect.poll(() => worker.lag()).toMatchObject([{ lag: 0 }])
    expect(await described('cramped')).toMatch(/raise its retention.ms/)
    await worker.close()
  })

  test("is returned from each of a group's topics", async ({ expect }) => {
    const sources = await Promise.all(['left', 'right'].map((name) => fresh(name, 1)))
    const consumers = sources.map(({ topic, member }) =>
      log.consume({ ...member, group: 'both', deadLetterTopic: `dlq.${topic.name}` }, ({ reject }) => reject()),
    )
    await until(() => consumers.every((consumer) => consumer.stats().givenUp === 1))
    await Promise.all(consumers.map((consumer) => consumer.close()))
    expect(await millrace('group redrive both', broker.bootstrap)).toEqual([
      'exit 0',
      'returned 1 records to left-0',
      'returned 1 records to right-0',
    ])
  })
})

describe.concurrent.each(['consume', 'work'] as const)('a failure of something else, under %s,', (call) => {
  test('is no fault of a value whose registry is away', async ({ expect }) => {
    const errors: unknown[] = []
    const registry = createServer((_, response) => {
      response
        .writeHead(errors.length < 2 ? 503 : 200, { 'content-type': 'application/json' })
        .end(JSON.stringify({ schema: '"int"' }))
    }).listen(0, '127.0.0.1')
    await once(registry, 'listening')
    const own = await open({ registry: `http://127.0.0.1:${(registry.address() as AddressInfo).port}` })
    const { topic, member } = await fresh(`registered-${call}`, 0)
    await topic.send({ value: Buffer.from([0, 0, 0, 0, 1, 14]) })
    const seen: unknown[] = []
    const options = { ...member, schema: true, maxAttempts: 1, onError: (error: unknown) => errors.push(error) }
    own[call as 'work'](options, ({ value, deliveryCount }) => seen.push(value, deliveryCount))
    await expect.poll(() => seen).toEqual([7, 1])
    await own.close().finally(() => registry.close())
    expect(errors).toEqual([expect.any(DependencyError), expect.any(DependencyError)])
  })

  test("is told from an async validator's verdict", async ({ expect }) => {
    const { member } = await fresh(`validated-${call}`, 4)
    const failures = [
      new TypeError('fetch failed', { cause: Object.assign(new Error('refused'), { code: 'ECONNREFUSED' }) }),
      new DependencyError('the database is away'),
      new Error('anything'),
      Object.assign(new Error('no such customer'), { issues: [] }),
    ]
    const json = async (parsed: unknown) => {
      const [failure] = failures.splice(parsed as number, 1, undefined as never)
      return failure === undefined ? parsed : Promise.reject(failure)
    }
    const seen: string[] = []
    const options = { ...member, json, maxAttempts: 2, backoffMs: 0 }
    const consumer = log[call as 'work'](options, ({ value, deliveryCount }) =>
      seen.push(`${value} at ${deliveryCount}`),
    )
    consumer.on('givenUp', ({ offset, attempts }) => seen.push(`${offset} dead at ${attempts}`))
    await expect.poll(() => seen.toSorted()).toEqual(['0 at 1', '1 at 1', '2 at 2', '3 dead at 1'])
    await consumer.close()
  })
})

test('a close rejects if a job is not acknowledged', async () => {
  const node = await Broker.start({ memory: true, settings: QUICK_GROUPS })
  const own = await open({ bootstrap: node.bootstrap })
  await fill(await own.topic('jobs', { partitions: 1 }), 1)
  const gone = gate()
  const worker = own.work({ group: 'undone', topics: ['jobs'], from: 'beginning' }, () => gone.opened)
  await until(() => worker.stats().running === 1)
  const closing = own.close()
  await node.close().finally(gone.open)
  await expect(closing).rejects.toThrow('the last jobs are not acknowledged')
})

test('what would be ignored is refused', async () => {
  const { topic } = await fresh('strict', 0)
  const delayed = { value: 'a', delayMs: 5 }
  expect(() => topic.append(0, delayed)).toThrow('call send')
  expect(() => Reflect.apply(topic.append, topic, [0, { value: 'a' }, { delayMs: 5 }])).toThrow('call send')
  await expect(topic.appendMany(0, [delayed])).rejects.toThrow('call send')
  await expect(topic.send({ value: 'a', delay: 5 } as never)).rejects.toThrow('delayMs')
  await expect(topic.send({ value: 'a', header: {} } as never)).rejects.toThrow('did you mean headers')
  expect(() => log.close(5000 as never)).toThrow('timeoutMs: 5000')
  await expect(log.topic('strict', { config: { 'retenton.ms': 1 } })).rejects.toThrow('did you mean retention.ms')
  expect(await valuesIn(topic)).toEqual([])
})
