// Classic groups under faults. Eager and cooperative consumers, static and dynamic, in many versions, join, leave,
// crash, stall and lose responses, while the coordinator loses power and its log rejects appends. In each run a
// partition has one owner per generation, committed offsets never go back and survive any restart, and every group
// becomes stable when the faults stop.
import { CANARIES } from './groups/canaries.ts'
import type { Bug } from './groups/coordinator.ts'
import { World } from './groups/world.ts'
import { requireNone, testCanaries, testHistories } from './histories.ts'

const SEEDS = 50
const CANARY_SEEDS = 1000

testHistories(
  'groups keep their promises under faults',
  SEEDS,
  (seed, bug?: Bug) => {
    const { violations, commits } = new World(seed, bug).run()
    requireNone(violations)
    return { commits }
  },
  { commits: 50_000 },
)

testCanaries(CANARIES, CANARY_SEEDS, (seed, _climate, bug) => new World(seed, bug).run())
