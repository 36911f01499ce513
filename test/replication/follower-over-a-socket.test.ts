// Broker 2 follows partitions of this one: it speaks Fetch over a socket, to the shard that does not have the partition.
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { UNASSIGNED } from '../../src/model/directory-ids.ts'
import { ErrorCode } from '../../src/model/error-codes.ts'
import { OFFSETS_TOPIC } from '../../src/model/ids.ts'
import { DURABLE, LATEST } from '../../src/model/offset-marks.ts'
import { batchOf, recordsIn } from '../kit/batches.ts'
import { deleteRecords, epochEnd, type FetchOptions, fetch, fetchAll, offsetAt, produce } from '../kit/client.ts'
import { commit, committed } from '../kit/group-client.ts'
import { configRecord, uuid } from '../metadata/records.ts'
import { type TestPartition, TwoShards } from './two-shards.ts'

/** Its registration in the metadata has this epoch. */
const EPOCH = 12
const FOLLOWER = { version: 17, replicaId: 2, replicaEpoch: EPOCH }
const LONG_MS = 20_000

let shards: TwoShards
beforeAll(async () => {
  shards = await TwoShards.start('offsets.commit.timeout.ms=100')
})
afterAll(() => shards.close())

/** What a reader gets: [error, high watermark, values]. */
async function read({ topic, topicId, far }: TestPartition, offset: number, options: FetchOptions = {}) {
  const fetched = await fetch(far, topic, 0, offset, { topicId, ...options })
  return [fetched.errorCode, fetched.highWatermark, recordsIn(fetched.bytes).map(({ value }) => value)]
}

const follow = (partition: TestPartition, offset: number, options: FetchOptions = {}) =>
  read(partition, offset, { ...FOLLOWER, ...options })

/** Resolves when the broker has made them as durable as the topic asks for. */
async function write({ near, topic }: TestPartition, ...values: string[]): Promise<void> {
  const batches = values.map((value) => produce(near, topic, 0, batchOf([value]), { acks: 1 }))
  expect((await Promise.all(batches)).map(({ errorCode }) => errorCode)).toEqual(values.map(() => ErrorCode.None))
  while (!topic.endsWith('-os') && (await offsetAt(near, topic, 0, DURABLE)).offset < values.length);
}

const writeToAll = ({ near, topic }: TestPartition, value: string, timeoutMs = LONG_MS) =>
  produce(near, topic, 0, batchOf([value]), { timeoutMs }).then(({ errorCode }) => errorCode)

describe('a follower reads to the end of the log', () => {
  test.each([
    ['memory', 'durable'],
    ['files', 'os'],
  ])('from %s, and a consumer what the follower has', async (_where, durability) => {
    const partition = await shards.partition({}, durability)
    await write(partition, 'a', 'b', 'c')
    expect(await read(partition, 0)).toEqual([0, 0, []])
    expect(await follow(partition, 0, { isolationLevel: 1 })).toEqual([0, 0, ['a', 'b', 'c']])
    // The offset that it asks for says what it has.
    expect(await follow(partition, 2)).toEqual([0, 2, ['c']])
    expect(await read(partition, 0)).toEqual([0, 2, ['a', 'b']])
    expect(await follow(partition, 3)).toEqual([0, 3, []])
    expect(await read(partition, 2)).toEqual([0, 3, ['c']])
  })

  test('up to version 14 it names itself in another field', async () => {
    const partition = await shards.partition()
    await write(partition, 'a')
    expect(await follow(partition, 0, { version: 12, lastFetchedEpoch: -1 })).toEqual([0, 0, ['a']])
    expect(await follow(partition, 1, { version: 14 })).toEqual([0, 1, []])
  })

  test('in a session, where its offsets count as well', async () => {
    const partition = await shards.partition()
    await write(partition, 'a')
    const { far, topic, topicId } = partition
    const ask = (offsets: [number, number][], session: FetchOptions) =>
      fetchAll(far, topic, offsets, { ...FOLLOWER, topicId, ...session })
    const { sessionId, partitions } = await ask([[0, 0]], { sessionEpoch: 0 })
    expect(partitions).toMatchObject([{ highWatermark: 0, bytes: { length: batchOf(['a']).length } }])
    expect((await ask([[0, 1]], { sessionId, sessionEpoch: 1 })).partitions).toMatchObject([{ highWatermark: 1 }])
    expect((await ask([], { sessionId, sessionEpoch: 2 })).partitions).toEqual([])
  })

  test('no other replica id than a broker does', async () => {
    const partition = await shards.partition()
    await write(partition, 'a')
    for (const replicaId of [-1, -2, -3]) {
      for (const version of [12, 17]) expect(await follow(partition, 1, { replicaId, version })).toEqual([0, 0, []])
    }
    expect(await read(partition, 0)).toEqual([0, 0, []])
  })
})

