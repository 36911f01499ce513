// The calls of a table, on an engine and through its listener.
import { afterAll, describe, expect, test } from 'vitest'
import type { Log } from '../../../src/index.ts'
import { connect, Engine, QUICK_GROUPS, upTo } from '../../apps/node-api/package.ts'
import { keyFor } from '../../kit/keyed-records.ts'
import { all, openTransaction, raise, valuesOf } from './tables.ts'

const notices: string[] = []
const onNotice = (notice: string) => void notices.push(notice)
const settings = { ...QUICK_GROUPS, 'millrace.schema.registry.listener': '127.0.0.1:0' }
const engine = await Engine.open({ memory: true, listeners: 'PLAINTEXT://127.0.0.1:0', settings, onNotice })
const registry = engine.schemaRegistryUrl!
const remote = await connect({ bootstrap: engine.bootstrap!, registry, onNotice })
afterAll(() => remote.close().finally(() => engine.close()))

const counters = (name: string, log: Log = remote) => log.table<number>(name, { json: true, partitions: 2 })
const sum = (state = 0, value: number) => state + value

describe.each([
  ['engine', engine as Log],
  ['cluster', remote],
])('on the %s', (name, log) => {
  test('rows are put, changed, deleted, and loaded again', async () => {
    const table = await log.table<{ n: number }>(`${name}-rows`, { json: true })
    const changes: unknown[] = []
    table.on('change', ({ key, row }) => changes.push([key, row?.value.n]))
    expect(await table.put('a', { n: 1 }, { lastOffset: null })).toEqual({ offset: 0, isDuplicate: false })
    await expect(table.put('a', { n: 2 }, { lastOffset: null })).rejects.toMatchObject({
      name: 'KeyConflictError',
      mayBeWritten: false,
      key: 'a',
      row: { value: { n: 1 }, offset: 0 },
    })
    table.get('a')!.value.n = 99
    expect(table.get('a')).toEqual({ value: { n: 1 }, offset: 0 })

    await Promise.all([table.put('a', { n: 2 }, { lastOffset: 0 }), table.put('b', { n: 3 }, { id: 'x' })])
    await table.delete('a', { lastOffset: 1 })
    expect(changes).toEqual([
      ['a', 1],
      ['a', 2],
      ['b', 3],
      ['a', undefined],
    ])
    expect((await all(table.history('a'))).map(({ offset, value }) => [offset, value])).toEqual([
      [0, { n: 1 }],
      [1, { n: 2 }],
      [3, null],
    ])
    await table.close()
    expect(() => table.get('b')).toThrow('is closed')

    const again = await log.table(`${name}-rows`, { json: true })
    expect([again.size, valuesOf(again)]).toEqual([1, { b: { n: 3 } }])
    expect(await again.put('b', { n: 4 }, { id: 'x', lastOffset: null })).toEqual({ offset: 2, isDuplicate: true })
    expect(await again.put('a', { n: 5 }, { id: 'x', lastOffset: null })).toEqual({ offset: 4, isDuplicate: false })
  })
})

test('counters that three tables raise with each id twice end exact, beside a plain producer', async () => {
  const tables = await Promise.all([counters('raised'), counters('raised'), counters('raised', engine)])
  const plain = await remote.topic('raised')
  const raising = upTo(90).flatMap((i) => [0, 1].map((copy) => raise(tables[(i + copy) % 3]!, `c${i % 3}`, `${i}`)))
  await Promise.all(upTo(30).map((i) => plain.send({ key: `plain${i}`, value: '0' })))
  const results = await Promise.all(raising)

  expect(results.filter(({ isDuplicate }) => isDuplicate)).toHaveLength(90)
  for (const i of upTo(90)) expect(results[2 * i]!.offset).toBe(results[2 * i + 1]!.offset)
  for (const table of tables) {
    await table.refresh()
    expect(valuesOf(table)).toMatchObject({ c0: 30, c1: 30, c2: 30 })
  }
  expect(remote.stats().failed).toBe(0)
})

