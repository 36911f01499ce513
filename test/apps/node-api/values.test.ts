// What a program sends is what another reads, or the send is refused.
import { afterAll, expect, test } from 'vitest'
import { refuseMissingValues } from '../../../src/apps/node-api/nest/kafkajs-shapes.ts'
import { jsonDecoderOf, jsonEncoderOf } from '../../../src/apps/node-api/values.ts'
import { Engine, QUICK_GROUPS, upTo, valuesIn } from './package.ts'

const engine = await Engine.open({ memory: true, settings: QUICK_GROUPS })
afterAll(() => engine.close())

const decode = (text: string) => jsonDecoderOf({ json: true })!('t', { value: Buffer.from(text) } as never)

test.each([false, true])('only null writes a tombstone, in every call that sends (json: %s)', async (json) => {
  const topic = await engine.topic<string>(`tombstones-${json}`, { json })
  const refusal = 'null writes a tombstone'
  for (const given of [{ key: 'a' }, { key: 'a', value: undefined }, { key: 'a', headers: { by: 'name' } }]) {
    const record = given as never
    expect(() => topic.append(0, record)).toThrow(refusal)
    await expect(topic.send(record)).rejects.toThrow(refusal)
    await expect(topic.send(record, { delayMs: 1 })).rejects.toThrow(refusal)
    await expect(topic.appendDurable(0, record)).rejects.toThrow(refusal)
    await expect(topic.appendMany(0, [record])).rejects.toThrow(refusal)
    await expect(engine.transaction('t', (tx) => tx.send(topic, record))).rejects.toThrow(refusal)
  }
  await topic.send({ key: 'a', value: null })
  expect(await valuesIn(topic)).toEqual(['null'])
})

test("Nest's serializer gets no key without a value", () => {
  const serializer = { serialize: (data: unknown) => data }
  refuseMissingValues(serializer)
  expect(() => serializer.serialize({ key: 'a', value: undefined })).toThrow('null writes a tombstone')
  for (const data of [{ key: 'a', value: null }, { id: 7 }, 'text', null]) expect(serializer.serialize(data)).toBe(data)
})

test('an integer beyond 2^53 is read as a bigint wherever it stands', () => {
  for (const padding of upTo(17).map((length) => ' '.repeat(length))) {
    expect(decode(`${padding}9007199254740993`)).toBe(9007199254740993n)
    expect(decode(`${padding}[1,-9007199254740993]`)).toEqual([1, -9007199254740993n])
    expect(decode(`${padding}{"a":0.12345678901234567,"b":9007199254740992}`)).toMatchObject({ b: 2n ** 53n })
  }
  expect(decode('\ufeff9007199254740993')).toBe(9007199254740993n)
  expect(decode('[9007199254740991,1e21,9007199254740992.5,"9007199254740993"]')).toEqual([
    Number.MAX_SAFE_INTEGER,
    1e21,
    2 ** 53,
    '9007199254740993',
  ])
})

test('an update of a row writes its long integers back as they were', async () => {
  const table = await engine.table<{ id: bigint; count: number }>('exact', { json: true })
  await table.put('a', { id: 9007199254740993n, count: 1 })
  await table.update('a', (row) => ({ ...row!, count: 2 }))
  expect((await valuesIn(await engine.topic('exact'))).at(-1)).toBe('{"id":9007199254740993,"count":2}')
})

test('a transaction stores what a buffer had at each send', async () => {
  const topic = await engine.topic('reused')
  const record = { value: Buffer.alloc(1) }
  await engine.transaction('t', (tx) => {
    for (const letter of 'abc') tx.send(topic, Object.assign(record, { value: record.value.fill(letter) }))
  })
  await expect.poll(() => valuesIn(topic)).toEqual(['a', 'b', 'c'])
})

test('with json, each getter is read once, also in a value that has a bigint', () => {
  let reads = 0
  const counting = () => ({
    get count() {
      return ++reads
    },
  })
  const encode = jsonEncoderOf(true)
  expect(encode([counting(), new Date(0)])).toBe('[{"count":1},"1970-01-01T00:00:00.000Z"]')
  expect(encode([counting(), 2n ** 60n, counting()])).toBe('[{"count":2},1152921504606846976,{"count":3}]')
  expect(encode(JSON.parse('{"__proto__":{"a":[1]}}'))).toBe('{"__proto__":{"a":[1]}}')
  const circle: object[] = []
  circle.push(circle, circle)
  expect(() => encode(circle)).toThrow('circular')
})
