// Replicated partitions under faults, seed by seed, and bugs that it must find. More seeds: `npm run sim --
// --replication --seeds 100000`.
import { expect, test } from 'vitest'
import { testCanaries, testHistories } from '../histories.ts'
import { CANARIES } from './canaries.ts'
import { UNDISTURBED } from './climate.ts'
import { World } from './world.ts'

const SEEDS = 100
const CANARY_SEEDS = 20000

testHistories(
  'whatever faults there are, nothing is lost that was acknowledged, and replicas become equal',
  SEEDS,
  (seed) => new World(seed).run(),
  { elections: 2000, isrChanges: 2000, truncations: 100, losses: 5 },
)

/** These seeds have found bugs, which are fixed. */
test.each([
  [22594, 'a leader and the controller count the same replicas for min.insync.replicas during a reassignment'],
  [24729, 'a follower that truncates fully within a batch learns the high watermark'],
])('seed %i: %s', async (seed) => {
  await new World(seed).run()
})

test('without faults no replica leaves its ISR, before or after the first record', async () => {
  const undisturbed = { ...UNDISTURBED, silentMs: 2500 }
  for (let seed = 1; seed <= 30; seed++) expect((await new World(seed, undisturbed).run()).isrChanges).toBe(0)
})

test('the same seed gives the same history', async () => {
  for (const seed of [3, 17]) expect(await new World(seed).run()).toEqual(await new World(seed).run())
})

testCanaries(CANARIES, CANARY_SEEDS, (seed, climate) => new World(seed, climate).run())
