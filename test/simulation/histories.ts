// Plays histories from seed 1 on, some in each test, so that a busy machine has time for them.
import { describe, expect, test } from 'vitest'

const SEEDS_AT_ONCE = 50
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
  const seeds = seedsMin * TIMES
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
    test('the histories cover enough events', () => {
      for (const [name, least] of Object.entries(leasts)) {
        expect((sum[name]! * 1000) / seeds, name).toBeGreaterThan(least)
      }
    })
  })
}
