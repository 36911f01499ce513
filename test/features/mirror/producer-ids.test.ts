// Producers of two sites meet after a failover, and none of their records is lost or doubled.
import { spawn } from 'node:child_process'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { fileURLToPath } from 'node:url'
import { afterEach, expect, test } from 'vitest'
import { ErrorCode, errorName } from '../../../src/base/model/error-codes.ts'
import { hasJumped, isInSiteRange } from '../../../src/base/model/producer-ids.ts'
import { initProducerIdApi } from '../../../src/base/wire/generated/22-init-producer-id.ts'
import { offsetForLeaderEpochApi } from '../../../src/base/wire/generated/23-offset-for-leader-epoch.ts'
import { decodeProducerSnapshot } from '../../../src/storage/log/segment/producer-snapshot.ts'
import { crc32c } from '../../base/wire/support/crc32c.ts'
import { batchOf } from '../../kit/batches.ts'
import { produce } from '../../kit/client.ts'
import { kafkaCommand, WITH_KAFKA } from '../../kit/kafka.ts'
import { freePort } from '../../kit/ports.ts'
import { Relay } from '../../kit/relay.ts'
import { endTransaction, initProducer, readCommitted, write } from '../../kit/transaction-client.ts'
import { type Site, startSites, stopSites } from './sites.ts'

afterEach(stopSites)

async function newProducerId({ client }: Site): Promise<number> {
  const { errorCode, producerId } = await client.call(initProducerIdApi, {
    transactionalId: null,
    transactionTimeoutMs: 0,
    producerId: -1,
    producerEpoch: -1,
    enable2Pc: false,
    keepPreparedTxn: false,
  })
  expect(errorCode).toBe(ErrorCode.None)
  return producerId
}

/** Resolves to the offset of the batch, or to the name of its error. */
async function send({ client }: Site, value: string, producerId: number, baseSequence: number, producerEpoch = 0) {
  const batch = batchOf([value], { producerId, producerEpoch, baseSequence })
  const { errorCode, baseOffset } = await produce(client, 'orders', 0, batch)
  return errorCode === ErrorCode.None ? baseOffset : errorName(errorCode)
}

test('each site of a chain has ids of its own from the first one on, also after a restart and a reversal', async () => {
  const { east, west, north } = await startSites({ east: {}, west: {}, north: {} })
  const firstIds = await Promise.all([east, west, north].map(newProducerId))
  expect(new Set(firstIds.filter(isInSiteRange)).size).toBe(3)
  await east.create('orders', {}, ['a'])
  await west.ok('mirror start east --topics orders')
  await north.ok('mirror start west --topics orders')
  await west.ok('mirror failover east')
  await east.ok('mirror reverse west')

  const ids = await Promise.all([east, west, north].map(newProducerId))
  expect(ids).toEqual(firstIds.map((id) => id + 1))
  expect(ids.filter(isInSiteRange)).toEqual(ids)
  const [lowest, middle, highest] = ids.toSorted((a, b) => a - b)
  expect(Math.min(middle! - lowest!, highest! - middle!)).toBeGreaterThan(1_000_000)

  await west.broker.crash()
  expect(await newProducerId(await west.start())).toSatisfy(hasJumped)
})

test.each([
  ['an id that both sites had handed out', 0, 'CreateTime'],
  ['such an id and timestamps of the broker', 0, 'LogAppendTime'],
  ['an id of a site range', 2e14, 'CreateTime'],
])('a producer with %s retries a copied batch, and goes on after uncopied ones', async (_, id, timestampType) => {
  const { east, west } = await startSites({ east: {}, west: {} })
  await east.create('orders', { 'message.timestamp.type': timestampType })
  await send(east, 'a', id, 0)
  await send(east, 'b', id, 1)
  await west.ok('mirror start east --topics orders')
  await west.untilRange('orders', 0, 2)
  await west.ok('mirror failover east')

  expect(await send(west, 'other', await newProducerId(west), 0)).toBe(2)
  expect(await send(west, 'b', id, 1)).toBe(1)
  expect(await send(west, 'e', id, 4)).toBe(3)
  expect(await send(west, 'e', id, 4)).toBe(3)
  expect(await west.ok('consume orders --until-end')).toEqual(['a', 'b', 'other', 'e'])
})

