import { expect, test } from 'vitest'
import { HighWatermarkTracker } from '../../../src/cluster/replication/high-watermark.ts'

test('a single replica commits what is durable', () => {
  const leader = new HighWatermarkTracker(5)
  expect(leader.highWatermark).toBe(5)
  expect([leader.localEndMoved(8), leader.highWatermark]).toEqual([true, 8])
  expect([leader.localEndMoved(8), leader.highWatermark]).toEqual([false, 8])
  expect([leader.fetched(2, 3), leader.highWatermark]).toEqual([false, 8])
})

test('a follower fetches, lags, leaves and rejoins: nothing is committed that an in-sync replica lacks', () => {
  const leader = new HighWatermarkTracker(10)
  // After a restart, 7 is known to be committed, and both replicas are in sync.
  leader.begin(7, [2], 1)
  expect(leader.highWatermark).toBe(7)
  // The local end alone does not advance the high watermark.
  expect([leader.localEndMoved(12), leader.highWatermark]).toEqual([false, 7])
  expect([leader.fetched(2, 10), leader.highWatermark]).toEqual([true, 10])
  // It may be ahead of what is durable here.
  expect([leader.fetched(2, 15), leader.highWatermark]).toEqual([true, 12])
  expect([leader.localEndMoved(20), leader.highWatermark]).toEqual([true, 15])
  // A replica that does not count moves nothing, wherever it is.
  expect([leader.fetched(3, 20), leader.highWatermark]).toEqual([false, 15])
  // It goes on counting until the controller has confirmed that it left.
  expect([leader.isrCommitted([], 1), leader.highWatermark]).toEqual([true, 20])
  expect([leader.localEndMoved(30), leader.highWatermark]).toEqual([true, 30])
  // It has caught up and is proposed. It counts at once, because the controller may have added it already.
  leader.joining([{ id: 2, end: 30 }])
  expect([leader.localEndMoved(40), leader.highWatermark]).toEqual([false, 30])
  expect([leader.fetched(2, 35), leader.highWatermark]).toEqual([true, 35])
  expect([leader.isrCommitted([2], 1), leader.highWatermark]).toEqual([false, 35])
  // It restarts with less than it had: what was committed stays so.
  expect([leader.fetched(2, 33), leader.highWatermark]).toEqual([false, 35])
  expect([leader.fetched(2, 40), leader.highWatermark]).toEqual([true, 40])
})

test('below min.insync.replicas nothing more is committed, until the controller expands the ISR', () => {
  const leader = new HighWatermarkTracker(10)
  leader.begin(10, [2], 2)
  leader.localEndMoved(14)
  expect([leader.isrCommitted([], 2), leader.highWatermark]).toEqual([false, 10])
  leader.joining([{ id: 3, end: 14 }])
  expect([leader.localEndMoved(16), leader.fetched(3, 16), leader.highWatermark]).toEqual([false, false, 10])
  expect([leader.isrCommitted([3], 2), leader.highWatermark]).toEqual([true, 16])
})

test('a replica that can no longer join is not waited for', () => {
  const leader = new HighWatermarkTracker(10)
  leader.begin(10, [], 1)
  leader.joining([
    { id: 2, end: 10 },
    { id: 3, end: 10 },
  ])
  expect([leader.localEndMoved(14), leader.fetched(3, 14), leader.highWatermark]).toEqual([false, false, 10])
  expect([leader.joining([{ id: 3, end: 14 }]), leader.highWatermark, leader.isAlone]).toEqual([true, 14, false])
  expect([leader.joining([]), leader.localEndMoved(20), leader.highWatermark]).toEqual([false, true, 20])
})

test('when min.insync.replicas rises above the ISR, nothing more is committed, and the same replicas count', () => {
  const leader = new HighWatermarkTracker(10)
  leader.begin(10, [2], 2)
  leader.localEndMoved(20)
  expect([leader.requireInSync(3), leader.fetched(2, 15), leader.highWatermark]).toEqual([false, false, 10])
  expect([leader.requireInSync(2), leader.highWatermark]).toEqual([true, 15])
})

test('a log that is replayed from the journal is committed as far as it was before, and no further', () => {
  const leader = new HighWatermarkTracker(4)
  leader.begin(9, [2], 2)
  expect(leader.highWatermark).toBe(4)
  expect([leader.localEndMoved(8), leader.highWatermark]).toEqual([true, 8])
  expect([leader.localEndMoved(12), leader.highWatermark]).toEqual([true, 9])
  // Records up to 11 were deleted, so they were committed.
  expect([leader.learnCommitted(11), leader.highWatermark]).toEqual([true, 11])
  leader.truncateTo(6)
  expect(leader.highWatermark).toBe(6)
  // The same holds below min.insync.replicas.
  const lonely = new HighWatermarkTracker(4)
  lonely.begin(9, [], 2)
  expect([lonely.localEndMoved(12), lonely.highWatermark]).toEqual([true, 9])
})

test('a truncation voids the high watermark for the records that take those offsets later', () => {
  const leader = new HighWatermarkTracker(9)
  leader.begin(9, [2], 2)
  leader.truncateTo(6)
  expect([leader.localEndMoved(12), leader.highWatermark]).toEqual([false, 6])
  expect([leader.fetched(2, 8), leader.highWatermark]).toEqual([true, 8])
})
