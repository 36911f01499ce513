// With default settings, a light load is on one shard from the first request on.
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { afterEach, expect, test } from 'vitest'
import { batchOf } from '../kit/batches.ts'
import { createTopic, produce, readAll } from '../kit/client.ts'
import { TestBroker } from '../kit/test-broker.ts'

const PARTITIONS = 6
const SETTINGS = { 'millrace.shards': 3, 'millrace.shards.gather.ms': 60_000 }

let broker: TestBroker
afterEach(() => broker.destroy())

/** Produces to each partition on its own connection. Resolves to the work of each shard since the start. */
async function writeToAll(value: string) {
  const clients = await broker.connectMany(PARTITIONS)
  for (const [partition, client] of clients.entries()) {
    expect((await produce(client, 'light', partition, batchOf([value]))).errorCode).toBe(0)
  }
  const shards = broker.counters.slice(0, 3)
  return { appended: shards.map((each) => each.appendedBatches), connected: shards.map((each) => each.frames > 0) }
}

test('partitions and connections begin on one shard, unless the last run had spread its load', async () => {
  broker = await TestBroker.start(SETTINGS)
  await createTopic(await broker.connect(), 'light', PARTITIONS)
  expect(await writeToAll('first')).toEqual({ appended: [6, 0, 0], connected: [true, false, false] })
  await broker.stop()
  await broker.start({ ...SETTINGS, 'millrace.shards.gather.ms': -1 })
  await broker.stop()
  await writeFile(join(broker.directory, 'millrace.spread'), '')
  await broker.start(SETTINGS)
  expect(await writeToAll('second')).toEqual({ appended: [2, 2, 2], connected: [true, true, true] })
  expect(await readAll(await broker.connect(), 'light', 5)).toEqual(['first', 'second'])
})
