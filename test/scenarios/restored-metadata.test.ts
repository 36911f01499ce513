// An older copy of the metadata log is restored, as from a backup. Partitions that it does not know still hold
// acknowledged records.

import { cp, readdir, rename, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { batchOf } from '../kit/batches.ts'
import { createTopic, deleteTopic, produce, readAll } from '../kit/client.ts'
import { temporaryDirectory } from '../kit/directories.ts'
import { TestBroker } from '../kit/test-broker.ts'
import { initProducer } from '../kit/transaction-client.ts'

const METADATA = '__cluster_metadata-0'

let root: string
let broker: TestBroker
beforeEach(async () => {
  root = temporaryDirectory('restored')
})
afterEach(async () => {
  await broker.destroy()
  await rm(root, { recursive: true })
})

const settings = () => ({
  'log.dirs': `${join(root, 'first')},${join(root, 'second')}`,
  'millrace.shards': 2,
  'millrace.journal.bytes': 4 << 20,
  'message.max.bytes': 400_000,
})

const backUp = (name: string) => cp(join(root, 'first', METADATA), join(root, name), { recursive: true })

async function restore(name: string): Promise<void> {
  await rm(join(root, 'first', METADATA), { recursive: true })
  await rename(join(root, name), join(root, 'first', METADATA))
}

async function write(topic: string, partition: number, ...values: string[]): Promise<void> {
  const client = await broker.connect()
  for (const value of values) expect((await produce(client, topic, partition, batchOf([{ value }]))).errorCode).toBe(0)
}

/** Lists the stray partitions. One without segments is named by its topic id. */
async function strays(): Promise<string[]> {
  const names = (await Promise.all(['first', 'second'].map((each) => readdir(join(root, each))))).flat()
  return names
    .filter((name) => name.endsWith('-stray'))
    .map((name) => name.replace(/\.[0-9a-f]{12}7[0-9a-f]{19}-stray$/, '').replace(/^[\w-]{22}-/, 'id-'))
    .sort()
}

test('unknown partitions are kept, from segments and journals, and return with the later copy', async () => {
  broker = await TestBroker.start(settings())
  let client = await broker.connect()
  await createTopic(client, 'known', 1)
  await write('known', 0, 'a')
  await backUp('older')
  await createTopic(client, 'lost', 4)
  for (const partition of [0, 1, 2]) await write('lost', partition, 'drained')
  await broker.restart(settings())
  client = await broker.connect()
  await createTopic(client, 'deleted', 1)
  await write('deleted', 0, 'gone')
  await deleteTopic(client, 'deleted')
  await write('known', 0, 'b')
  for (const partition of [2, 3]) await write('lost', partition, 'journaled', 'too')
  await broker.crash()
  await backUp('later')
  await restore('older')

  await broker.start(settings())
  client = await broker.connect()
  expect(await readAll(client, 'known', 0)).toEqual(['a', 'b'])
  // This metadata does not know of the deletion either, so that topic is a stray too.
  expect(await strays()).toEqual(['id-0', 'id-3', 'lost-0', 'lost-1', 'lost-2'])
  await createTopic(client, 'lost', 1)
  await write('lost', 0, 'another topic')
  expect(await readAll(client, 'lost', 0)).toEqual(['another topic'])
  await broker.stop()
  await restore('later')

  await broker.start(settings())
  client = await broker.connect()
  expect(await readAll(client, 'known', 0)).toEqual(['a', 'b'])
  const lost = [0, 1, 2, 3].map((partition) => readAll(client, 'lost', partition))
  expect(await Promise.all(lost)).toEqual([
    ['drained'],
    ['drained'],
    ['drained', 'journaled', 'too'],
    ['journaled', 'too'],
  ])
  expect(await strays()).toEqual(['lost-0'])
})

test.each([
  ['a kill', false],
  ['a clean stop of a version that keeps no mark', true],
])('no producer id is allocated again after %s, although only the transaction log knows it', async (_, isEarlier) => {
  const few = { ...settings(), 'transaction.state.log.num.partitions': 1 }
  const newProducer = async (id: string) => (await initProducer(await broker.connect(), id)).producerId
  broker = await TestBroker.start(few)
  await newProducer('first')
  await broker.stop()
  await backUp('older')
  await broker.start(few)
  const forgotten = await newProducer('second')
  await (isEarlier ? broker.stop() : broker.crash())
  if (isEarlier) await rm(join(root, 'first', 'millrace.producer-ids'))
  await restore('older')
  await broker.start(few)
  expect(await newProducer('third')).toBeGreaterThan(forgotten)
})
