// The disk of this broker is full while it follows broker 2, which is the test. test/verify/full-follower.ts fills a
// real disk.
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import * as space from '../../../src/base/lib/file-system-space.ts'
import { ErrorCode } from '../../../src/base/model/error-codes.ts'
import { brokerRecord } from '../metadata/records.ts'
import { leadersBatch, MockLeader, type PartitionResponse } from './mock-leader.ts'
import { TwoShards } from './two-shards.ts'

const SESSION = 7
const PLENTY_BYTES = 1 << 30

let shards: TwoShards
let leader: MockLeader
let freeBytes = 0

beforeEach(() => {
  vi.spyOn(space, 'spaceOf').mockImplementation(async () => ({
    totalBytes: PLENTY_BYTES,
    usedBytes: PLENTY_BYTES - freeBytes,
    freeBytes,
  }))
})

afterEach(async () => {
  await shards.close()
  await leader.close()
  vi.restoreAllMocks()
})

async function startWith(bytes: number): Promise<void> {
  freeBytes = bytes
  shards = await TwoShards.start('replica.fetch.backoff.ms=10')
  leader = await MockLeader.start()
  const endPoints = [{ name: 'PLAINTEXT', host: '127.0.0.1', port: leader.port, securityProtocol: 0 }]
  await shards.apply(brokerRecord(2, { endPoints }))
}

/** Responds to the next fetch that lists the partition. Resolves to that partition's part of the request. */
async function respond(topicId: string, response: (fetchOffset: number) => PartitionResponse = () => ({})) {
  for (;;) {
    const received = await leader.next()
    const [partition] = received.partitions
    if (partition === undefined) {
      received.respond(SESSION)
      continue
    }
    received.respond(SESSION, topicId, response(partition.fetchOffset))
    return { ...partition, isForRecords: received.request.topics.at(0).partitions.at(0).partitionMaxBytes > 1 }
  }
}

const oneRecord = (offset: number) => ({
  records: leadersBatch(['x'.repeat(300_000)], offset),
  highWatermark: offset + 1,
})

test('a follower stops copying when its disk is full, deletes what the leader has deleted, and resumes when there is room', async () => {
  await startWith(PLENTY_BYTES)
  const { topicId } = await shards.partition({ leader: 2 })
  freeBytes = 0
  let received = await respond(topicId, oneRecord)
  while (received.isForRecords) {
    expect(received.fetchOffset, 'it notices before its reserve of 10 MB is gone').toBeLessThan(30)
    received = await respond(topicId, oneRecord)
  }
  const end = received.fetchOffset
  while (received.logStartOffset === 0)
    received = await respond(topicId, (offset) => ({ ...oneRecord(offset), logStartOffset: 1 }))
  expect(received).toMatchObject({ fetchOffset: end, isForRecords: false })

  leader.range = { startOffset: 100, endOffset: 101 }
  await respond(topicId, () => ({ errorCode: ErrorCode.OffsetOutOfRange }))
  expect(await respond(topicId, oneRecord)).toMatchObject({ logStartOffset: 100, fetchOffset: 100 })

  freeBytes = PLENTY_BYTES
  while (!(await respond(topicId, oneRecord)).isForRecords);
  expect(await respond(topicId)).toMatchObject({ fetchOffset: 101 })
})

test.each([
  ['orders', [1, 2], 0],
  ['__consumer_offsets', [2], 0],
  ['__consumer_offsets', [1, 2], 1],
])(
  'a broker that starts on a full disk follows %s with the ISR %j: it copies %i records',
  async (topic, isr, count) => {
    await startWith(0)
    const { topicId } = await shards.partition({ leader: 2, isr }, 'durable', topic)
    await respond(topicId, oneRecord)
    expect(await respond(topicId)).toMatchObject({ fetchOffset: count })
  },
)
