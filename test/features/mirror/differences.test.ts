// A source that differs from its mirror stops the partition in words, and nothing is truncated unasked.
import { cpSync, rmSync } from 'node:fs'
import { afterEach, expect, test } from 'vitest'
import { TRANSACTIONAL } from '../../../src/base/wire/record-batch.ts'
import { batchOf } from '../../kit/batches.ts'
import { deleteRecords, deleteTopic, produce } from '../../kit/client.ts'
import type { NodeSettings } from '../../kit/settings.ts'
import { endTransaction, initProducer, readCommitted, whenComplete, write } from '../../kit/transaction-client.ts'
import { startSites, stopSites } from './sites.ts'

afterEach(stopSites)

const CLEANING = { 'log.cleaner.backoff.ms': 20, 'log.initial.task.delay.ms': 0, 'log.retention.check.interval.ms': 20 }

async function mirrored(settings: NodeSettings = {}, configs = {}) {
  const { east, west } = await startSites({ east: {}, west: { 'millrace.http.listener': '127.0.0.1:0', ...settings } })
  await east.create('orders', configs, ['a'], ['b'])
  await west.ok('mirror start east --topics orders')
  await west.untilRange('orders', 0, 2)
  return { east, west }
}

test.each([
  [[['x'], ['y'], ['z']], /has another batch at offset 3/],
  [[], /the source ends at offset 2, before this log's 4/],
])('a source that has lost records, and then got %j, stops the partition', async (later, reason) => {
  const { east, west } = await mirrored()
  const { directory } = east.broker
  const backup = `${east.broker.directory}.backup`
  await east.broker.stop()
  cpSync(directory, backup, { recursive: true })
  await (await east.start()).write('orders', ['c'], ['d'])
  await west.untilRange('orders', 0, 4)
  await Promise.all([east.broker.stop(), west.broker.stop()])
  rmSync(directory, { recursive: true })
  cpSync(backup, directory, { recursive: true })
  rmSync(backup, { recursive: true })
  await (await east.start()).write('orders', ...later)
  await (await west.start()).untilStatus(reason)
  expect(await west.run('status')).toEqual(
    expect.arrayContaining(['exit 1', expect.stringContaining('mirror east: orders-0 is stopped')]),
  )
  expect(await west.broker.metrics('millrace_mirror_stopped_partitions')).toEqual([1])
  for (const command of ['resume', 'promote']) expect((await west.run(`mirror ${command} east`)).join()).toMatch(reason)
  expect(await west.ok('consume orders --until-end')).toEqual(['a', 'b', 'c', 'd'])
  expect(await west.ok('mirror resume east --discard')).toContain('discarded orders-0: 4 offsets before 4')
  await expect.poll(() => west.batches('orders')).toEqual(await east.batches('orders'))
})

test('retention that overtakes the mirror is reported, and skipped only by choice', async () => {
  const { east, west } = await mirrored()
  await west.ok('mirror pause east')
  await east.write('orders', ['c'], ['d'], ['e'])
  await deleteRecords(east.client, 'orders', [[0, 4]])
  expect((await west.run('mirror resume east')).join()).toMatch(
    /exit 1.*orders-0 is stopped: the source deleted offsets 2 to 3/,
  )
  expect(await west.range('orders')).toEqual([0, 2])
  await west.run('mirror start east --skip-deleted')
  await west.ok('mirror resume east')
  await west.untilRange('orders', 4, 5)
  await west.untilStatus(/exit 1.*orders-0: the source deleted offsets 2 to 3/s)
  await west.ok('mirror resume east')
  await west.ok('mirror status')
})

test('a gap in a partition that was empty is reported, also after a restart and in a partition that was added', async () => {
  const { east, west } = await startSites({ east: {}, west: {} })
  await east.create('orders', {})
  await west.ok('mirror start east --topics orders')
  await west.ok('mirror pause east')
  await expect.poll(async () => (await west.storedState('orders')).keptStarts).toEqual([0])
  await west.broker.crash()

  await east.ok('topic alter orders --partitions 2 --force')
  for (const partition of [0, 1]) {
    for (const value of ['a', 'b']) await east.ok(`produce orders --partition ${partition}`, `${value}\n`)
    await deleteRecords(east.client, 'orders', [[partition, 1]])
  }
  await (await west.start()).run('mirror resume east')
  await west.untilStatus(/orders-0 is stopped: the source deleted offsets 0 to 0/)
  await west.untilStatus(/orders-1 is stopped: the source deleted offsets 0 to 0/)
  await expect.poll(async () => (await west.storedState('orders')).findings).toHaveLength(2)

  await west.ok('mirror resume east --discard')
  await expect.poll(() => west.ok('consume orders --until-end')).toEqual(['b', 'b'])
})

test('an empty topic with fewer partitions is taken over without a gap, wherever the source starts', async () => {
  const { east, west } = await startSites({ east: {}, west: {} })
  await east.ok('topic create orders --partitions 2')
  for (const value of ['a', 'b']) await east.ok('produce orders --partition 1', `${value}\n`)
  await deleteRecords(east.client, 'orders', [[1, 1]])
  await west.create('orders', {})
  await west.ok('mirror start east --topics orders')
  await expect.poll(() => west.range('orders', 1)).toEqual([1, 2])
})

test('records are skipped only once the finding is stored, so that a crash cannot hide the gap', async () => {
  const { east, west } = await mirrored()
  await west.ok('mirror start east --skip-deleted')
  await west.broker.stop()
  await east.write('orders', ['c'], ['d'])
  await deleteRecords(east.client, 'orders', [[0, 3]])
  await (await west.start()).untilRange('orders', 3, 4)
  await west.broker.crash()
  await (await west.start()).untilStatus(/orders-0: the source deleted offsets 2 to 2/)
})

test('a deleted topic leaves its mirror, and a recreated one is reported although its batches are the same', async () => {
  const { east, west } = await mirrored()
  await deleteTopic(east.client, 'orders')
  await west.untilStatus(/orders-0: the source has no such partition/)
  await east.create('orders', {}, ['a'], ['b'], ['new'])
  await west.untilStatus(/orders-0 is stopped: the topic was deleted in the source, and created again/)
  expect(await west.range('orders')).toEqual([0, 2])
  await west.ok('mirror resume east --discard')
  await west.untilRange('orders', 0, 3)
})

test('another cluster at the address is not copied', async () => {
  const { east, west } = await mirrored()
  await east.broker.destroy()
  await (await east.start()).create('orders', {}, ['a'], ['b'], ['foreign'])
  await west.untilStatus(/orders-0: .*address leads to the cluster/)
  expect((await west.run('mirror start east')).join()).toMatch(/exit 1.*but orders mirrors/)
  expect(await west.range('orders')).toEqual([0, 2])
})

test("the log start never passes the source's, also under a new leader, and retention begins with the failover", async () => {
  const { west } = await mirrored(CLEANING, { 'retention.ms': 1 })
  await west.broker.crash()
  await (await west.start()).create('own', { 'retention.ms': 1 }, ['a'])
  await west.untilRange('own', 1, 1)
  expect(await west.range('orders')).toEqual([0, 2])
  await west.ok('mirror failover east')
  await west.untilRange('orders', 2, 2)
})

test('a compacted source is followed across its gaps, and an outage beyond delete.retention.ms is reported', async () => {
  const { east, west } = await startSites({ east: CLEANING, west: {} })
  const keyed = (i: number) => [{ key: 'k', value: `${i}`, timestampMs: Date.now() + 10 * i }]
  await east.create(
    'table',
    { 'cleanup.policy': 'compact', 'segment.ms': 1, 'delete.retention.ms': 0, 'min.cleanable.dirty.ratio': 0 },
    keyed(0),
  )
  await west.ok('mirror start east --topics table')
  await west.ok('mirror pause east')
  await east.write('table', ...[1, 2, 3, 4].map(keyed))
  await expect.poll(() => east.ok('consume table --until-end')).toEqual(['3', '4'])
  await west.ok('mirror resume east')
  await west.untilRange('table', 0, 5)
  await west.untilStatus(
    /table-0: it was behind for longer than delete.retention.ms, and may lack tombstones from offset 1 on/,
  )
})

/** The mirror is paused within a transaction, which then ends. The source's cleaner removes all that it may. */
async function pausedInTransaction(isCommit: boolean) {
  const { east, west } = await startSites({ east: CLEANING, west: {} })
  const configs = { 'cleanup.policy': 'compact', 'segment.ms': 1, 'delete.retention.ms': 0 }
  await east.create('table', { ...configs, 'min.cleanable.dirty.ratio': 0 })
  let timestampMs = Date.now()
  const keyed = (key: string) => {
    timestampMs += 10
    return [{ key, value: key, timestampMs }]
  }
  const begin = async (key: string) => {
    const producer = await initProducer(east.client, 'teller')
    const batch = batchOf(keyed(key), { ...producer, attributes: TRANSACTIONAL, baseSequence: 0 })
    const send = () => produce(east.client, 'table', 0, batch, { transactionalId: 'teller' })
    await expect.poll(async () => (await send()).errorCode).toBe(0)
    return producer
  }

  const first = await begin('first')
  await west.ok('mirror start east --topics table')
  await west.untilRange('table', 0, 1)
  await west.ok('mirror pause east')
  await east.write('table', keyed('filler'))
  await endTransaction(east.client, first, isCommit)
  await endTransaction(east.client, await begin('second'), true)
  await whenComplete(east.client, 'teller')

  // The first transaction is at offset 0, a filler at 1, and the marker at 2.
  const firstOffsets = async () => {
    timestampMs = Math.max(timestampMs, Date.now())
    await east.write('table', keyed('filler'))
    return (await east.batches('table')).map((batch) => Number.parseInt(batch, 10)).filter((offset) => offset < 3)
  }
  await expect.poll(firstOffsets).toEqual(isCommit ? [0, 2] : [])
  return { east, west }
}

test('an aborted record stays aborted when the source has removed its marker during an outage', async () => {
  const { west } = await pausedInTransaction(false)
  await west.run('mirror resume east')
  await west.untilStatus(/table-0 is stopped: .*compacted the transaction of producer \d+ from offset 0 on/)
  expect(await readCommitted(west.client, 'table', 0)).toEqual([])

  await west.ok('mirror resume east --discard')
  await expect.poll(() => west.ok('consume table --until-end')).toContain('second')
  expect(await west.ok('consume table --until-end')).not.toContain('first')
})

test('a transaction that the source still has is completed across the holes of such an outage', async () => {
  const { west } = await pausedInTransaction(true)
  await west.ok('mirror resume east')
  await expect.poll(async () => (await west.ok('consume table --until-end')).slice(0, 2)).toEqual(['first', 'second'])
})

test('a transaction that spans a crash of the source stops nothing, and does not count as hanging', async () => {
  const { east, west } = await mirrored()
  const producer = await initProducer(east.client, 'checkout')
  await write(east.client, producer, 'orders', [[0, 'open']])
  await west.untilRange('orders', 0, 3)
  await east.broker.crash()
  await west.untilStatus(/the source cannot be read/)
  expect(await west.ok('status')).toContainEqual(expect.stringContaining('advice: mirror east'))
  expect(await readCommitted(west.client, 'orders', 0)).toEqual(['a', 'b'])
  await endTransaction((await east.start()).client, producer, true)
  await expect.poll(() => readCommitted(west.client, 'orders', 0)).toEqual(['a', 'b', 'open'])
  await west.untilStatus(/^exit 0/)
})