test.each([
  ['a promoted topic', 'CreateTime'],
  ['a promoted topic', 'LogAppendTime'],
  ['a topic that was never mirrored', 'CreateTime'],
  ['a topic that was never mirrored', 'LogAppendTime'],
])(
  "a batch is never taken for the retry of another producer's with the same id: %s, %s",
  async (kind, timestampType) => {
    const { east, west } = await startSites({ east: {}, west: {} })
    const isMirrored = kind === 'a promoted topic'
    await (isMirrored ? east : west).create('orders', { 'message.timestamp.type': timestampType })
    await east.create('payments', {})
    await west.ok(`mirror start east --topics ${isMirrored ? 'orders' : 'payments'}`)
    await west.ok('mirror failover east')

    expect(await send(west, 'first', 0, 0)).toBe(0)
    expect(await send(west, 'early', 0, 2), 'one producer keeps its order').toBe('OUT_OF_ORDER_SEQUENCE_NUMBER')
    expect(await send(west, 'second', 0, 0)).toBe(1)
    expect(await send(west, 'second', 0, 0), 'its own retry').toBe(1)
    expect(await send(west, 'third', 0, 0, 1)).toBe(2)
    expect(await send(west, 'fourth', 0, 1)).toBe(3)
    expect(await send(west, 'fifth', 0, 1, 1)).toBe(4)
  },
)

test('nor if the broker compresses both, and they have the same timestamp', async () => {
  const { east, west } = await startSites({ east: {}, west: {} })
  await east.create('orders', { 'compression.type': 'zstd' })
  await west.ok('mirror start east --topics orders')
  await west.ok('mirror failover east')

  expect(await send(west, 'first', 0, 0)).toBe(0)
  expect(await send(west, 'first', 0, 0), 'its own retry').toBe(0)
  expect(await send(west, 'second', 0, 0)).toBe(1)
})

test('nor if the stored one is older than the mirror or a restart, and has the same timestamp', async () => {
  const { east, west } = await startSites({ east: {}, west: {} })
  await west.create('orders', {})
  expect(await send(west, 'first', 0, 0)).toBe(0)
  expect(await send(west, 'third', 1, 0)).toBe(1)
  await east.create('payments', {})
  await west.ok('mirror start east --topics payments')
  expect(await send(west, 'first', 0, 0), 'its own retry').toBe(0)
  expect(await send(west, 'other', 0, 0)).toBe(2)

  await west.broker.stop()
  await west.start()
  expect(await send(west, 'fourth', 1, 0)).toBe(3)
})

test('a producer with a low id goes on with its sequence in a new topic', async () => {
  const { east, west } = await startSites({ east: {}, west: {} })
  await east.create('payments', {})
  await west.ok('mirror start east --topics payments')
  await west.create('orders', {})

  expect(await send(west, 'a', 0, 7), 'a first batch may still come').toBe('NOT_LEADER_OR_FOLLOWER')
  await expect.poll(() => send(west, 'a', 0, 7)).toBe(0)
})

test('a consumer that brings a leader epoch of the source goes on where the copy ended', async () => {
  const { east, west } = await startSites({ east: {}, west: {} })
  await east.create('orders', {}, ['a'])
  await west.ok('mirror start east --topics orders')
  await west.untilRange('orders', 0, 1)
  await west.broker.stop()
  await west.start()
  await east.write('orders', ['b'])
  await west.untilRange('orders', 0, 2)
  await west.ok('mirror promote east')
  await west.write('orders', ['c'])

  for (const leaderEpoch of [0, 50]) {
    const topics = [{ topic: 'orders', partitions: [{ partition: 0, currentLeaderEpoch: -1, leaderEpoch }] }]
    const response = await west.client.call(offsetForLeaderEpochApi, { replicaId: -1, topics })
    expect(response.topics[0]!.partitions[0], `epoch ${leaderEpoch}`).toMatchObject({ errorCode: 0, endOffset: 2 })
  }
})

test("a transactional id gives up its old producer id, and the other site's producer is refused", async () => {
  const { east, west } = await startSites({ east: {}, west: {} })
  // After this mark, both sites hand out the same low ids, as clusters do that have counted from 0.
  for (const site of [east, west]) {
    await site.broker.stop()
    writeFileSync(join(site.broker.directory, 'millrace.producer-ids'), '1\n')
    await site.start()
  }
  const survivor = await initProducer(east.client, 'checkout')
  expect(await initProducer(west.client, 'checkout')).toEqual(survivor)
  await east.create('orders', {})
  await west.ok('mirror start east --topics orders')
  await west.ok('mirror failover east')

  const successor = await initProducer(west.client, 'checkout')
  expect(isInSiteRange(successor.producerId)).toBe(true)
  expect(await write(west.client, survivor, 'orders', [[0, 'east']])).toEqual([ErrorCode.InvalidProducerIdMapping])
  expect(await write(west.client, successor, 'orders', [[0, 'west']])).toEqual([ErrorCode.None])
  await endTransaction(west.client, successor, true)
  await expect.poll(() => readCommitted(west.client, 'orders', 0)).toEqual(['west'])
})