test("a put with another process's offset is stored, although this table has not seen it", async () => {
  const [one, other] = await Promise.all([counters('passed'), counters('passed', engine)])
  let lastOffset: number | null = null
  for (const i of upTo(20)) ({ offset: lastOffset } = await [one, other][i % 2]!.put('k', i, { lastOffset }))
  await expect(one.put('k', 0, { lastOffset: 1000 })).rejects.toMatchObject({ row: { value: 19 } })
})

test("a key's puts keep the order of their calls, whatever their kinds", async () => {
  const table = await remote.table<number, number[]>('ordered', { json: true, reduce: (list = [], n) => [...list, n] })
  const kinds = [{}, { id: 'a' }, { id: 'b' }, { id: 'a' }, { lastOffset: 2 }, { lastOffset: 2 }, {}, {}]
  const results = await Promise.allSettled(kinds.map((options, i) => table.put('k', i, options)))
  expect(results.map((each) => (each.status === 'fulfilled' ? each.value.offset : each.reason.code))).toEqual([
    0,
    1,
    2,
    1,
    3,
    'ERR_KEY_CONFLICT',
    4,
    5,
  ])
  expect(table.get('k')).toEqual({ value: [0, 1, 2, 4, 6, 7], offset: 5 })
})

test('a hot key does not starve the other keys of its partition', async () => {
  const table = await remote.table<number>('hot', { json: true, partitions: 1 })
  const plain = await engine.topic('hot')
  let isDone = false
  const heating = (async () => {
    while (!isDone) await plain.send({ key: 'hot', value: '0' })
  })()
  const losing = (async () => {
    while (!isDone) await table.put('hot', 1, { lastOffset: table.get('hot')?.offset ?? null }).catch(() => undefined)
  })()
  for (const i of upTo(20)) await raise(table, 'cold', `${i}`)
  isDone = true
  await Promise.all([heating, losing])
  expect(table.get('cold')?.value).toBe(20)
})

test('an open transaction holds only its own keys, and a partition may end in markers', async () => {
  const table = await remote.table<number>('held', { json: true, partitions: 1 })
  await table.put('a', 1)
  const endFirst = await openTransaction(remote, 'held', { a: '10' })
  const endSecond = await openTransaction(remote, 'held', { b: '20' })
  await raise(table, 'c', 'free')
  const late = await remote.table<number>('held', { json: true, timeoutMs: 300 })
  await late.refresh()
  expect(valuesOf(late)).toEqual({ a: 1, c: 1 })
  expect(await all(late.history('c'))).toMatchObject([{ id: 'free', value: 1 }])
  await expect(late.put('a', 2, { lastOffset: 0 })).rejects.toMatchObject({
    message: expect.stringContaining('an open transaction has the key'),
    mayBeWritten: false,
  })

  const waiting = [raise(table, 'a', 'waits'), raise(table, 'b', 'waits')]
  await endFirst('commit')
  await endSecond('abort')
  await Promise.all(waiting)
  await (await openTransaction(remote, 'held', { a: '0' }))('abort')
  await table.refresh()
  expect(valuesOf(table)).toEqual({ a: 11, b: 1, c: 1 })
  expect(valuesOf(await remote.table('held', { json: true }))).toEqual({ a: 11, b: 1, c: 1 })
})

test('keys that are not UTF-8 stay distinct, and values are copies', async () => {
  const table = await remote.table('bytes', { partitions: 3 })
  const value = Buffer.from('one')
  const putting = table.put(Uint8Array.of(0xff), value)
  value.fill(0)
  await Promise.all([putting, table.put(Uint8Array.of(0xfe), 'two'), table.put('ÿ', 'three'), table.put('', '')])
  const rows = Array.from(table.entries(), ([key, row]) => [key, `${row.value}`])
  expect(rows).toHaveLength(4)
  expect(rows).toEqual(
    expect.arrayContaining([
      [Buffer.of(0xff), 'one'],
      [Buffer.of(0xfe), 'two'],
      ['ÿ', 'three'],
      ['', ''],
    ]),
  )
  expect(`${table.get(Buffer.from('ÿ'))?.value}`).toBe('three')
})

