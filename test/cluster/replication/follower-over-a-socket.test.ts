// Broker 2 follows partitions of this one: it speaks Fetch over a socket, to the shard that does not have the
// partition.
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { UNASSIGNED } from '../../../src/base/model/directory-ids.ts'
import { ErrorCode } from '../../../src/base/model/error-codes.ts'
import { OFFSETS_TOPIC } from '../../../src/base/model/ids.ts'
import { DURABLE, LATEST } from '../../../src/base/model/offset-marks.ts'
import { batchOf, recordsIn } from '../../kit/batches.ts'
import { deleteRecords, epochEnd, type FetchOptions, fetch, fetchAll, offsetAt, produce } from '../../kit/client.ts'
import { commit, committed } from '../../kit/group-client.ts'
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

/** Returns what a fetch gets: [error, high watermark, values]. */
async function read({ topic, topicId, far }: TestPartition, offset: number, options: FetchOptions = {}) {
  const fetched = await fetch(far, topic, 0, offset, { topicId, ...options })
  return [fetched.errorCode, fetched.highWatermark, recordsIn(fetched.bytes).map(({ value }) => value)]
}

const follow = (partition: TestPartition, offset: number, options: FetchOptions = {}) =>
  read(partition, offset, { ...FOLLOWER, ...options })

/** Resolves when the broker has made them as durable as the topic promises. */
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
  ])('from %s, and a consumer only as far as the follower has fetched', async (_where, durability) => {
    const partition = await shards.partition({}, durability)
    await write(partition, 'a', 'b', 'c')
    expect(await read(partition, 0)).toEqual([0, 0, []])
    expect(await follow(partition, 0, { isolationLevel: 1 })).toEqual([0, 0, ['a', 'b', 'c']])
    // The fetch offset says what the follower has.
    expect(await follow(partition, 2)).toEqual([0, 2, ['c']])
    expect(await read(partition, 0)).toEqual([0, 2, ['a', 'b']])
    expect(await follow(partition, 3)).toEqual([0, 3, []])
    expect(await read(partition, 2)).toEqual([0, 3, ['c']])
  })

  test('up to version 14 its replica id is in another field', async () => {
    const partition = await shards.partition()
    await write(partition, 'a')
    expect(await follow(partition, 0, { version: 12, lastFetchedEpoch: -1 })).toEqual([0, 0, ['a']])
    expect(await follow(partition, 1, { version: 14 })).toEqual([0, 1, []])
  })

  test('in a session, where its offsets count as well', async () => {
    const partition = await shards.partition()
    await write(partition, 'a')
    const { far, topic, topicId } = partition
    const fetchInSession = (offsets: [number, number][], session: FetchOptions) =>
      fetchAll(far, topic, offsets, { ...FOLLOWER, topicId, ...session })
    const { sessionId, partitions } = await fetchInSession([[0, 0]], { sessionEpoch: 0 })
    expect(partitions).toMatchObject([{ highWatermark: 0, bytes: { length: batchOf(['a']).length } }])
    expect((await fetchInSession([[0, 1]], { sessionId, sessionEpoch: 1 })).partitions).toMatchObject([
      { highWatermark: 1 },
    ])
    expect((await fetchInSession([], { sessionId, sessionEpoch: 2 })).partitions).toEqual([])
  })

  test('but only with the replica id of a broker', async () => {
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
  // For a second after an election, followers' fetches wait only briefly. One that began then may end without the
  // record.
  const settledAtMs = performance.now() + 1000
  for (let end = 1; ; end += 2) {
    const isSettled = performance.now() > settledAtMs
    await write(partition, 'a')
    const waiting = fetch(spare, topic, 0, end, { ...FOLLOWER, topicId, maxWaitMs: LONG_MS })
    // Broker 3 was the last to lack the record. It keeps fetching until broker 2 has fetched too.
    for (let highWatermark: unknown = 0; highWatermark !== end;) {
      ;[, highWatermark] = await follow(partition, end, { replicaId: 3, replicaEpoch: -1 })
    }
    await write(partition, 'b')
    const records = recordsIn((await waiting).bytes)
    if (isSettled || records.length > 0) return expect(records).toMatchObject([{ value: 'b' }])
  }
})

test('a follower that serves consumers gets a new high watermark promptly', async () => {
  const partition = await shards.partition({ replicas: [1, 2, 3], isr: [1, 2, 3] })
  const { spare, topic, topicId } = partition
  await write(partition, 'a')
  const options = { ...FOLLOWER, topicId, version: 18 }
  const { sessionId } = await fetchAll(spare, topic, [[0, 1]], { ...options, sessionEpoch: 0, highWatermark: 0 })
  const waiting = fetchAll(spare, topic, [], { ...options, sessionId, sessionEpoch: 1, maxWaitMs: LONG_MS })
  await follow(partition, 1, { replicaId: 3, replicaEpoch: -1 })
  expect((await waiting).partitions).toMatchObject([{ highWatermark: 1, bytes: { length: 0 } }])
})

