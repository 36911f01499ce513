// A record that some replica in the ISR lacks is not committed. Consumers must not get it, whether it is in memory or
// in a file.
import { afterEach, describe, expect, test } from 'vitest'
import { ErrorCode } from '../../../src/base/model/error-codes.ts'
import { OFFSETS_TOPIC } from '../../../src/base/model/ids.ts'
import { LATEST } from '../../../src/base/model/offset-marks.ts'
import type { MetadataRecord } from '../../../src/base/wire/generated/metadata-records.ts'
import { RecordBatchBuilder } from '../../../src/base/wire/record-batch-builder.ts'
import { offsetRecord } from '../../../src/groups/coordinator/groups/group-records.ts'
import type { FetchCall } from '../../../src/server/api/01-fetch.ts'
import { FetchPart } from '../../../src/server/api/fetch-part.ts'
import { HIGH_WATERMARK, LOG_END } from '../../../src/storage/log/read/commit-limit.ts'
import { configRecord, partitionChange, partitionRecord, topicRecord, uuid } from '../../cluster/metadata/records.ts'
import { crc32c } from '../../cluster/raft/crc32c.ts'
import { FakeDisk } from '../../cluster/raft/fake-disk.ts'
import { batchOf } from '../../kit/batches.ts'
import { SmallNode } from '../../simulation/small-node.ts'

const JOURNAL_BYTES = 4 * 32 * 1024
const BATCH = batchOf(['x'])
const METADATA = {
  offset: 10,
  epoch: 1,
  records: [
    topicRecord('journaled', 1),
    partitionRecord(1, 0),
    topicRecord('direct', 2),
    configRecord('direct', 'millrace.durability', 'os'),
    partitionRecord(2, 0),
    topicRecord('replicated', 3),
    partitionRecord(3, 0, { replicas: [1, 2], isr: [1, 2] }),
    topicRecord(OFFSETS_TOPIC, 4),
    partitionRecord(4, 0, { replicas: [1, 2], isr: [1, 2] }),
  ],
}

let node: SmallNode
afterEach(() => node.discard())

async function start(disk = new FakeDisk(), run = 1): Promise<void> {
  node = new SmallNode(disk, 1, run, JOURNAL_BYTES, METADATA)
  await node.start()
}

/** Appends so many batches of one record, within one tick. */
async function append(topic: string, count: number): Promise<void> {
  const results = Array.from({ length: count }, () => node.append(0, topic, 0, BATCH, 1))
  for (const { error } of await node.settle(Promise.all(results))) expect(error).toBe(ErrorCode.None)
}

/** Appends as a coordinator does. */
function appendInternal(topic: string, onAppended: (error: number) => void): void {
  const arena = node.arenas[0]!
  const { produces, routes } = node.shards[0]!
  const offset = arena.allocate(BATCH.length)
  arena.bytes.set(BATCH, offset)
  const caller = { onAppended: (_row: number, error: number) => onAppended(error) }
  produces.appendInternal(caller, 0, routes.topicByName(topic)!.partitions[0]!, offset, BATCH.length, 5000)
}

/** How many batches a reader gets from `offset` on. */
async function fetch(topic: string, offset: number, isolation = HIGH_WATERMARK): Promise<number> {
  const { routes } = node.shards[0]!
  const { fetches } = node.shards[0]!.reading
  const part = await node.settle(
    new Promise<FetchPart>((resolve) => {
      const asked = new FetchPart({ replicaId: -1, onRead: resolve } as unknown as FetchCall)
      asked.route = routes.topicByName(topic)!.partitions[0]!
      asked.fetchOffset = offset
      asked.isolation = isolation
      fetches.read(asked, 1 << 20)
    }),
  )
  const count = part.byteLength / BATCH.length
  fetches.release(part)
  expect(part.error).toBe(ErrorCode.None)
  return count
}

