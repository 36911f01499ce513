// Replication throttles during a reassignment. The test is the controller of both brokers.
import { afterAll, beforeAll, expect, test } from 'vitest'
import { ErrorCode } from '../../../src/base/model/error-codes.ts'
import type { MetadataRecord } from '../../../src/base/wire/generated/metadata-records.ts'
import { RateLimit } from '../../../src/cluster/replication/rate-limit.ts'
import { batchOf } from '../../kit/batches.ts'
import { produce } from '../../kit/client.ts'
import { until } from '../../kit/until.ts'
import { configRecord } from '../metadata/records.ts'
import { TwoShards } from './two-shards.ts'

let one: TwoShards
let two: TwoShards
beforeAll(async () => {
  ;[one, two] = await Promise.all([TwoShards.start(), TwoShards.startAs(2, 'replica.fetch.max.bytes=20000')])
  await one.join(two)
})
afterAll(() => Promise.all([one.close(), two.close()]))

const rate = (broker: number, side: 'leader' | 'follower', value: string | null): MetadataRecord => ({
  type: 'ConfigRecord',
  resourceType: 4,
  resourceName: `${broker}`,
  name: `${side}.replication.throttled.rate`,
  value,
})

/** It is on broker 1 only. */
async function written() {
  const partition = await one.partition({ replicas: [1], isr: [1] })
  for (let i = 0; i < 10; i++) {
    const { errorCode } = await produce(partition.near, partition.topic, 0, batchOf(['v'.repeat(15_000)]))
    expect(errorCode).toBe(ErrorCode.None)
  }
  return partition
}

const hasCaughtUp = ({ topicId }: { topicId: string }) =>
  one.isrChanges.some((change) => change.topicId === topicId && change.members.length === 2)

test.each([
  ['the leader sends', 'leader', 1, '0:1'],
  ['the follower fetches', 'follower', 2, '*'],
] as const)('%s little to a throttled replica, until it is in sync', async (_, side, broker, replicas) => {
  const throttled = await written()
  const free = await written()
  await one.apply(
    configRecord(throttled.topic, `${side}.replication.throttled.replicas`, replicas),
    rate(broker, side, '1'),
  )
  for (const partition of [throttled, free]) await partition.change({ replicas: [1, 2] })
  await until(() => hasCaughtUp(free))
  expect(hasCaughtUp(throttled)).toBe(false)
  await one.apply(rate(broker, side, null))
  await until(() => hasCaughtUp(throttled))
  await throttled.change({ isr: [1, 2] })
  await one.apply(rate(broker, side, '1'))
  for (let i = 0; i < 3; i++) {
    const { errorCode } = await produce(throttled.near, throttled.topic, 0, batchOf(['v'.repeat(15_000)]))
    expect(errorCode).toBe(ErrorCode.None)
  }
  await one.apply(rate(broker, side, null))
})

test('bytes beyond the rate cause a wait, and idle time earns no credit', () => {
  const limit = new RateLimit()
  limit.begin(5000, 0)
  expect(limit.waitMs(5000, 1000, 0)).toBe(0)
  expect(limit.waitMs(7000, 1000, 0)).toBe(2000)
  expect(limit.waitMs(7000, 1000, 500)).toBe(1500)
  expect(limit.waitMs(7000, 3000, 500)).toBe(500)
  expect(limit.waitMs(7000, 1000, 60_000)).toBe(0)
  expect(limit.waitMs(8000, 1000, 60_000)).toBe(1000)
  expect(limit.waitMs(8000, 0, 60_000)).toBe(Number.POSITIVE_INFINITY)
})
