// Plays histories from seed 1 on, some in each test, so that a busy machine has time for them.
// The quick tier plays only a few, and skips the coverage counts and the canaries.
import { describe, expect, test } from 'vitest'
import { isFullTier } from '../kit/tier.ts'
import { type Canary, CanarySearch, type Play } from './canary.ts'

const SEEDS_AT_ONCE = 50
const QUICK_SEEDS = 4
/** Multiplies the number of seeds, for longer runs. */
const TIMES = Number(process.env.HISTORIES_TIMES ?? 1)

/**
 * `seedsMin` is the default number of seeds. `leasts` says how often each event must occur per thousand seeds, or the
 * histories would prove little.
 */
export function testHistories(
  claim: string,
  seedsMin: number,
  play: (seed: number) => object | Promise<object>,
  leasts: Readonly<Record<string, number>>,
): void {
  const seeds = isFullTier ? seedsMin * TIMES : QUICK_SEEDS
  describe(claim, () => {
    const sum: Record<string, number> = {}
    for (let first = 1; first <= seeds; first += SEEDS_AT_ONCE) {
      const last = Math.min(seeds, first + SEEDS_AT_ONCE - 1)
      test(`seeds ${first} to ${last}`, async () => {
        for (let seed = first; seed <= last; seed++) {
          const outcome = (await play(seed)) as Record<string, number>
          for (const [name, count] of Object.entries(outcome)) sum[name] = (sum[name] ?? 0) + count
        }
      })
    }
    test.runIf(isFullTier)('the histories cover enough events', () => {
      for (const [name, least] of Object.entries(leasts)) {
        expect((sum[name]! * 1000) / seeds, name).toBeGreaterThan(least)
      }
    })
  })
}

/** Each canary must be found within `seedsMax` seeds from its own. */
export function testCanaries<Climate, Bug>(
  canaries: Readonly<Record<string, Canary<Climate, Bug>>>,
  seedsMax: number,
  play: Play<Climate, Bug>,
): void {
  const search = new CanarySearch(play, seedsMax)
  test.runIf(isFullTier).each(Object.entries(canaries))('a canary is found: %s', async (name, canary) => {
    const seed = await search.find(canary)
    if (seed !== (canary.seed ?? 1)) process.stdout.write(`to save the search, give "${name}" the seed ${seed}\n`)
  })
}