test('bad arguments are refused before anything is stored', async () => {
  const table = await remote.table('arguments', { config: { 'max.message.bytes': 1000 } })
  const put = table.put.bind(table) as (...given: unknown[]) => Promise<unknown>
  const wrong = [
    [null, 'v'],
    [1, 'v'],
    ['\ud800', 'v'],
    ['k', null],
    ['k', {}],
    ['k', 'v', { offset: 1 }],
  ]
  const options = [
    { lastOffset: -1 },
    { lastOffset: '1' },
    { lastOffset: undefined },
    { id: '' },
    { id: 'é'.repeat(129) },
  ]
  for (const given of [...wrong, ...options.map((each) => ['k', 'v', each])])
    await expect(put(...given)).rejects.toHaveProperty('name', expect.stringMatching(/^(Type|Range)Error$/))
  await expect(remote.table('arguments', { window: 1 } as never)).rejects.toThrow('no option window')

  const results = await Promise.allSettled([600, 2000, 600].map((length, i) => table.put(`${i}`, 'x'.repeat(length))))
  expect(results).toMatchObject([
    { status: 'fulfilled' },
    { reason: { name: 'RecordTooLargeError' } },
    { status: 'fulfilled' },
  ])
})

test('a record that cannot be decoded harms only its own row, and a put repairs it', async () => {
  await (await remote.topic('poison', { config: { 'cleanup.policy': 'compact' } })).send({ key: 'bad', value: '{' })
  const table = await remote.table('poison', { json: true })
  const row = table.get('bad')!
  expect(() => row.value).toThrow('the value at offset 0 cannot be decoded')
  await table.put('bad', 1, { lastOffset: row.offset })
  expect(table.get('bad')?.value).toBe(1)
  await expect(table.put('bad', 2, { id: 'x' })).rejects.toThrow('Set min.compaction.lag.ms=660000')
  await remote.admin.setConfig({ topic: 'poison' }, { 'min.compaction.lag.ms': 660_000 })
  await table.put('bad', 2, { id: 'x' })
})

test('values have schemas, also one that is registered after the opening', async () => {
  const register = (...fields: object[]) =>
    fetch(`${registry}/subjects/typed-value/versions`, {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify({ schema: JSON.stringify({ type: 'record', name: 'Row', fields }) }),
    })
  await register({ name: 'id', type: 'long' })
  const old = await engine.table('typed', { schema: true })
  await old.put('a', { id: 1 })
  await expect(old.put('a', { id: 'x' })).rejects.toMatchObject({ code: 'ERR_SCHEMA' })

  await register({ name: 'id', type: 'long' }, { name: 'more', type: 'int', default: 0 })
  await (await remote.table('typed', { schema: true })).put('b', { id: 2, more: 3 })
  await old.refresh()
  expect(valuesOf(old)).toEqual({ a: { id: 1 }, b: { id: 2, more: 3 } })
})

test('an error of reduce stays with its key, and skips no record', async () => {
  const reduce = (state: number | undefined, n: number) => (n < 0 ? expect.unreachable('negative') : sum(state, n))
  const open = () => remote.table<number, number>('thrown', { json: true, reduce })
  const table = await open()
  await table.put('a', 1)
  const message = expect.stringMatching(/reduce has failed at offset 1 of the key "a".*negative/)
  await expect(table.put('a', -1)).rejects.toMatchObject({ message, code: 'ERR_TABLE', mayBeWritten: true })
  await expect(table.put('a', 2)).rejects.toMatchObject({ message, mayBeWritten: false })
  await table.put('b', 3)
  for (const each of [table, await open()]) {
    expect(() => each.get('a')!.value).toThrow('reduce has failed')
    expect([each.get('b')?.value, each.status.state]).toEqual([3, 'current'])
  }
  await table.delete('a')
  await table.put('a', 4)
  expect(valuesOf(await open())).toEqual({ a: 4, b: 3 })

  const stateless = await remote.table('thrown', { reduce: () => undefined })
  expect(() => stateless.get('b')!.value).toThrow('must return the new state')
})

