// The consumer lag of a shard's groups, with mock coordinators and partitions.
import { expect, test } from 'vitest'
import type { TopicSettings } from '../../../src/base/config/topic-configs.ts'
import { ErrorCode } from '../../../src/base/model/error-codes.ts'
import { LATEST } from '../../../src/base/model/offset-marks.ts'
import type { ListOffsetsRequest } from '../../../src/base/wire/generated/02-list-offsets.ts'
import type { MetadataImage } from '../../../src/cluster/metadata/image.ts'
import { type GroupLag, type GroupLagsOptions, groupLags } from '../../../src/server/shard/reports/group-lags.ts'
import { LagScrapes } from '../../../src/server/shard/reports/lag-scrapes.ts'

type Committed = readonly [group: string, topic: string, partition: number, offset: number]

const SELF = 1
const OTHER = 2
const SILENT = 3
const FENCED = 4

/** `ends` and `leaders` describe `orders`, by partition. For an end that is null, the leader responds with an error. */
function stage(committed: readonly Committed[], ends: readonly (number | null)[], leaders: readonly number[] = []) {
  const requested: number[] = []
  const askedBrokers: number[] = []
  const endOf = ({ partitionIndex, timestamp }: { partitionIndex: number; timestamp: number }) => {
    if (timestamp !== LATEST) return { partitionIndex, errorCode: ErrorCode.None, offset: 0 }
    requested.push(partitionIndex)
    const errorCode = ends[partitionIndex] === null ? ErrorCode.NotLeaderOrFollower : ErrorCode.None
    return { partitionIndex, errorCode, offset: ends[partitionIndex] ?? -1 }
  }
  const orders = { partitions: ends.map((_, partition) => ({ leader: leaders[partition] ?? SELF })) }
  const options: GroupLagsOptions = {
    image: {
      topics: {
        byName: (name: string) => (name === 'orders' ? orders : undefined),
        partitionCountOf: (topic?: typeof orders) => topic?.partitions.length ?? 0,
      },
      brokers: { isAlive: (id: number) => id > 0 && id !== FENCED },
    } as unknown as MetadataImage,
    coordinators: {
      *committedPositions() {
        for (const [group, topic, partition, committedOffset] of committed)
          yield { group, topic, partition, committedOffset, recordsPerSecond: 0 }
      },
    },
    shareCoordinators: { *startedPartitions() {} },
    clock: { nowMs: () => 0, wallMs: () => 0 },
    wake: () => undefined,
    settingsOf: () => ({ cleanupPolicy: { delete: false } }) as TopicSettings,
    brokerRequests: {
      send: async <Response>(broker: number, _codec: unknown, request: unknown, waitMsMax?: number) => {
        askedBrokers.push(broker)
        if (broker !== SELF && broker !== OTHER) return waitMsMax === undefined ? new Promise<never>(() => {}) : null
        const { partitions } = (request as ListOffsetsRequest).topics[0]!
        return { topics: [{ name: 'orders', partitions: partitions.map(endOf) }] } as Response
      },
    },
  }
  const lags = (groupLagsMax: number, groupLagSumsMax = 10) => groupLags(options, { groupLagsMax, groupLagSumsMax })
  return { requested, askedBrokers, lags }
}

const shown = ({ group, partition, committedOffset, endOffset }: GroupLag) =>
  `${group} ${partition}: ${committedOffset} of ${typeof endOffset === 'number' ? endOffset : endOffset.unknown}`

test('every committed offset gets the end offset of its partition, which is requested once', async () => {
  const committed: Committed[] = [
    ['a', 'orders', 0, 5],
    ['a', 'orders', 1, 7],
    ['b', 'orders', 0, 9],
  ]
  const { requested, lags } = stage(committed, [10, 7])
  const found = await lags(10)
  expect(found.lags.map(shown)).toEqual(['a 0: 5 of 10', 'a 1: 7 of 7', 'b 0: 9 of 10'])
  expect(found.leftOut).toBe(0)
  expect(requested).toEqual([0, 1])
})

test('beyond the limit, offsets without lag are left out first, and counted', async () => {
  const committed = Array.from({ length: 6 }, (_, partition): Committed => ['a', 'orders', partition, 1])
  const found = await stage(committed, [1, 1, 1, null, 1, 6]).lags(3)
  expect(found.lags.map(shown)).toEqual(['a 5: 1 of 6', 'a 3: 1 of NOT_LEADER_OR_FOLLOWER', 'a 0: 1 of 1'])
  expect(found.leftOut).toBe(3)
})

