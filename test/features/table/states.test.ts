// A table in trouble tells its state, keeps its rows, and comes back by itself.
import { afterAll, expect, onTestFinished, test, vi } from 'vitest'
import type { Table } from '../../../src/index.ts'
import { connect, Engine, upTo } from '../../apps/node-api/package.ts'
import { untilState, valuesOf } from './tables.ts'

const onNotice = () => undefined
const engine = await Engine.open({ memory: true, listeners: 'PLAINTEXT://127.0.0.1:0', onNotice })
const log = await connect({ bootstrap: engine.bootstrap!, onNotice })
afterAll(() => log.close().finally(() => engine.close()))

const WAIT = { timeout: 30_000 }

function changesOf(table: Table<number>): unknown[] {
  const changes: unknown[] = []
  table.on('change', ({ key, row }) => changes.push([key, row?.value]))
  return changes
}

test('a table outlasts its topic, and follows the one that takes its name', async () => {
  const table = await log.table<number>('deleted', { json: true })
  const states: string[] = []
  table.on('state', ({ state }) => states.push(state))
  const failed = new Promise((resolve) => table.on('error', resolve))
  await Promise.all([table.put('gone', 1, { id: 'x' }), table.put('changed', 2)])
  await engine.deleteTopic('deleted')
  expect(await failed).toMatchObject({ message: 'deleted was deleted' })
  expect(table.status).toEqual({ state: 'stale', reason: expect.stringContaining('deleted') })
  expect(valuesOf(table)).toEqual({ gone: 1, changed: 2 })
  await expect(table.refresh()).rejects.toThrow('deleted')
  await expect(table.put('gone', 1, { id: 'x' })).rejects.toThrow('deleted')

  const changes = changesOf(table)
  await (await engine.table<number>('deleted', { json: true })).put('changed', 3)
  await untilState(table, 'current')
  await table.refresh()
  expect(valuesOf(table)).toEqual({ changed: 3 })
  expect(changes).toContainEqual(['gone', undefined])
  expect(changes.at(-1)).toEqual(['changed', 3])
  expect(await table.put('gone', 1, { id: 'x' })).toMatchObject({ isDuplicate: false })
  await table.close()
  expect(states.slice(-3)).toEqual(['stale', 'current', 'closed'])
})

test('a put beyond bytesMax is not stored, and a full table opens and takes deletions', async () => {
  const value = 'x'.repeat(1000)
  const table = await log.table('full', { bytesMax: 200_000 })
  const results = await Promise.allSettled(upTo(300).map((i) => table.put(`${i}`, value)))
  const refusals = results.flatMap((each) => (each.status === 'rejected' ? [each.reason] : []))
  expect(refusals[0]).toMatchObject({ message: expect.stringContaining('bytesMax of 200000'), mayBeWritten: false })
  expect(table.size).toBe(300 - refusals.length)
  expect(table.status.state).toBe('full')

  const smaller = await log.table('full', { bytesMax: 50_000 })
  expect([smaller.size, smaller.status.state]).toEqual([table.size, 'full'])
  await smaller.put('0', 'y'.repeat(1000))
  await Promise.all(Array.from(smaller.entries(), ([key]) => smaller.delete(key)))
  expect(smaller.status.state).toBe('current')
  await smaller.put('new', value)
})

test('ids that fill the memory slow their puts down, and each is still stored once', async () => {
  const table = await log.table<number>('ids', { json: true, bytesMax: 20_000, idWindowMs: 200 })
  for (const round of upTo(10)) {
    const put = (i: number) => table.put(`${i}`, round, { id: `${round}-${i}` })
    const results = await Promise.all([...upTo(60).map(put), put(59)])
    expect(results.filter(({ isDuplicate }) => isDuplicate)).toHaveLength(1)
  }
  expect([table.status.state, table.get('59')?.value]).toEqual(['current', 9])
})

test('all tables agree on a topic that was emptied', async () => {
  const options = { json: true, config: { 'cleanup.policy': 'compact,delete', 'retention.ms': '-1' } }
  const table = await log.table<number>('emptied', options)
  await Promise.all([table.put('a', 1), table.put('b', 2), table.put('c', 3)])
  const changes = changesOf(table)
  await log.admin.deleteRecords({ topic: 'emptied' }, 2)
  await table.refresh()
  expect(valuesOf(table)).toEqual({ c: 3 })
  expect(valuesOf(await log.table<number>('emptied', options))).toEqual({ c: 3 })
  await vi.waitFor(
    () =>
      expect(changes).toEqual([
        ['a', undefined],
        ['b', undefined],
      ]),
    WAIT,
  )
})

