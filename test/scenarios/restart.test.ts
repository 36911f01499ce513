// Data survives a stop, a crash and another number of shards. A deleted topic leaves none behind.
import { readdir } from 'node:fs/promises'
import { afterEach, describe, expect, test } from 'vitest'
import { ErrorCode } from '../../src/base/model/error-codes.ts'
import { batchOf } from '../kit/batches.ts'
import {
  type Client,
  createTopic,
  deleteTopic,
  fetch,
  fetchAll,
  metadata,
  offsetAt,
  produce,
  produceAll,
  readAll,
} from '../kit/client.ts'
import { TestBroker } from '../kit/test-broker.ts'

let broker: TestBroker
afterEach(() => broker.destroy())

const SMALL_JOURNAL = { 'millrace.journal.bytes': 8 << 20, 'message.max.bytes': 900_000 }
const PARTITIONS = [0, 1, 2, 3, 4]
/** A topic is created this many times under one name. */
const INCARNATIONS = 3

/** Produces batches of an idempotent producer, with timestamps that rise over all rounds. */
async function produceRound(client: Client, topic: string, round: number): Promise<void> {
  const responses = await produceAll(
    client,
    topic,
    PARTITIONS.map((partition) => [partition, batchOfRound(partition, round)] as const),
  )
  expect(responses.map(({ errorCode, baseOffset }) => [errorCode, baseOffset])).toEqual(
    PARTITIONS.map(() => [0, round * 3]),
  )
}

function batchOfRound(partition: number, round: number): Buffer {
  const records = [0, 1, 2].map((i) => ({
    value: `${partition}/${round * 3 + i}${round % 4 === 3 ? 'x'.repeat(3000) : ''}`,
    timestampMs: 1_000_000 + round * 1000 + i,
  }))
  return batchOf(records, { producerId: 900 + partition, producerEpoch: 1, baseSequence: round * 3 })
}

async function checkRounds(client: Client, topic: string, rounds: number): Promise<void> {
  for (const partition of PARTITIONS) {
    const values = await readAll(client, topic, partition, { partitionMaxBytes: 10_000 })
    expect(values.map((value) => value.replace(/x+$/, ''))).toEqual(
      Array.from({ length: rounds * 3 }, (_, i) => `${partition}/${i}`),
    )
    for (const round of [0, Math.floor(rounds / 2), rounds - 1]) {
      const found = await offsetAt(client, topic, partition, 1_000_000 + round * 1000 + 1)
      expect([found.offset, found.timestamp]).toEqual([round * 3 + 1, 1_000_000 + round * 1000 + 1])
    }
    expect((await offsetAt(client, topic, partition, -3)).offset).toBe(rounds * 3 - 1)
    // A retry of the last batch is still deduplicated.
    const retried = await produce(client, topic, partition, batchOfRound(partition, rounds - 1))
    expect([retried.errorCode, retried.baseOffset]).toEqual([0, (rounds - 1) * 3])
  }
}

describe.each(['stop', 'crash'] as const)('after a %s', (ending) => {
  test('with 3, then 1, then 2 shards, everything is there', async () => {
    broker = await TestBroker.start({ 'millrace.shards': 3 })
    let client = await broker.connect()
    // Each partition gets several segments, and each segment several index entries.
    const configs = { 'segment.ms': 5000, 'index.interval.bytes': 1000 }
    expect((await createTopic(client, 'kept', PARTITIONS.length, configs)).errorCode).toBe(0)
    let rounds = 0
    for (const shards of [1, 2, 2]) {
      for (let i = 0; i < 12; i++) await produceRound(client, 'kept', rounds++)
      await broker[ending]()
      await broker.start({ 'millrace.shards': shards })
      client = await broker.connect()
      await checkRounds(client, 'kept', rounds)
    }
    const left = (await readdir(broker.directory)).filter((name) => /^millrace-shard-[2-9]/.test(name))
    expect(left).toEqual([])
  })
})