test('a follower that waits is not woken by a new high watermark, but by the next record', async () => {
  const partition = await shards.partition({ replicas: [1, 2, 3], isr: [1, 2, 3] })
  const { spare, topic, topicId } = partition
  await write(partition, 'a')
  const waiting = fetch(spare, topic, 0, 1, { ...FOLLOWER, topicId, maxWaitMs: LONG_MS })
  // Broker 3 was the last that lacked it; it goes on asking until broker 2 has asked too.
  for (let highWatermark: unknown = 0; highWatermark !== 1; ) {
    ;[, highWatermark] = await follow(partition, 1, { replicaId: 3, replicaEpoch: -1 })
  }
  await write(partition, 'b')
  expect(recordsIn((await waiting).bytes)).toMatchObject([{ value: 'b' }])
})

test('a follower that consumers read from is told of a new high watermark soon', async () => {
  const partition = await shards.partition({ replicas: [1, 2, 3], isr: [1, 2, 3] })
  const { spare, topic, topicId } = partition
  await write(partition, 'a')
  const asked = { ...FOLLOWER, topicId, version: 18 }
  const { sessionId } = await fetchAll(spare, topic, [[0, 1]], { ...asked, sessionEpoch: 0, highWatermark: 0 })
  const waiting = fetchAll(spare, topic, [], { ...asked, sessionId, sessionEpoch: 1, maxWaitMs: LONG_MS })
  await follow(partition, 1, { replicaId: 3, replicaEpoch: -1 })
  expect((await waiting).partitions).toMatchObject([{ highWatermark: 1, bytes: { length: 0 } }])
})

describe('a fetch of a broker counts for nothing', () => {
  test('if it has no replica here: it is told to try again', async () => {
    const partition = await shards.partition()
    await write(partition, 'a')
    expect(await follow(partition, 1, { replicaId: 3 })).toEqual([ErrorCode.NotLeaderOrFollower, -1, []])
    expect(await follow(partition, 1, { replicaId: 1 })).toEqual([ErrorCode.NotLeaderOrFollower, -1, []])
    const asked = { replicaId: 3, currentLeaderEpoch: 0 }
    expect(await follow(partition, 1, asked)).toEqual([ErrorCode.UnknownLeaderEpoch, -1, []])
    expect(await read(partition, 0)).toEqual([0, 0, []])
  })

  test('if it is of an earlier life of the broker', async () => {
    const partition = await shards.partition()
    await write(partition, 'a')
    const refused = [ErrorCode.NotLeaderOrFollower, -1, []]
    expect(await follow(partition, 1, { replicaEpoch: EPOCH - 1 })).toEqual(refused)
    expect(await follow(partition, 1, { replicaEpoch: EPOCH - 1, version: 17 })).toEqual(refused)
    expect(await read(partition, 0)).toEqual([0, 0, []])
    // Newer metadata than ours is no reason to refuse it.
    expect(await follow(partition, 1, { replicaEpoch: 2 ** 40 })).toEqual([0, 1, []])
  })

  test('if its log is another one, or ends elsewhere', async () => {
    const partition = await shards.partition()
    await write(partition, 'a')
    const outOfRange = [ErrorCode.OffsetOutOfRange, -1, []]
    expect(await follow(partition, 2)).toEqual(outOfRange)
    expect(await follow(partition, 1, { lastFetchedEpoch: 4 })).toEqual(outOfRange)
    const { far, topic, topicId } = partition
    const diverging = await fetch(far, topic, 0, 2, { ...FOLLOWER, topicId, lastFetchedEpoch: 0 })
    expect(diverging).toMatchObject({ errorCode: 0, divergingEpoch: 0, highWatermark: 0 })
    expect(await read(partition, 0)).toEqual([0, 0, []])
  })
})

