// The quorum under faults, seed by seed, and bugs that it must find. More seeds: `npm run sim -- --seeds 100000`.
import { expect, test } from 'vitest'
import { testCanaries, testHistories } from '../histories.ts'
import { CANARIES } from './canaries.ts'
import { World } from './world.ts'

const SEEDS = 100
const CANARY_SEEDS = 10000

testHistories(
  'whatever faults there are, one node leads an epoch and what is committed stays',
  SEEDS,
  (seed) => new World(seed).run(),
  { elections: 500, truncations: 100, snapshotsTaken: 50, voterChanges: 50, replacedDisks: 50 },
)

test('the same seed gives the same history', () => {
  for (const seed of [3, 17]) expect(new World(seed).run()).toEqual(new World(seed).run())
})

testCanaries(CANARIES, CANARY_SEEDS, (seed, climate) => new World(seed, climate).run())
