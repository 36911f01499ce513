// A leader's decisions about its ISR: histories of the machine, without a log or a clock.
import { describe, expect, test } from 'vitest'
import { ErrorCode } from '../../../src/base/model/error-codes.ts'
import { type IsrContext, IsrTracker, type LeaderLog, verdictOf } from '../../../src/cluster/replication/isr-tracker.ts'

const LAG_MS = 30_000

/** This replica is 1, and leads. */
class Play implements IsrContext, LeaderLog {
  nowMs = 1_000_000
  readonly lagMsMax = LAG_MS
  slowId = -1
  readonly leaderRack = null
  readonly rackOf = () => null
  config = { minInSyncReplicas: 1 }
  highWatermark = 0
  endOffset = 0
  leaderEpochs = { latestStartOffset: 0 }
  damage: object | null = null
  /** Brokers that may join no ISR. */
  readonly barred = new Set<number>()
  /** Brokers that cannot reach the leader. */
  readonly cutOff = new Set<number>()
  readonly inSync: IsrTracker
  #fetcher = -1

  constructor(all: number[], inSync: number[]) {
    this.inSync = new IsrTracker({ all, inSync, partitionEpoch: 7 })
  }

  mayJoin(replica: number): boolean {
    return !this.barred.has(replica)
  }

  isFull(): boolean {
    return false
  }

  isCutOff(replica: number): boolean {
    return this.cutOff.has(replica)
  }

  fetch(replica: number, offset: number, brokerEpoch = 100 + replica): boolean {
    this.#fetcher = replica
    return this.inSync.fetched(replica, brokerEpoch, offset, this.endOffset, this.nowMs)
  }

  /** Returns the followers of the proposed ISR, or null. By default it decides on the last fetch. */
  propose(fetcher = this.#fetcher): number[] | null {
    return this.inSync.propose(this, this, fetcher)?.map(({ brokerId }) => brokerId) ?? null
  }

  joining(): number[] {
    return this.inSync.joining(this, this).map(({ id }) => id)
  }
}

describe('a replica stays in sync', () => {
  test('on a log that grows all the time, though it never sees its end', () => {
    const play = new Play([2], [2])
    for (let end = 0; play.nowMs < 1_000_000 + 5 * LAG_MS; end = play.endOffset) {
      play.endOffset += 10
      // It fetches the records that came since its last fetch.
      play.fetch(2, end)
      expect(play.propose()).toBe(null)
      play.nowMs += 500
    }
  })

  test('while it has everything, however long it is silent, and for the usual time after the next record', () => {
    const play = new Play([2], [2])
    play.endOffset = 5
    play.fetch(2, 5)
    play.nowMs += 100 * LAG_MS
    expect([play.propose(), play.inSync.haveAll(5)]).toEqual([null, true])
    play.inSync.grownBeyond(5, play.nowMs)
    play.endOffset = 6
    play.nowMs += LAG_MS - 1
    expect(play.inSync.lags(6, play.nowMs)).toEqual([{ replica: 2, records: 1, ms: LAG_MS - 1 }])
    expect([play.propose(), play.inSync.haveAll(6)]).toEqual([null, false])
    play.nowMs++
    expect(play.propose()).toEqual([])
  })
})

describe('a replica leaves', () => {
  test("if it waits at a hole in the leader's log, and does not join again while it waits", () => {
    const play = new Play([2], [2])
    play.endOffset = 10
    play.highWatermark = 5
    play.damage = {}
    play.fetch(2, 5)
    expect(play.propose()).toBe(null)
    play.nowMs += LAG_MS
    expect(play.propose()).toEqual([])
    play.inSync.settle({ all: [2], inSync: [], partitionEpoch: 8 })
    play.fetch(2, 5)
    expect(play.propose()).toBe(null)
    play.damage = null
    play.fetch(2, 6)
    expect(play.propose()).toEqual([2])
  })

  test('if it is silent at a high watermark that stands still, and joins again only by a fetch that has advanced', () => {
    const play = new Play([2], [2])
    Object.assign(play, { highWatermark: 5, endOffset: 10 })
    play.fetch(2, 5)
    expect(play.propose(-1)).toBe(null)
    play.nowMs += LAG_MS
    expect(play.propose(-1)).toEqual([])
    play.inSync.settle({ all: [2], inSync: [], partitionEpoch: 8 })
    expect(play.propose(-1)).toBe(null)
    // Its requests arrive, and the responses do not.
    play.fetch(2, 5)
    expect(play.propose()).toBe(null)
    play.fetch(2, 6)
    expect(play.propose()).toEqual([2])
  })

  test.each([
    [[3], [2]],
    [[2, 3], null],
  ])('after a second if the links of %j are broken and the ISR can spare it', (cutOff, proposed) => {
    const play = new Play([2, 3], [2, 3])
    for (const id of [2, 3]) play.fetch(id, 0)
    for (const id of cutOff) play.cutOff.add(id)
    play.endOffset = 1
    expect(play.propose(-1)).toBe(null)
    play.nowMs += 1000
    expect(play.propose(-1)).toEqual(proposed)
  })

  test('if it falls behind for replica.lag.time.max.ms', () => {
    const play = new Play([2, 3], [2, 3])
    let offset = 0
    const startMs = play.nowMs
    let proposed: number[] | null = null
    for (; proposed === null; play.nowMs += 500) {
      play.endOffset += 10
      play.fetch(3, play.endOffset)
      offset += 5
      play.fetch(2, offset)
      proposed = play.propose()
    }
    expect(proposed).toEqual([3])
    expect(play.nowMs - startMs).toBeGreaterThanOrEqual(LAG_MS)
  })

  test('if it never fetches from a new leader; its lag counts from the first check', () => {
    const play = new Play([2], [2])
    play.endOffset = 4
    expect(play.propose()).toBe(null)
    play.nowMs += LAG_MS
    expect(play.propose()).toEqual([])
  })
})

