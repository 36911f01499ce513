// A topic grows in a cluster of whole brokers under faults. More seeds: `npm run sim -- --growth --seeds 1000`.
import { expect, test } from 'vitest'
import { isFullTier } from '../../../kit/tier.ts'
import { testCanaries } from '../../histories.ts'
import { GrowingWorld } from '../world.ts'
import { CANARIES } from './canaries.ts'

const SEEDS = 4
const CANARY_SEEDS = 40

test.runIf(isFullTier)(`groups read each key of a growing topic in order: ${SEEDS} seeds`, async () => {
  let takenStrays = 0
  let growthsUnderFaults = 0
  for (let seed = 1; seed <= SEEDS; seed++) {
    const outcome = await new GrowingWorld(seed).run()
    takenStrays += outcome.takenStrays!
    growthsUnderFaults += outcome.growthsUnderFaults!
  }
  expect(takenStrays).toBeGreaterThan(0)
  expect(growthsUnderFaults).toBeGreaterThan(0)
})

test.runIf(isFullTier)('a fetch skips no segment that the cleaner merges while it reads: seed 4976', async () => {
  expect((await new GrowingWorld(4976).run()).droppedParents).toBeGreaterThan(0)
})

testCanaries(CANARIES, CANARY_SEEDS, (seed) => new GrowingWorld(seed).run())
