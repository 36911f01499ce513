// The leader's checks of a condition, with requests that a table would not always send.
import { afterAll, beforeAll, expect, test } from 'vitest'
import { compressedBatch } from '../../../src/base/compression/record-batches.ts'
import { crc32c } from '../../../src/base/lib/crc32c.ts'
import { createTimeMemory, NodeTime } from '../../../src/base/lib/node-time.ts'
import { realClock } from '../../../src/base/lib/real-env.ts'
import { CONFLICT } from '../../../src/base/model/append-results.ts'
import { Codec } from '../../../src/base/model/codec.ts'
import { ErrorCode } from '../../../src/base/model/error-codes.ts'
import { batchOf } from '../../../src/client/records.ts'
import { bitsOf, type Condition, conditionBytes, ID_HEADER } from '../../../src/features/table/model/condition.ts'
import { Conditions } from '../../../src/features/table/shard/conditions.ts'
import { uuid } from '../../cluster/metadata/records.ts'
import { alterTopic, type Client, createTopic, produce } from '../../kit/client.ts'
import { TestBroker } from '../../kit/test-broker.ts'

let broker: TestBroker
let clients: Client[]
let turn = 0

beforeAll(async () => {
  broker = await TestBroker.start({ 'millrace.shards': 2 })
  clients = await broker.connectMany(2)
})
afterAll(() => broker.destroy())

/** A record is `key` or `key#id`. The key of a record without an id is checked. */
function batchWith(records: readonly string[], value = 'v') {
  return batchOf(
    records.map((record) => {
      const [key, id] = record.split('#')
      return { key: key!, value, headers: id === undefined ? [] : [{ key: ID_HEADER, value: Buffer.from(id) }] }
    }),
  )
}

/** The requests take turns between the shards, so that half of them cross. */
async function partition(topic: string, configs = {}) {
  const { topicId } = await createTopic(clients[0]!, topic, 1, configs)
  const send = async (batch: Uint8Array, condition?: Uint8Array) => {
    const { errorCode, baseOffset } = await produce(clients[turn++ % 2]!, topic, 0, batch, condition && { condition })
    if (errorCode === ErrorCode.OffsetOutOfRange) return `conflict, ends at ${baseOffset}`
    return errorCode === ErrorCode.None ? baseOffset : `error ${errorCode}`
  }
  const put = (records: readonly string[], fromOffset: number, changes: Partial<Condition> = {}) => {
    const checkedKeys = bitsOf(records.map((record) => !record.includes('#')))
    return send(
      batchWith(records),
      conditionBytes({ topicId, partitionCount: 1, fromOffset, lastEpoch: -1, checkedKeys, ...changes }),
    )
  }
  return { send, put, topicId }
}

test.each([
  ['plain', {}],
  ['compressing', { 'compression.type': 'zstd' }],
])('a batch is refused only for its own keys and ids, in a %s topic', async (name, configs) => {
  const { send, put } = await partition(name, configs)
  expect(await put(['a', 'b'], 0)).toBe(0)
  expect(await put(['c'], 0)).toBe(2)
  expect(await put(['d', 'b'], 1)).toBe('conflict, ends at 3')
  expect(await put(['d', 'b'], 2)).toBe(3)

  expect(await send(batchWith(['foreign']))).toBe(5)
  expect(await put(['foreign'], 5)).toBe('conflict, ends at 6')

  expect(await put(['a#1'], 0)).toBe(6)
  expect(await put(['a#2', 'b#1'], 0)).toBe(7)
  expect(await put(['a#1'], 6)).toBe('conflict, ends at 9')
  expect(await put(['a'], 7)).toBe('conflict, ends at 9')
})

test('the leader refuses what it does not remember', async () => {
  const { send, put } = await partition('forgotten')
  await send(batchWith(['before']))
  expect(await put(['a'], 0)).toBe('conflict, ends at 1')
  expect(await put(['a'], 1)).toBe(1)

  await send(compressedBatch(batchWith(['small']), Codec.Lz4, crc32c))
  expect([await put(['small'], 2), await put(['b'], 2)]).toEqual(['conflict, ends at 3', 3])
  await send(compressedBatch(batchWith(['large'], 'x'.repeat(2 << 20)), Codec.Lz4, crc32c))
  expect([await put(['c'], 4), await put(['c'], 5)]).toEqual(['conflict, ends at 5', 5])

  // The change of a config takes the watch off the log, which then misses a batch.
  await alterTopic(clients[0]!, 'forgotten', { 'retention.ms': '-1' })
  await send(batchWith(['unseen']))
  expect(await put(['unseen'], 6)).toBe('conflict, ends at 7')

  await send(batchWith(Array.from({ length: 40_000 }, (_, i) => `${i}`)))
  expect([await put(['0'], 7), await put(['d'], 25_000)]).toEqual(['conflict, ends at 40007', 40_007])
})

