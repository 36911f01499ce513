import { expect, test } from 'vitest'
import { FetchRequest } from '../../../src/base/wire/generated/01-fetch.ts'
import { listOf } from '../../../src/base/wire/rows.ts'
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
const topic = { image: { name: 'orders', topicId: 'AAAAAAAAAAAAAAAAAAAAAQ', partitions: [{ leaderEpoch: 7 }] } }
const routes = [0, 1, 2, 3, 4].map((partition) => ({ partition, topic, log }))

function partitionsOf() {
  const partitions = new FetchedPartitions({
    bytesMax: 1000,
    addedMax: 2,
    copies: { applies: () => false, waitMs: () => 0, bytesFor: () => 0 },
    backoffMsMax: 1000,
    throttleMs: () => 0,
    hasRoom: () => true,
    nowMs: () => 0,
    wake: () => undefined,
  })
  const follow = (route: object = routes[0]!) => {
    const followed = new FollowedPartition(route as never, LEADER)
    partitions.add(followed)
    return followed
  }
  /** The next request: `+0` is a partition that it lists, and `-0` one that it removes from the session. */
  const nextRequest = (isFull = false, listsAll = false) => {
    const request = new FetchRequest()
    partitions.fill(request, isFull, listsAll)
    const mayWait = partitions.resumeInMs > 0
    partitions.onSent()
    const listed = listOf(request.topics).flatMap((each) => listOf(each.partitions).map((row) => `+${row.partition}`))
    const removed = listOf(request.forgottenTopicsData).flatMap((each) => each.partitions.map((index) => `-${index}`))
    return [...listed, ...removed, ...(mayWait ? [] : ['at once'])].join(' ')
  }
  return { partitions, follow, nextRequest }
}

test('a partition that another broker leads is removed from the session once', () => {
  const { partitions, follow, nextRequest } = partitionsOf()
  const followed = follow()
  expect(nextRequest(true)).toBe('+0')
  partitions.remove(followed)
  expect([nextRequest(), nextRequest()]).toEqual(['-0', ''])
})

test('a partition whose leadership went away and came back between two requests joins the session anew', () => {
  const { partitions, follow, nextRequest } = partitionsOf()
  const followed = follow()
  nextRequest(true)
  partitions.remove(followed)
  follow()
  expect([nextRequest(), nextRequest(), nextRequest()]).toEqual(['-0 at once', '+0', ''])
})

test('a partition that left, came back and left again between two requests is removed from the session', () => {
  const { partitions, follow, nextRequest } = partitionsOf()
  const followed = follow()
  nextRequest(true)
  partitions.remove(followed)
  partitions.remove(follow())
  expect(nextRequest()).toBe('-0')
})

test('many partitions join and leave a session in parts, and an acknowledgement does not wait behind them', () => {
  const { partitions, follow, nextRequest } = partitionsOf()
  const followed = routes.map(follow)
  expect(nextRequest(true)).toBe('+0 +1 at once')
  partitions.onAppended(followed[1]!)
  expect([nextRequest(), nextRequest(), partitions.haveChanged]).toEqual(['+1 +2 +3 at once', '+4', false])

  for (const each of followed.slice(1)) partitions.remove(each)
  expect([nextRequest(), nextRequest(), partitions.haveChanged]).toEqual(['-1 -2 at once', '-3 -4', false])
})

test('a new session gets every partition again, and a leader that grants none gets all in each request', () => {
  const { follow, nextRequest } = partitionsOf()
  routes.forEach(follow)
  expect([nextRequest(true), nextRequest()]).toEqual(['+0 +1 at once', '+2 +3 at once'])
  expect([nextRequest(true), nextRequest(), nextRequest()]).toEqual(['+4 +0 at once', '+1 +2 at once', '+3'])
  expect([nextRequest(true, true), nextRequest(true, true)]).toEqual(['+0 +1 +2 +3 +4', '+0 +1 +2 +3 +4'])
})

test('a partition without a log is fetched as an empty one, in the epoch of the metadata', () => {
  const { partitions, follow } = partitionsOf()
  follow({ partition: 0, topic, log: null })
  const request = new FetchRequest()
  partitions.fill(request, true)
  const asEmpty = { currentLeaderEpoch: 7, fetchOffset: 0, lastFetchedEpoch: -1, logStartOffset: 0 }
  expect(request.topics.at(0).partitions.at(0)).toMatchObject(asEmpty)
})

test('a follower whose responses are a minute apart appends one between two looks at the tier', () => {
  const partition = new FollowedPartition({} as never, 1)
  const looksAt = (seconds: number, offset: number) => {
    partition.requestedOffset = offset
    return partition.takeTierCheck(seconds * 1000)
  }
  expect([looksAt(0, 0), looksAt(60, 0), looksAt(120, 10), looksAt(121, 20)]).toEqual([true, false, true, false])
})
