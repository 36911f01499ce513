// Whole nodes of a quorum under faults, seed by seed. More seeds: `npm run sim -- --nodes --seeds 1000`.
import { expect, test } from 'vitest'
import { isFullTier } from '../../kit/tier.ts'
import { testCanaries } from '../histories.ts'
import { CANARIES } from './canaries.ts'
import { World } from './world.ts'

const SEEDS = isFullTier ? 40 : 2

test(`nodes lose nothing that was acknowledged, and agree on all that is committed: ${SEEDS} seeds`, async () => {
  const sum: Record<string, number> = {}
  for (let seed = 1; seed <= SEEDS; seed++) {
    for (const [name, count] of Object.entries(await new World(seed).run())) sum[name] = (sum[name] ?? 0) + count
  }
  if (!isFullTier) return
  expect(sum.elections!).toBeGreaterThan(SEEDS)
  expect(sum.snapshotsTaken!).toBeGreaterThan(0)
  expect(sum.votersNamed!).toBeGreaterThan(0)
  expect(sum.acknowledged!).toBeGreaterThan(10 * SEEDS)
})

test.runIf(isFullTier)('the same seed gives the same history', async () => {
  for (const seed of [3, 8]) expect(await new World(seed).run()).toEqual(await new World(seed).run())
})

testCanaries(CANARIES, SEEDS, (seed) => new World(seed).run())
