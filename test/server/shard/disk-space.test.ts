// Tests a shard whose disk runs full: what is rejected, what continues, and that free space is all it needs to recover.
import { beforeEach, expect, test } from 'vitest'
import { DiskError } from '../../../src/base/lib/env.ts'
import { ErrorCode } from '../../../src/base/model/error-codes.ts'
import { LogStartCheckpoint } from '../../../src/storage/shard-storage/disk/log-start-checkpoint.ts'
import { configRecord, partitionRecord, topicRecord, uuid } from '../../cluster/metadata/records.ts'
import { FakeDisk } from '../../cluster/raft/fake-disk.ts'
import { batchOf } from '../../kit/batches.ts'
import { SmallNode } from '../../simulation/small-node.ts'

const JOURNAL_BYTES = 16 << 20
/** A journal, and a quarter of it for what draining it takes beside records. */
const RESERVE_BYTES = 20 << 20
const CHECK_MS = 1000

let node: SmallNode

beforeEach(async () => {
  const records = [
    topicRecord('journaled', 1),
    partitionRecord(1, 0),
    topicRecord('direct', 2),
    configRecord('direct', 'millrace.durability', 'os'),
    partitionRecord(2, 0),
  ]
  node = new SmallNode(new FakeDisk(), 1, 1, JOURNAL_BYTES, { offset: 10, epoch: 1, records })
  await node.start()
})

/** The error codes of an append to each topic. */
async function append(): Promise<number[]> {
  const results = ['journaled', 'direct'].map((topic) => node.append(0, topic, 0, batchOf(['v'])))
  return (await node.settle(Promise.all(results))).map(({ error }) => error)
}

async function look(): Promise<void> {
  await node.pass(CHECK_MS)
  await node.tick()
}

test('records are rejected while only the reserve is free, and accepted again afterwards', async () => {
  const taken = [ErrorCode.None, ErrorCode.None]
  const refused = [ErrorCode.KafkaStorageError, ErrorCode.KafkaStorageError]
  node.disk.bytesFree = RESERVE_BYTES
  expect(await append()).toEqual(taken)
  await look()
  expect(await append()).toEqual(taken)
  node.disk.bytesFree = RESERVE_BYTES - 1
  await look()
  // While nothing was appended nobody has looked.
  expect(await append()).toEqual(taken)
  await look()
  expect(await append()).toEqual(refused)
  expect(node.shards[0]!.reports.isDiskFull).toBe(true)
  // Work that frees space continues.
  expect((await node.settle(node.deleteBefore(0, 'journaled', 0, 1))).error).toBe(ErrorCode.None)
  expect(node.logOf('journaled', 0).logStartOffset).toBe(1)
  node.disk.bytesFree = RESERVE_BYTES
  expect(node.shards[0]!.nextDeadlineMs()).toBeLessThan(Number.POSITIVE_INFINITY)
  await look()
  expect(await append()).toEqual(taken)
  expect(['journaled', 'direct'].map((topic) => node.logOf(topic, 0).endOffset)).toEqual([4, 4])
})

test('a failed disk acknowledges nothing more', async () => {
  // Its queue says EIO then.
  for (const file of node.disk.files) file.isClosed ||= file.path.includes('.journal-')
  let results = 0
  const send = () => {
    for (const topic of ['journaled', 'direct']) {
      node.append(0, topic, 0, batchOf(['lost'])).then(() => results++)
    }
  }
  send()
  await expect(node.settle(new Promise(() => undefined))).rejects.toThrow(DiskError)
  node.failure = null
  const resultsBefore = results
  send()
  for (let ticks = 0; ticks < 20; ticks++) await node.tick()
  expect(node.logOf('journaled', 0).highWatermark).toBe(0)
  expect(results).toBe(resultsBefore)
  // The failure is reported only once.
  expect(node.failure).toBe(null)
})

