// How a shard reaches the share coordinators of other brokers.
import { expect, test } from 'vitest'
import { ErrorCode } from '../../../src/base/model/error-codes.ts'
import { SHARE_STATE_TOPIC } from '../../../src/base/model/ids.ts'
import type { StateRequest } from '../../../src/groups/coordinator/share/state-apis.ts'
import type { Brokers } from '../../../src/server/shard/inter-broker/broker-requests.ts'
import { ShareStates } from '../../../src/server/shard/share/share-state.ts'
import { partitionRecord, topicRecord } from '../../cluster/metadata/records.ts'
import { imageOf } from '../api/harness.ts'

const STATE_TOPIC = [topicRecord(SHARE_STATE_TOPIC, 9), partitionRecord(9, 0, { leader: 2 })]
const JOBS = [topicRecord('jobs', 5), partitionRecord(5, 0)]

/** The broker gives these errors in turn, and then none. Null is no response. */
function stage(errors: (number | null)[], image = imageOf(...STATE_TOPIC, ...JOBS)) {
  const seen = { requests: [] as number[][], creations: 0, nowMs: 0 }
  const send = async (_: number, __: unknown, { topics }: StateRequest<{ partition: number }>) => {
    seen.requests.push(topics[0]!.partitions.map(({ partition }) => partition))
    const [errorCode = ErrorCode.None] = errors.splice(0, 1)
    if (errorCode === null) return null
    return {
      results: topics.map((each) => ({ ...each, partitions: each.partitions.map((row) => ({ ...row, errorCode })) })),
    }
  }
  const states = new ShareStates({
    image,
    clock: {
      nowMs: () => seen.nowMs,
      sleep: async (ms) => {
        seen.nowMs += ms
      },
    },
    brokerRequests: { send, isLocal: () => false } as Brokers,
    coordinators: () => expect.unreachable(),
    createInternalTopic: async () => seen.creations++,
  })
  const { topicId } = image.topics.byName('jobs')!
  const errorOf = async (partition: number) =>
    (await states.delete({ groupId: 'workers', topicId, partition })).errorCode
  return { seen, errorOf }
}

test('the calls of one tick share a request, which names each partition once', async () => {
  const { seen, errorOf } = stage([])
  expect(await Promise.all([0, 1, 2, 1, 3].map(errorOf))).toEqual([0, 0, 0, 0, 0])
  expect(seen.requests).toEqual([
    [0, 1, 2],
    [1, 3],
  ])
})

test('a coordinator that moves, loads or is behind is tried again, and one that fences is not', async () => {
  const { NotCoordinator, CoordinatorLoadInProgress, UnknownTopicOrPartition, FencedLeaderEpoch } = ErrorCode
  const { seen, errorOf } = stage([
    null,
    NotCoordinator,
    CoordinatorLoadInProgress,
    UnknownTopicOrPartition,
    FencedLeaderEpoch,
  ])
  expect([await errorOf(0), seen.requests.length]).toEqual([FencedLeaderEpoch, 5])
  expect(await stage([UnknownTopicOrPartition]).errorOf(7)).toBe(UnknownTopicOrPartition)
})

test('without the internal topic a call asks for it, and gives up within 15 s', async () => {
  const { seen, errorOf } = stage([], imageOf(...JOBS))
  expect(await errorOf(0)).toBe(ErrorCode.CoordinatorNotAvailable)
  expect(seen.creations).toBeGreaterThan(1)
  expect(seen.nowMs).toBeLessThanOrEqual(15_000)
})
