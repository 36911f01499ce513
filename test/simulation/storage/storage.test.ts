// A small part of the campaign (main.ts), and proof that it works: injected bugs are found.
import { expect, test } from 'vitest'
import { LONG } from '../../kit/tier.ts'
import { atAll, testCanaries, testHistories } from '../histories.ts'
import { seedsOf } from '../seeds.ts'
import { Campaign, emptyOutcome } from './campaign.ts'
import { CANARIES } from './canaries.ts'

const SEEDS = 4
const CANARY_SEEDS = 3000
/** Most tests try only one in so many crashes of a history, which leaves time for more histories. */
const STRIDE = 10

// Few disks fail here, and few batches are replayed out of order. power-cut.test.ts has many of those.
const { faults: _faults, cachedRestarts: _restarts, batchesAhead: _ahead, ...deeds } = emptyOutcome()

testHistories(
  'nothing that was promised is lost, whenever the node crashes',
  SEEDS,
  (seed) => new Campaign(seed, STRIDE).run(),
  atAll(Object.keys(deeds)),
)

test('nothing is lost at any crash of four histories', LONG, async () => {
  let points = 0
  for (const seed of seedsOf(SEEDS).slice(0, 4)) points += (await new Campaign(seed, 1).run()).points
  expect(points).toBeGreaterThan(4 * 50)
})

testCanaries(CANARIES, CANARY_SEEDS, (seed) => new Campaign(seed, STRIDE).run())