describe('this broker leads', () => {
  test('as the second replica, in a directory that it chooses', async () => {
    const partition = await shards.partition({ replicas: [2, 1], directories: [uuid(2002), UNASSIGNED] })
    await write(partition, 'a')
    expect(await follow(partition, 0)).toEqual([0, 0, ['a']])
  })

  test('a partition that was elsewhere when it was made: both shards know at once', async () => {
    const partition = await shards.partition({ replicas: [2], isr: [2], leader: 2, directories: [uuid(2002)] })
    expect((await read(partition, 0))[0]).toBe(ErrorCode.NotLeaderOrFollower)
    await partition.change({ replicas: [2, 1], isr: [2, 1], leader: 1, directories: [uuid(2002), UNASSIGNED] })
    await write(partition, 'a')
    expect(await follow(partition, 1)).toEqual([0, 1, []])
    expect(await read(partition, 0)).toEqual([0, 1, ['a']])
  })
})

describe('with acks=all', () => {
  test('a waiting follower gets the record at once, and its next fetch answers the producer', async () => {
    const partition = await shards.partition()
    const waiting = follow(partition, 0, { maxWaitMs: LONG_MS })
    const produced = writeToAll(partition, 'a')
    expect(await waiting).toEqual([0, 0, ['a']])
    await follow(partition, 1)
    expect(await produced).toBe(ErrorCode.None)
    expect(await read(partition, 0)).toEqual([0, 1, ['a']])
  })

  test('a producer waits as long as it asked to; the record stays', async () => {
    const partition = await shards.partition()
    expect(await writeToAll(partition, 'a', 1)).toBe(ErrorCode.RequestTimedOut)
    expect(await follow(partition, 1)).toEqual([0, 1, []])
    expect(await read(partition, 0)).toEqual([0, 1, ['a']])
  })
})

test('with fewer replicas in sync than the topic asks for, acks=all is refused, and nothing more is committed', async () => {
  const partition = await shards.partition({ isr: [1] })
  expect(await writeToAll(partition, 'a')).toBe(ErrorCode.None)
  await shards.apply(configRecord(partition.topic, 'min.insync.replicas', '2'))
  expect(await writeToAll(partition, 'b')).toBe(ErrorCode.NotEnoughReplicas)
  await write(partition, 'c')
  expect(await read(partition, 0)).toEqual([0, 1, ['a']])
  await partition.change({ isr: [1, 2] })
  await follow(partition, 2)
  expect(await writeToAll(partition, 'd', 1)).toBe(ErrorCode.RequestTimedOut)
  expect(await read(partition, 1)).toEqual([0, 2, ['c']])
})

test('records are deleted when the follower has deleted them too', async () => {
  const partition = await shards.partition()
  await write(partition, 'a', 'b', 'c')
  await follow(partition, 3)
  const { far, near, topic } = partition
  expect(await deleteRecords(near, topic, [[0, 1]], 1)).toEqual([[ErrorCode.RequestTimedOut, -1]])
  const deleting = deleteRecords(near, topic, [[0, 2]], LONG_MS)
  // It hears of the new start before it can delete anything.
  let logStartOffset = 0
  while (logStartOffset < 2) {
    const { topicId } = partition
    ;({ logStartOffset } = await fetch(far, topic, 0, 3, { ...FOLLOWER, topicId, logStartOffset }))
  }
  await follow(partition, 3, { logStartOffset })
  expect(await deleting).toEqual([[ErrorCode.None, 2]])
})

test('a group that commits is told to try again while the follower is slow', async () => {
  const { topic } = await shards.partition()
  const offsets = await shards.partition({}, 'durable', OFFSETS_TOPIC)
  expect(await commit(offsets.far, 'shop', topic, { 0: 1 })).toEqual([ErrorCode.CoordinatorNotAvailable])
  let error: number | undefined
  for (let end = 1; error !== ErrorCode.None; end++) {
    expect([undefined, ErrorCode.CoordinatorNotAvailable]).toContain(error)
    const committing = commit(offsets.near, 'shop', topic, { 0: 2 })
    await follow(offsets, end, { maxWaitMs: LONG_MS })
    await follow(offsets, end + 1)
    error = (await committing)[0]
  }
  expect(await committed(offsets.far, 'shop', topic, [0])).toMatchObject({ offsets: { 0: 2 } })
})

