// Two millrace brokers follow each other over real sockets. The test is their controller.
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { ErrorCode } from '../../../src/base/model/error-codes.ts'
import { batchOf, recordsIn } from '../../kit/batches.ts'
import { type Client, fetch, fetchAll, produce } from '../../kit/client.ts'
import { partitionRecord, topicRecord } from '../metadata/records.ts'
import { directoryOf, rackOf, TwoShards } from './two-shards.ts'

const IDLE_TOPIC = 900

let one: TwoShards
let two: TwoShards
beforeAll(async () => {
  const selector = 'replica.selector.class=org.apache.kafka.common.replica.RackAwareReplicaSelector'
  ;[one, two] = await Promise.all([TwoShards.start(selector), TwoShards.startAs(2, 'replica.fetch.max.bytes=3000000')])
  await one.join(two)
})
afterAll(() => Promise.all([one.close(), two.close()]))

async function valuesOf(client: Client, topic: string): Promise<string[]> {
  return recordsIn((await fetch(client, topic, 0, 0, { maxWaitMs: 1000 })).bytes).map(({ value }) => value)
}

const writeAll = (client: Client, topic: string, values: readonly string[]) =>
  Promise.all(values.map((value) => produce(client, topic, 0, batchOf([value])).then(({ errorCode }) => errorCode)))

test.each(['durable', 'os'])(
  'a topic that is %s: what is acknowledged is there, whichever of them leads',
  async (durability) => {
    const { near, topic, change } = await one.partition({}, durability)
    const other = await two.connect()
    const [first, second, third] = ['a', 'b', 'c'].map((letter) =>
      Array.from({ length: 20 }, (_, i) => `${letter}${i}`),
    )
    const fine = Array(20).fill(ErrorCode.None)
    expect(await writeAll(near, topic, first!)).toEqual(fine)
    await change({ leader: 2 })
    expect(await valuesOf(other, topic)).toEqual(first)
    expect(await writeAll(other, topic, second!)).toEqual(fine)
    await change({ leader: 1 })
    expect(await writeAll(near, topic, third!)).toEqual(fine)
    expect(await valuesOf(near, topic)).toEqual([...first!, ...second!, ...third!])
  },
)

test('a batch that no block of memory can hold is followed, too', async () => {
  const { near, topic } = await one.partition()
  const batches = Array.from({ length: 8 }, (_, i) => batchOf([`${i}`.repeat(300_000)]))
  const produced = await Promise.all(batches.map((batch) => produce(near, topic, 0, batch)))
  expect(produced.map(({ errorCode }) => errorCode)).toEqual(Array(8).fill(ErrorCode.None))
})

test('idle partitions are not read while others are busy', async () => {
  const directories = [1, 2].map(directoryOf)
  const idle = Array.from({ length: 200 }, (_, partition) =>
    partitionRecord(IDLE_TOPIC, partition, { replicas: [1, 2], isr: [1, 2], directories }),
  )
  await one.apply(topicRecord('idle', IDLE_TOPIC), ...idle)
  const { near, topic } = await one.partition()
  const writeOften = async () => {
    for (let i = 0; i < 20; i++) expect((await produce(near, topic, 0, batchOf(['x']))).errorCode).toBe(ErrorCode.None)
  }
  // By then the fetch sessions have all of them.
  await writeOften()
  const before = one.count('peerFetches')
  await writeOften()
  // The follower's connection is with one shard, and half of the partitions are with the other.
  expect(one.count('peerFetches') - before).toBeLessThan(200)
})

describe('a consumer in the rack of the follower', () => {
  const LONG_MS = 20_000

  test('is sent there, and gets records soon after they are committed', async () => {
    const { near, topic } = await one.partition()
    const consumer = await two.connect()
    expect((await writeAll(near, topic, ['a']))[0]).toBe(ErrorCode.None)
    expect(await fetch(near, topic, 0, 0, { rackId: rackOf(2) })).toMatchObject({
      preferredReplica: 2,
      bytes: { length: 0 },
    })
    expect(await fetch(near, topic, 0, 0, { rackId: rackOf(1) })).toMatchObject({ preferredReplica: -1 })
    const { sessionId, partitions } = await fetchAll(consumer, topic, [[0, 0]], { sessionEpoch: 0, maxWaitMs: LONG_MS })
    expect(recordsIn(partitions[0]!.bytes)).toMatchObject([{ value: 'a' }])
    for (let offset = 1; offset < 20; offset++) {
      const session = { sessionId, sessionEpoch: offset, maxWaitMs: LONG_MS }
      const fetching = fetchAll(consumer, topic, [[0, offset]], session)
      await writeAll(near, topic, [`${offset}`])
      expect(recordsIn((await fetching).partitions[0]!.bytes)).toMatchObject([{ value: `${offset}` }])
    }
  })

  test('is sent to the leader for an offset that the follower does not have', async () => {
    const { topic, topicId } = await one.partition()
    const consumer = await two.connect()
    expect(await fetch(consumer, topic, 0, 1, { topicId })).toMatchObject({ errorCode: ErrorCode.NotLeaderOrFollower })
  })

  test('does not make the follower fetch much more often', async () => {
    const { near, topic } = await one.partition()
    const framesOf = async () => {
      const before = one.count('frames')
      for (let i = 0; i < 40; i++) await writeAll(near, topic, ['x'])
      return one.count('frames') - before
    }
    await framesOf()
    const alone = await framesOf()
    const consumer = await two.connect()
    let isDone = false
    const reading = (async () => {
      for (let offset = 80; !isDone;) {
        const { bytes } = await fetch(consumer, topic, 0, offset, { maxWaitMs: 100 })
        offset += recordsIn(bytes).length
      }
    })()
    const read = await framesOf()
    isDone = true
    await reading
    expect(read / alone).toBeLessThan(1.5)
  })
})