test('the snapshot that Apache Kafka would load after a promotion has no copied producer', async () => {
  const { east, west } = await startSites({ east: {}, west: {} })
  const producersAtStop = async () => {
    await west.broker.stop()
    const path = join(west.broker.directory, 'orders-0', `${'1'.padStart(20, '0')}.snapshot`)
    return Array.from(decodeProducerSnapshot(readFileSync(path), path, crc32c), ({ producerId }) => producerId)
  }
  await east.create('orders', {})
  await send(east, 'a', 7, 0)
  await west.ok('mirror start east --topics orders')
  await west.untilRange('orders', 0, 1)
  expect(await producersAtStop()).toEqual([7])

  await (await west.start()).ok('mirror failover east')
  expect(await producersAtStop()).toEqual([])
})

test(
  "Java's producers of both sites, with one id, outlive a failover that cuts off an acknowledgement",
  WITH_KAFKA,
  async ({ onTestFinished }) => {
    // Clients reach the first site only through the relay, and the mirror reaches it directly.
    const clientPort = await freePort()
    const mirrorPort = await freePort()
    const relay = await Relay.to(clientPort)
    onTestFinished(() => relay.close())
    const { east, west } = await startSites({
      east: {
        listeners: `PLAINTEXT://127.0.0.1:${mirrorPort},CLIENTS://127.0.0.1:${clientPort}`,
        'advertised.listeners': `PLAINTEXT://127.0.0.1:${mirrorPort},CLIENTS://${relay.address}`,
        'listener.security.protocol.map': 'PLAINTEXT:PLAINTEXT,CLIENTS:PLAINTEXT',
      },
      west: { 'millrace.mirror.source.east.bootstrap.servers': `127.0.0.1:${mirrorPort}` },
    })
    const [program, ...words] = kafkaCommand(fileURLToPath(new URL('Producers.java', import.meta.url)), [])
    const java = spawn(program!, words, { stdio: ['pipe', 'pipe', 'ignore'] })
    onTestFinished(() => void java.kill('SIGKILL'))
    const results = createInterface(java.stdout)[Symbol.asyncIterator]()
    const sent: string[] = []
    const begin = (producer: string, value: string) => {
      sent.push(value)
      java.stdin.write(`send ${producer} orders ${value}\n`)
    }
    const finish = async () => expect((await results.next()).value).toBe(`stored ${sent.at(-1)}`)

    await east.create('orders', {})
    java.stdin.write(`open survivor ${relay.address}\nopen resident 127.0.0.1:${west.broker.port}\n`)
    begin('survivor', 'before')
    await finish()
    // Both have the id 0 now, because the second site has no mirror yet.
    await west.create('local', {})
    java.stdin.write('send resident local hello\n')
    expect((await results.next()).value).toBe('stored hello')
    await west.ok('mirror start east --topics orders')

    relay.dropsResponses = true
    begin('survivor', 'unacknowledged')
    await west.untilRange('orders', 0, 2)
    await east.broker.crash()
    await west.ok('mirror failover east')
    relay.target = west.broker.port
    relay.dropsResponses = false
    relay.disconnect()
    await finish()

    java.stdin.write(`open newcomer ${relay.address}\n`)
    for (let round = 0; round < 5; round++) {
      for (const producer of ['resident', 'survivor', 'newcomer']) {
        begin(producer, `${producer}-${round}`)
        await finish()
      }
    }
    expect(await west.ok('consume orders --until-end')).toEqual(sent)

    // The two producers also share their id in a topic that was never mirrored.
    const local = ['hello']
    for (const producer of ['survivor', 'resident', 'survivor', 'resident']) {
      local.push(`${producer}-${local.length}`)
      java.stdin.write(`send ${producer} local ${local.at(-1)}\n`)
      expect((await results.next()).value).toBe(`stored ${local.at(-1)}`)
    }
    expect(await west.ok('consume local --until-end')).toEqual(local)
  },
)
