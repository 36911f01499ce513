import { expect, test } from 'vitest'
import { FetchRequest } from '../../../src/base/wire/generated/01-fetch.ts'
import { FetchedPartitions } from '../../../src/server/shard/replica/fetched-partitions.ts'
import { FollowedPartition } from '../../../src/server/shard/replica/followed-partition.ts'

const LEADER = 1

const log = {
  isClosed: false,
  isTruncating: false,
  promisedOffset: 10,
  endOffset: 10,
  highWatermark: 10,
  logStartOffset: 0,
  partition: { leaderEpoch: 1 },
  lastRecordEpoch: 1,
  waits: { consumers: { isEmpty: true } },
}
const route = { handle: 1, partition: 0, topic: { image: { name: 'orders', topicId: 'AAAAAAAAAAAAAAAAAAAAAQ' } }, log }

function partitionsOf() {
  const partitions = new FetchedPartitions({
    bytesMax: 1000,
    copies: { applies: () => false, waitMs: () => 0, bytesFor: () => 0 },
    backoffMsMax: 1000,
    throttleMs: () => 0,
    hasRoom: () => true,
    nowMs: () => 0,
    wake: () => undefined,
  })
  const follow = () => {
    const followed = new FollowedPartition(route as never, log as never, LEADER)
    partitions.add(followed)
    return followed
  }
  /** The next request: the partitions that it lists, and those that it removes from the session. */
  const nextRequest = (isNew = false) => {
    const request = new FetchRequest()
    partitions.fill(request, isNew)
    partitions.onSent(isNew)
    return [request.topics.count, request.forgottenTopicsData.count]
  }
  return { partitions, follow, nextRequest }
}

test('a partition that another broker leads is removed from the session once', () => {
  const { partitions, follow, nextRequest } = partitionsOf()
  const followed = follow()
  expect(nextRequest(true)).toEqual([1, 0])
  partitions.remove(followed)
  expect(nextRequest()).toEqual([0, 1])
  expect(nextRequest()).toEqual([0, 0])
})

test('a partition whose leadership went away and came back between two requests stays in the session', () => {
  const { partitions, follow, nextRequest } = partitionsOf()
  const followed = follow()
  nextRequest(true)
  partitions.remove(followed)
  follow()
  expect(nextRequest()).toEqual([1, 0])
})

test('a follower whose responses are a minute apart appends one between two looks at the tier', () => {
  const partition = new FollowedPartition({} as never, {} as never, 1)
  const looksAt = (seconds: number, offset: number) => {
    partition.requestedOffset = offset
    return partition.takeTierCheck(seconds * 1000)
  }
  expect([looksAt(0, 0), looksAt(60, 0), looksAt(120, 10), looksAt(121, 20)]).toEqual([true, false, true, false])
})