test('a topic that takes no put is read-only, until its configs allow puts', async () => {
  await log.topic('plain', { config: { 'retention.ms': 604_800_000 } })
  const table = await log.table<number>('plain', { json: true })
  expect(table.status).toEqual({ state: 'read-only', reason: expect.stringContaining('retention deletes') })
  await log.admin.setConfig({ topic: 'plain' }, { 'cleanup.policy': 'compact' })
  await table.put('a', 1)
  expect(table.status).toEqual({ state: 'current', reason: null })
})

test('an async listener gets one change at a time, and its copy ends like the table', async () => {
  const table = await log.table<number>('copied', { json: true })
  const copy: Record<string, number | undefined> = {}
  let runningCount = 0
  let runningMax = 0
  table.on('change', async ({ key, row }) => {
    runningMax = Math.max(runningMax, ++runningCount)
    await new Promise(setImmediate)
    copy[`${key}`] = row?.value
    runningCount--
  })
  await Promise.all(upTo(15_000).map((i) => table.put(`${i % 100}`, i)))
  await vi.waitFor(() => expect(copy).toEqual(valuesOf(table)), WAIT)
  expect(runningMax).toBe(1)
})

test('a slow listener hears of every change, beside an async one that never ends', async () => {
  const notices: string[] = []
  const own = await connect({ bootstrap: engine.bootstrap!, onNotice: (notice) => notices.push(notice) })
  onTestFinished(() => own.close())
  const table = await own.table<number>('heard', { json: true, bytesMax: 1 << 20 })
  const heard: number[] = []
  const stuck = Promise.withResolvers<void>()
  const late: { value: number; hasSkipped: boolean }[] = []
  table.on('change', async ({ key, row, hasSkipped = false }) => {
    if (key === '7') late.push({ value: row!.value, hasSkipped })
    await stuck.promise
  })
  table.on('change', ({ row }) => {
    for (const endMs = performance.now() + 0.02; performance.now() < endMs;);
    heard.push(row!.value)
  })
  await Promise.all(upTo(30_000).map((i) => table.put(`${i % 50}`, i)))
  await vi.waitFor(() => expect(heard.length).toBe(30_000), WAIT)
  expect(heard.sort((a, b) => a - b)).toEqual(upTo(30_000))

  stuck.resolve()
  await vi.waitFor(() => expect(late.at(-1)?.value).toBe(29_957), WAIT)
  const skips = late.map(({ value }, i) => value !== (late[i - 1]?.value ?? -43) + 50)
  expect(late.map(({ hasSkipped }) => hasSkipped)).toEqual(skips)
  expect([skips.includes(true), notices]).toEqual([true, []])
})

test('the repeat of a stored update is a duplicate, although its function would refuse the new value', async () => {
  const table = await log.table<number>('withdrawn', { json: true })
  const other = await log.table<number>('withdrawn', { json: true })
  await table.put('a', 100)
  const withdraw = (cents = 0) => (cents >= 80 ? cents - 80 : Promise.reject(new Error('insufficient funds')))
  const { offset } = await table.update('a', withdraw, { id: 'w-1' })
  for (const each of [other, table])
    expect(await each.update('a', withdraw, { id: 'w-1' })).toEqual({ offset, isDuplicate: true })
  await expect(table.update('a', withdraw, { id: 'w-2' })).rejects.toThrow('insufficient funds')
})

test("a function that never returns fails its update in time, and the key's next one goes on", async () => {
  const table = await log.table<number>('hanging', { json: true, timeoutMs: 2000 })
  const hanging = table.update('a', () => new Promise(() => undefined))
  const next = table.update('a', () => 1)
  await expect(hanging).rejects.toThrow('its function has not returned')
  await next
  expect(valuesOf(table)).toEqual({ a: 1 })
})

test('a batch of many records loads whole', async () => {
  await (await log.table('wide')).close()
  const topic = await log.topic('wide')
  await topic.appendMany(
    0,
    upTo(30_000).map((i) => ({ key: `${i % 20_000}`, value: `${i}` })),
  )
  const table = await log.table<number>('wide', { json: true })
  expect([table.size, table.get('9999'), table.get('10000')]).toMatchObject([
    20_000,
    { value: 29_999 },
    { value: 10_000 },
  ])
})
