// The members and the offsets of a share group (KIP-932) on a broker with two shards, over sockets.
import { afterAll, beforeAll, expect, test } from 'vitest'
import { ErrorCode } from '../../src/base/model/error-codes.ts'
import { updateFeaturesApi } from '../../src/base/wire/generated/57-update-features.ts'
import { shareGroupHeartbeatApi } from '../../src/base/wire/generated/76-share-group-heartbeat.ts'
import { describeShareGroupOffsetsApi } from '../../src/base/wire/generated/90-describe-share-group-offsets.ts'
import { alterShareGroupOffsetsApi } from '../../src/base/wire/generated/91-alter-share-group-offsets.ts'
import { deleteShareGroupOffsetsApi } from '../../src/base/wire/generated/92-delete-share-group-offsets.ts'
import { batchOf } from '../kit/batches.ts'
import { type Client, createTopic, produce } from '../kit/client.ts'
import { deleteGroups, findCoordinators } from '../kit/group-client.ts'
import { TestBroker } from '../kit/test-broker.ts'
import { until } from '../kit/until.ts'

const groupId = 'workers'
let broker: TestBroker
let client: Client

beforeAll(async () => {
  broker = await TestBroker.start({
    'millrace.shards': 2,
    'millrace.shards.gather.ms': -1,
    'offsets.topic.num.partitions': 2,
    'share.coordinator.state.topic.num.partitions': 4,
  })
  client = await broker.connect()
  await createTopic(client, 'jobs', 2)
  await until(async () => (await findCoordinators(client, [groupId])).coordinators[0]!.errorCode === 0)
})

afterAll(() => broker.destroy())

const heartbeat = (memberEpoch: number) =>
  client.call(shareGroupHeartbeatApi, {
    groupId,
    memberId: 'a',
    memberEpoch,
    rackId: null,
    subscribedTopicNames: ['jobs'],
  })

/** Resolves to the start and the lag of each initialized partition. */
async function offsets(): Promise<number[][]> {
  const { groups } = await client.call(describeShareGroupOffsetsApi, { groups: [{ groupId, topics: null }] })
  return groups[0]!.topics.flatMap(({ partitions }) => partitions.map(({ startOffset, lag }) => [startOffset, lag]))
}

test('a member gets its partitions; once it has left, their offsets are altered, shown with lag, and deleted', async () => {
  await until(async () => (await heartbeat(0)).assignment?.topicPartitions[0]?.partitions.length === 2)
  expect(await offsets()).toEqual([
    [-1, -1],
    [-1, -1],
  ])
  await heartbeat(-1)
  await produce(client, 'jobs', 1, batchOf(['a', 'b', 'c', 'd', 'e']))
  const topics = [{ topicName: 'jobs', partitions: [{ partitionIndex: 1, startOffset: 2 }] }]
  await client.call(alterShareGroupOffsetsApi, { groupId, topics })
  expect(await offsets()).toEqual([
    [-1, -1],
    [2, 3],
  ])
  const { responses } = await client.call(deleteShareGroupOffsetsApi, { groupId, topics })
  expect([responses[0]!.errorCode, await offsets()]).toEqual([0, []])
  expect(await deleteGroups(client, [groupId])).toMatchObject([{ errorCode: 0 }])
})

test('at level 0 of share.version the APIs say how to enable it', async () => {
  const featureUpdates = [{ feature: 'share.version', maxVersionLevel: 0, allowDowngrade: true, upgradeType: 2 }]
  await client.call(updateFeaturesApi, { featureUpdates, timeoutMs: 10_000, validateOnly: false })
  expect(await heartbeat(0)).toMatchObject({
    errorCode: ErrorCode.UnsupportedVersion,
    errorMessage: expect.stringContaining('millrace feature set share.version=1'),
  })
})
