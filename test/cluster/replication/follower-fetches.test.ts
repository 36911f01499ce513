// This broker follows broker 2, which the test plays: it sees each fetch, and gives each response.
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { ErrorCode } from '../../../src/base/model/error-codes.ts'
import { DURABLE, REPLICA_SYNCED } from '../../../src/base/model/offset-marks.ts'
import { loadNative } from '../../../src/base/native/load.ts'
import { setBatchBaseOffset, setBatchLeaderEpoch, TRANSACTIONAL } from '../../../src/base/wire/record-batch.ts'
import { RecordBatchBuilder } from '../../../src/base/wire/record-batch-builder.ts'
import { PartitionResponses } from '../../../src/server/shard/replica/partition-responses.ts'
import { markerBatch } from '../../../src/storage/log/producers/transaction-marker.ts'
import { batchOf, recordsIn } from '../../kit/batches.ts'
import { fetch, offsetAt, produce } from '../../kit/client.ts'
import { brokerRecord } from '../metadata/records.ts'
import { leadersBatch, MockLeader, type ReceivedFetch } from './mock-leader.ts'
import { type TestPartition, TwoShards } from './two-shards.ts'

const SESSION = 7

let shards: TwoShards
let leader: MockLeader
beforeAll(async () => {
  shards = await TwoShards.start('replica.fetch.backoff.ms=50')
  leader = await MockLeader.start()
  const endPoints = [{ name: 'PLAINTEXT', host: '127.0.0.1', port: leader.port, securityProtocol: 0 }]
  await shards.apply(brokerRecord(2, { endPoints }))
})
afterAll(async () => {
  await shards.close()
  await leader.close()
})

interface Followed extends TestPartition {
  /** The first fetch of the partition. */
  readonly first: ReceivedFetch
}

/** A partition that broker 2 leads. Nothing else is followed. */
async function followed(durability = 'durable'): Promise<Followed> {
  const partition = await shards.partition({ leader: 2 }, durability)
  return { ...partition, first: await nextOf(partition.topicId) }
}

/** Returns what consumers get once this broker leads: [high watermark, values]. */
async function lead({ change, near, topic, topicId }: TestPartition): Promise<[number, string[]]> {
  await change({ leader: 1, isr: [1] })
  const values: string[] = []
  for (let offset = 0; ;) {
    const { highWatermark, bytes } = await fetch(near, topic, 0, offset, { topicId })
    const records = recordsIn(bytes)
    if (records.length === 0) return [highWatermark, values]
    values.push(...records.map(({ value }) => value))
    offset = records.at(-1)!.offset + 1
  }
}

/** The next fetch that lists a partition. A fetch from an earlier connection may still be queued. */
async function nextOf(topicId: string): Promise<ReceivedFetch> {
  for (;;) {
    const received = await leader.next()
    if (received.partitions.some((each) => each.topicId === topicId)) return received
    received.respond(SESSION)
  }
}

test.each(['durable', 'os'])(
  'a follower of a topic that is %s acknowledges records with its next fetch',
  async (durability) => {
    const partition = await followed(durability)
    const { first, topicId } = partition
    expect(first.request.replicaState).toMatchObject({ replicaId: 1, replicaEpoch: 11 })
    const received = {
      topicId,
      partition: 0,
      currentLeaderEpoch: 0,
      fetchOffset: 0,
      lastFetchedEpoch: -1,
      logStartOffset: 0,
    }
    expect(first.partitions).toEqual([received])
    const records = Buffer.concat([leadersBatch(['a', 'b'], 0), leadersBatch(['c'], 2)])
    first.respond(SESSION, topicId, { records, highWatermark: 1 })
    const second = await leader.next()
    expect(second.partitions).toEqual([{ ...received, fetchOffset: 3, lastFetchedEpoch: 0 }])
    expect(await offsetAt(partition.near, partition.topic, 0, -1)).toMatchObject({
      errorCode: ErrorCode.NotLeaderOrFollower,
    })
    // Nothing but the high watermark is new.
    second.respond(SESSION, topicId, { highWatermark: 2 })
    const third = await leader.next()
    expect([third.partitions, third.session[1]]).toEqual([[], second.session[1] + 1])
    third.respond(SESSION)
    expect(await lead(partition)).toEqual([3, ['a', 'b', 'c']])
    const produced = await produce(partition.near, partition.topic, 0, batchOf(['d']))
    expect(produced).toMatchObject({ errorCode: 0, baseOffset: 3 })
  },
)