test.each([
  ['memory', 'journaled'],
  ['files', 'direct'],
])('a consumer reads from %s what every replica in sync has, and no more', async (_where, topic) => {
  await start()
  const log = node.logOf(topic, 0)
  log.partition.updateIsr({ all: [2], inSync: [2], partitionEpoch: 1 })
  // One write: where its batches begin in the file has to be looked up.
  await append(topic, 10)
  expect(log.drainedOffset).toBe(topic === 'direct' ? 10 : 0)
  expect([log.highWatermark, await fetch(topic, 0)]).toEqual([0, 0])
  // A follower has to get it all, or it would never be committed.
  expect([await fetch(topic, 0, LOG_END), await fetch(topic, 7, LOG_END)]).toEqual([10, 3])
  log.partition.onReplicaFetched(2, 5)
  expect([await fetch(topic, 0), await fetch(topic, 3), await fetch(topic, 5)]).toEqual([5, 2, 0])
  log.partition.onReplicaFetched(2, 9)
  expect([await fetch(topic, 0), await fetch(topic, 5), await fetch(topic, 9)]).toEqual([9, 4, 0])
  await append(topic, 1)
  log.partition.onReplicaFetched(2, 10)
  expect([await fetch(topic, 5), await fetch(topic, 10)]).toEqual([5, 0])
  log.partition.updateIsr({ all: [2], inSync: [], partitionEpoch: 2 })
  expect([await fetch(topic, 0), await fetch(topic, 10)]).toEqual([11, 1])
})

test('a request for the latest offset waits for the fsync, but not for a slow follower', async () => {
  await start()
  const endOf = async (topic: string) => {
    const since = node.clock.nowMs()
    const { offset } = await node.settle(node.offsetFor(0, topic, 0, LATEST))
    return [offset, node.clock.nowMs() - since < 100]
  }
  await append('journaled', 1)
  await append('replicated', 1)
  expect([await endOf('journaled'), await endOf('replicated')]).toEqual([
    [1, true],
    [0, true],
  ])
})

test('a caught-up follower wakes for the next batch before it is committed, a consumer after that', async () => {
  await start()
  const { routes } = node.shards[0]!
  const { fetches } = node.shards[0]!.reading
  const told: string[] = []
  const watch = (name: string, isolation: number) => {
    const part = new FetchPart({ onGrown: () => told.push(name) } as unknown as FetchCall)
    Object.assign(part, { isolation, highWatermark: 0, route: routes.topicByName('replicated')!.partitions[0] })
    fetches.watch(part)
    return part
  }
  node.logOf('replicated', 0)
  const log = node.logOf('replicated', 0)
  const parts = [watch('follower', LOG_END), watch('consumer', HIGH_WATERMARK)]
  await append('replicated', 1)
  for (let i = 0; i < 5; i++) await node.tick()
  expect(told).toEqual(['follower'])
  node.logOf('replicated', 0).partition.onReplicaFetched(2, 1)
  expect(told).toEqual(['follower', 'consumer'])
  for (const part of parts) part.unwatch()
  // The ISR has changed since this follower's read.
  const late = watch('changed', LOG_END)
  late.unwatch()
  Object.assign(late, { fetchOffset: 1, changeCount: log.waits.changeCount })
  log.partition.updateIsr({ all: [2], inSync: [], partitionEpoch: 7 })
  told.length = 0
  fetches.watch(late)
  expect(told).toEqual(['changed'])
  late.unwatch()
  // A later fetch sees the change at once.
  watch('late', LOG_END).unwatch()
  expect(told.at(-1)).toBe('late')
})

test('after a restart, the checkpointed high watermark holds, and later records wait for the other replica again', async () => {
  const disk = new FakeDisk()
  await start(disk)
  await append('replicated', 10)
  node.logOf('replicated', 0).partition.onReplicaFetched(2, 6)
  await node.close()
  node.discard()
  await start(disk, 2)
  const log = node.logOf('replicated', 0)
  expect([log.endOffset, log.highWatermark, await fetch('replicated', 0)]).toEqual([10, 6, 6])
  log.partition.onReplicaFetched(2, 10)
  expect(await fetch('replicated', 0)).toBe(10)
})

