// A consumer that has only waited at the log end still finds the next records in memory.
import { expect, onTestFinished, test } from 'vitest'
import { batchOf } from '../kit/batches.ts'
import { createTopic, fetch, produce } from '../kit/client.ts'
import { TestBroker } from '../kit/test-broker.ts'

test('records stay in the page cache for a consumer whose fetches were empty so far', async () => {
  const broker = await TestBroker.start({ 'millrace.shards': 1 })
  onTestFinished(() => broker.destroy())
  const client = await broker.connect()
  await createTopic(client, 'events', 1)
  await fetch(client, 'events', 0, 0)

  const batch = batchOf([{ value: Buffer.alloc(200_000) }])
  for (let i = 0; i < 30; i++) await produce(client, 'events', 0, batch)

  await expect.poll(() => broker.counters[0]!.drainedBytes).toBeGreaterThan(2_000_000)
  expect(broker.counters[0]!.uncachedBytes).toBe(0)
})