describe('a follower of an os topic fsyncs a transaction', () => {
  const producer = { producerId: 5, producerEpoch: 0 }
  const records = batchOf(['a'], { ...producer, attributes: TRANSACTIONAL, baseSequence: 0 })
  const commit = { ...producer, isCommit: true, coordinatorEpoch: 0, timestampMs: 0 }
  const marker = Buffer.from(markerBatch(new RecordBatchBuilder(loadNative().crc32c), commit))

  /** Resolves when the follower has acknowledged the batches. */
  async function copied(isr: number[], ...batches: Buffer[]): Promise<TestPartition> {
    const partition = await shards.partition({ leader: 2, isr }, 'os')
    for (const [offset, batch] of batches.entries()) {
      const view = new DataView(batch.buffer, batch.byteOffset, batch.length)
      setBatchBaseOffset(view, 0, offset)
      setBatchLeaderEpoch(view, 0, 0)
    }
    ;(await nextOf(partition.topicId)).respond(SESSION, partition.topicId, { records: Buffer.concat(batches) })
    const next = await nextOf(partition.topicId)
    expect(next.partitions).toMatchObject([{ fetchOffset: batches.length }])
    next.respond(SESSION)
    return partition
  }

  /** Only a leader reports this offset. */
  async function durableOffset({ change, near, topic }: TestPartition): Promise<number> {
    await change({ leader: 1, isr: [1] })
    return (await offsetAt(near, topic, 0, DURABLE)).offset
  }

  test('when a coordinator requests it, and not before', async () => {
    expect(await durableOffset(await copied([1, 2], records))).toBe(0)
    const partition = await copied([1, 2], records)
    const response = await offsetAt(partition.far, partition.topic, 0, REPLICA_SYNCED, { replicaId: 3 })
    expect(response).toEqual({ errorCode: ErrorCode.None, offset: 1, timestamp: REPLICA_SYNCED })
    expect(await durableOffset(partition)).toBe(1)
  })

  test('before it acknowledges a marker', async () => {
    expect(await durableOffset(await copied([1, 2], records, marker))).toBe(2)
  })

  test('before it may join the ISR', async () => {
    expect(await durableOffset(await copied([2], records))).toBe(1)
  })
})

