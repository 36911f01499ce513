import { expect, test } from 'vitest'
import { ErrorCode } from '../../../src/base/model/error-codes.ts'
import type { DescribeTopicPartitionsRequest } from '../../../src/base/wire/generated/75-describe-topic-partitions.ts'
import { describeTopicPartitions } from '../../../src/server/api/75-describe-topic-partitions.ts'
import { brokerRecord, partitionRecord, topicRecord, uuid } from '../../cluster/metadata/records.ts'
import { client, imageOf, shardContext } from './harness.ts'

const call = client(describeTopicPartitions)
const partitions = (id: number, count: number) => Array.from({ length: count }, (_, i) => partitionRecord(id, i))
const context = shardContext(
  imageOf(
    brokerRecord(1),
    topicRecord('b', 2),
    ...partitions(2, 3),
    topicRecord('a', 1),
    ...partitions(1, 3),
    topicRecord('__consumer_offsets', 3),
    ...partitions(3, 1),
  ),
)

type Cursor = DescribeTopicPartitionsRequest['cursor']
const send = (names: string[], responsePartitionLimit = 2000, cursor: Cursor = null) =>
  call(0, { topics: names.map((name) => ({ name })), responsePartitionLimit, cursor }, context)

const shown = ({ topics }: Awaited<ReturnType<typeof send>>) =>
  topics.map(({ name, errorCode, partitions }) => [
    name,
    errorCode,
    partitions.map(({ partitionIndex }) => partitionIndex),
  ])

test('a topic is described as by Metadata, with its eligible leaders', async () => {
  const { topics } = await send(['a'])
  expect(topics).toMatchObject([
    { name: 'a', topicId: uuid(1), errorCode: 0, isInternal: false, topicAuthorizedOperations: 0x0df8 },
  ])
  expect(topics[0]!.partitions[2]).toEqual({
    errorCode: 0,
    partitionIndex: 2,
    leaderId: 1,
    leaderEpoch: 0,
    replicaNodes: [1],
    isrNodes: [1],
    eligibleLeaderReplicas: [],
    lastKnownElr: [],
    offlineReplicas: [],
  })
})

test('topics are sorted by name and listed once; unknown and invalid ones have an error', async () => {
  const { UnknownTopicOrPartition, InvalidTopicException } = ErrorCode
  expect(shown(await send(['nope', 'b', 'a', 'b', 'n@']))).toEqual([
    ['a', 0, [0, 1, 2]],
    ['b', 0, [0, 1, 2]],
    ['n@', InvalidTopicException, []],
    ['nope', UnknownTopicOrPartition, []],
  ])
})

test('all topics, page by page: each partition once', async () => {
  for (const limit of [1, 2, 3, 4, 7, 8]) {
    const found: string[] = []
    let cursor: Cursor = null
    do {
      const response: Awaited<ReturnType<typeof send>> = await send([], limit, cursor)
      const ofPage = response.topics.flatMap(({ name, partitions }) =>
        partitions.map(({ partitionIndex }) => `${name}-${partitionIndex}`),
      )
      expect(ofPage.length, `limit ${limit}`).toBeLessThanOrEqual(limit)
      found.push(...ofPage)
      cursor = response.nextCursor
    } while (cursor !== null)
    expect(found, `limit ${limit}`).toEqual(['__consumer_offsets-0', 'a-0', 'a-1', 'a-2', 'b-0', 'b-1', 'b-2'])
  }
})

test('a limit below one is one; a cursor may be at the end, or at a topic that is gone', async () => {
  expect((await send(['a'], -5)).nextCursor).toEqual({ topicName: 'a', partitionIndex: 1 })
  expect(shown(await send(['a'], 3, { topicName: 'a', partitionIndex: 3 }))).toEqual([['a', 0, []]])
  expect(shown(await send([], 3, { topicName: 'aa', partitionIndex: 1 }))).toEqual([['b', 0, [0, 1, 2]]])
})

test('a cursor outside the requested topics, or with a negative partition, is rejected', async () => {
  const rejected = [['a', ErrorCode.InvalidRequest, []]]
  expect(shown(await send(['a'], 3, { topicName: 'aa', partitionIndex: 1 }))).toEqual(rejected)
  expect(shown(await send(['a'], 3, { topicName: 'a', partitionIndex: -1 }))).toEqual(rejected)
})
