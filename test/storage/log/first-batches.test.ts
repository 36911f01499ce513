// The batches that a producer has in flight while their partition is created stay in order.
import { afterAll, expect, test } from 'vitest'
import { ErrorCode } from '../../../src/base/model/error-codes.ts'
import { batchOf } from '../../kit/batches.ts'
import { createTopic, produce } from '../../kit/client.ts'
import { TestBroker } from '../../kit/test-broker.ts'

const broker = await TestBroker.start({ 'millrace.shards': 1 })
const client = await broker.connect()
afterAll(() => broker.destroy())

/** Resolves to the batch's offset, or to its error code negated. */
async function send(topic: string, producerId: number, baseSequence: number): Promise<number> {
  const batch = batchOf(['x'], { producerId, producerEpoch: 0, baseSequence })
  const { errorCode, baseOffset } = await produce(client, topic, 0, batch)
  return errorCode === ErrorCode.None ? baseOffset : -errorCode
}

test("a second batch waits for the first, also behind another producer's", async () => {
  expect(await send('orders', 1, 0)).toBe(-ErrorCode.UnknownTopicOrPartition)
  await createTopic(client, 'orders', 1)
  const results: number[] = []
  for (const [producerId, baseSequence] of [
    [1, 1],
    [2, 0],
    [1, 1],
    [1, 0],
    [1, 1],
  ] as const)
    results.push(await send('orders', producerId, baseSequence))
  expect(results).toEqual([-ErrorCode.NotLeaderOrFollower, 0, -ErrorCode.NotLeaderOrFollower, 1, 2])
})
