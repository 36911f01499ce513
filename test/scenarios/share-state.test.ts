// The share coordinator on a real broker: its APIs across shards, a restart, and the pruning of its log.
import { afterAll, beforeAll, expect, test } from 'vitest'
import { ErrorCode } from '../../src/base/model/error-codes.ts'
import { SHARE_STATE_TOPIC } from '../../src/base/model/ids.ts'
import { EARLIEST, LATEST } from '../../src/base/model/offset-marks.ts'
import { initializeShareGroupStateApi } from '../../src/base/wire/generated/83-initialize-share-group-state.ts'
import { readShareGroupStateApi } from '../../src/base/wire/generated/84-read-share-group-state.ts'
import { writeShareGroupStateApi } from '../../src/base/wire/generated/85-write-share-group-state.ts'
import { findCoordinator } from '../../src/client/apis.ts'
import type { Client } from '../../src/client/client.ts'
import { connect, createTopics, metadataOf } from '../kit/admin.ts'
import { offsetAt } from '../kit/client.ts'
import { TestBroker } from '../kit/test-broker.ts'
import { retry, until } from '../kit/until.ts'

const SETTINGS = {
  'millrace.shards': 2,
  'share.coordinator.state.topic.num.partitions': 2,
  'share.coordinator.cold.partition.snapshot.interval.ms': 100,
  'share.coordinator.state.topic.prune.interval.ms': 100,
}
const WHOLE = { fromOffset: -1, logEpoch: -1, logEpochEnd: -1 }
const PARTITIONS = [0, 1, 2, 3]

let broker: TestBroker
let client: Client
let topicId: string

beforeAll(async () => {
  broker = await TestBroker.start(SETTINGS)
  client = await connect(broker)
  await createTopics(client, [{ name: 'jobs', partitions: PARTITIONS.length }])
  topicId = (await metadataOf(client, ['jobs'])).topics[0]!.topicId
})

afterAll(async () => {
  client.close()
  await broker.destroy()
})

function forAll<Fields>(fields: Fields) {
  return {
    groupId: 'workers',
    topics: [{ topicId, partitions: PARTITIONS.map((partition) => ({ partition, ...fields })) }],
  }
}

function errorsOf({ results }: { results: { partitions: { errorCode: number }[] }[] }): number[] {
  return [...new Set(results.flatMap(({ partitions }) => partitions.map(({ errorCode }) => errorCode)))]
}

test('states survive the pruning of their log, and a restart', async () => {
  const coordinatorKeys = [`workers:${topicId}:0`]
  const found = await client.request(findCoordinator, { key: '', keyType: 2, coordinatorKeys })
  expect(found.coordinators).toMatchObject([{ errorCode: ErrorCode.None, nodeId: 1 }])
  const initialized = await client.request(initializeShareGroupStateApi, forAll({ stateEpoch: 2, startOffset: 0 }))
  expect(errorsOf(initialized)).toEqual([ErrorCode.None])
  await client.request(readShareGroupStateApi, forAll({ leaderEpoch: 4, ...WHOLE }))
  const accepted = (offset: number) => ({
    firstOffset: offset,
    lastOffset: offset,
    deliveryState: 2,
    deliveryCount: 1,
    retryAtMs: 0,
  })
  const write = (offset: number, leaderEpoch = 4) => {
    const fields = { stateEpoch: 2, leaderEpoch, startOffset: 3, deliveryCompleteCount: offset - 4, createdMs: -1 }
    return client.request(writeShareGroupStateApi, forAll({ ...fields, stateBatches: [accepted(offset)] }))
  }
  for (let offset = 5; offset < 25; offset++) expect(errorsOf(await write(offset))).toEqual([ErrorCode.None])

  const raw = await broker.connect()
  const offsetsAt = async (mark: number) =>
    (await offsetAt(raw, SHARE_STATE_TOPIC, 0, mark)).offset + (await offsetAt(raw, SHARE_STATE_TOPIC, 1, mark)).offset
  await until(async () => (await offsetsAt(LATEST)) - (await offsetsAt(EARLIEST)) === PARTITIONS.length)
  expect(await offsetsAt(EARLIEST)).toBeGreaterThanOrEqual(88)

  client.close()
  await broker.stop()
  await broker.start(SETTINGS)
  client = await connect(broker)
  await retry(async () => expect(errorsOf(await write(30, 3))).toEqual([ErrorCode.FencedLeaderEpoch]))
  const { results } = await client.request(readShareGroupStateApi, forAll({ leaderEpoch: 5, ...WHOLE }))
  const stateBatches = [{ ...accepted(5), lastOffset: 24 }]
  expect(results[0]!.partitions).toMatchObject(
    PARTITIONS.map((partition) => ({ partition, errorCode: 0, stateEpoch: 2, startOffset: 3, stateBatches })),
  )
})