test('a topic whose records may vanish takes no put, or is not reduced', async () => {
  const expiring = await remote.topic('expiring', { partitions: 1, config: { 'retention.ms': 604_800_000 } })
  await expiring.send({ key: 'a', value: '1' })
  const table = await remote.table('expiring', { json: true })
  expect(table.get('a')?.value).toBe(1)
  await expect(table.put('a', 2)).rejects.toThrow('takes no put: retention deletes its records')
  const reducing = { json: true, reduce: sum }
  await expect(remote.table('expiring', reducing)).rejects.toThrow('reduce needs every record')

  const events = await remote.table('cut', { ...reducing, config: { 'cleanup.policy': 'delete' } })
  await Promise.all([events.put('a', 1), events.put('a', 2)])
  await remote.admin.deleteRecords({ topic: 'cut' }, 1)
  await expect(remote.table('cut', reducing)).rejects.toThrow('cut-0 lacks records before offset 1')
  expect((await remote.table('cut', { ...reducing, acceptLoss: true })).get('a')?.value).toBe(2)
})

test('a key in the wrong partition stops all puts, until a tombstone removes it', async () => {
  const table = await counters('misplaced')
  const topic = await remote.topic('misplaced')
  const key = keyFor(0, 2)
  await table.put(key, 1)
  await topic.send({ key, value: '7' }, { partition: 1 })
  await table.refresh()
  const problem = `the key "${key}" is in partition 1, and murmur2 puts it in 0`
  await expect(table.put('other', 1)).rejects.toThrow(problem)
  expect(notices).toContainEqual(expect.stringContaining(problem))
  expect(valuesOf(table)).toEqual({ [key]: 1 })

  await topic.send({ key, value: null }, { partition: 1 })
  await table.refresh()
  await raise(table, key, 'mended')
  expect(valuesOf(table)).toEqual({ [key]: 2 })
})

test('added partitions stop the puts, and a put for a topic that is created again fails', async () => {
  const altered = await counters('altered')
  await remote.admin.addPartitions('altered', 3)
  await expect(altered.put('a', 1)).rejects.toThrow('its keys have not moved')

  const table = await counters('again')
  const { offset } = await table.put('a', 1)
  await engine.deleteTopic('again')
  await (await counters('again', engine)).put('a', 5)
  await expect(table.put('a', 2, { lastOffset: offset })).rejects.toThrow('again was deleted')
})

test("a log's close rejects if its time limit has cut off a put", async () => {
  const log = await connect({ bootstrap: engine.bootstrap!, onNotice })
  const table = await counters('cut-off', log)
  const end = await openTransaction(remote, 'cut-off', { a: '1' })
  const putting = expect(table.put('a', 2, { lastOffset: null })).rejects.toThrow('closed')
  await expect(log.close({ timeoutMs: 50 })).rejects.toMatchObject({ name: 'SendTimeoutError', unstoredCount: 1 })
  await putting
  await end('abort')
})

test("an id's window does not begin with its writer's clock", async () => {
  await counters('late')
  await (await remote.topic('late')).send({ key: 'a', value: '1', timestamp: 1, headers: { 'millrace-id': 'x' } })
  expect(await (await counters('late')).put('a', 1, { id: 'x' })).toEqual({ offset: 0, isDuplicate: true })
})

test("a log waits for its tables' puts when it closes", async () => {
  const log = await connect({ bootstrap: engine.bootstrap!, onNotice })
  const table = await log.table('bounded')
  const putting = Promise.all(upTo(5000).map((i) => table.put(`${i}`, 'x'.repeat(100))))
  await log.close()
  expect(await putting).toHaveLength(5000)
  await expect(table.put('late', 'x')).rejects.toMatchObject({ name: 'EngineClosedError' })
  await expect(log.table('bounded')).rejects.toMatchObject({ name: 'EngineClosedError' })
})
