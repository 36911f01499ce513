// Declares the tests of a simulation: its histories, the events that they must cover, and its canaries.
import { describe, expect, test } from 'vitest'
import { LONG } from '../kit/tier.ts'
import { type Canary, CanarySearch, type Play } from './canary.ts'
import { plantAnew } from './planting/planted.ts'
import { FIRST_SEED, seedsOf } from './seeds.ts'

/** The gate's seeds are divided among this many tests, so that none comes near its timeout on a busy machine. */
const TESTS = 8
/** While an event is too rare, up to this many times the gate's seeds are played in addition. */
const FURTHER_TIMES = 20
/** A search for a canary reports its progress this often. The runner of the long tests ends a part that is silent. */
const PROGRESS_MS = 30_000

/**
 * `play` throws a violation, or returns the counts of its events. `leasts` says how often each event must occur per
 * thousand seeds, or the histories would prove little. With 0 it must occur at all.
 */
export function testHistories<Bug = never>(
  claim: string,
  usualCount: number,
  play: (seed: number, bug?: Bug) => object | Promise<object>,
  leasts: Readonly<Record<string, number>>,
): void {
  const seeds = seedsOf(usualCount)
  const seedsAtOnce = Math.ceil(usualCount / TESTS)
  const sum: Record<string, number> = {}

  async function playAndCount(seed: number): Promise<void> {
    try {
      const counts = await play(seed, plantAnew() as Bug | undefined)
      for (const [name, count] of Object.entries(counts)) sum[name] = (sum[name] ?? 0) + count
    } catch (cause) {
      const { message } = cause as Error
      throw message.includes(`seed ${seed}`) ? cause : new Error(`seed ${seed}: ${message}`, { cause })
    }
  }

  describe(claim, () => {
    for (let from = 0; from < seeds.length; from += seedsAtOnce) {
      const some = seeds.slice(from, from + seedsAtOnce)
      test(`seeds ${some[0]} to ${some.at(-1)}`, async () => {
        for (const seed of some) await playAndCount(seed)
      })
    }

    // Every change of the product changes the histories, and a few seeds may then have too few of a rare event.
    test('the histories cover enough events', { timeout: 0 }, async () => {
      let count = seeds.length
      const tooRare = () => Object.keys(leasts).filter((name) => ((sum[name] ?? 0) * 1000) / count <= leasts[name]!)
      const countMax = count + FURTHER_TIMES * usualCount
      while (tooRare().length > 0 && count < countMax) await playAndCount(FIRST_SEED + count++)
      expect(tooRare(), `after ${count} seeds: ${JSON.stringify(sum)}`).toEqual([])
    })
  })
}

/** Returns the `leasts` of events that only have to occur. */
export function atAll(names: readonly string[]): Record<string, number> {
  return Object.fromEntries(names.map((name) => [name, 0]))
}

/** For a simulation that lists its violations, and does not throw them. */
export function requireNone(violations: readonly string[]): void {
  if (violations.length > 0) throw new Error(violations.join('\n'))
}

/**
 * Each canary must be found within `seedsMax` seeds. Only a canary that is never found uses them up, so choose ten
 * times what the rarest one needs on average: bad luck then fails one search in 20,000.
 */
export function testCanaries<Climate, Bug>(
  canaries: Readonly<Record<string, Canary<Climate, Bug>>>,
  seedsMax: number,
  play: Play<Climate, Bug>,
): void {
  const search = new CanarySearch(play, FIRST_SEED, seedsMax)
  for (const [name, canary] of Object.entries(canaries)) {
    test(`a canary is found: ${name}`, { ...LONG, timeout: 0 }, async () => {
      let missCount = 0
      let reportedMs = performance.now()
      const seed = await search.find(canary, (count) => {
        missCount = count
        if (performance.now() - reportedMs < PROGRESS_MS) return
        reportedMs = performance.now()
        process.stdout.write(`${count} seeds miss: ${name}\n`)
      })
      process.stdout.write(`seed ${seed}, number ${missCount + 1} of ${seedsMax}, finds: ${name}\n`)
    })
  }
}
