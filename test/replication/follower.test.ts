import { describe, expect, test } from 'vitest'
import { ErrorCode } from '../../src/model/error-codes.ts'
import { cutFor, pauseMs, remedyFor } from '../../src/replication/follower.ts'
import { FollowerSession } from '../../src/replication/follower-session.ts'
import { LeaderEpochs } from '../../src/replication/leader-epochs.ts'

type Epochs = readonly (readonly [epoch: number, startOffset: number])[]

/** Asks and cuts as a follower does, until the logs agree. Returns the ends that the follower's log had. */
function reconcile(own: Epochs, ownEnd: number, leaders: Epochs, leadersEnd: number): number[] {
  const [follower, leader] = [LeaderEpochs.of(own), LeaderEpochs.of(leaders)]
  const ends: number[] = []
  for (let end = ownEnd; ends.length < 10; ) {
    const diverging = leader.divergence(follower.at(end - 1), end, leadersEnd)
    if (diverging === null) return ends
    const cut = cutFor(follower, end, diverging)
    expect(cut).toBeLessThan(end)
    follower.truncateFrom(cut)
    end = cut
    ends.push(end)
  }
  throw new Error(`no agreement: ${ends}`)
}

describe('a follower cuts its log', () => {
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
    const own: Epochs = [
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
    expect(reconcile(own, 35, leaders, 50)).toEqual([30, 20, 10, 8])
  })

  test('to nothing if all of it is older than what the leader knows', () => {
    expect(cutFor(LeaderEpochs.of([[5, 100]]), 120, { epoch: 3, endOffset: 110 })).toBe(100)
  })

  test('at the end of what the leader has, if it knows no epochs itself', () => {
    expect(cutFor(new LeaderEpochs(), 10, { epoch: 3, endOffset: 4 })).toBe(4)
  })
})

test('a follower that is out of range takes the leader for right', () => {
  expect(remedyFor(10, { startOffset: 0, endOffset: 7 })).toEqual({ kind: 'truncate', offset: 7 })
  expect(remedyFor(10, { startOffset: 15, endOffset: 20 })).toEqual({ kind: 'truncate-fully', offset: 15 })
  expect(remedyFor(10, { startOffset: 10, endOffset: 10 })).toBeNull()
  // All that the leader has is older, and gone.
  expect(remedyFor(10, { startOffset: 5, endOffset: 5 })).toEqual({ kind: 'truncate', offset: 5 })
})

test('errors of late metadata are tried again at once, others after the whole pause', () => {
  const pauses = [0, 1, 2, 20].map((failures) => pauseMs(ErrorCode.UnknownLeaderEpoch, failures, 1000))
  expect(pauses).toEqual([5, 10, 20, 1000])
  expect(pauseMs(ErrorCode.KafkaStorageError, 0, 1000)).toBe(1000)
})

describe('a fetch session', () => {
  const numbers = ({ id, epoch }: FollowerSession) => [id, epoch]

  test('counts its requests, and begins anew when the leader has lost it', () => {
    const session = new FollowerSession()
    expect(numbers(session)).toEqual([0, 0])
    session.onAnswer(7)
    expect([...numbers(session), session.isNew]).toEqual([7, 1, false])
    session.onAnswer(7)
    expect(numbers(session)).toEqual([7, 2])
    expect(session.onError(ErrorCode.FetchSessionIdNotFound)).toBe(true)
    expect([...numbers(session), session.isNew]).toEqual([0, 0, true])
  })

  test('that was interrupted is named by the request that begins the next one, so that it ends', () => {
    const session = new FollowerSession()
    session.onAnswer(7)
    session.onLost()
    expect(numbers(session)).toEqual([7, 0])
    session.onAnswer(8)
    expect(session.onError(ErrorCode.InvalidFetchSessionEpoch)).toBe(true)
    expect(numbers(session)).toEqual([8, 0])
  })

  test('is tried for with each request while the leader has no room for one', () => {
    const session = new FollowerSession()
    session.onAnswer(0)
    expect(numbers(session)).toEqual([0, 0])
    session.onAnswer(7)
    session.onAnswer(0)
    expect(numbers(session)).toEqual([0, 0])
  })

  test('is not what other errors are about', () => {
    const session = new FollowerSession()
    session.onAnswer(7)
    expect([session.onError(ErrorCode.UnknownServerError), session.epoch]).toEqual([false, 1])
  })
})
