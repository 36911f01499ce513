// A topic grows in a cluster of whole brokers under faults. More seeds: `npm run sim -- --growth --seeds 1000`.

import { atAll, testCanaries, testHistories } from '../../../simulation/histories.ts'
import { CANARIES } from './canaries.ts'
import { GrowingWorld } from './world.ts'

const SEEDS = 2
const CANARY_SEEDS = 300

testHistories(
  'groups read each key of a growing topic in order',
  SEEDS,
  (seed) => new GrowingWorld(seed).run(),
  atAll(['takenStrays', 'growthsUnderFaults', 'droppedParents']),
)

testCanaries(CANARIES, CANARY_SEEDS, (seed, climate) => new GrowingWorld(seed, climate).run())
