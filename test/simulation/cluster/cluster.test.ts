// Whole brokers under faults, seed by seed. More seeds: `npm run sim -- --cluster --seeds 1000`.
import { expect, test } from 'vitest'
import { CANARIES } from './canaries.ts'
import { World } from './world.ts'

const SEEDS = 12
/** Every change of the broker changes the histories. More seeds are played, up to this many, until every kind of fault has occurred. */
const SEEDS_MAX = 40
const FIRST_SEED = 10
/** A canary's bug is found within this many seeds, usually with the first. */
const CANARY_SEEDS = 60

test(`a cluster loses nothing that was acknowledged, and its replicas are equal: ${SEEDS} seeds`, async () => {
  const sum: Record<string, number> = {}
  const needsMore = (played: number) => played < SEEDS || (played < SEEDS_MAX && Object.values(sum).includes(0))
  for (let seed = FIRST_SEED; needsMore(seed - FIRST_SEED); seed++) {
    for (const [name, count] of Object.entries(await new World(seed).run())) sum[name] = (sum[name] ?? 0) + count
  }
  for (const [name, count] of Object.entries(sum)) expect(count, name).toBeGreaterThan(0)
})

test('the same seed gives the same history', async () => {
  expect(await new World(4).run()).toEqual(await new World(4).run())
})

test.each(Object.entries(CANARIES))('the simulation finds that %s', async (_bug, { firstSeed, install }) => {
  const undo = install()
  const play = async () => {
    for (let seed = firstSeed; seed < firstSeed + CANARY_SEEDS; seed++) await new World(seed).run()
  }
  await expect(play().finally(undo)).rejects.toThrow(/^seed \d+, \d+ ms: /)
})