test.each(['stop', 'crash'] as const)('batches that are too long for the journal survive a %s', async (ending) => {
  const settings = { 'millrace.shards': 2, ...SMALL_JOURNAL }
  broker = await TestBroker.start(settings)
  let client = await broker.connect()
  await createTopic(client, 'long', PARTITIONS.length, { 'max.message.bytes': 4_000_000 })
  const values = ['before', 'x'.repeat(3_000_000), 'after']
  for (const partition of PARTITIONS) {
    for (const value of values) expect((await produce(client, 'long', partition, batchOf([value]))).errorCode).toBe(0)
  }
  await broker[ending]()
  await broker.start(settings)
  client = await broker.connect()
  for (const partition of PARTITIONS) expect(await readAll(client, 'long', partition)).toEqual(values)
  expect((await produce(client, 'long', 0, batchOf([values[1]!]))).errorCode).toBe(0)
})

test('with many partitions, a stop leaves the small ones in the journals if millrace.stop.drains.max allows it', async () => {
  broker = await TestBroker.start({ 'millrace.shards': 2, 'millrace.stop.drains.max': 4 })
  let client = await broker.connect()
  await createTopic(client, 'many', 20)
  const partitions = Array.from({ length: 20 }, (_, partition) => partition)
  const produceEach = (name: string) =>
    produceAll(
      client,
      'many',
      partitions.map((partition) => [partition, batchOf([`${name} ${partition}`])] as const),
    )
  const large = 'l'.repeat(100_000)
  await produce(client, 'many', 7, batchOf([large]))
  await produceEach('first')
  await broker.stop()
  const first = await readdir(broker.directory)
  expect(first.filter((name) => name.startsWith('many-'))).toEqual(['many-7'])
  // With this file, Apache Kafka would take the directory for complete.
  expect(first).not.toContain('.kafka_cleanshutdown')

  await broker.start({ 'millrace.shards': 3, 'millrace.stop.drains.max': -1 })
  client = await broker.connect()
  await produceEach('second')
  await broker.restart()
  client = await broker.connect()
  for (const partition of partitions) {
    const values = [`first ${partition}`, `second ${partition}`]
    expect(await readAll(client, 'many', partition)).toEqual(partition === 7 ? [large, ...values] : values)
  }
  await broker.stop()
  const last = await readdir(broker.directory)
  expect(last.filter((name) => name.startsWith('many-'))).toHaveLength(20)
  expect(last).toContain('.kafka_cleanshutdown')
})

test('a crash after the journal has wrapped several times loses nothing', async () => {
  broker = await TestBroker.start({ 'millrace.shards': 2, ...SMALL_JOURNAL })
  let client = await broker.connect()
  await createTopic(client, 'around', 2)
  const value = 'v'.repeat(200_000)
  let count = 0
  for (let crash = 0; crash < 2; crash++) {
    for (let i = 0; i < 50; i++) {
      const produced = [0, 1].map((partition) => produce(client, 'around', partition, batchOf([`${count}:${value}`])))
      for (const { errorCode, baseOffset } of await Promise.all(produced))
        expect([errorCode, baseOffset]).toEqual([0, count])
      count++
    }
    await broker.crash()
    await broker.start({ 'millrace.shards': 2, ...SMALL_JOURNAL })
    client = await broker.connect()
    for (const partition of [0, 1]) {
      const values = await readAll(client, 'around', partition)
      expect(values.map((each) => each.slice(0, each.indexOf(':')))).toEqual(
        Array.from({ length: count }, (_, i) => `${i}`),
      )
    }
  }
})

