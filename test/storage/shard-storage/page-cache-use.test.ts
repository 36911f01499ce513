// Which records of a replicated partition stay in the page cache.
import { expect, test } from 'vitest'
import { DISK_EVICT, DISK_UNCACHED, DISK_WRITE_BACK } from '../../../src/base/native/contract.ts'
import { IsrTracker } from '../../../src/cluster/replication/isr-tracker.ts'
import { WriteState } from '../../../src/storage/log/write-state.ts'
import { PageCacheUse } from '../../../src/storage/shard-storage/write/page-cache-use.ts'

/** A leader whose followers 2 and 3 have copied its log up to the given offsets. */
function leaderWith(...ends: number[]) {
  const clock = { nowMs: 0 }
  const bounds = { uncachedBytesMin: 1000 }
  const use = new PageCacheUse({ bounds, isOnlyMemory: false, nowMs: () => clock.nowMs, onUncached() {} } as never)
  const isr = new IsrTracker({ all: [2, 3], inSync: [2], partitionEpoch: 0 })
  for (const [index, end] of ends.entries()) isr.fetched(2 + index, 1, end, 100, 0)
  const writes = new WriteState()
  writes.onFollowerRead()
  const log = { writes, partition: { isr }, config: { durable: true } } as never
  const flagsUpTo = (offset: number) =>
    [false, true].map((isSynced) => use.flagsOf(log, 5000, isSynced, use.isWanted(log, offset)))
  return { clock, writes, flagsUpTo }
}

const CACHED = [DISK_WRITE_BACK, 0]
const UNCACHED = [DISK_UNCACHED, DISK_EVICT]

test('records stay only while a follower lacks them, even one outside the ISR', () => {
  const { flagsUpTo } = leaderWith(100, 40)
  expect([flagsUpTo(40), flagsUpTo(41)]).toEqual([UNCACHED, CACHED])
})

test('records that every follower has stay for a consumer', () => {
  const { writes, flagsUpTo } = leaderWith(100, 100)
  writes.onRead()
  expect(flagsUpTo(100)).toEqual(CACHED)
})

test('nothing stays once no follower has fetched for a quarter of an hour', () => {
  const { clock, flagsUpTo } = leaderWith(40, 40)
  expect(flagsUpTo(100)).toEqual(CACHED)
  clock.nowMs = 15 * 60_000
  expect(flagsUpTo(100)).toEqual(UNCACHED)
})
