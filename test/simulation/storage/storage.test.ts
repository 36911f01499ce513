// A small part of the campaign (main.ts), and proof that it works: injected bugs are found.
import { expect, test } from 'vitest'
import { isFullTier } from '../../kit/tier.ts'
import { testCanaries } from '../histories.ts'
import { Campaign, emptyOutcome, type Outcome } from './campaign.ts'
import { CANARIES } from './canaries.ts'

/** Together they do everything that is counted. */
const SEEDS = isFullTier ? [4, 5, 11, 30] : [30]
const CANARY_SEEDS = 100
/** The canaries and the quick tier try only one in so many crashes of a history. */
const STRIDE = 10

test('nothing that was promised is lost, whenever the node crashes', async () => {
  const sum = emptyOutcome()
  for (const seed of SEEDS) {
    const outcome = await new Campaign(seed, isFullTier ? 1 : STRIDE).run()
    for (const key of Object.keys(sum) as (keyof Outcome)[]) sum[key] += outcome[key]
  }
  if (!isFullTier) return
  process.stdout.write(`${JSON.stringify(sum)}\n`)
  expect(sum.points).toBeGreaterThan(SEEDS.length * 50)
  // Few disks fail here, and few batches are replayed out of order. power-cut.test.ts has many of those.
  const { faults: _faults, cachedRestarts: _restarts, batchesAhead: _ahead, ...deeds } = sum
  for (const [deed, count] of Object.entries(deeds)) expect(count, deed).toBeGreaterThan(0)
})

testCanaries(CANARIES, CANARY_SEEDS, (seed) => new Campaign(seed, STRIDE).run())