describe('a follower adapts its log to the leader', () => {
  test('truncates where the logs diverge, and takes no high watermark before (KAFKA-14704)', async () => {
    const partition = await followed()
    const droppedBefore = shards.count('droppedRecords')
    const { first, topicId } = partition
    first.respond(SESSION, topicId, { records: Buffer.concat([leadersBatch(['a'], 0), leadersBatch(['b'], 1)]) })
    const second = await nextOf(topicId)
    second.respond(SESSION, topicId, { diverging: { epoch: 0, endOffset: 1 }, highWatermark: 2 })
    const third = await nextOf(topicId)
    expect(third.partitions).toMatchObject([{ fetchOffset: 1, lastFetchedEpoch: 0 }])
    // The truncated record has never counted as committed.
    expect(shards.count('droppedRecords')).toBe(droppedBefore)
    third.respond(SESSION, topicId, { records: leadersBatch(['c'], 1), highWatermark: 2 })
    ;(await nextOf(topicId)).respond(SESSION)
    expect(await lead(partition)).toEqual([2, ['a', 'c']])
  })

  test.each([
    ['orders', false, ['warn', 2]],
    ['__consumer_offsets', true, ['info', 0]],
  ])('counts the uncommitted end of %s as lost only if it can have acks=1', (name, isInternal, told) => {
    const seen: unknown[] = []
    const options = {
      log: { info: () => seen.unshift('info'), warn: () => seen.unshift('warn') },
      counters: { add: (_: number, count: number) => seen.push(count) },
      changes: { truncate: () => undefined },
    }
    const partitions = { resume: () => undefined, suspendDuring: () => undefined }
    const log = { endOffset: 5, highWatermark: 3, partition: { leaderEpoch: 1, formerAcknowledgedEnd: 5 } }
    const partition = { log, requestedEpoch: 1, route: { topic: { isInternal, image: { name } } } }
    const responses = new PartitionResponses(options as never, partitions as never, () => undefined)
    responses.applyLeaderRange(partition as never, 0, 3)
    expect(seen).toEqual(told)
  })

  test('leads only after the truncation, if it is elected meanwhile', async () => {
    const partition = await followed()
    const { first, topicId, near, topic, change } = partition
    first.respond(SESSION, topicId, { records: Buffer.concat([leadersBatch(['a'], 0), leadersBatch(['b'], 1)]) })
    const second = await nextOf(topicId)
    // With another partition in the session, a fetch is sent while the truncation is in flight. Each shard has its
    // own session.
    let other = await shards.partition({ leader: 1 })
    while (other.shard !== partition.shard) other = await shards.partition({ leader: 1 })
    await other.change({ leader: 2 })
    second.respond(SESSION, topicId, { diverging: { epoch: 0, endOffset: 1 }, highWatermark: 1 })
    const third = await leader.next()
    expect(third.session).toEqual([SESSION, 2])
    await change({ leader: 1, isr: [1] })
    let produced = await produce(near, topic, 0, batchOf(['c']))
    while (produced.errorCode === ErrorCode.NotLeaderOrFollower) {
      produced = await produce(near, topic, 0, batchOf(['c']))
    }
    expect(produced).toMatchObject({ errorCode: 0, baseOffset: 1 })
    expect(await lead(partition)).toEqual([2, ['a', 'c']])
    third.respond(SESSION)
    await other.change({ leader: 1, isr: [1] })
  })

  test('truncates fully to the log start of a leader that has deleted the missing records', async () => {
    const partition = await followed()
    const { first, topicId } = partition
    leader.range = { startOffset: 40, endOffset: 50 }
    first.respond(SESSION, topicId, { errorCode: ErrorCode.OffsetOutOfRange })
    const second = await nextOf(topicId)
    expect(second.partitions).toMatchObject([{ fetchOffset: 40, logStartOffset: 40 }])
    // The leader's log starts within a batch, which it sends whole.
    const records = leadersBatch(['a', 'b', 'c'], 38)
    second.respond(SESSION, topicId, { records, highWatermark: 41, logStartOffset: 40 })
    const third = await nextOf(topicId)
    expect(third.partitions).toMatchObject([{ fetchOffset: 41, logStartOffset: 40 }])
    third.respond(SESSION)
    await lead(partition)
  })

  test('truncates to the log end of a leader that has fewer records', async () => {
    const partition = await followed()
    const { first, topicId } = partition
    first.respond(SESSION, topicId, { records: Buffer.concat([leadersBatch(['a'], 0), leadersBatch(['b'], 1)]) })
    leader.range = { startOffset: 0, endOffset: 1 }
    ;(await nextOf(topicId)).respond(SESSION, topicId, { errorCode: ErrorCode.OffsetOutOfRange })
    const received = await nextOf(topicId)
    expect(received.partitions).toMatchObject([{ fetchOffset: 1 }])
    received.respond(SESSION)
    expect(await lead(partition)).toEqual([1, ['a']])
  })

  test('advances its log start when the leader has deleted records', async () => {
    const partition = await followed()
    const { first, topicId } = partition
    const records = Buffer.concat([leadersBatch(['a'], 0), leadersBatch(['b'], 1)])
    first.respond(SESSION, topicId, { records, highWatermark: 2, logStartOffset: 1 })
    let received = await nextOf(topicId)
    while (received.partitions[0]!.logStartOffset === 0) {
      received.respond(SESSION)
      received = await nextOf(topicId)
    }
    expect(received.partitions).toMatchObject([{ fetchOffset: 2, logStartOffset: 1 }])
    received.respond(SESSION)
    await lead(partition)
  })
})