describe('another replica leads', () => {
  test('whoever waits is sent there at once', async () => {
    // Broker 3 has nothing, so nothing is committed.
    const partition = await shards.partition({ replicas: [1, 2, 3], isr: [1, 2, 3] })
    await write(partition, 'a')
    const { topic, topicId, far, spare } = partition
    const produced = writeToAll(partition, 'b')
    const next = await fetch(spare, topic, 0, 1, { ...FOLLOWER, topicId, maxWaitMs: LONG_MS })
    expect(recordsIn(next.bytes)).toMatchObject([{ value: 'b' }])
    const consumed = fetch(far, topic, 0, 1, { topicId, maxWaitMs: LONG_MS, currentLeaderEpoch: 0 })
    const followed = fetch(spare, topic, 0, 2, { ...FOLLOWER, topicId, maxWaitMs: LONG_MS })
    await partition.change({ leader: 2 })
    const errors = [await produced, (await consumed).errorCode, (await followed).errorCode]
    const { NotLeaderOrFollower, FencedLeaderEpoch } = ErrorCode
    expect(errors).toEqual([NotLeaderOrFollower, FencedLeaderEpoch, NotLeaderOrFollower])
  })

  test('and then this one again: a lost epoch in between has no record here', async () => {
    const partition = await shards.partition()
    await write(partition, 'a', 'b', 'c')
    await partition.change({ leader: 2 })
    await partition.change({ leader: 1 })
    // Broker 2 has records of the epoch that it led.
    const { far, topic, topicId } = partition
    const fetched = await fetch(far, topic, 0, 5, { ...FOLLOWER, topicId, lastFetchedEpoch: 1, currentLeaderEpoch: 2 })
    expect(fetched).toMatchObject({ errorCode: 0, divergingEpoch: 0, divergingEndOffset: 3 })
    expect(await epochEnd(far, topic, 0, 1)).toMatchObject({ errorCode: 0, leaderEpoch: 0, endOffset: 3 })
  })
})

test('a follower that has cut its log is told once more how far the partition is committed', async () => {
  const partition = await shards.partition()
  await write(partition, 'a', 'b', 'c')
  await follow(partition, 3)
  await partition.change({ leader: 2 })
  await partition.change({ leader: 1 })
  const { far, topic, topicId } = partition
  const ask = (offset: number, session: FetchOptions) =>
    fetchAll(far, topic, [[0, offset]], { ...FOLLOWER, topicId, currentLeaderEpoch: 2, ...session })
  const { sessionId, partitions } = await ask(5, { sessionEpoch: 0, lastFetchedEpoch: 1 })
  expect(partitions).toMatchObject([{ divergingEndOffset: 3, highWatermark: 3 }])
  const next = await ask(3, { sessionId, sessionEpoch: 1, lastFetchedEpoch: 0 })
  expect(next.partitions).toMatchObject([{ divergingEndOffset: -1, highWatermark: 3 }])
})

describe('a new leader that does not know yet what is committed', () => {
  /** All is committed, and this broker has not heard of the last record. */
  async function elected(): Promise<TestPartition> {
    const partition = await shards.partition()
    await write(partition, 'a', 'b', 'c')
    await follow(partition, 2)
    await partition.change({ leader: 2 })
    await partition.change({ leader: 1 })
    return partition
  }

  test('names no end, which would be before what clients have read', async () => {
    const partition = await elected()
    const { far, topic } = partition
    const end = (version: number) => offsetAt(far, topic, 0, LATEST, { version })
    expect(await end(5)).toMatchObject({ errorCode: ErrorCode.OffsetNotAvailable, offset: -1 })
    expect(await end(4)).toMatchObject({ errorCode: ErrorCode.LeaderNotAvailable, offset: -1 })
    const late = await offsetAt(far, topic, 0, 2_000_000_000_000)
    expect(late).toMatchObject({ errorCode: ErrorCode.OffsetNotAvailable, offset: -1 })
    expect(await offsetAt(far, topic, 0, 0)).toMatchObject({ errorCode: 0, offset: 0 })
    // Followers ask how long the log is.
    expect(await offsetAt(far, topic, 0, LATEST, { replicaId: 2 })).toMatchObject({ errorCode: 0, offset: 3 })
    await follow(partition, 3)
    expect(await end(5)).toMatchObject({ errorCode: 0, offset: 3 })
  })

  test('gives a consumer that does not wait the committed record, when the ISR fetches a moment later', async () => {
    const partition = await elected()
    const { near, topic, topicId } = partition
    const reading = fetch(near, topic, 0, 2, { topicId, maxWaitMs: 0 })
    await offsetAt(partition.far, topic, 0, 0)
    await follow(partition, 3)
    expect(recordsIn((await reading).bytes)).toMatchObject([{ value: 'c' }])
  })

  test('has the current epoch end with the log, and a consumer that is further waits', async () => {
    const partition = await elected()
    expect(await epochEnd(partition.far, partition.topic, 0, 2)).toMatchObject({ leaderEpoch: 2, endOffset: 3 })
    expect(await read(partition, 3)).toEqual([0, 2, []])
  })
})
