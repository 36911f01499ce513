// ListOffsets in every version, from partitions that only seem to be there.
import { expect, test } from 'vitest'
import { listOffsets } from '../../src/api/02-list-offsets.ts'
import { ErrorCode } from '../../src/model/error-codes.ts'
import { DURABLE, LOG_END_TIMESTAMP } from '../../src/model/offset-marks.ts'
import { listOffsetsApi } from '../../src/wire/generated/02-list-offsets.ts'
import { partitionRecord, topicRecord } from '../metadata/records.ts'
import { client, imageOf, shardContext, versionsOf } from './harness.ts'

const ask = client(listOffsets)
const image = imageOf(topicRecord('a', 1), partitionRecord(1, 0), partitionRecord(1, 1))
/** Of each partition the offset is what was asked for. */
const context = shardContext(image, {
  routes: { topicByName: () => ({ partitions: [{}, {}] }) } as never,
  queries: {
    offsetFor: async (_route: unknown, offset: number) => ({ error: 0, offset, timestamp: -1, leaderEpoch: 0 }),
  } as never,
})

const asked = (partitionIndex: number, timestamp: number) => ({ partitionIndex, currentLeaderEpoch: -1, timestamp })
const request = (...topics: [name: string, partitions: ReturnType<typeof asked>[]][]) => ({
  replicaId: -1,
  isolationLevel: 0,
  topics: topics.map(([name, partitions]) => ({ name, partitions })),
  timeoutMs: 0,
})

test.each(versionsOf(listOffsetsApi))('v%i knows the marks of its time, and a time', async (version) => {
  const known: number[] = []
  for (const mark of [-1, -2, -3, -4, -5, -6, -7, -1000, DURABLE, LOG_END_TIMESTAMP, -(2 ** 52), 0, 5]) {
    const { topics } = await ask(version, request(['a', [asked(0, mark)]]), context)
    const { errorCode } = topics[0]!.partitions[0]!
    if (errorCode === ErrorCode.None) known.push(mark)
    else expect(errorCode).toBe(ErrorCode.UnsupportedVersion)
  }
  const marks = [-1, -2, ...(version >= 7 ? [-3] : []), ...(version >= 8 ? [-4] : [])]
  if (version >= 9) marks.push(-5)
  if (version >= 11) marks.push(-6)
  expect(known).toEqual([...marks, DURABLE, LOG_END_TIMESTAMP, 0, 5])
})

test('a partition that is named twice has one answer: that it is', async () => {
  const twice = request(['a', [asked(0, 5), asked(1, 6)]], ['b', [asked(0, -1)]], ['a', [asked(0, 7)]])
  const { topics } = await ask(11, twice, context)
  expect(topics.map(({ name, partitions }) => [name, partitions.map(({ errorCode }) => errorCode)])).toEqual([
    ['a', [ErrorCode.InvalidRequest, ErrorCode.None]],
    ['b', [ErrorCode.UnknownTopicOrPartition]],
  ])
})

test('what the version does not know is refused, be the partition there or not', async () => {
  const { topics } = await ask(6, request(['b', [asked(0, -3)]]), context)
  expect(topics[0]!.partitions[0]!.errorCode).toBe(ErrorCode.UnsupportedVersion)
})

test('a follower says where its own log ends to who asks as a replica, and nothing else', async () => {
  const image = imageOf(topicRecord('a', 1), partitionRecord(1, 0, { replicas: [2, 1], leader: 2 }))
  const follower = shardContext(image, { routes: context.routes, queries: context.queries })
  const errorOf = async (replicaId: number, mark: number) => {
    const { topics } = await ask(11, { ...request(['a', [asked(0, mark)]]), replicaId }, follower)
    return topics[0]!.partitions[0]!.errorCode
  }
  expect(await errorOf(-2, LOG_END_TIMESTAMP)).toBe(ErrorCode.None)
  expect([await errorOf(-1, LOG_END_TIMESTAMP), await errorOf(-2, -1)]).toEqual(
    Array.from({ length: 2 }, () => ErrorCode.NotLeaderOrFollower),
  )
})
