// Whole brokers under faults, seed by seed. More seeds: `npm run sim -- --cluster --seeds 1000`.
import { expect, test } from 'vitest'
import { atAll, testCanaries, testHistories } from '../histories.ts'
import { CANARIES } from './canaries.ts'
import { World } from './world.ts'

const SEEDS = 4
const CANARY_SEEDS = 1500
const EVENTS = [
  'powerCuts',
  'blackouts',
  'kills',
  'stops',
  'moves',
  'leadersMoved',
  'followersMoved',
  'fullDisks',
  'stuckDisks',
  'shortages',
  'divisions',
  'elections',
  'acknowledged',
  'leaders',
  'isrChanges',
  'truncations',
  'deletions',
]

testHistories(
  'a cluster loses nothing that was acknowledged, and its replicas are equal',
  SEEDS,
  async (seed) => {
    const outcome = await new World(seed).run()
    expect(outcome.acceptedLosses).toBe(0)
    return outcome
  },
  atAll(EVENTS),
)

test('the same seed gives the same history', async () => {
  expect(await new World(4).run()).toEqual(await new World(4).run())
})

testCanaries(CANARIES, CANARY_SEEDS, (seed) => new World(seed).run())