test('a group that lags in every partition hides no other group', async () => {
  const ends = Array.from({ length: 100 }, (_, partition) => 1000 + partition)
  const wide = ends.map((_, partition): Committed => ['wide', 'orders', partition, 0])
  const found = await stage([['first', 'orders', 0, 999], ...wide, ['last', 'orders', 0, 998]], ends).lags(4)
  expect(found.lags.map(shown)).toEqual([
    'wide 99: 0 of 1099',
    'last 0: 998 of 1000',
    'first 0: 999 of 1000',
    'wide 98: 0 of 1098',
  ])
})

test('a group that lags in more partitions than are shown keeps one unknown lag', async () => {
  const ends = [null, null, ...Array.from({ length: 100 }, (_, i) => 1000 + i)]
  const committed = ends.map((_, partition): Committed => ['a', 'orders', partition, 0])
  const found = await stage(committed, ends).lags(3)
  expect(found.lags.map(shown)).toEqual(['a 101: 0 of 1099', 'a 0: 0 of NOT_LEADER_OR_FOLLOWER', 'a 100: 0 of 1098'])
})

test('an id that is too long for a label is left out', async () => {
  const { lags } = stage(
    [
      ['x'.repeat(256), 'orders', 0, 1],
      ['y'.repeat(255), 'orders', 0, 1],
    ],
    [3],
  )
  const found = await lags(10)
  expect(found.lags.map(({ group }) => group)).toEqual(['y'.repeat(255)])
  expect(found.leftOut).toBe(1)
})

test('a deleted partition has no lag', async () => {
  const committed: Committed[] = [
    ['a', 'lost', 0, 1],
    ['a', 'orders', 7, 1],
    ['a', 'orders', 1, 1],
  ]
  const { lags } = stage(committed, [0, 4])
  expect((await lags(10)).lags.map(shown)).toEqual(['a 1: 1 of 4'])
})

test('end offsets are requested from the leaders on other brokers, and an unknown one has its cause', async () => {
  const leaders = [SELF, OTHER, SILENT, FENCED, -1, SELF]
  const committed = leaders.map((_, partition): Committed => ['a', 'orders', partition, 1])
  const { lags } = stage(committed, [5, 6, 7, 8, 9, null], leaders)
  expect((await lags(10)).lags.map(shown)).toEqual([
    'a 0: 1 of 5',
    'a 1: 1 of 6',
    'a 2: 1 of broker 3 does not answer',
    'a 3: 1 of offline',
    'a 4: 1 of offline',
    'a 5: 1 of NOT_LEADER_OR_FOLLOWER',
  ])
})

test.each([3, 5000])('the sums have every partition, if the lags of %i are shown', async (countMax) => {
  const ends = Array<number>(1000).fill(10)
  const offsetsOf = (group: string, offset: number) => ends.map((_, i): Committed => [group, 'orders', i, offset])
  const { requested, lags } = stage([...offsetsOf('a', 9), ...offsetsOf('b', 3), ...offsetsOf('c', 0)], ends)
  const { sums, sumsLeftOut } = await lags(countMax, 2)
  expect(sums.map(({ group, records }) => `${group} ${records}`)).toEqual(['a 1000', 'b 7000'])
  expect(sumsLeftOut).toBe(1000)
  expect(requested.length).toBeLessThanOrEqual(ends.length + 3)
})

test('a silent leader is waited for on one page only, and makes the sums with its partitions unknown', async () => {
  const leaders = Array.from({ length: 1000 }, (_, partition) => (partition % 2 === 0 ? SELF : SILENT))
  const committed = leaders.map((leader, i): Committed => [leader === SELF ? 'served' : 'stuck', 'orders', i, 0])
  const { askedBrokers, lags } = stage(committed, Array(1000).fill(1), leaders)
  expect((await lags(3)).sums.map(({ records }) => records)).toEqual([500, Number.NaN])
  expect(askedBrokers.filter((id) => id === SILENT)).toHaveLength(1)
})

test('a measurement that outlasts its scrape answers the next one, with its age', async () => {
  let nowMs = 0
  const scrapes = new LagScrapes({ nowMs: () => nowMs, sleep: async () => undefined })
  const slow = stage([['a', 'orders', 0, 1]], [3]).lags(10)
  expect(await scrapes.scrape(() => slow)).toMatchObject({ sums: [], ageMs: Number.NaN })

  await slow
  await new Promise(setImmediate)
  const endless = () => new Promise<never>(() => {})
  nowMs = 15_000
  expect(await scrapes.scrape(endless)).toMatchObject({ sums: [{ records: 2 }], ageMs: 15_000 })
  nowMs = 301_000
  expect(await scrapes.scrape(endless)).toMatchObject({ sums: [], ageMs: Number.NaN })
})
