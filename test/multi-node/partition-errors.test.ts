// A broker that does not lead a partition, or does not have it, gives the error code that Apache Kafka's would.
import { expect, onTestFinished, test } from 'vitest'
import { ErrorCode } from '../../src/base/model/error-codes.ts'
import { EARLIEST, LATEST } from '../../src/base/model/offset-marks.ts'
import { offsetForLeaderEpochApi } from '../../src/base/wire/generated/23-offset-for-leader-epoch.ts'
import { writeTxnMarkersApi } from '../../src/base/wire/generated/27-write-txn-markers.ts'
import { describeProducersApi } from '../../src/base/wire/generated/61-describe-producers.ts'
import * as apis from '../../src/client/apis.ts'
import type { Client } from '../../src/client/client.ts'
import { produceRecords } from '../../src/client/records.ts'
import { createTopics } from '../kit/admin.ts'
import { startCluster } from '../kit/cluster.ts'
import { removeDirectory, temporaryDirectory } from '../kit/directories.ts'
import { WITH_KAFKA } from '../kit/kafka.ts'
import { retry } from '../kit/until.ts'

const { None, NotLeaderOrFollower, UnknownLeaderEpoch, UnknownTopicOrPartition } = ErrorCode
const name = 'orders'

async function offsetOf(client: Client, replicaId: number, timestamp: number, currentLeaderEpoch = -1) {
  const topics = [{ name, partitions: [{ partitionIndex: 0, currentLeaderEpoch, timestamp }] }]
  const response = await client.request(apis.listOffsets, { replicaId, isolationLevel: 0, timeoutMs: 1000, topics })
  return response.topics[0]!.partitions[0]!
}

async function codesAt(client: Client) {
  const partitions = [{ partition: 0, currentLeaderEpoch: 7, leaderEpoch: 0 }]
  const epochEnds = await client.request(offsetForLeaderEpochApi, {
    replicaId: -1,
    topics: [{ topic: name, partitions }],
  })
  const topics = [{ name, partitionIndexes: [0] }]
  const marker = { producerId: 5, producerEpoch: 0, transactionResult: false, coordinatorEpoch: 0 }
  const { markers } = await client.request(writeTxnMarkersApi, {
    markers: [{ ...marker, transactionVersion: 0, topics }],
  })
  return {
    consumer: (await offsetOf(client, -1, LATEST)).errorCode,
    follower: (await offsetOf(client, 3, LATEST)).errorCode,
    tool: (await offsetOf(client, -2, LATEST)).errorCode,
    newerEpoch: epochEnds.topics[0]!.partitions[0]!.errorCode,
    producers: (await client.request(describeProducersApi, { topics })).topics[0]!.partitions[0]!.errorCode,
    marker: markers[0]!.topics[0]!.partitions[0]!.errorCode,
  }
}

async function play(isKafka: boolean) {
  const directory = temporaryDirectory('partition-errors')
  const cluster = await startCluster(directory, { isKafka: () => isKafka })
  onTestFinished(() => cluster.close().then(() => removeDirectory(directory)))
  await cluster.withClient(1, async (client) => {
    await createTopics(client, [{ name, assignments: [[1, 2]] }])
    await retry(() => produceRecords(client, name, 0, [{ value: 'a' }, { value: 'b' }]))
  })

  await cluster.withClient(2, async (follower) => {
    await retry(async () => expect(await offsetOf(follower, -2, LATEST)).toMatchObject({ errorCode: None, offset: 2 }))
    for (const timestamp of [EARLIEST, 0])
      expect(await offsetOf(follower, -2, timestamp)).toMatchObject({ errorCode: None, offset: 0 })
    expect(await codesAt(follower)).toEqual({
      consumer: NotLeaderOrFollower,
      follower: NotLeaderOrFollower,
      tool: None,
      newerEpoch: UnknownLeaderEpoch,
      producers: None,
      marker: NotLeaderOrFollower,
    })
  })
  await retry(async () =>
    expect(await cluster.withClient(3, codesAt)).toEqual({
      consumer: NotLeaderOrFollower,
      follower: NotLeaderOrFollower,
      tool: NotLeaderOrFollower,
      newerEpoch: NotLeaderOrFollower,
      producers: NotLeaderOrFollower,
      marker: UnknownTopicOrPartition,
    }),
  )
}

test('a follower tells a tool its offsets, and a broker without the partition tells nothing', () => play(false))

test('so it is with Apache Kafka', WITH_KAFKA, () => play(true))
