// Keys that expire, `update` and `watch`.
import { afterAll, expect, test, vi } from 'vitest'
import type { Table } from '../../../src/index.ts'
import { connect, Engine, upTo } from '../../apps/node-api/package.ts'
import { all, valuesOf } from './tables.ts'

const onNotice = () => undefined
const engine = await Engine.open({ memory: true, listeners: 'PLAINTEXT://127.0.0.1:0', onNotice })
const log = await connect({ bootstrap: engine.bootstrap!, onNotice })
afterAll(() => log.close().finally(() => engine.close()))

const HOUR_MS = 3_600_000
const WAIT = { timeout: 30_000 }
const numbers = (name: string, options = {}) => log.table<number>(name, { json: true, ...options })
const storedOf = async (table: Table<number>, key: string) => (await all(table.history(key))).map(({ value }) => value)

async function untilGone(table: Table<number>, key: string): Promise<void> {
  for await (const row of table.watch(key)) if (row === undefined) return
}

test('an expired key is absent, tells the listeners once, and gets one tombstone', async () => {
  const [table, other] = await Promise.all([numbers('sessions'), numbers('sessions')])
  const changes: unknown[] = []
  table.on('change', ({ key, row }) => key === 'short' && changes.push(row?.value))
  await Promise.all([table.put('long', 1, { ttlMs: HOUR_MS }), table.put('short', 2, { ttlMs: 500 })])
  const [record] = await all(table.history('long'))
  expect(table.get('long')?.expiresAt).toBe(record!.timestamp + HOUR_MS)

  await untilGone(table, 'short')
  expect([valuesOf(table), table.size]).toEqual([{ long: 1 }, 1])
  await vi.waitFor(async () => expect(await storedOf(other, 'short')).toEqual([2, null]), WAIT)
  await table.refresh()
  expect(changes).toEqual([2, undefined])
  expect(valuesOf(await numbers('sessions'))).toEqual({ long: 1 })
})

test("the table's ttlMs is the default, and a later put has a life of its own", async () => {
  const table = await numbers('cache', { ttlMs: 200 })
  await Promise.all([table.put('kept', 1), table.put('kept', 2, { ttlMs: Number.POSITIVE_INFINITY })])
  await table.update('last', () => 3)
  await untilGone(table, 'last')
  expect(table.get('kept')).toEqual({ value: 2, offset: 1 })
})

test('a lease is renewed by its offset, and its successor has a higher one', async () => {
  const [first, second] = await Promise.all([numbers('locks'), numbers('locks')])
  const taken = await first.put('lock', 1, { lastOffset: null, ttlMs: HOUR_MS })
  await expect(second.put('lock', 2, { lastOffset: null })).rejects.toMatchObject({ code: 'ERR_KEY_CONFLICT' })
  const renewed = await first.put('lock', 1, { lastOffset: taken.offset, ttlMs: 100 })
  await second.refresh()
  await untilGone(second, 'lock')
  const late = first.put('lock', 1, { lastOffset: renewed.offset, ttlMs: HOUR_MS })
  await expect(late).rejects.toMatchObject({ code: 'ERR_KEY_CONFLICT' })
  const { offset } = await second.put('lock', 2, { lastOffset: null, ttlMs: HOUR_MS })
  expect(offset).toBeGreaterThan(renewed.offset)
})

test('with reduce, an event after the expiry begins a new state, in a later table too', async () => {
  const open = () => log.table<number, number>('windows', { json: true, reduce: (sum = 0, n) => sum + n })
  const table = await open()
  await table.put('a', 1, { ttlMs: 50 })
  await untilGone(table, 'a')
  await table.put('a', 10)
  expect([table.get('a')?.value, (await open()).get('a')?.value]).toEqual([10, 10])
})

test("a topic with its producers' timestamps takes no ttlMs, and neither does a deletion", async () => {
  const table = await numbers('created', { config: { 'message.timestamp.type': 'CreateTime' } })
  await expect(table.put('a', 1, { ttlMs: 1000 })).rejects.toThrow('Set message.timestamp.type=LogAppendTime')
  await expect(table.put('a', 1, { ttlMs: 0 })).rejects.toThrow('ttlMs')
  await expect(table.delete('a', { ttlMs: 1 })).rejects.toThrow('delete takes no ttlMs')
})

test('a thousand updates of one key at once call their functions once each', async () => {
  const table = await numbers('counted')
  const change = vi.fn((count = 0) => count + 1)
  await Promise.all(upTo(1000).map(() => table.update('page', change)))
  expect([table.get('page')?.value, change.mock.calls.length]).toEqual([1000, 1000])
})

test('the updates of several tables lose nothing', async () => {
  const tables = await Promise.all(upTo(3).map(() => numbers('shared')))
  await Promise.all(tables.flatMap((table) => upTo(100).map(() => table.update('page', (count = 0) => count + 1))))
  await tables[0]!.refresh()
  expect(tables[0]!.get('page')?.value).toBe(300)
})

test('an update deletes by null, stores an id once, and stores nothing if its function fails', async () => {
  const table = await numbers('updated')
  const add = () => table.update('a', async (count = 0) => count + 1, { id: 'once' })
  expect([await add(), await add()]).toEqual([
    { offset: 0, isDuplicate: false },
    { offset: 0, isDuplicate: true },
  ])
  await expect(table.update('a', () => expect.unreachable('overdrawn'))).rejects.toThrow('overdrawn')
  await expect(table.update('a', () => undefined as never)).rejects.toThrow('returns the new value')
  await table.update('a', () => null)
  expect(await storedOf(table, 'a')).toEqual([1, null])
})

test('a watch yields the present row and each new one, and a slow loop skips to the newest', async () => {
  const table = await numbers('watched')
  const stopping = new AbortController()
  const watch = table.watch('a', { signal: stopping.signal })
  await Promise.all([table.put('a', 1), table.put('b', 2), table.delete('a')])
  await Promise.all(upTo(1000).map((i) => table.put('a', i)))
  const values: unknown[] = []
  await table.delete('a')
  for await (const row of watch)
    if (values.push(row?.hasSkipped ? `skips to ${row.value}` : row?.value) > 100) stopping.abort()
  expect(values).toEqual([undefined, 1, undefined, ...upTo(96), 'skips to 999', undefined])

  const ending = all(table.watch('b'))
  await table.put('b', 3)
  await table.close()
  expect((await ending).map((row) => row?.value)).toEqual([2, 3])
})
