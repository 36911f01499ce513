// Whole nodes of a quorum under faults, seed by seed. More seeds: `npm run sim -- --nodes --seeds 1000`.
import { expect, test } from 'vitest'
import { testCanaries, testHistories } from '../histories.ts'
import { CANARIES } from './canaries.ts'
import { World } from './world.ts'

const SEEDS = 10
const CANARY_SEEDS = 200

testHistories(
  'nodes lose nothing that was acknowledged, and agree on all that is committed',
  SEEDS,
  (seed) => new World(seed).run(),
  { elections: 1000, snapshotsTaken: 0, votersNamed: 0, acknowledged: 10_000 },
)

test('the same seed gives the same history', async () => {
  for (const seed of [3, 8]) expect(await new World(seed).run()).toEqual(await new World(seed).run())
})

testCanaries(CANARIES, CANARY_SEEDS, (seed) => new World(seed).run())
