// For more seeds, or one of them again: npm run sim -- --share --seeds 20000, or --seed 4711.
import { testCanaries, testHistories } from '../histories.ts'
import { CANARIES, KAFKA_CANARIES } from './canaries.ts'
import { World } from './world.ts'

const CANARY_SEEDS = 3000

testHistories('share groups keep their promises under faults', 100, (seed) => new World(seed).run(), {
  confirmedAccepts: 40_000,
  redeliveries: 20_000,
  renewals: 5000,
  chosenWaits: 2000,
  deadLetters: 2000,
  loads: 3000,
  failedWrites: 3000,
  fencedWrites: 200,
  wideWrites: 200,
  coordinatorLoads: 3000,
  prunings: 2000,
})

testCanaries({ ...CANARIES, ...KAFKA_CANARIES }, CANARY_SEEDS, (seed) => new World(seed).run())
