// The main work of a broker, a little of each kind, so that it makes the system calls of each.
import { readdirSync } from 'node:fs'
import { join } from 'node:path'
import { expect } from 'vitest'
import { compressedBatch } from '../../../src/base/compression/record-batches.ts'
import { crc32c } from '../../../src/base/lib/crc32c.ts'
import { Codec } from '../../../src/base/model/codec.ts'
import { newQueue, WAIT } from '../../groups/share-fetch/queues.ts'
import { batchOf, recordsIn } from '../../kit/batches.ts'
import { Client, createTopic, deleteTopic, fetch, produce, produceSilently, readAll } from '../../kit/client.ts'
import * as groups from '../../kit/group-client.ts'
import { send } from '../../kit/http.ts'
import { runToEnd } from '../../kit/run.ts'
import { allOf, recordsOf } from '../../kit/share-client.ts'
import { endTransaction, initProducer, readCommitted, write } from '../../kit/transaction-client.ts'
import { retry, until } from '../../kit/until.ts'

const PARTITIONS = [0, 1, 2, 3]
const ACCEPT = 1
const KEPT = { 'retention.ms': -1 }
/** A response of this size is sent from the file, where a small one is copied. */
const LARGE = 'x'.repeat(600_000)
/** With two large values in a segment of the smallest size, it rolls. */
const SMALL_SEGMENTS = { 'segment.bytes': 1 << 20 }
const ORDERS = ['acks=0', 'acks=1', LARGE, LARGE]

export async function produceAndFetch(client: Client): Promise<void> {
  await create(client, 'orders', { ...KEPT, ...SMALL_SEGMENTS }, PARTITIONS.length)
  for (const partition of PARTITIONS) {
    produceSilently(client, 'orders', partition, batchOf(['acks=0']))
    await append(client, 'orders', batchOf(['acks=1']), partition, 1)
    await append(client, 'orders', batchOf([LARGE]), partition)
    await append(client, 'orders', batchOf([LARGE]), partition)
  }
  await fetchOrders(client)
}

export async function fetchOrders(client: Client): Promise<void> {
  for (const partition of PARTITIONS) {
    // A broker that has just started may not lead the partition yet.
    expect(await retry(() => readAll(client, 'orders', partition))).toEqual(ORDERS)
  }
}

/** The topic stores its batches uncompressed, so the broker must decompress each. */
export async function produceCompressed(client: Client): Promise<void> {
  await create(client, 'codecs', { ...KEPT, 'compression.type': 'uncompressed' })
  for (const [name, codec] of Object.entries(Codec)) {
    const batch = batchOf([name])
    await append(client, 'codecs', codec === Codec.None ? batch : compressedBatch(batch, codec, crc32c))
  }
  expect(await readAll(client, 'codecs', 0)).toEqual(Object.keys(Codec))
}

export async function consumeInGroup(client: Client): Promise<void> {
  const member = await retry(async () => {
    await groups.findCoordinators(client, ['readers'])
    const joined = await groups.join(client, 'readers')
    expect(joined.errorCode).toBe(0)
    return joined
  })
  await groups.sync(client, 'readers', member, { [member.memberId]: 'all' })
  expect(await groups.commit(client, 'readers', 'orders', { 0: 2 }, member)).toEqual([0])
  expect(await groups.leave(client, 'readers', member.memberId)).toBe(0)
}

export async function commitTransaction(client: Client): Promise<void> {
  await create(client, 'payments', KEPT)
  const producer = await initProducer(client, 'payer')
  expect(await write(client, producer, 'payments', [[0, 'paid']])).toEqual([0])
  expect((await endTransaction(client, producer, true)).errorCode).toBe(0)
  await until(async () => (await readCommitted(client, 'payments', 0)).includes('paid'))
}

export async function workOffQueue(port: number): Promise<void> {
  const queue = await newQueue({ port })
  await queue.produce(3)
  const worker = await queue.member('worker')
  const fetched = await worker.fetch(queue.partitions, WAIT)
  expect(recordsOf(fetched)).toHaveLength(3)
  await worker.acknowledge(allOf(fetched, ACCEPT))
  await until(async () => (await queue.storedStart()) === 3)
}

export async function compact(client: Client): Promise<void> {
  await create(client, 'prices', { ...SMALL_SEGMENTS, 'cleanup.policy': 'compact', 'min.cleanable.dirty.ratio': 0 })
  for (let count = 0; count < 3; count++) await append(client, 'prices', batchOf([{ key: 'tea', value: LARGE }]))
  await until(async () => recordsIn((await fetch(client, 'prices', 0, 0)).bytes)[0]?.offset === 1)
}

/** The records of `batchOf` are older than the default retention. */
export async function expire(client: Client): Promise<void> {
  await create(client, 'clicks', {})
  await append(client, 'clicks', batchOf(['old']))
  await until(async () => (await fetch(client, 'clicks', 0, 1)).logStartOffset === 1)
}

export async function removeTopic(client: Client, data: string): Promise<void> {
  const hasFolder = () => readdirSync(data).some((name) => name.startsWith('prices-'))
  expect(hasFolder()).toBe(true)
  expect(await deleteTopic(client, 'prices')).toBe(0)
  await until(() => !hasFolder())
}

export async function useTls(port: number, ca: string): Promise<void> {
  const client = await Client.connectTls(port, { ca })
  await append(client, 'payments', batchOf(['encrypted']))
  await fetchOrders(client)
  client.close()
}

/** The console has a thread of its own, which its first page starts. */
export async function useHttp(port: number): Promise<void> {
  for (const path of ['/metrics', '/healthz', '/console/'])
    expect((await send(port, path)).status, path).toBeLessThan(400)
}

/** Drops the segments of `orders` from the page cache. */
export async function evictOrders(data: string): Promise<void> {
  const evict = ['dd', 'if={}', 'iflag=nocache', 'count=0', 'status=none']
  const evicted = await runToEnd(['find', data, '-path', join(data, 'orders-*.log'), '-exec', ...evict, ';', '-print'])
  expect(evicted).not.toBe('')
}

async function create(client: Client, topic: string, configs: Record<string, string | number>, partitions = 1) {
  expect((await createTopic(client, topic, partitions, configs)).errorCode).toBe(0)
}

async function append(client: Client, topic: string, batch: Uint8Array, partition = 0, acks = -1): Promise<void> {
  expect((await produce(client, topic, partition, batch, { acks })).errorCode).toBe(0)
}
