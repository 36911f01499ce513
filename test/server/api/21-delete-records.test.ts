import { expect, test } from 'vitest'
import { ErrorCode } from '../../../src/base/model/error-codes.ts'
import { deleteRecordsApi } from '../../../src/base/wire/generated/21-delete-records.ts'
import { deleteRecords } from '../../../src/server/api/21-delete-records.ts'
import type { PartitionRoute } from '../../../src/storage/shard-storage/routes.ts'
import { Routes } from '../../../src/storage/shard-storage/routes.ts'
import { partitionRecord, topicRecord } from '../../cluster/metadata/records.ts'
import { client, imageOf, shardContext, versionsOf } from './harness.ts'

const call = client(deleteRecords)

const image = imageOf(
  topicRecord('t', 1),
  partitionRecord(1, 0),
  partitionRecord(1, 1, { leader: 2 }),
  topicRecord('__consumer_offsets', 2),
  partitionRecord(2, 0),
)

test.each(versionsOf(deleteRecordsApi))('v%i: each valid partition is sent to its shard', async (v) => {
  const routes = new Routes(1)
  for (const topic of image.topics.all()) {
    routes.addTopic(topic)
    for (const partition of topic.partitions.keys()) routes.addPartition(topic, partition)
  }
  const calls: [string, number, number][] = []
  const context = shardContext(image, {
    routes,
    callOwner: (async ({ topic, partition }: PartitionRoute, _method: string, { offset }: { offset: number }) => {
      calls.push([topic.image.name, partition, offset])
      return { error: ErrorCode.None, logStartOffset: 7 }
    }) as never,
  })
  const topic = (name: string, ...partitions: [number, number][]) => ({
    name,
    partitions: partitions.map(([partitionIndex, offset]) => ({ partitionIndex, offset })),
  })
  const topics = [
    topic('t', [0, 3], [1, 5], [2, 5]),
    topic('u', [0, 5]),
    topic('t', [0, -1]),
    topic('__consumer_offsets', [0, 5]),
  ]
  const response = await call(v, { topics, timeoutMs: 1000 }, context)
  const rows = response.topics.flatMap(({ name, partitions }) =>
    partitions.map(({ partitionIndex, lowWatermark, errorCode }) => [name, partitionIndex, lowWatermark, errorCode]),
  )
  expect(rows).toEqual([
    ['t', 0, 7, ErrorCode.None],
    ['t', 1, -1, ErrorCode.NotLeaderOrFollower],
    ['t', 2, -1, ErrorCode.UnknownTopicOrPartition],
    ['u', 0, -1, ErrorCode.UnknownTopicOrPartition],
    ['__consumer_offsets', 0, -1, ErrorCode.InvalidTopicException],
  ])
  expect(calls).toEqual([['t', 0, -1]])
})
