// Whole brokers under faults, of which one has a disk that damages its files. More seeds:
// `npm run sim -- --damage --seeds 1000`.
import { atAll, testCanaries, testHistories } from '../histories.ts'
import { CANARIES } from './damage-canaries.ts'
import { DamagedWorld } from './world.ts'

const SEEDS = 4
const CANARY_SEEDS = 3000

testHistories('damage to one broker costs nothing', SEEDS, (seed) => new DamagedWorld(seed).run(), atAll(['marks']))

testCanaries(CANARIES, CANARY_SEEDS, (seed, climate) => new DamagedWorld(seed, climate).run())
