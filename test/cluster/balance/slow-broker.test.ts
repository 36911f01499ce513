import { expect, test } from 'vitest'
import { SlowBroker } from '../../../src/cluster/balance/slow-broker.ts'
import { CopyProgress } from '../../../src/cluster/replication/copy-progress.ts'
import { IsrTracker } from '../../../src/cluster/replication/isr-tracker.ts'
import { LagSampler } from '../../../src/cluster/replication/lag-sampler.ts'
import { ClusterPlay } from '../controller/cluster-play.ts'

interface Surroundings {
  /** By broker, counted from 1. */
  readonly roundTrips?: readonly (number | null)[]
  readonly copyTarget?: number
  readonly isFenced?: (id: number, nowMs: number) => boolean
}

/** A log grows by an offset a millisecond, and brokers 1, 2 … lag by `lagsAt`. Returns who is found first, and when. */
function sample(lagsAt: (nowMs: number) => number[], surroundings: Surroundings = {}): string {
  const { roundTrips = [], copyTarget, isFenced = () => false } = surroundings
  const peers = {
    roundTripMs: (id: number) => (id > roundTrips.length ? 0 : roundTrips[id - 1]!),
    measure: () => undefined,
    receivesCopy: (id: number) => id === copyTarget,
  }
  const sampler = new LagSampler(peers, 100)
  let nowMs = 0
  while (nowMs < 30_000) {
    const replicas = () => lagsAt(nowMs).map((lag, i) => ({ id: i + 1, end: 100_000 + nowMs - lag }))
    sampler.begin([{ endOffset: 100_000 + nowMs, replicas }], nowMs)
    nowMs += 25
    sampler.onQuarter(nowMs)
    nowMs += 75
    sampler.noteFailures((id) => isFenced(id, nowMs))
    const id = sampler.end(nowMs)
    if (id >= 0) return `${id} at ${nowMs}`
  }
  return 'none'
}

/** The lag of a broker that stands still between these times. */
const stall = (nowMs: number, fromMs: number, toMs: number) =>
  nowMs >= fromMs && nowMs < toMs ? 1 + nowMs - fromMs : 1

test.each<[string, (nowMs: number) => number[], string, Surroundings?]>([
  ['a frozen follower', (nowMs) => [1, 2, nowMs + 1], '3 at 1000'],
  ["the leader's own slow disk", () => [300, 2, 2], '1 at 1000'],
  ['slow disks everywhere', () => [200, 300, 400], 'none'],
  ['one that is only a little slower', () => [40, 90, 110], 'none'],
  ['two slow followers', () => [1, 300, 300], 'none'],
  ['a single peer', () => [1, 300], 'none'],
  ['a stall of 0.7 s now and then', (nowMs) => [1, 2, nowMs % 3000 < 700 ? 1 + (nowMs % 3000) : 2], 'none'],
  [
    'brokers that are late in turn',
    (nowMs) => [0, 1, 2].map((i) => (Math.ceil(nowMs / 100) % 3 === i ? 150 : 1)),
    'none',
  ],
  ['a distant follower', () => [1, 2, 600], 'none', { roundTrips: [0, 0, 300] }],
  ['one that advances, and whose distance is not known yet', () => [1, 2, 600], 'none', { roundTrips: [0, 0, null] }],
  ['a frozen one whose distance is not known', (nowMs) => [1, 2, nowMs + 1], '3 at 1000', { roundTrips: [0, 0, null] }],
  ['a distant follower that freezes', (nowMs) => [1, 2, nowMs + 1], '3 at 1900', { roundTrips: [0, 0, 80] }],
  ['a frozen one beside a distant one', (nowMs) => [1, nowMs + 1, 160], '2 at 1100', { roundTrips: [0, 0, 80] }],
  ['a follower that a copy slows down', () => [1, 2, 400], 'none', { copyTarget: 3 }],
  ['the target of a copy that freezes', (nowMs) => [1, 2, nowMs + 1], '3 at 1900', { copyTarget: 3 }],
  [
    'a stall of 2 s where another broker has stalled for 0.5 s',
    (nowMs) => [1, stall(nowMs, 1000, 1550), stall(nowMs, 5000, 7000)],
    'none',
  ],
  [
    'a frozen follower where another broker has stalled for 0.5 s',
    (nowMs) => [1, stall(nowMs, 1000, 1550), stall(nowMs, 5000, 60_000)],
    '3 at 9000',
  ],
  [
    'a frozen follower where another broker has died, and was fenced after 0.5 s',
    (nowMs) => [1, stall(nowMs, 1000, 1550), stall(nowMs, 5000, 60_000)],
    '3 at 6000',
    { isFenced: (id, nowMs) => id === 2 && nowMs === 1500 },
  ],
])('%s', (_, lagsAt, found, surroundings = {}) => expect(sample(lagsAt, surroundings)).toBe(found))

test.each([
  { inSync: [2, 3], minInSyncReplicas: 2, proposed: [2] },
  { inSync: [2, 3], minInSyncReplicas: 3, proposed: undefined },
  { inSync: [3], minInSyncReplicas: 1, proposed: undefined },
  { inSync: [2], minInSyncReplicas: 2, proposed: undefined },
  { inSync: [2], minInSyncReplicas: 3, proposed: [2, 3] },
  { inSync: [], minInSyncReplicas: 1, proposed: [3] },
])(
  'with the followers $inSync, 3 slow, and a minimum of $minInSyncReplicas the leader proposes $proposed',
  ({ inSync, proposed, ...config }) => {
    const tracker = new IsrTracker({ all: [2, 3], inSync, partitionEpoch: 0 })
    for (const id of [3, ...inSync]) tracker.fetched(id, 1, 10, 10, 0)
    const log = { highWatermark: 10, endOffset: 10, leaderEpochs: { latestStartOffset: 0 }, config }
    const context = {
      nowMs: 0,
      lagMsMax: 30_000,
      slowId: 3,
      mayJoin: () => true,
      isCutOff: () => false,
      isFull: () => false,
      rackOf: () => null,
      leaderRack: null,
    }
    expect(tracker.propose(log, context, 3)?.map(({ brokerId }) => brokerId)).toEqual(proposed)
    expect(tracker.joining(log, context).length).toBe(Number(proposed?.includes(3) === true))
  },
)