test('a coordinator knows what other replicas lack, though consumers do not get it', async () => {
  const disk = new FakeDisk()
  await start(disk)
  const value = {
    offset: 7,
    leaderEpoch: -1,
    metadata: '',
    commitTimestampMs: 0,
    expireTimestampMs: -1,
    isOfKafkaClient: true,
    topicId: uuid(1),
  }
  const { key, value: written } = offsetRecord('shop', { topic: 'journaled', partition: 0, value })
  const batch = new RecordBatchBuilder(crc32c).begin().add({ timestampMs: 0, key, value: written }).finish()
  expect(await node.settle(node.append(0, OFFSETS_TOPIC, 0, batch, 1))).toMatchObject({ error: ErrorCode.None })
  await node.close()
  node.discard()
  await start(disk, 2)
  for (let i = 0; i < 100; i++) await node.tick()
  expect([node.logOf(OFFSETS_TOPIC, 0).highWatermark, await fetch(OFFSETS_TOPIC, 0)]).toEqual([0, 0])
  const { lags } = await node.settle(node.shards[0]!.reports.groupLags({ groupLagsMax: 10, groupLagSumsMax: 10 }))
  expect(lags).toMatchObject([{ group: 'shop', topic: 'journaled', committedOffset: 7 }])
})

test('acks=all: a producer that waits for another replica times out; its record stays, and is committed later', async () => {
  await start()
  const log = node.logOf('replicated', 0)
  const told: string[] = []
  const produce = (topic: string, name: string, timeoutMs: number) =>
    node.append(0, topic, 0, BATCH, -1, timeoutMs).then(({ error }) => told.push(`${name}: ${error}`))
  // No other replica must have the record, so a timeout of 0 is enough.
  await node.settle(produce('journaled', 'alone', 0))
  const patient = produce('replicated', 'patient', 30_000)
  const hasty = produce('replicated', 'hasty', 500)
  for (let i = 0; i < 90; i++) await node.tick()
  await node.pass(400)
  expect([told, log.durableOffset]).toEqual([['alone: 0'], 2])
  await node.pass(150)
  await hasty
  expect(told).toEqual(['alone: 0', `hasty: ${ErrorCode.RequestTimedOut}`])
  log.partition.onReplicaFetched(2, 2)
  await patient
  expect([told.at(-1), await fetch('replicated', 0)]).toEqual(['patient: 0', 2])
  // No timeout is left to check.
  await node.pass(200)
  expect(node.shards[0]!.produces.nextDeadlineMs()).toBe(Number.POSITIVE_INFINITY)
})

describe('the metadata says', () => {
  let offset = 10
  function change(record: Parameters<typeof partitionChange>[2]): void {
    const records: MetadataRecord[] = [partitionChange(3, 0, record)]
    node.shards[0]!.applyMetadata({ offset: ++offset, epoch: 1, records })
  }

  test('that the other replica has left: what is here is committed', async () => {
    await start()
    const result = node.append(0, 'replicated', 0, BATCH)
    for (let i = 0; i < 10; i++) await node.tick()
    expect(node.logOf('replicated', 0)).toMatchObject({ durableOffset: 1, highWatermark: 0 })
    change({ isr: [1] })
    expect(await result).toEqual({ error: ErrorCode.None, baseOffset: 0 })
  })

  test('that another replica leads: waiting requests get NOT_LEADER_OR_FOLLOWER at once, and nothing more is appended', async () => {
    await start()
    const log = node.logOf('replicated', 0)
    const told: string[] = []
    const result = node.append(0, 'replicated', 0, BATCH).then(({ error }) => told.push(`produced: ${error}`))
    for (let i = 0; i < 10; i++) await node.tick()
    appendInternal('replicated', (error) => told.push(`group committed: ${error}`))
    for (let i = 0; i < 10; i++) await node.tick()
    const part = new FetchPart({ onGrown: () => told.push('fetch goes on') } as unknown as FetchCall)
    log.waits.consumers.add(part)
    expect([told, log.durableOffset]).toEqual([[], 2])
    change({ leader: 2 })
    await result
    const error = ErrorCode.NotLeaderOrFollower
    expect(told.toSorted()).toEqual(['fetch goes on', `group committed: ${error}`, `produced: ${error}`])
    part.leave()
    expect(log.partition.checkLeaderEpoch(-1)).toBe(ErrorCode.NotLeaderOrFollower)
    // A batch that arrived before the metadata is rejected too.
    const late = await node.settle(node.append(0, 'replicated', 0, BATCH))
    expect([late.error, log.endOffset]).toEqual([error, 2])
    // The other one never had it; later this replica leads again.
    change({ leader: 1 })
    log.partition.onReplicaFetched(2, 1)
    expect([log.highWatermark, log.partition.checkLeaderEpoch(2)]).toEqual([1, ErrorCode.None])
  })
})
