// ListOffsets in every version, against fake partitions.
import { expect, test } from 'vitest'
import { ErrorCode } from '../../../src/base/model/error-codes.ts'
import { DURABLE, LOG_END_TIMESTAMP, verifyMark } from '../../../src/base/model/offset-marks.ts'
import { listOffsetsApi } from '../../../src/base/wire/generated/02-list-offsets.ts'
import { listOffsets } from '../../../src/server/api/02-list-offsets.ts'
import { partitionRecord, topicRecord } from '../../cluster/metadata/records.ts'
import { client, imageOf, shardContext, versionsOf } from './harness.ts'

const send = client(listOffsets)
const image = imageOf(topicRecord('a', 1), partitionRecord(1, 0), partitionRecord(1, 1))
const route = { topic: { image: image.topics.byName('a') } }
/** Each partition returns the requested timestamp as its offset. */
const context = shardContext(image, {
  routes: { topicByName: () => ({ partitions: [route, route] }) } as never,
  callOwner: (async (_route: unknown, _method: string, { timestamp: offset }: { timestamp: number }) => ({
    error: 0,
    offset,
    timestamp: -1,
    leaderEpoch: 0,
  })) as never,
})

const queried = (partitionIndex: number, timestamp: number) => ({ partitionIndex, currentLeaderEpoch: -1, timestamp })
const request = (...topics: [name: string, partitions: ReturnType<typeof queried>[]][]) => ({
  replicaId: -1,
  isolationLevel: 0,
  topics: topics.map(([name, partitions]) => ({ name, partitions })),
  timeoutMs: 0,
})

test.each(versionsOf(listOffsetsApi))(
  'v%i accepts a timestamp, and the special timestamps of its version',
  async (version) => {
    const known: number[] = []
    for (const mark of [
      -1,
      -2,
      -3,
      -4,
      -5,
      -6,
      -7,
      -1000,
      DURABLE,
      LOG_END_TIMESTAMP,
      -(2 ** 31),
      verifyMark(7),
      0,
      5,
    ]) {
      const { topics } = await send(version, request(['a', [queried(0, mark)]]), context)
      const { errorCode } = topics[0]!.partitions[0]!
      if (errorCode === ErrorCode.None) known.push(mark)
      else expect(errorCode).toBe(ErrorCode.UnsupportedVersion)
    }
    const marks = [-1, -2, ...(version >= 7 ? [-3] : []), ...(version >= 8 ? [-4] : [])]
    if (version >= 9) marks.push(-5)
    if (version >= 11) marks.push(-6)
    expect(known).toEqual([...marks, DURABLE, LOG_END_TIMESTAMP, verifyMark(7), 0, 5])
  },
)

test('a duplicate partition gets one response, with an error', async () => {
  const twice = request(['a', [queried(0, 5), queried(1, 6)]], ['b', [queried(0, -1)]], ['a', [queried(0, 7)]])
  const { topics } = await send(11, twice, context)
  expect(topics.map(({ name, partitions }) => [name, partitions.map(({ errorCode }) => errorCode)])).toEqual([
    ['a', [ErrorCode.InvalidRequest, ErrorCode.None]],
    ['b', [ErrorCode.UnknownTopicOrPartition]],
  ])
})

test('a special timestamp that the version lacks is rejected, whether or not the partition exists', async () => {
  const { topics } = await send(6, request(['b', [queried(0, -3)]]), context)
  expect(topics[0]!.partitions[0]!.errorCode).toBe(ErrorCode.UnsupportedVersion)
})

test('a follower reports its offsets to a tool, and to nobody else', async () => {
  const image = imageOf(topicRecord('a', 1), partitionRecord(1, 0, { replicas: [2, 1], leader: 2 }))
  const follower = shardContext(image, { routes: context.routes, callOwner: context.callOwner })
  const errorOf = async (replicaId: number, mark: number) => {
    const { topics } = await send(11, { ...request(['a', [queried(0, mark)]]), replicaId }, follower)
    return topics[0]!.partitions[0]!.errorCode
  }
  expect(await errorOf(-2, LOG_END_TIMESTAMP)).toBe(ErrorCode.None)
  expect(await errorOf(-2, -1)).toBe(ErrorCode.None)
  expect([await errorOf(-1, LOG_END_TIMESTAMP), await errorOf(3, -1)]).toEqual(
    Array.from({ length: 2 }, () => ErrorCode.NotLeaderOrFollower),
  )
})