describe('a partition is retried', () => {
  test.each(['UnknownLeaderEpoch', 'NotLeaderOrFollower', 'UnknownTopicId', 'KafkaStorageError'] as const)(
    'after %s, and leaves the session meanwhile',
    async (error) => {
      const partition = await followed()
      const { first, topicId } = partition
      first.respond(SESSION, topicId, { errorCode: ErrorCode[error] })
      const again = await nextOf(topicId)
      expect(again.partitions).toMatchObject([{ fetchOffset: 0 }])
      again.respond(SESSION)
      await lead(partition)
    },
  )

  test('at once in a new leader epoch, and a response from the old one is ignored', async () => {
    const partition = await followed()
    const { first, topicId } = partition
    await partition.change({ leader: 2, isr: [2, 1] })
    first.respond(SESSION, topicId, { records: leadersBatch(['old'], 0), highWatermark: 1 })
    const second = await nextOf(topicId)
    expect(second.partitions).toMatchObject([{ currentLeaderEpoch: 1, fetchOffset: 0 }])
    second.respond(SESSION, topicId, { records: leadersBatch(['new'], 0, 1), highWatermark: 1 })
    ;(await nextOf(topicId)).respond(SESSION)
    expect(await lead(partition)).toEqual([1, ['new']])
  })
})

test('a follower that serves a consumer requests prompt updates of the high watermark', async () => {
  const partition = await followed()
  const { first, near, topic, topicId } = partition
  const highWatermarkIn = ({ request }: ReceivedFetch) => request.topics.at(0).partitions.at(0).highWatermark
  expect(highWatermarkIn(first)).toBe(2 ** 63)
  first.respond(SESSION, topicId, { records: leadersBatch(['a'], 0), highWatermark: 0 })
  ;(await nextOf(topicId)).respond(SESSION, topicId, { highWatermark: 1 })
  const read = await fetch(near, topic, 0, 0, { topicId, maxWaitMs: 20_000 })
  expect(recordsIn(read.bytes)).toMatchObject([{ value: 'a' }])
  const received = await nextOf(topicId)
  expect([highWatermarkIn(received), received.partitions[0]!.fetchOffset]).toEqual([1, 1])
  received.respond(SESSION)
  await lead(partition)
})

describe('a fetch session', () => {
  test('that the leader has lost is replaced by a full request', async () => {
    const partition = await followed()
    const { first, topicId } = partition
    first.respond(SESSION)
    const second = await leader.next()
    expect(second.partitions).toEqual([])
    second.respond(0, undefined, {}, ErrorCode.FetchSessionIdNotFound)
    const third = await leader.next()
    expect([third.session, third.partitions.length]).toEqual([[0, 0], 1])
    third.respond(SESSION)
    ;(await leader.next()).respond(SESSION)
    await lead(partition)
    expect(topicId).toBe(third.partitions[0]!.topicId)
  })

  test('is closed by the next full request after a disconnect', async () => {
    const partition = await followed()
    partition.first.respond(SESSION)
    await leader.next()
    const connectionCount = leader.fetchConnections.size
    leader.disconnect()
    const again = await leader.next()
    expect([again.session, again.partitions.length]).toEqual([[SESSION, 0], 1])
    expect(leader.fetchConnections.size).toBe(connectionCount + 1)
    again.respond(SESSION)
    ;(await leader.next()).respond(SESSION)
    await lead(partition)
  })
})

test('a new leader keeps its records in the page cache for a follower that has never fetched from it', async () => {
  const partition = await followed()
  await partition.change({ leader: 1, isr: [1] })
  const drainedBefore = shards.count('drainedBytes')
  const uncachedBefore = shards.count('uncachedBytes')
  const batch = batchOf([{ value: 'x'.repeat(200_000) }])
  for (let i = 0; i < 20; i++) await produce(partition.near, partition.topic, 0, batch)
  await expect.poll(() => shards.count('drainedBytes') - drainedBefore).toBeGreaterThan(1_000_000)
  expect(shards.count('uncachedBytes')).toBe(uncachedBefore)
})
