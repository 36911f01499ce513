// Checks the errors that we send to Apache Kafka's nodes against how those nodes react to them.
import { readFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { ErrorCode } from '../../../src/base/model/error-codes.ts'
import { NotLeaderError } from '../../../src/cluster/raft/proposals.ts'
import { writeTxnMarkers } from '../../../src/server/api/27-write-txn-markers.ts'
import type { ShardContext } from '../../../src/server/api/define-api.ts'
import { notControllerSubmit } from '../../../src/server/broker/control/not-controller-submit.ts'
import { partitionRecord, topicRecord } from '../../cluster/metadata/records.ts'
import { client, imageOf, shardContext } from './harness.ts'
import { CONTROLLER_COMMANDS, type ErrorName, MARKER_FENCED, MARKER_RETRIED, REACTIONS } from './kafka-reactions.ts'

test.each(REACTIONS)('$request: each grave error that we can send has a stated reason', ({ sources, grave, sent }) => {
  const code = sources.map((path) => readFileSync(new URL(`../../../src/${path}`, import.meta.url), 'utf8')).join()
  const named = grave.filter((name) => new RegExp(`ErrorCode\\.${name}\\b`).test(code))
  expect(named.sort()).toEqual(Object.keys(sent).sort())
})

test.each(CONTROLLER_COMMANDS)('%s: a controller that is not active says NOT_CONTROLLER', async (type) => {
  const submit = notControllerSubmit(() => Promise.reject(new NotLeaderError('another one leads')))
  expect(await submit(type, {} as never)).toMatchObject({ error: { code: ErrorCode.NotController } })
})

const mark = client(writeTxnMarkers)
const markerOf = (producerId: number, partition: number) => ({
  producerId,
  producerEpoch: 1,
  transactionResult: true,
  coordinatorEpoch: 4,
  transactionVersion: 2,
  topics: [{ name: 'orders', partitionIndexes: [partition] }],
})

/** A leader of two partitions whose appends end with `error`. */
function leaderWith(error: ErrorCode, isAlone = false): ShardContext {
  return shardContext(imageOf(topicRecord('orders', 1), partitionRecord(1, 0), partitionRecord(1, 1)), {
    isAlone,
    routes: { topicByName: () => ({ partitions: [] }) } as unknown as ShardContext['routes'],
    writeMarker: async () => error,
    awaitMetadata: async () => undefined,
  })
}

test('WriteTxnMarkers: however an append fails, the coordinator retries unless it is fenced', async () => {
  const sentAfter = async (error: ErrorCode, isAlone = false) => {
    const { markers } = await mark(2, { markers: [markerOf(7, 0)] }, leaderWith(error, isAlone))
    return markers[0]!.topics[0]!.partitions[0]!.errorCode
  }
  for (const [name, error] of Object.entries(ErrorCode) as [ErrorName, ErrorCode][]) {
    const isPassedOn = name === 'None' || MARKER_FENCED.includes(name) || MARKER_RETRIED.includes(name)
    expect(await sentAfter(error), name).toBe(isPassedOn ? error : ErrorCode.NotLeaderOrFollower)
  }
  // Only an operator sends markers to a single node.
  expect(await sentAfter(ErrorCode.InvalidRequest, true)).toBe(ErrorCode.InvalidRequest)
})

test('WriteTxnMarkers: the markers of one producer share one result, because the coordinator reads only the last', async () => {
  const request = [markerOf(7, 0), markerOf(8, 0), markerOf(7, 1)]
  const { markers } = await mark(2, { markers: request }, leaderWith(ErrorCode.None))
  const partitionsOf = ({ topics }: (typeof markers)[number]) =>
    topics.flatMap(({ partitions }) => partitions.map(({ partitionIndex }) => partitionIndex))
  expect(markers.map((each) => [each.producerId, partitionsOf(each)])).toEqual([
    [7, [0, 1]],
    [8, [0]],
  ])
})
