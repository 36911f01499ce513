// Whole brokers under faults, seed by seed. More seeds: `npm run sim -- --cluster --seeds 1000`.
import { expect, test } from 'vitest'
import { isFullTier } from '../../kit/tier.ts'
import { testCanaries } from '../histories.ts'
import { CANARIES } from './canaries.ts'
import { World } from './world.ts'

const SEEDS = isFullTier ? 12 : 1
/**
 * Every change of the broker changes the histories. More seeds are played, up to this many, until every kind of fault
 * has occurred.
 */
const SEEDS_MAX = isFullTier ? 40 : SEEDS
const FIRST_SEED = 10
/** A canary's bug is found within this many seeds, usually with the first. */
const CANARY_SEEDS = 60

test(`a cluster loses nothing that was acknowledged, and its replicas are equal: ${SEEDS} seeds`, async () => {
  const sum: Record<string, number> = {}
  const needsMore = (played: number) => played < SEEDS || (played < SEEDS_MAX && Object.values(sum).includes(0))
  for (let seed = FIRST_SEED; needsMore(seed - FIRST_SEED); seed++) {
    const { damages: _damages, marks: _marks, acceptedLosses, ...outcome } = await new World(seed).run()
    expect(acceptedLosses).toBe(0)
    for (const [name, count] of Object.entries(outcome)) sum[name] = (sum[name] ?? 0) + count
  }
  if (!isFullTier) return
  for (const [name, count] of Object.entries(sum)) expect(count, name).toBeGreaterThan(0)
})

test.runIf(isFullTier)('the same seed gives the same history', async () => {
  expect(await new World(4).run()).toEqual(await new World(4).run())
})

testCanaries(CANARIES, CANARY_SEEDS, (seed) => new World(seed).run())
