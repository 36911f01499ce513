import { describe, expect, test } from 'vitest'
import { ErrorCode } from '../../../src/base/model/error-codes.ts'
import { FetchSessionEpoch } from '../../../src/base/model/fetch-session-epoch.ts'
import { backoffMs, outOfRangeAction, truncationOffsetFor } from '../../../src/cluster/replication/follower.ts'
import { LeaderEpochs } from '../../../src/cluster/replication/leader-epochs.ts'

type Epochs = readonly (readonly [epoch: number, startOffset: number])[]

/**
 * Fetches and truncates as a follower does, until the logs agree. Returns the follower's successive log end offsets.
 */
function reconcile(local: Epochs, localEnd: number, leaders: Epochs, leadersEnd: number): number[] {
  const follower = LeaderEpochs.of(local)
  const leader = LeaderEpochs.of(leaders)
  const ends: number[] = []
  for (let end = localEnd; ends.length < 10;) {
    const diverging = leader.divergence(follower.at(end - 1), end, leadersEnd)
    if (diverging === null) return ends
    const truncationOffset = truncationOffsetFor(follower, end, diverging)
    expect(truncationOffset).toBeLessThan(end)
    follower.truncateFrom(truncationOffset)
    end = truncationOffset
    ends.push(end)
  }
  throw new Error(`no agreement: ${ends}`)
}

describe('a follower truncates its log', () => {
  test('not at all if the leader has everything', () => {
    expect(
      reconcile(
        [
          [0, 0],
          [2, 5],
        ],
        8,
        [
          [0, 0],
          [2, 5],
          [3, 10],
        ],
        12,
      ),
    ).toEqual([])
  })

  test('where the epoch of its last record ended for the leader', () => {
    expect(
      reconcile(
        [
          [0, 0],
          [1, 5],
        ],
        9,
        [
          [0, 0],
          [1, 5],
          [2, 7],
        ],
        20,
      ),
    ).toEqual([7])
  })

  test('where the leader ends, if that has lost records of the same epoch', () => {
    expect(reconcile([[0, 0]], 9, [[0, 0]], 6)).toEqual([6])
  })

  test('before records of an epoch that the leader never had', () => {
    expect(
      reconcile(
        [
          [0, 0],
          [1, 5],
        ],
        9,
        [
          [0, 0],
          [2, 8],
        ],
        20,
      ),
    ).toEqual([5])
    expect(
      reconcile(
        [
          [0, 0],
          [3, 5],
        ],
        9,
        [
          [0, 0],
          [2, 3],
          [4, 4],
        ],
        20,
      ),
    ).toEqual([4, 3])
  })

  test('step by step, when each has had leaders that the other never heard of (KIP-279)', () => {
    const local: Epochs = [
      [1, 0],
      [3, 10],
      [5, 20],
      [7, 30],
    ]
    const leaders: Epochs = [
      [1, 0],
      [2, 8],
      [4, 15],
      [6, 25],
      [8, 40],
    ]
    expect(reconcile(local, 35, leaders, 50)).toEqual([30, 20, 10, 8])
  })

  test('to nothing if all of it is older than what the leader knows', () => {
    expect(truncationOffsetFor(LeaderEpochs.of([[5, 100]]), 120, { epoch: 3, endOffset: 110 })).toBe(100)
  })

  test('at the end of what the leader has, if it knows no epochs itself', () => {
    expect(truncationOffsetFor(new LeaderEpochs(), 10, { epoch: 3, endOffset: 4 })).toBe(4)
  })
})

test('a follower that is out of range adopts the range of the leader', () => {
  expect(outOfRangeAction(10, { startOffset: 0, endOffset: 7 })).toEqual({ kind: 'truncate', offset: 7 })
  expect(outOfRangeAction(10, { startOffset: 15, endOffset: 20 })).toEqual({ kind: 'truncate-fully', offset: 15 })
  expect(outOfRangeAction(10, { startOffset: 10, endOffset: 10 })).toBeNull()
  // All that the leader has is older, and gone.
  expect(outOfRangeAction(10, { startOffset: 5, endOffset: 5 })).toEqual({ kind: 'truncate', offset: 5 })
})

test('errors from stale metadata are retried at once, others after the full backoff', () => {
  const pauses = [0, 1, 2, 20].map((failures) => backoffMs(ErrorCode.UnknownLeaderEpoch, failures, 1000))
  expect(pauses).toEqual([5, 10, 20, 1000])
  expect(backoffMs(ErrorCode.KafkaStorageError, 0, 1000)).toBe(1000)
})

describe('a fetch session', () => {
  const numbers = ({ id, epoch }: FetchSessionEpoch) => [id, epoch]

  test('counts its requests, and restarts when the leader has lost it', () => {
    const session = new FetchSessionEpoch()
    expect(numbers(session)).toEqual([0, 0])
    session.onResponse(7)
    expect([...numbers(session), session.isFull]).toEqual([7, 1, false])
    session.onResponse(7)
    expect(numbers(session)).toEqual([7, 2])
    expect(session.onError(ErrorCode.FetchSessionIdNotFound)).toBe(true)
    expect([...numbers(session), session.isFull]).toEqual([0, 0, true])
  })

  test('that was interrupted is closed by the request that opens the next one', () => {
    const session = new FetchSessionEpoch()
    session.onResponse(7)
    session.onDisconnected()
    expect(numbers(session)).toEqual([7, 0])
    session.onResponse(8)
    expect(session.onError(ErrorCode.InvalidFetchSessionEpoch)).toBe(true)
    expect(numbers(session)).toEqual([8, 0])
  })

  test('is requested again with each fetch while the leader has no room for one', () => {
    const session = new FetchSessionEpoch()
    session.onResponse(0)
    expect(numbers(session)).toEqual([0, 0])
    session.onResponse(7)
    session.onResponse(0)
    expect(numbers(session)).toEqual([0, 0])
  })

  test('is unaffected by other errors', () => {
    const session = new FetchSessionEpoch()
    session.onResponse(7)
    expect([session.onError(ErrorCode.UnknownServerError), session.epoch]).toEqual([false, 1])
  })
})
