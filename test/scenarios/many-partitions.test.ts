// Loads that exceed a bound: more partitions than a ring has slots or two shards have credits, and more bytes than the
// arena holds.
import { afterEach, expect, test } from 'vitest'
import { ErrorCode } from '../../src/base/model/error-codes.ts'
import { batchOf, recordsIn } from '../kit/batches.ts'
import { createTopic, fetchAll, offsetAt, produce } from '../kit/client.ts'
import { TestBroker } from '../kit/test-broker.ts'

let broker: TestBroker
afterEach(() => broker.destroy())

test('a consumer of thousands of idle partitions on other shards blocks no one', async () => {
  broker = await TestBroker.start({ 'millrace.shards': 2 })
  const [reader, second, writer] = await broker.connectMany(3)
  const count = 10_000
  expect((await createTopic(writer!, 'idle', count)).errorCode).toBe(0)
  const offsets = Array.from({ length: count }, (_, partition) => [partition, 0] as const)
  // The two fetches wait on different shards. New records wake one, and the other times out.
  const woken = fetchAll(reader!, 'idle', offsets, { maxWaitMs: 20_000 })
  const expired = fetchAll(second!, 'idle', offsets.slice(0, count - 2), { maxWaitMs: 50 })
  expect((await expired).partitions).toHaveLength(count - 2)
  for (const partition of [count - 2, count - 1]) {
    expect((await produce(writer!, 'idle', partition, batchOf(['news']))).errorCode).toBe(0)
  }
  const found = (await woken).partitions.filter(({ bytes }) => bytes.length > 0)
  expect(found.length).toBeGreaterThan(0)
  expect(recordsIn(found[0]!.bytes).map(({ value }) => value)).toEqual(['news'])
  for (const client of [reader!, second!, writer!]) {
    for (const partition of [0, 1]) expect((await produce(client, 'idle', partition, batchOf(['x']))).errorCode).toBe(0)
  }
  expect(broker.failure).toBeNull()
})

test('small batches for other shards that share blocks with large rejected ones do not exhaust the arena', async () => {
  const options = {
    'millrace.shards': 2,
    'millrace.arena.bytes': 16 << 20,
    'millrace.journal.bytes': 8 << 20,
    'message.max.bytes': 900_000,
    'socket.request.max.bytes': 4 << 20,
  }
  broker = await TestBroker.start(options)
  const clients = await broker.connectMany(2)
  await createTopic(clients[0]!, 'pinned', 2)
  const junk = batchOf(['j'.repeat(850_000)])
  // Each small batch holds a block of 1 MiB on the connection's shard, which adds up to twice the arena.
  for (let round = 0; round < 32; round++) {
    for (const client of clients) {
      const small = [0, 1].map((partition) => produce(client, 'pinned', partition, batchOf([`${round}`])))
      const rejected = produce(client, 'no such topic', 0, junk)
      expect((await Promise.all(small)).map(({ errorCode }) => errorCode)).toEqual([0, 0])
      expect((await rejected).errorCode).toBe(ErrorCode.UnknownTopicOrPartition)
    }
  }
  expect((await offsetAt(clients[0]!, 'pinned', 0, -1)).offset).toBe(64)
})
