// The requests of admin tools, over sockets, in every world.
import { expect, test } from 'vitest'
import { ErrorCode } from '../../src/base/model/error-codes.ts'
import {
  describeLogDirsApi,
  readDescribeLogDirsResponse,
  writeDescribeLogDirsRequest,
} from '../../src/base/wire/generated/35-describe-log-dirs.ts'
import {
  describeProducersApi,
  readDescribeProducersResponse,
  writeDescribeProducersRequest,
} from '../../src/base/wire/generated/61-describe-producers.ts'
import { batchOf } from '../kit/batches.ts'
import { type Client, createTopic, deleteTopic, produce } from '../kit/client.ts'
import { commit, describeGroups, findCoordinators } from '../kit/group-client.ts'
import { inEveryWorld } from './worlds.ts'

inEveryWorld({}, (broker) => {
  test('DescribeLogDirs reports the size of every partition, and 0 for an empty one', async () => {
    const client = await broker().connect()
    await createTopic(client, 'sizes', 4)
    expect(await sizesOf(client, 'sizes')).toEqual([0, 0, 0, 0])
    const batch = batchOf(['a record'])
    await produce(client, 'sizes', 1, batch)
    expect(await sizesOf(client, 'sizes')).toEqual([0, batch.length, 0, 0])
    await deleteTopic(client, 'sizes')
    expect(await sizesOf(client, 'sizes')).toEqual([])
    client.close()
  })

  test('DescribeProducers reports each producer with its last sequence, on every shard', async () => {
    const client = await broker().connect()
    await createTopic(client, 'followed', 3)
    const of = (producerId: number, baseSequence: number) => ({ producerId, producerEpoch: 2, baseSequence })
    await produce(client, 'followed', 0, batchOf(['a', 'b'], of(7, 0)))
    await produce(client, 'followed', 0, batchOf(['c'], of(7, 2)))
    await produce(client, 'followed', 1, batchOf(['a'], of(8, 0)))
    const requested = [
      { name: 'followed', partitionIndexes: [0, 1, 2] },
      { name: 'followed', partitionIndexes: [0, 9] },
    ]
    const version = describeProducersApi.maxVersion
    const reader = await client.request(describeProducersApi.key, version, (writer) =>
      writeDescribeProducersRequest(writer, version, { topics: requested }),
    )
    const { topics } = readDescribeProducersResponse(reader, version)
    const producer = (producerId: number, lastSequence: number) => ({
      producerId,
      producerEpoch: 2,
      lastSequence,
      lastTimestamp: 1_700_000_000_000,
      coordinatorEpoch: -1,
      currentTxnStartOffset: -1,
    })
    expect(topics).toHaveLength(1)
    expect(topics[0]!.partitions).toMatchObject([
      { partitionIndex: 0, errorCode: 0, activeProducers: [producer(7, 2)] },
      { partitionIndex: 1, errorCode: 0, activeProducers: [producer(8, 0)] },
      { partitionIndex: 2, errorCode: 0, activeProducers: [] },
      { partitionIndex: 9, errorCode: ErrorCode.UnknownTopicOrPartition, activeProducers: [] },
    ])
    client.close()
  })

  test('DescribeGroups reports authorized operations on request, for groups that exist', async () => {
    const client = await broker().connect()
    await createTopic(client, 'allowed', 1)
    await findCoordinators(client, ['any'])
    await commit(client, 'there', 'allowed', { 0: 0 })
    const operations = async (includeAuthorizedOperations: boolean) => {
      const groups = await describeGroups(client, ['there', 'missing'], includeAuthorizedOperations)
      return groups.map(({ authorizedOperations }) => authorizedOperations)
    }
    // The bits are Read, Delete, Describe, DescribeConfigs and AlterConfigs.
    expect(await operations(true)).toEqual([0xd48, -2147483648])
    expect(await operations(false)).toEqual([-2147483648, -2147483648])
    client.close()
  })
})

async function sizesOf(client: Client, topic: string): Promise<number[]> {
  const version = describeLogDirsApi.maxVersion
  const reader = await client.request(describeLogDirsApi.key, version, (writer) =>
    writeDescribeLogDirsRequest(writer, version, { topics: null, onlyLoad: false }),
  )
  const { results } = readDescribeLogDirsResponse(reader, version)
  const partitions = results
    .flatMap(({ topics }) => topics.filter(({ name }) => name === topic))
    .flatMap((found) => found.partitions)
  return partitions.map(({ partitionSize }) => partitionSize)
}