describe.each([1, 3])('deletion with %i shards', (shards) => {
  test('a waiting fetch gets an error, and the name is free for another topic', async () => {
    broker = await TestBroker.start({ 'millrace.shards': shards })
    const [client, reader] = await broker.connectMany(2)
    const large = 'l'.repeat(700_000)
    for (let incarnation = 0; incarnation < INCARNATIONS; incarnation++) {
      const { errorCode } = await createTopic(client!, 'phoenix', 3)
      expect(errorCode).toBe(0)
      // This is enough to be drained to a file, in each incarnation.
      for (const i of [0, 1, 2]) {
        const produced = [0, 1, 2].map((partition) =>
          produce(client!, 'phoenix', partition, batchOf([`${incarnation}.${i}`, large])),
        )
        expect((await Promise.all(produced)).map((each) => each.baseOffset)).toEqual([2 * i, 2 * i, 2 * i])
      }
      for (const partition of [0, 1, 2]) {
        const values = await readAll(client!, 'phoenix', partition)
        expect(values.filter((value) => value !== large)).toEqual([
          `${incarnation}.0`,
          `${incarnation}.1`,
          `${incarnation}.2`,
        ])
      }
      if (incarnation === INCARNATIONS - 1) break
      const offsets = [0, 1, 2].map((partition) => [partition, 6] as const)
      const waiting = fetchAll(reader!, 'phoenix', offsets, { maxWaitMs: 25_000 })
      expect(await deleteTopic(client!, 'phoenix')).toBe(0)
      // The shards learn of the deletion one after another. One that still knows the topic can only report that it has
      // no leader.
      const errors = (await waiting).partitions.map(({ errorCode: error }) => error).filter((error) => error !== 0)
      expect(errors).not.toEqual([])
      expect([ErrorCode.UnknownTopicOrPartition, ErrorCode.NotLeaderOrFollower]).toEqual(expect.arrayContaining(errors))
    }
    await broker.restart({ 'millrace.shards': shards })
    const again = await broker.connect()
    for (const partition of [0, 1, 2]) {
      const values = await readAll(again, 'phoenix', partition)
      expect(values.filter((value) => value !== large)).toEqual([0, 1, 2].map((i) => `${INCARNATIONS - 1}.${i}`))
    }
    expect((await readdir(broker.directory)).filter((name) => name.startsWith('phoenix'))).toHaveLength(3)
  })

  test('topics with names of the greatest length are created and deleted while others are drained', async () => {
    broker = await TestBroker.start({ 'millrace.shards': shards, ...SMALL_JOURNAL })
    const [client, other] = await broker.connectMany(2)
    await createTopic(client!, 'steady', 3)
    const value = 's'.repeat(250_000)
    // This load keeps checkpoints going.
    const steady = (async () => {
      for (let i = 0; i < 60; i++) await produce(other!, 'steady', i % 3, batchOf([value]))
    })()
    for (let i = 0; i < 12; i++) {
      const name = `${'n'.repeat(247)}${i % 10}${i % 2}`
      expect((await createTopic(client!, name, 3)).errorCode).toBe(0)
      const produced = [0, 1, 2].map((partition) => produce(client!, name, partition, batchOf([value, value, value])))
      expect((await Promise.all(produced)).map(({ errorCode }) => errorCode)).toEqual([0, 0, 0])
      await deleteTopic(client!, name)
    }
    await steady
    expect((await metadata(client!, ['steady'])).topics[0]!.errorCode).toBe(0)
    expect((await fetch(client!, 'steady', 0, 0)).highWatermark).toBe(20)
    expect(broker.failure).toBeNull()
  })
})

test('a retry after the crash of an unclean start is not appended twice', async () => {
  broker = await TestBroker.start({ 'millrace.shards': 2 })
  const client = await broker.connect()
  await createTopic(client, 'twice', 2)
  const batch = (partition: number) => batchOf([`p${partition}`], { producerId: 5, producerEpoch: 0, baseSequence: 0 })
  for (const partition of [0, 1]) await produce(client, 'twice', partition, batch(partition))
  for (const shards of [1, 3]) {
    await broker.crash()
    await broker.start({ 'millrace.shards': shards })
    const again = await broker.connect()
    for (const partition of [0, 1]) {
      expect((await produce(again, 'twice', partition, batch(partition))).baseOffset).toBe(0)
      expect(await readAll(again, 'twice', partition)).toEqual([`p${partition}`])
    }
  }
})
