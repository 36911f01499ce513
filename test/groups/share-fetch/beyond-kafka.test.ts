// Key order, delays, backoff, dead letters and compacted logs, on a broker with two shards.

import { randomBytes } from 'node:crypto'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { compressedBatch } from '../../../src/base/compression/record-batches.ts'
import { crc32c } from '../../../src/base/lib/crc32c.ts'
import { AcknowledgeType } from '../../../src/base/model/acknowledge-type.ts'
import { Codec } from '../../../src/base/model/codec.ts'
import { batchOf, fetchRecords, produceBatch, produceRecords } from '../../../src/client/records.ts'
import { createTopics } from '../../kit/admin.ts'
import { acknowledged, allOf, recordsOf } from '../../kit/share-client.ts'
import { TestBroker } from '../../kit/test-broker.ts'
import { until } from '../../kit/until.ts'
import { newQueue, rangesOf, SETTINGS, WAIT } from './queues.ts'

const { Accept, Release, Reject } = AcknowledgeType

const COMPACTING = { ...SETTINGS, 'log.cleaner.backoff.ms': 50 }

let broker: TestBroker
beforeAll(async () => {
  broker = await TestBroker.start(COMPACTING)
})
afterAll(() => broker.destroy())

test('a record waits for the earlier ones of its key, and comes in a thinned batch, also from a file', async () => {
  const queue = await newQueue(broker, { group: { 'millrace.share.ordering': 'key' } })
  const records = Array.from({ length: 20 }, (_, i) => ({ key: `key ${i % 2}`, value: 'x'.repeat(100) }))
  await produceRecords(queue.client, queue.name, 0, records)
  const a = await queue.member('a')
  const b = await queue.member('b')
  const held = await a.fetch([queue.first], WAIT)
  expect([rangesOf(held), held.partitions[0]!.batches.length < 400]).toEqual([['0-1'], true])
  expect(await a.counts([queue.first])).toMatchObject([{ inFlightCount: 2, waitingCount: 18 }])
  const waiting = b.fetch([queue.first], WAIT)
  await a.acknowledge([acknowledged(queue.first, 1, 1, Accept)])
  expect(recordsOf(await waiting)).toMatchObject([{ offset: 3 }])
  await broker.restart(COMPACTING)
  const after = await (await queue.member('c', broker.port)).fetch([queue.first], WAIT)
  expect(recordsOf(after).map(({ offset }) => offset)).toEqual([0, 3])
})

test('a delayed record and a released one wake a waiting fetch when they are due, and hold up no other', async () => {
  const group = { 'millrace.share.delay.max.ms': 60_000, 'millrace.share.retry.backoff.ms': 200 }
  const { member, partitions, client, name } = await newQueue(broker, { group, partitions: 2 })
  const a = await member('a')
  await a.fetch(partitions, { maxWaitMs: 100 })
  const dueMs = Date.now() + 700
  const headers = [{ key: 'millrace-deliver-at', value: Buffer.from(`${dueMs}`) }]
  await produceRecords(client, name, 0, [{ value: 'later', headers }, { value: 'now' }])
  expect(rangesOf(await a.fetch([], WAIT))).toEqual(['1-1'])
  const late = await a.fetch([], WAIT)
  const releasedMs = Date.now()
  expect([rangesOf(late), releasedMs >= dueMs, releasedMs < dueMs + 2000]).toEqual([['0-0'], true, true])
  expect(rangesOf(await a.fetch(allOf(late, Release), WAIT))).toEqual(['0-0x2'])
  expect(Date.now() - releasedMs).toBeGreaterThanOrEqual(200)
})

test('rejected records reach the dead-letter topic, and so do those at the limit when their workers have gone', async () => {
  const group = {
    'errors.deadletterqueue.topic.name': 'dlq.jobs',
    'errors.deadletterqueue.copy.record.enable': true,
    'share.delivery.count.limit': 2,
  }
  const { member, first, client, produce, storedStart } = await newQueue(broker, { group })
  const configs = { 'errors.deadletterqueue.group.enable': true }
  await createTopics(client, [{ name: 'dlq.jobs', partitions: 1, configs }])
  for (const value of ['rejected', 'poison']) await produce(1, 0, value)
  const a = await member('a')
  const observer = await member('observer')
  await a.fetch([first], WAIT)
  expect(rangesOf(await a.fetch([acknowledged(first, 0, 1, Reject, Release)], WAIT))).toEqual(['1-1x2'])
  a.client.close()
  await until(async () => (await storedStart()) === 2)
  expect((await fetchRecords(client, 'dlq.jobs', 0, 0)).map(({ value }) => Buffer.from(value!).toString())).toEqual([
    'rejected',
    'poison',
  ])
  await until(async () => (await observer.counts([first]))[0]!.waitingCount === -1)
  expect(await observer.counts([first])).toMatchObject([{ inFlightCount: 0, redeliveryCount: 1, deadLetterCount: 2 }])
  expect(await broker.metric('millrace_share_dead_letters_total')).toBe(2)
})

