// Tables on topics that grow, that are mirrored, and whose records are in the tier.
import { afterAll, expect, onTestFinished, test } from 'vitest'
import { EARLIEST_LOCAL } from '../../../src/base/model/offset-marks.ts'
import { connect, upTo } from '../../apps/node-api/package.ts'
import { offsetAt } from '../../kit/client.ts'
import { TestBroker } from '../../kit/test-broker.ts'
import { RETAINING } from '../../kit/tiered-topic.ts'
import { until } from '../../kit/until.ts'
import { commandsAt, QUICK } from '../growth/compacted.ts'
import { startSites, stopSites } from '../mirror/sites.ts'
import { all, openTransaction, raise, valuesOf } from '../table/tables.ts'
import { start } from '../tier/node.ts'

const { ok, untilMoved } = commandsAt(() => expect.unreachable('each command names its broker'))

afterAll(stopSites)

async function logAt(port: number) {
  const log = await connect({ bootstrap: `127.0.0.1:${port}`, onNotice: () => undefined })
  onTestFinished(() => log.close({ timeoutMs: 1000 }))
  return log
}

test('counters end exact across two growths, with a transaction open at the cut', async () => {
  const broker = await TestBroker.start({ ...QUICK, 'millrace.shards': 2, 'log.cleaner.backoff.ms': 100 })
  onTestFinished(() => broker.destroy())
  const open = async () => (await logAt(broker.port)).table<number>('grown', { json: true, partitions: 2 })
  const tables = [await open(), await open()]
  await Promise.all(upTo(20).map((i) => tables[0]!.put(`doomed${i}`, 1)))
  const first = await raise(tables[0]!, 'quiet', 'first')

  let count = 0
  let isDone = false
  const raising = upTo(8).map(async (writer) => {
    while (!isDone) {
      const id = `${count++}`
      await Promise.all(tables.map((table) => raise(table, `c${writer}`, id)))
    }
  })
  const untilProgress = (wanted = count + 40) => until(() => count > wanted, 60_000)
  const end = await openTransaction(await logAt(broker.port), 'grown', { t1: '0', t2: '0', t3: '0' })
  for (const times of [3, 2]) {
    await untilProgress()
    await ok(`topic grow grown --times ${times}`, '', broker.port)
    await untilProgress()
    if (times === 3) await end('commit')
    if (times === 3) await untilMoved('grown', broker.port)
  }
  await Promise.all(upTo(20).map((i) => tables[1]!.delete(`doomed${i}`)))
  isDone = true
  await Promise.all(raising)

  const check = async (table: (typeof tables)[0]) => {
    await table.refresh()
    expect(table.size).toBe(12)
    expect(Object.values(valuesOf(table)).reduce((sum, value) => sum + value)).toBe(count + 1)
    expect(await raise(table, 'quiet', 'first')).toEqual({ offset: first.offset, isDuplicate: true })
    const values = (await all(table.history('c0'))).map(({ value }) => value)
    expect(values).toEqual(values.map((_, i) => i + 1))
    expect(await ok('get grown c0 --history', '', broker.port)).toHaveLength(values.length)
  }
  for (const table of [...tables, await open()]) await check(table)
  await untilMoved('grown', broker.port)
  await check(await open())
})

test('a table of events keeps every event and deletion across a growth', async () => {
  const broker = await TestBroker.start({ ...QUICK, 'millrace.shards': 2, 'log.cleaner.backoff.ms': 100 })
  onTestFinished(() => broker.destroy())
  const config = { 'delete.retention.ms': 0, 'segment.ms': 100, 'min.cleanable.dirty.ratio': 0 }
  const options = { json: true, config, reduce: (sum = 0, value: number) => sum + value }
  const open = async () => (await logAt(broker.port)).table<number, number>('sums', options)
  const table = await open()
  const keys = upTo(16).map(String)
  const addToAll = (value: number) => Promise.all(keys.map((key) => table.put(key, value, { id: `${value}` })))
  await addToAll(1000)
  await Promise.all(keys.map((key) => table.delete(key)))
  await addToAll(1)
  await addToAll(2)

  for (const times of [2, 3]) {
    await ok(`topic grow sums --times ${times} --hash murmur2`, '', broker.port)
    await addToAll(10 * times)
    await untilMoved('sums', broker.port)
  }
  await addToAll(2)
  for (const each of [table, await open()]) {
    expect(valuesOf(each)).toEqual(Object.fromEntries(keys.map((key) => [key, 53])))
    for (const key of keys)
      expect((await all(each.history(key))).map(({ value }) => value)).toEqual([1000, null, 1, 2, 20, 30])
  }
})

test('a topic that has grown without compaction is no table, but its keys are found', async () => {
  const broker = await TestBroker.start(QUICK)
  onTestFinished(() => broker.destroy())
  const log = await logAt(broker.port)
  const table = await log.table('events', { config: { 'cleanup.policy': 'delete', 'retention.ms': -1 } })
  const failed = new Promise((resolve) => table.on('error', resolve))
  await Promise.all(upTo(8).map((i) => table.put(`k${i}`, 'old')))
  await ok('topic grow events --times 4 --hash murmur2', '', broker.port)
  expect(await failed).toHaveProperty('message', expect.stringContaining('has grown without being compacted'))

  await ok(
    'produce events --key-separator :',
    upTo(8)
      .map((i) => `k${i}:new\n`)
      .join(''),
    broker.port,
  )
  for (const i of upTo(8))
    expect(await ok(`get events k${i} --history -F %s\\n`, '', broker.port)).toEqual(['old', 'new'])
})

test('a mirror is read, and keeps offsets and ids after its promotion', async () => {
  const { east, west } = await startSites({ east: {}, west: {} })
  const source = await (await logAt(east.broker.port)).table<number>('copied', { json: true })
  const first = await raise(source, 'a', 'first')
  await west.ok('mirror start east --topics copied')
  await west.untilStatus(/copied +mirroring/)
  const copy = await (await logAt(west.broker.port)).table<number>('copied', { json: true })
  const second = await raise(source, 'a', 'second')
  await until(() => copy.get('a')?.value === 2)
  await expect(raise(copy, 'a', 'early')).rejects.toThrow('mirror')

  await west.ok('mirror promote east')
  expect(await raise(copy, 'a', 'first')).toEqual({ ...first, isDuplicate: true })
  await copy.put('a', 3, { lastOffset: second.offset })
})

test('a table loads the records that only the tier has', async () => {
  const node = await start({ ...QUICK, ...RETAINING, 'millrace.tier.roll.ms': 1000 }, null)
  const log = await logAt(node.broker.port)
  const config = { 'remote.storage.enable': true, 'local.retention.ms': 1 }
  const options = { json: true, config, reduce: (sum = 0, value: number) => sum + value }
  const table = await log.table<number, number>('tiered', options)
  await Promise.all(upTo(100).map((i) => table.put('sum', i)))
  const localStart = async () => (await offsetAt(node.client, 'tiered', 0, EARLIEST_LOCAL, { version: 11 })).offset
  await until(async () => (await localStart()) === 100, 60_000)
  const again = await log.table<number, number>('tiered', options)
  await again.put('sum', 50, { lastOffset: 99 })
  expect(again.get('sum')?.value).toBe(5000)
})
