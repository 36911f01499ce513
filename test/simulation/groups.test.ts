// Classic groups under faults. Eager and cooperative consumers, static and dynamic, in many versions, join, leave,
// crash, stall and lose responses, while the coordinator loses power and its log rejects appends. In each run a
// partition has one owner per generation, committed offsets never go back and survive any restart, and every group
// becomes stable when the faults stop.
//
//   GROUP_SEEDS=10000 npx vitest run test/simulation/groups.test.ts -t faults       as many runs
//   GROUP_SEED=4711 GROUP_SEEDS=1 …                                                 one of them again
import { expect, test } from 'vitest'
import { isFullTier } from '../kit/tier.ts'
import { CANARIES } from './groups/canaries.ts'
import { World } from './groups/world.ts'
import { testCanaries } from './histories.ts'

const FIRST_SEED = Number(process.env.GROUP_SEED ?? 1)
const SEEDS = Number(process.env.GROUP_SEEDS ?? (isFullTier ? 100 : 3))
const CANARY_SEEDS = 200
const TIMEOUT_MS = 60_000 + SEEDS * 1000

test(
  'groups keep their promises under faults',
  () => {
    const violations: string[] = []
    const seen = { commits: 0, moves: 0, generations: 0 }
    const startedAt = performance.now()
    for (let seed = FIRST_SEED; seed < FIRST_SEED + SEEDS; seed++) {
      const truth = new World(seed).run()
      for (const violation of truth.violations) violations.push(`seed ${seed}: ${violation}`)
      seen.commits += truth.commits
      seen.moves += truth.moves
      seen.generations = Math.max(seen.generations, truth.generations)
    }
    const perSecond = Math.round((SEEDS * 1000) / (performance.now() - startedAt))
    process.stdout.write(`${SEEDS} seeds from ${FIRST_SEED}, ${perSecond} a second: ${JSON.stringify(seen)}\n`)
    expect(violations.slice(0, 20)).toEqual([])
    if (isFullTier) expect(seen.commits / SEEDS).toBeGreaterThan(50)
  },
  TIMEOUT_MS,
)

testCanaries(CANARIES, CANARY_SEEDS, (seed, _climate, bug) => new World(seed, bug).run())