test('a table that knows another topic, other partitions or another log is refused', async () => {
  const { send, put } = await partition('other')
  expect(await put(['a'], 0)).toBe(0)
  const invalid = `error ${ErrorCode.InvalidPartitions}`
  expect(await put(['b'], 1, { topicId: 'MkU3OEVBNTcwNTJENDM2Qg' })).toBe(invalid)
  expect(await put(['b'], 1, { partitionCount: 2 })).toBe(invalid)
  expect(await put(['b'], 1, { partitionCount: 2, checkedKeys: new Uint8Array(0) })).toBe(invalid)
  expect(await put(['b'], 2)).toBe('conflict, ends at 1')
  expect(await put(['b'], 1, { lastEpoch: 7 })).toBe('conflict, ends at 1')

  for (const bytes of [0, 35, 37, 5000])
    expect(await send(batchWith(['b']), new Uint8Array(bytes))).toBe(`error ${ErrorCode.InvalidRequest}`)
  expect(await put(['b'], 1, { lastEpoch: 0 })).toBe(1)
})

test("a verdict that rests on an expiry holds only within its times, by the leader's clock", async () => {
  const { put } = await partition('timed')
  const earlier = Date.now() - 3_600_000
  const later = Date.now() + 3_600_000
  const within = (notBeforeMs: number, beforeMs: number) =>
    put(['a'], 0, { times: { notBeforeMs, beforeMs, stepMark: 1 } })
  expect(await within(later, Number.POSITIVE_INFINITY)).toBe('conflict, ends at 0')
  expect(await within(0, earlier)).toBe('conflict, ends at 0')
  expect(await within(earlier, later)).toBe(0)
})

test("a verdict by other steps than the leader's takes no lease, and neither does one by a doubt of 0.6.0", async () => {
  const { put, send, topicId } = await partition('stepped')
  const times = { notBeforeMs: 0, beforeMs: Number.POSITIVE_INFINITY, stepMark: 4711 }
  expect(await put(['a'], 0, { times })).toBe('conflict, ends at 0')

  const bytes = conditionBytes({
    topicId,
    partitionCount: 1,
    fromOffset: 0,
    lastEpoch: -1,
    checkedKeys: bitsOf([]),
    times,
  })
  const ofLastRelease = (doubtMs: number) => {
    const copy = Buffer.from(bytes)
    copy.writeDoubleBE(doubtMs, 52)
    copy.writeDoubleBE(Date.now(), 60)
    return copy
  }
  expect(await send(batchWith(['a']), ofLastRelease(7_200_000))).toBe('conflict, ends at 0')
  expect(await send(batchWith(['a']), ofLastRelease(0))).toBe(0)
})

test("a leader without its cluster's time takes no verdict that rests on an expiry", () => {
  const time = new NodeTime(realClock, createTimeMemory())
  const image = { topics: { byId: () => null, partitionCountOf: () => 1 } }
  const conditions = new Conditions({ time, image } as never, () => time.stampMs())
  const topicId = uuid(1)
  const times = { notBeforeMs: 0, beforeMs: Number.POSITIVE_INFINITY, stepMark: 1 }
  const bytes = conditionBytes({
    topicId,
    partitionCount: 1,
    fromOffset: 0,
    lastEpoch: -1,
    checkedKeys: bitsOf([]),
    times,
  })
  const judge = () => conditions.judge({ identity: { topicId } } as never, { recordCount: 1 } as never, bytes)

  for (const untilMs of [Number.POSITIVE_INFINITY, 0]) {
    time.awaitCheckUntil(untilMs)
    expect(judge()).toBe(CONFLICT)
  }
  time.awaitCheckUntil(Number.NaN)
  expect(judge()).toBe(ErrorCode.None)
})