test('the holes of a compacted log are counted, and do not hold back the start', async () => {
  const configs = { 'cleanup.policy': 'compact', 'segment.bytes': 1 << 20, 'min.cleanable.dirty.ratio': 0.01 }
  const { member, first, client, name, storedStart } = await newQueue(broker, { configs })
  for (let i = 0; i < 40; i++)
    await produceRecords(client, name, 0, [{ key: i === 2 ? 'once' : 'often', value: 'x'.repeat(200_000) }])
  await until(async () => (await fetchRecords(client, name, 0, 0))[0]!.offset === 2)
  const a = await member('a')
  const offsets: number[] = []
  for (let accepted = [first]; offsets.at(-1) !== 39;) {
    const fetched = await a.fetch(accepted, WAIT)
    offsets.push(...recordsOf(fetched).map(({ offset }) => offset))
    accepted = allOf(fetched, Accept)
    if (offsets.at(-1) === 39) await a.acknowledge(accepted)
  }
  expect([offsets[0], offsets.includes(3), await storedStart()]).toEqual([2, false, 40])
  expect(await a.counts([first])).toMatchObject([{ lostCount: 40 - offsets.length }])
})

test('a released record that compaction takes from its batch is counted', async () => {
  const configs = { 'cleanup.policy': 'compact', 'segment.bytes': 1 << 20, 'min.cleanable.dirty.ratio': 0.01 }
  const { member, first, client, name } = await newQueue(broker, { configs })
  await produceRecords(
    client,
    name,
    0,
    ['a', 'b', 'c'].map((key) => ({ key, value: 'job' })),
  )
  const a = await member('a')
  await a.acknowledge(allOf(await a.fetch([first], WAIT), Release))
  for (const key of ['b', 'd']) await produceRecords(client, name, 0, [{ key, value: 'x'.repeat(600_000) }])
  await until(async () => (await fetchRecords(client, name, 0, 0))[1]!.offset === 2)
  expect(rangesOf(await a.fetch([], { ...WAIT, maxRecords: 2 }))).toEqual(['0-0x2', '2-2x2'])
  expect(await a.counts([first])).toMatchObject([{ lostCount: 1 }])
})

test('one record costs about its own bytes: plain or compressed, from a file, and when it comes again', async () => {
  const { member, first, client, name } = await newQueue(broker)
  const batch = batchOf(Array.from({ length: 20 }, () => ({ value: randomBytes(1000) })))
  for (const each of [batch, compressedBatch(batch, Codec.Gzip, crc32c)]) await produceBatch(client, name, 0, each)
  await broker.restart(COMPACTING)
  const a = await member('a', broker.port)
  const fetched = []
  for (let i = 0; i < 40; i++) fetched.push(await a.fetch([first], { ...WAIT, maxRecords: 1, isExact: true }))
  fetched.push(await a.fetch([acknowledged(first, 7, 7, Release)], WAIT))
  expect(fetched.flatMap(recordsOf).map(({ offset }) => offset)).toEqual([...Array(40).keys(), 7])
  expect(Math.max(...fetched.map(({ partitions }) => partitions[0]!.batches.length))).toBeLessThan(1100)
})

test('a reset takes effect although the session of an earlier member is still open', async () => {
  const { member, first, produce, initialize } = await newQueue(broker)
  await produce(3)
  const a = await member('a')
  await a.acknowledge(allOf(await a.fetch([first], WAIT), Accept))
  await initialize(2, 1)
  expect(rangesOf(await (await member('b')).fetch([first], WAIT))).toEqual(['1-2'])
})

test('a backoff goes on through a restart', async () => {
  const { member, first, produce } = await newQueue(broker, { group: { 'millrace.share.retry.backoff.ms': 1500 } })
  await produce(1)
  const a = await member('a')
  await a.acknowledge(allOf(await a.fetch([first], WAIT), Release))
  const dueMs = Date.now() + 1500
  await broker.restart(COMPACTING)
  const b = await member('b', broker.port)
  await until(() => Date.now() > dueMs)
  expect(rangesOf(await b.fetch([first], { maxWaitMs: 1400 }))).toEqual(['0-0x2'])
})