test.each([
  ['a, b, c', undefined],
  ['a, a, c', undefined],
  ['a, b, a', [2]],
  ['a, b, b', [2]],
])('with the racks %s and the third broker slow, the leader proposes %s', (names, proposed) => {
  const racks = names.split(', ')
  const tracker = new IsrTracker({ all: [2, 3], inSync: [2, 3], partitionEpoch: 0 })
  for (const id of [2, 3]) tracker.fetched(id, 1, 10, 10, 0)
  const log = {
    highWatermark: 10,
    endOffset: 10,
    leaderEpochs: { latestStartOffset: 0 },
    config: { minInSyncReplicas: 2 },
  }
  const rackOf = (id: number) => racks[id - 1]!
  const context = {
    nowMs: 0,
    lagMsMax: 30_000,
    slowId: 3,
    mayJoin: () => true,
    isCutOff: () => false,
    isFull: () => false,
    rackOf,
    leaderRack: rackOf(1),
  }
  expect(tracker.propose(log, context)?.map(({ brokerId }) => brokerId)).toEqual(proposed)
})

test('a marked broker that has recovered gives way to one that is slow now', () => {
  const play = new ClusterPlay().join(1, 2, 3)
  const slow = new SlowBroker(play.committed, 0)
  slow.onReported(1, 0)
  play.do('mark-slow', { brokerId: 1 })
  expect([slow.onReported(2, 3000), slow.onReported(2, 5000)]).toEqual([false, true])
})

test('one broker at most is slow; it loses its leadership, and each relapse doubles its backoff', () => {
  const play = new ClusterPlay().join(1, 2, 3).topic(1, [1, 2, 3])
  const slow = new SlowBroker(play.committed, 0)
  for (const [atMs, backoffMs] of [
    [0, 10_000],
    [60_000, 20_000],
    [120_000, 40_000],
    [4e6, 10_000],
  ] as const) {
    expect(slow.onReported(1, atMs)).toBe(true)
    play.do('mark-slow', { brokerId: 1 })
    expect([play.state(), slow.onReported(2, atMs), slow.onReported(1, atMs + 1)]).toEqual([
      '2@1 [1,2,3] []',
      false,
      false,
    ])
    expect([slow.hasEnded(atMs + backoffMs), slow.hasEnded(atMs + backoffMs + 1)]).toEqual([false, true])
    play.do('mark-slow', { brokerId: -1 })
  }
})

test('a freeze that outlasts the session doubles the backoff once, although the broker is marked twice', () => {
  const play = new ClusterPlay().join(1, 2, 3)
  const slow = new SlowBroker(play.committed, 0)
  const mark = (nowMs: number) => {
    expect(slow.onReported(1, nowMs)).toBe(true)
    play.do('mark-slow', { brokerId: 1 })
  }
  const expectEnd = (endMs: number) => {
    expect([slow.hasEnded(endMs - 1), slow.hasEnded(endMs)]).toEqual([false, true])
    play.do('mark-slow', { brokerId: -1 })
  }
  /** The broker is fenced after 9 s, and is back after 30 s. */
  const freeze = (nowMs: number) => {
    mark(nowMs)
    play.do('broker-died', { brokerId: 1, brokerEpoch: play.epochOf(1) })
    expect(slow.hasEnded(nowMs + 9000)).toBe(true)
    play.do('mark-slow', { brokerId: -1 })
    slow.onReported(-1, nowMs + 10_000)
    play.beat(1)
    slow.onReported(-1, nowMs + 30_000)
  }

  freeze(0)
  mark(31_000)
  expectEnd(31_000 + 10_000)

  freeze(100_000)
  mark(131_000)
  expectEnd(131_000 + 20_000)

  // This time the broker is well after its return, so the next report is a relapse.
  freeze(200_000)
  mark(260_000)
  expectEnd(260_000 + 80_000)
})

test('only the backlog of a copy counts against the throttle', () => {
  const copy = new CopyProgress()
  const counted = [
    copy.onFetched(0, 10, 1000, 100),
    copy.onFetched(10, 60, 5000, 140),
    copy.onFetched(60, 70, 1000, 200),
  ]
  expect([counted, copy.freeBytes, copy.hasCaughtUp]).toEqual([[1000, 1000, 0], 5000, false])
  expect([copy.onFetched(70, 200, 13_000, 200), copy.hasCaughtUp]).toEqual([8000, true])
})

test('a fetch of a copy covers two round trips at its rate, and at least 5 ms', () => {
  const copy = new CopyProgress()
  const bytesAfter = (ms: number) => {
    copy.onResponse(ms)
    return copy.fetchBytesAt(50e6)
  }
  expect([copy.fetchBytesAt(50e6), ...[10, 500, 8, 1].map(bytesAfter)]).toEqual([250e3, 1e6, 1e6, 800e3, 250e3])
})

test('a copy yields to delays, and not to distance', () => {
  const copy = new CopyProgress()
  const pauseAfter = (ms: number) => {
    copy.onResponse(ms)
    copy.yieldAfterResponse(ms)
    return copy.pausedUntilMs - ms
  }
  expect([20, 20, 21, 500, 19].map(pauseAfter)).toEqual([0, 0, 30, 100, 0])
})