test('a deleted topic gives its room before anything is written about that', async () => {
  const { disk } = node
  const metadata = { offset: 10, epoch: 1, records: [topicRecord('t', 1), partitionRecord(1, 0)] }
  const startRun = async (run: number) => {
    const starts = await LogStartCheckpoint.open(disk, 'data', () => uuid(1))
    const next = new SmallNode(disk, 1, run, JOURNAL_BYTES, metadata, starts)
    await next.start()
    return next
  }
  const first = await startRun(2)
  await first.settle(first.append(0, 't', 0, batchOf(['gone', 'there'])))
  await first.settle(first.deleteBefore(0, 't', 0, 1))
  await first.close()
  const second = await startRun(3)
  expect(second.logOf('t', 0).checkpoint.logStart).toBe(1)
  let hasRoom = false
  disk.fault = (operation, path) => {
    hasRoom ||= operation === 'remove' && path === 'data/t-0/00000000000000000000.log'
    return hasRoom || operation === 'remove' ? null : 'ENOSPC'
  }
  second.shards[0]!.applyMetadata({ offset: 11, epoch: 1, records: [{ type: 'RemoveTopicRecord', topicId: uuid(1) }] })
  for (let ticks = 0; ticks < 100; ticks++) await second.tick()
  expect((await disk.list('data')).filter((name) => name.startsWith('t-0'))).toEqual([])
  expect((await LogStartCheckpoint.open(disk, 'data', () => uuid(1))).starts).toEqual([])
})

test.each([
  ['a write of a topic that is written directly', 'direct'],
  ['retention, which has to write before it deletes', 'journaled'],
])('a stop does not wait for room, whatever else does: %s', async (_, topic) => {
  const { disk } = node
  const records = [
    topicRecord('journaled', 1),
    partitionRecord(1, 0),
    configRecord('journaled', 'retention.ms', '1'),
    topicRecord('direct', 2),
    configRecord('direct', 'millrace.durability', 'os'),
    partitionRecord(2, 0),
  ]
  const metadata = { offset: 10, epoch: 1, records }
  const next = new SmallNode(disk, 1, 2, JOURNAL_BYTES, metadata, null, [`log.initial.task.delay.ms=${CHECK_MS}`])
  await next.start()
  disk.fault = (_operation, path) => (path.includes(`${topic}-0`) ? 'ENOSPC' : null)
  next.append(0, topic, 0, batchOf(['v']), 1)
  for (let ticks = 0; ticks < 20; ticks++) await next.tick()
  await next.pass(CHECK_MS)
  for (let ticks = 0; ticks < 20; ticks++) await next.tick()
  expect(next.shards[0]!.reports.isDiskFull).toBe(true)
  await expect(next.close()).rejects.toThrow(DiskError)
})

test('what expires makes room, though what is in memory only has expired before and waits for some', async () => {
  const { disk } = node
  const records = [
    topicRecord('little', 1),
    configRecord('little', 'retention.ms', '10'),
    partitionRecord(1, 0),
    topicRecord('large', 2),
    configRecord('large', 'retention.ms', `${10 * CHECK_MS}`),
    partitionRecord(2, 0),
  ]
  const overrides = [`log.initial.task.delay.ms=${CHECK_MS}`, `log.retention.check.interval.ms=${CHECK_MS}`]
  const next = new SmallNode(disk, 1, 2, JOURNAL_BYTES, { offset: 10, epoch: 1, records }, null, overrides)
  await next.start()
  await next.settle(next.append(0, 'large', 0, batchOf(['v'])))
  next.shards[0]!.relieve()
  for (let ticks = 0; ticks < 20; ticks++) await next.tick()
  expect(next.logOf('large', 0).tail).toBeNull()
  await next.settle(next.append(0, 'little', 0, batchOf(['v'])))
  let hasRoom = false
  disk.fault = (operation, path) => {
    hasRoom ||= operation === 'remove' && path.startsWith('data/large-0/')
    // The journals' files are there in full.
    return hasRoom || operation === 'remove' || path.includes('.journal-') ? null : 'ENOSPC'
  }
  await next.pass(CHECK_MS)
  for (let ticks = 0; ticks < 100; ticks++) await next.tick()
  expect([next.shards[0]!.reports.isDiskFull, next.logOf('little', 0).logStartOffset]).toEqual([true, 0])
  await next.pass(10 * CHECK_MS)
  for (let ticks = 0; ticks < 200; ticks++) await next.tick()
  expect(['large', 'little'].map((topic) => next.logOf(topic, 0).logStartOffset)).toEqual([1, 1])
})
