// Batches that come before the metadata which makes this node their leader. Logs are plain objects here.
import { expect, test } from 'vitest'
import { LIMITS } from '../../../src/base/config/limits.ts'
import type { Append } from '../../../src/server/shard/produce/append.ts'
import { ElectionWaits } from '../../../src/server/shard/produce/election-waits.ts'

const follower = (lostEpoch = -1) => ({ isClosed: false, partition: { isLeader: false, lostEpoch, leaderEpoch: 3 } })

function batchFor(log: ReturnType<typeof follower>): Append {
  return { log } as unknown as Append
}

function handedOver(waits: ElectionWaits): Append[] {
  const appends: Append[] = []
  waits.run((append) => appends.push(append))
  return appends
}

test('batches wait until the broker leads, and keep their order', () => {
  const waits = new ElectionWaits()
  const log = follower()
  const batches = [batchFor(log), batchFor(log)]
  for (const batch of batches) expect(waits.keep(batch)).toBe(true)
  expect(handedOver(waits)).toEqual([])
  log.partition.isLeader = true
  // It must not overtake them.
  batches.push(batchFor(log))
  expect(waits.keep(batches[2]!)).toBe(true)
  expect(handedOver(waits)).toEqual(batches)
  expect([waits.isEmpty, waits.keep(batches[0]!), waits.nextDeadlineMs()]).toEqual([
    true,
    false,
    Number.POSITIVE_INFINITY,
  ])
})

test('batches wait only briefly', () => {
  const waits = new ElectionWaits()
  const batch = batchFor(follower())
  waits.keep(batch)
  expect(waits.nextDeadlineMs()).toBe(LIMITS.electionWaitMsMax)
  waits.nowMs = LIMITS.electionWaitMsMax
  expect(handedOver(waits)).toEqual([batch])
})

test('batches do not wait at the previous leader, or for a closed log', () => {
  const waits = new ElectionWaits()
  expect(waits.keep(batchFor(follower(3)))).toBe(false)
  expect(waits.keep(batchFor({ ...follower(), isClosed: true }))).toBe(false)
  expect(waits.keep(batchFor(follower(2)))).toBe(true)
})