describe('a replica joins', () => {
  test('when it has all that is committed, and has reached the epoch of this leader', () => {
    const play = new Play([2, 3], [3])
    Object.assign(play, { highWatermark: 5, endOffset: 20, leaderEpochs: { latestStartOffset: 8 } })
    play.fetch(3, 20)
    for (const offset of [4, 5, 7]) {
      expect(play.fetch(2, offset)).toBe(true)
      expect(play.propose(), `${offset}`).toBe(null)
    }
    play.fetch(2, 8)
    expect(play.inSync.propose(play, play, 2)).toEqual([
      { brokerId: 2, brokerEpoch: 102 },
      { brokerId: 3, brokerEpoch: 103 },
    ])
  })

  test('not while its broker is ineligible', () => {
    const play = new Play([2], [])
    play.barred.add(2)
    play.fetch(2, 0)
    expect([play.propose(), play.joining()]).toEqual([null, []])
    play.barred.delete(2)
    expect([play.propose(), play.joining()]).toEqual([[2], [2]])
  })

  test('and the high watermark waits for it as soon as it has caught up: on a busy log it would never reach it', () => {
    const play = new Play([2], [])
    play.endOffset = 100
    play.fetch(2, 0)
    expect(play.joining()).toEqual([])
    // It has got all that there was, and the leader has committed more by itself.
    Object.assign(play, { endOffset: 120, highWatermark: 120 })
    play.fetch(2, 100)
    expect([play.propose(), play.joining()]).toEqual([null, [2]])
    play.endOffset = 140
    play.fetch(2, 120)
    expect(play.propose()).toEqual([2])
    // A broker that stops is waited for no more, unless the controller may have let it in.
    play.barred.add(2)
    expect(play.joining()).toEqual([2])
    play.inSync.withdraw()
    expect(play.joining()).toEqual([])
  })
})

describe('a proposal', () => {
  test('stands until a newer state of the partition is known', () => {
    const play = new Play([2, 3], [])
    play.fetch(2, 0)
    expect(play.propose()).toEqual([2])
    play.fetch(3, 0)
    expect([play.propose(), play.joining()]).toEqual([null, [2, 3]])
    for (const partitionEpoch of [6, 7]) {
      expect(play.inSync.settle({ all: [2, 3], inSync: [2, 3], partitionEpoch })).toBe(false)
    }
    expect(play.propose()).toBe(null)
    expect(play.inSync.settle({ all: [2, 3], inSync: [2], partitionEpoch: 8 })).toBe(true)
    expect(play.propose()).toEqual([2, 3])
  })

  test.each<[string, keyof typeof ErrorCode, string]>([
    ['holds', 'None', 'altered'],
    ['was applied by no attempt', 'IneligibleReplica', 'unaltered'],
    ['may have been applied by an earlier attempt', 'FencedLeaderEpoch', 'unknown'],
    ['may have been applied by an earlier attempt', 'InvalidUpdateVersion', 'unknown'],
    ['may have been applied by an earlier attempt', 'UnknownTopicId', 'unknown'],
    ['was applied, and another replica leads', 'NewLeaderElected', 'unknown'],
    ['is unknown to a deposed controller', 'NotController', 'unjudged'],
    ['was not evaluated', 'StaleBrokerEpoch', 'unjudged'],
    ['was not evaluated', 'UnknownServerError', 'unjudged'],
  ])('%s after %s', (_what, error, verdict) => expect(verdictOf(ErrorCode[error])).toBe(verdict))
})