describe('a fetch from a broker does not advance the high watermark', () => {
  test('if it is not a replica: it gets a retriable error', async () => {
    const partition = await shards.partition()
    await write(partition, 'a')
    expect(await follow(partition, 1, { replicaId: 3 })).toEqual([ErrorCode.NotLeaderOrFollower, -1, []])
    expect(await follow(partition, 1, { replicaId: 1 })).toEqual([ErrorCode.NotLeaderOrFollower, -1, []])
    const options = { replicaId: 3, currentLeaderEpoch: 0 }
    expect(await follow(partition, 1, options)).toEqual([ErrorCode.UnknownLeaderEpoch, -1, []])
    expect(await read(partition, 0)).toEqual([0, 0, []])
  })

  test('if its broker epoch is stale', async () => {
    const partition = await shards.partition()
    await write(partition, 'a')
    const rejected = [ErrorCode.NotLeaderOrFollower, -1, []]
    expect(await follow(partition, 1, { replicaEpoch: EPOCH - 1 })).toEqual(rejected)
    expect(await follow(partition, 1, { replicaEpoch: EPOCH - 1, version: 17 })).toEqual(rejected)
    expect(await read(partition, 0)).toEqual([0, 0, []])
    // A broker epoch that is newer than the local metadata is accepted.
    expect(await follow(partition, 1, { replicaEpoch: 2 ** 40 })).toEqual([0, 1, []])
  })

  test('if its log has diverged, or is out of range', async () => {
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

  test('a partition that was elsewhere when it was created: both shards know at once', async () => {
    const partition = await shards.partition({ replicas: [2], isr: [2], leader: 2, directories: [uuid(2002)] })
    expect((await read(partition, 0))[0]).toBe(ErrorCode.NotLeaderOrFollower)
    await partition.change({ replicas: [2, 1], isr: [2, 1], leader: 1, directories: [uuid(2002), UNASSIGNED] })
    await write(partition, 'a')
    expect(await follow(partition, 1)).toEqual([0, 1, []])
    expect(await read(partition, 0)).toEqual([0, 1, ['a']])
  })
})

describe('with acks=all', () => {
  test('a waiting follower gets the record at once, and its next fetch acknowledges the producer', async () => {
    const partition = await shards.partition()
    const waiting = follow(partition, 0, { maxWaitMs: LONG_MS })
    const produced = writeToAll(partition, 'a')
    expect(await waiting).toEqual([0, 0, ['a']])
    await follow(partition, 1)
    expect(await produced).toBe(ErrorCode.None)
    expect(await read(partition, 0)).toEqual([0, 1, ['a']])
  })

  test('a producer times out as it requested, and the record stays', async () => {
    const partition = await shards.partition()
    expect(await writeToAll(partition, 'a', 1)).toBe(ErrorCode.RequestTimedOut)
    expect(await follow(partition, 1)).toEqual([0, 1, []])
    expect(await read(partition, 0)).toEqual([0, 1, ['a']])
  })
})

test('below min.insync.replicas, a produce request is rejected, and nothing more is committed', async () => {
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
  // The follower must learn the new log start before it can delete anything.
  let logStartOffset = 0
  while (logStartOffset < 2) {
    const { topicId } = partition
    ;({ logStartOffset } = await fetch(far, topic, 0, 3, { ...FOLLOWER, topicId, logStartOffset }))
  }
  await follow(partition, 3, { logStartOffset })
  expect(await deleting).toEqual([[ErrorCode.None, 2]])
})

test('an offset commit gets a retriable error while the follower is slow', async () => {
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
  test('waiting requests get NOT_LEADER_OR_FOLLOWER at once', async () => {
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

test('a follower that has truncated its log is sent the high watermark again', async () => {
  const partition = await shards.partition()
  await write(partition, 'a', 'b', 'c')
  await follow(partition, 3)
  await partition.change({ leader: 2 })
  await partition.change({ leader: 1 })
  const { far, topic, topicId } = partition
  const fetchInSession = (offset: number, session: FetchOptions) =>
    fetchAll(far, topic, [[0, offset]], { ...FOLLOWER, topicId, currentLeaderEpoch: 2, ...session })
  const { sessionId, partitions } = await fetchInSession(5, { sessionEpoch: 0, lastFetchedEpoch: 1 })
  expect(partitions).toMatchObject([{ divergingEndOffset: 3, highWatermark: 3 }])
  const next = await fetchInSession(3, { sessionId, sessionEpoch: 1, lastFetchedEpoch: 0 })
  expect(next.partitions).toMatchObject([{ divergingEndOffset: -1, highWatermark: 3 }])
})

describe('a new leader with a stale high watermark', () => {
  /** All is committed, and this broker has not heard of the last record. */
  async function elected(): Promise<TestPartition> {
    const partition = await shards.partition()
    await write(partition, 'a', 'b', 'c')
    await follow(partition, 2)
    await partition.change({ leader: 2 })
    await partition.change({ leader: 1 })
    return partition
  }

  test('returns no latest offset, which would be before what clients have read', async () => {
    const partition = await elected()
    const { far, topic } = partition
    const end = (version: number) => offsetAt(far, topic, 0, LATEST, { version })
    expect(await end(5)).toMatchObject({ errorCode: ErrorCode.OffsetNotAvailable, offset: -1 })
    expect(await end(4)).toMatchObject({ errorCode: ErrorCode.LeaderNotAvailable, offset: -1 })
    const late = await offsetAt(far, topic, 0, 2_000_000_000_000)
    expect(late).toMatchObject({ errorCode: ErrorCode.OffsetNotAvailable, offset: -1 })
    expect(await offsetAt(far, topic, 0, 0)).toMatchObject({ errorCode: 0, offset: 0 })
    // Followers get the log end offset.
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

  test('ends the current epoch at the log end, and lets a consumer beyond the high watermark wait', async () => {
    const partition = await elected()
    expect(await epochEnd(partition.far, partition.topic, 0, 2)).toMatchObject({ leaderEpoch: 2, endOffset: 3 })
    expect(await read(partition, 3)).toEqual([0, 2, []])
  })
})
